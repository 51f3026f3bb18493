/** Checks that this process can reach the ports that the engine publishes. */
import { once } from 'node:events';
import { connect } from 'node:net';

import { messageOf } from '../../base/thrown.ts';
import { parseEndpoint } from '../../wire/names/endpoints.ts';
import { HOST_OVERRIDE_ADVICE, unavailableError } from './docker.ts';

const CONNECT_TIMEOUT_MS = 5_000;

/** Rejects with RESOURCE_UNAVAILABLE unless `address` (HOST:PORT) accepts a connection. */
export async function requireReachable(address: string): Promise<void> {
  const { host, port } = parseEndpoint(address);
  const socket = connect({ host, port, timeout: CONNECT_TIMEOUT_MS });
  socket.once('timeout', () => socket.destroy(new Error('timed out')));
  try {
    await once(socket, 'connect');
  } catch (cause) {
    const problem = `cannot reach a container's published port at ${address} (${messageOf(cause)})`;
    throw unavailableError(problem, HOST_OVERRIDE_ADVICE, cause);
  } finally {
    socket.destroy();
  }
}
