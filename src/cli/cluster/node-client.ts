/** Connects `AdminClient` to `node:http`. `fetch` blocks some ports that a node may listen on. */
import { type IncomingMessage, request as requestPlainly } from 'node:http';
import { request as requestSecurely } from 'node:https';

import { AdminClient, type SendRequest } from '../../admin/client.ts';
import { unreachableError, withOutcome } from '../../admin/failures.ts';
import { lookup } from '../../client/nodejs/dns-lookup.ts';
import { readCertificates } from '../../client/nodejs/tls-certificates.ts';
import { errorFromTlsFailure } from '../../network/tls-failures.ts';
import { type Outcome, QuorateError } from '../../wire/errors.ts';
import { TLS_PROBE_TARGET } from '../../wire/http/handshake.ts';
import { WANTS_PROGRESS } from '../../wire/http/headers.ts';
import { markChangeSent } from '../terminal/interrupted-change.ts';
import { type ConnectionSettings, isSecure, sendsPlaintextPassword } from './connection.ts';

/** Returns a client for calls that name their node. */
export function nodeClient(connection: ConnectionSettings): AdminClient {
  return new AdminClient({ send: createRequestSender(connection), onChange: markChangeSent });
}

/** Without TLS, a password is sent only after the node has responded to a probe without TLS. */
export function createRequestSender(connection: ConnectionSettings): SendRequest {
  const send = directSenderFor(connection);
  if (!sendsPlaintextPassword(connection)) return send;
  const sendAnonymously = directSenderFor({ endpoints: connection.endpoints });
  return async (request) => {
    const probe = {
      ...request,
      method: 'GET',
      target: TLS_PROBE_TARGET,
      headers: {},
      body: undefined,
    } as const;
    const response = await sendAnonymously(probe).catch((error: unknown) => {
      throw QuorateError.is(error) ? withOutcome(error, 'not-applied') : error;
    });
    // A success comes from a proxy that responds for `/` itself. The caller must not take it for that of its
    // request.
    if (response.status >= 300 && response.status !== 401) return response;
    response.body.destroy();
    return await send(request);
  };
}

function directSenderFor(
  connection: ConnectionSettings,
): (
  ...request: Parameters<SendRequest>
) => Promise<Awaited<ReturnType<SendRequest>> & { readonly body: IncomingMessage }> {
  const { tls, accessToken, user, agent = false } = connection;
  const login = {
    ...(accessToken === undefined ? {} : { authorization: `Bearer ${accessToken}` }),
    ...(user === undefined ? {} : { authorization: `Basic ${Buffer.from(user).toString('base64')}` }),
  };
  return ({ node, method, target, headers, body, signal, onProgress }) =>
    new Promise((resolve, reject) => {
      const progress = onProgress === undefined ? {} : { 'keep-alive': WANTS_PROGRESS };
      const options = { method, signal, headers: { ...headers, ...login, ...progress }, lookup, agent };
      const { ca, cert, key } = tls === undefined ? {} : readCertificates(tls);
      // The default of `rejectUnauthorized` depends on NODE_TLS_REJECT_UNAUTHORIZED.
      const request = isSecure(connection)
        ? requestSecurely(`https://${node}${target}`, { ...options, ca, cert, key, rejectUnauthorized: true })
        : requestPlainly(`http://${node}${target}`, options);
      // Nothing is sent before the connection is established.
      let outcome: Outcome = 'not-applied';
      const onConnected = (): void => void (outcome = 'unknown');
      request.on('socket', (socket) => {
        if (socket.connecting) socket.once(isSecure(connection) ? 'secureConnect' : 'connect', onConnected);
        else if (!socket.destroyed) onConnected();
      });
      request.on('error', (error) => {
        const rejection = errorFromTlsFailure(error, tls !== undefined);
        reject(rejection === null ? unreachableError(node, error, outcome) : withOutcome(rejection, outcome));
      });
      request.on('information', () => onProgress?.());
      request.on('response', (response) =>
        resolve({ status: response.statusCode ?? 0, body: response, location: response.headers.location }),
      );
      request.end(body);
    });
}
