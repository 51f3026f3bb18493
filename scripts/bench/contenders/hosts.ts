/** Where the servers keep their data, and how they reach each other. The same for all contenders. */
import path from 'node:path';

export interface Hosts {
  /** The directories of which each server gets one, in turn. If empty, all use the temporary directory. */
  readonly volumes: readonly string[];
  /** The IP address on which the servers listen for peers. */
  readonly peerListen: string;
  /** The IP address that the servers advertise to peers, with the port on which they listen. */
  readonly peerHost: string;
}

export const ONE_HOST: Hosts = { volumes: [], peerListen: '127.0.0.1', peerHost: '127.0.0.1' };

/** For `parseArgs`. */
export const HOST_OPTIONS = {
  volumes: { type: 'string' },
  'peer-listen': { type: 'string' },
  'peer-host': { type: 'string' },
} as const;

export const HOST_HELP = `  --volumes LIST       directories for the nodes' data, one for each node in turn: the temporary directory
  --peer-listen IP     the address on which the nodes listen for peers: ${ONE_HOST.peerListen}
  --peer-host IP       the address that they advertise, such as that of a slow link: the same`;

export function hostsOf(flags: { readonly [Name in keyof typeof HOST_OPTIONS]?: string }): Hosts {
  const peerListen = flags['peer-listen'] ?? ONE_HOST.peerListen;
  return {
    volumes: flags.volumes?.split(',').map((dir) => path.resolve(dir)) ?? [],
    peerListen,
    peerHost: flags['peer-host'] ?? peerListen,
  };
}
