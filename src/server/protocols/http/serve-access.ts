/** `/v1/access`: the users, roles, tokens and revocations, and their changes. docs/operate/access.md describes both. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { MAX_ACCESS_BYTES } from '../../../kv/access/access-table.ts';
import { encodeChanges, isChangeList } from '../../../kv/access/change-codec.ts';
import type { AccessChange } from '../../../kv/access/changes.ts';
import { pagesOfRules } from '../../../kv/access/difference.ts';
import type { AccessState } from '../../../kv/access/access-state.ts';
import type { KvClient } from '../../../api/local-client.ts';
import { readBody } from './bodies.ts';
import type { HttpNode } from '../../admin/http-node.ts';
import { checkParamNames, integerParam, invalidArgumentError, timeoutOf } from './params.ts';
import type { HttpTarget } from './request-target.ts';
import { sendBody, sendJson } from './responses.ts';

/** Answers with the changes that build the present rules from none. */
export async function sendAccess(response: ServerResponse, url: HttpTarget, node: HttpNode): Promise<void> {
  checkParamNames('memberList', url);
  const state = await node.readAccess(timeoutOf(url));
  node.require({ right: 'all' }, 'access');
  sendBody(response, 'application/json', { bytes: state.bytes, pieces: piecesOfAccess(state) }, node);
}

function* piecesOfAccess({ revision, rules }: AccessState): Iterable<Uint8Array> {
  let before = `{"revision":${revision},"changes":[`;
  for (const page of pagesOfRules(rules)) {
    yield Buffer.from(before + JSON.stringify(page).slice(1, -1));
    before = ',';
  }
  yield Buffer.from(']}\n');
}

export async function serveAccessChange(
  response: ServerResponse,
  url: HttpTarget,
  node: HttpNode,
): Promise<void> {
  checkParamNames('access', url);
  const changes = await readChanges(response.req, node);
  const ifRevision = integerParam(url, 'ifRevision', 1) ?? 0;
  const revision = await changeAccess(node.client(response), changes, {
    ifRevision,
    timeoutMs: timeoutOf(url),
  });
  await node.accessSaved();
  sendJson(response, 200, { revision });
}

async function readChanges(request: IncomingMessage, node: HttpNode): Promise<readonly AccessChange[]> {
  const body = await readBody(request, node, MAX_ACCESS_BYTES);
  await node.bodies.waitForLongStep(node.principal);
  try {
    const changes: unknown = JSON.parse(body.toString());
    if (isChangeList(changes)) return changes;
  } catch {
    // The parser's message quotes the body, which may hold a password by mistake.
  }
  throw invalidArgumentError('the body must be a JSON list of valid changes, as GET /v1/access returns them');
}

/**
 * Applies the changes, all or none, and resolves with the new revision of the rules. `ifRevision` is the revision that
 * they must have before, or 0 for any. Rejects with ACCESS_CHANGE_REJECTED, whose `details.reason` says why.
 */
export async function changeAccess(
  client: KvClient,
  changes: readonly AccessChange[],
  { ifRevision, timeoutMs }: { readonly ifRevision: number; readonly timeoutMs: number },
): Promise<number> {
  const operation = { type: 'accessChange', ifRevision, changes: encodeChanges(changes) } as const;
  const { response } = await client.write({ operation, timeoutMs });
  if (response.type !== 'accessChange')
    throw new Error(`a change of access was answered with ${response.type}`);
  return response.accessRevision;
}

/** Sends the caller's own rights. A range is `[start, end)` in Base64, and `end` is null if it has none. */
export async function sendRights(response: ServerResponse, node: HttpNode): Promise<void> {
  await node.bodies.waitForLongStep(node.principal);
  const rights = node.rights().map((each) => {
    if (!('keys' in each)) return each;
    const { start, end } = each.keys;
    return { right: each.right, start: btoa(start), end: end === null ? null : btoa(end) };
  });
  sendJson(response, 200, { principal: node.principal, rights });
}
