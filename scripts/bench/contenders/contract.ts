/** What the harness needs from a system that it measures. */

export interface Server {
  readonly id: string;
  readonly alive: boolean;
  readonly pid: number;
  readonly dataDir: string;
  /** The ports on which the server listens, beginning with those for clients and peers. */
  readonly ports?: readonly number[];
  /** Starts the server again after it has exited. */
  readonly launch: () => void;
  readonly kill9: () => Promise<unknown>;
  /** Stops the server with SIGTERM. */
  readonly stop: () => Promise<unknown>;
  /** Pauses the server with SIGSTOP. */
  readonly pause: () => void;
  readonly resume: () => void;
}

export interface Instance {
  readonly servers: readonly Server[];
  /** Waits until there is a leader, and returns it. */
  readonly leader: () => Promise<Server>;
  /** Returns the server's address for clients. */
  readonly addressOf: (server: Server) => string;
  /** Returns whether the server's local state has the key. May reject while the server does not respond. */
  readonly holds: (server: Server, key: string) => Promise<boolean>;
  /** Returns the current term, which grows with every election. */
  readonly term?: () => Promise<number>;
  /**
   * Renews one lease until the returned function is called. That function returns whether the lease is still
   * alive.
   */
  readonly keepLease?: (ttlMs: number) => Promise<() => Promise<boolean>>;
  /** Compacts and defragments a store that does neither by default. */
  readonly compact?: (server: Server, retainedRevisions: number) => Promise<void>;
  readonly backups?: Backups;
  readonly members?: Members;
  /**
   * The directory with the load generator's certificate, if the cluster is secured. Such a cluster supports
   * only the functions `leader`, `addressOf` and `stop`.
   */
  readonly tls?: string | undefined;
  readonly stop: () => Promise<void>;
}

/** Saves and restores backups with the contender's own command line. */
export interface Backups {
  readonly save: (server: Server, file: string) => Promise<unknown>;
  /** Creates the data directory of a cluster's only node. */
  readonly restore: (server: Server, file: string) => Promise<unknown>;
}

export interface Members {
  /** Returns whether the server reports itself as a voter. May reject while it is starting. */
  readonly isVoter: (server: Server) => Promise<boolean>;
  /** Starts an erased node by the documented procedure. */
  readonly replace: (server: Server) => Promise<void>;
}

export interface StartOptions {
  readonly canDelayFsync: boolean;
  readonly hasQuorateTimeouts: boolean;
  readonly isSecured: boolean;
  /** Returns the address at which peers reach a server that listens on `listen`, such as that of a proxy. */
  readonly routePeers?: ((listen: string) => Promise<string>) | undefined;
}

export interface Contender {
  readonly about: string;
  /** Starts a fresh instance on this machine, with durable settings. */
  readonly start: (nodes: number, options?: Partial<StartOptions>) => Promise<Instance>;
  /** The checkout of Quorate whose SDK and command line are used. */
  readonly checkout?: string;
  /** Returns the command of the contender's own load generator, which replaces load.ts. */
  readonly generator?: () => Promise<readonly string[]>;
}

/** The ID, directories and ports of one server. */
export interface Place {
  readonly id: string;
  readonly dataDir: string;
  /** The directory with the server's certificates, if the cluster is secured. */
  readonly tlsDir: string;
  /** Free ports, as many as requested. The first is for clients, and the second for peers. */
  readonly ports: readonly number[];
  /** The `HOST:PORT` on which the server listens for peers, and the one at which they reach it. */
  readonly peer: { readonly listen: string; readonly advertised: string };
}
