/** Finds out whether a listener could be opened, without serving anything. */
import { createServer, isIP } from 'node:net';

import type { Endpoint } from '../../wire/names/endpoints.ts';
import { isLoopback } from '../../wire/names/networks.ts';
import { systemLookup } from '../sockets/system-lookup.ts';
import { bindError } from './bind-error.ts';

/**
 * Rejects as `listen` would. If the port is one of `ownPorts`, which this process holds, only the host is
 * tried.
 */
export async function checkListenAddress(address: Endpoint, ownPorts: readonly number[]): Promise<void> {
  const port = ownPorts.includes(address.port) ? 0 : address.port;
  if (port === 0 && (isLoopback(address.host) || ['0.0.0.0', '::'].includes(address.host))) return;
  await new Promise<void>((resolve, reject) => {
    const fail = (error: Error): void => reject(bindError(address, error));
    const bind = (host: string): void => {
      const server = createServer((socket) => socket.destroy()).on('error', fail);
      server.listen({ host, port }, () => server.close(() => resolve()));
    };
    if (isIP(address.host) !== 0) return bind(address.host);
    systemLookup(address.host, { all: true }, (error, found) =>
      error === null ? bind(found[0]?.address ?? address.host) : fail(error),
    );
  });
}
