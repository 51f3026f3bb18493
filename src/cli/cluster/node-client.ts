/** Connects `AdminClient` to `node:http`. `fetch` blocks some ports that a node may listen on. */
import { request as requestPlainly } from 'node:http';
import { request as requestSecurely } from 'node:https';
import { AdminClient, type SendRequest } from '../../admin/client.ts';
import { unreachableError, withOutcome } from '../../admin/failures.ts';
import { lookup } from '../../client/dns-lookup.ts';
import { readTlsFolder } from '../../client/tls-folder.ts';
import type { Outcome } from '../../wire/errors.ts';
import { errorFromTlsFailure } from '../../wire/tls-failures.ts';
import { markChangeSent } from '../terminal/interrupted-change.ts';
import { type ConnectionSettings, isSecure } from './connection.ts';

/** Returns a client for calls that name their node. */
export function nodeClient(connection: ConnectionSettings): AdminClient {
  return new AdminClient({ send: senderFor(connection), onChange: markChangeSent });
}

export function senderFor(connection: ConnectionSettings): SendRequest {
  const { tls, accessToken, user, agent = false } = connection;
  const login = {
    ...(accessToken === undefined ? {} : { authorization: `Bearer ${accessToken}` }),
    ...(user === undefined ? {} : { authorization: `Basic ${Buffer.from(user).toString('base64')}` }),
  };
  return ({ node, method, target, headers, body, signal, onProgress }) =>
    new Promise((resolve, reject) => {
      const options = { method, signal, headers: { ...headers, ...login }, lookup, agent };
      const { ca, cert, key } = tls === undefined ? {} : readTlsFolder(tls);
      const request = isSecure(connection)
        ? requestSecurely(`https://${node}${target}`, { ...options, ca, cert, key })
        : requestPlainly(`http://${node}${target}`, options);
      // Nothing is sent before the connection is established.
      let outcome: Outcome = 'not-applied';
      const onConnected = (): void => void (outcome = 'unknown');
      request.on('socket', (socket) => {
        if (socket.connecting) socket.once(isSecure(connection) ? 'secureConnect' : 'connect', onConnected);
        else if (!socket.destroyed) onConnected();
      });
      request.on('error', (error) => {
        const refusal = errorFromTlsFailure(error, tls !== undefined);
        reject(refusal === null ? unreachableError(node, error, outcome) : withOutcome(refusal, outcome));
      });
      request.on('information', () => onProgress?.());
      request.on('response', (response) => resolve({ status: response.statusCode ?? 0, body: response }));
      request.end(body);
    });
}
