/** Port 0 lets the system choose a free port. Clients and peers must be told the port that it has chosen. */
import type { HostPort } from './setting-kinds.ts';
import type { NodeSettings } from './settings.ts';

export const FREE_PORT: HostPort = { host: '127.0.0.1', port: 0 };

export interface BoundAddresses {
  readonly clientAddress: HostPort;
  readonly peerAddress: HostPort;
}

/** Returns the settings with the bound port in place of each port 0. */
export function withBoundPorts(
  settings: NodeSettings,
  { clientAddress, peerAddress }: BoundAddresses,
): NodeSettings {
  return {
    ...settings,
    clientListen: withPortOf(clientAddress, settings.clientListen),
    clientAdvertise: withPortOf(clientAddress, settings.clientAdvertise),
    peerListen: withPortOf(peerAddress, settings.peerListen),
    peers: settings.peers.map(({ id, address }) => ({ id, address: withPortOf(peerAddress, address) })),
  };
}

function withPortOf({ port }: HostPort, address: HostPort): HostPort {
  return address.port === 0 ? { host: address.host, port } : address;
}
