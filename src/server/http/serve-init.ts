/** `/v1/init`: founds a cluster. */
import type { ServerResponse } from 'node:http';
import { QuorateError } from '../../wire/errors.ts';
import { sendJson } from './answers.ts';
import type { HttpNode } from './http-node.ts';
import { checkNames, whole } from './params.ts';
import type { HttpTarget } from './target.ts';

export async function serveInit(response: ServerResponse, url: HttpTarget, node: HttpNode): Promise<void> {
  checkNames('init', url);
  const timeoutMs = whole(url, 'timeoutMs', 0) ?? undefined;
  const minUptimeMs = whole(url, 'minUptimeMs', 0) ?? undefined;
  // End the request with its connection. Otherwise a command that was interrupted could found a cluster later.
  const hungUp = new AbortController();
  response.once('close', () => hungUp.abort());
  const record = { operation: 'init', target: node.status().cluster };
  try {
    // With TLS every caller has a certificate or a token. Tokens travel through browsers and proxies.
    if (node.caller.startsWith('token:'))
      throw new QuorateError(
        'PERMISSION_DENIED',
        'init needs a client certificate of the CA; an access token is not enough',
      );
    const result = await node.init({ timeoutMs, minUptimeMs, signal: hungUp.signal });
    node.audit({ ...record, outcome: result.isNew ? 'applied' : 'not-applied' });
    sendJson(response, 200, result);
  } catch (error) {
    if (QuorateError.is(error)) node.audit({ ...record, outcome: error.outcome, code: error.code });
    throw error;
  }
}
