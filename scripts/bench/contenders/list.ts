/**
 * The systems that are measured. `start` starts a fresh instance on this machine, with durable settings.
 */

import type { Etcd } from '../../../test/support/programs/newest-etcd.ts';
import { etcdGenerator, startEtcd } from './etcd.ts';
import { startQuorate } from './quorate.ts';

export interface Server {
  id: string;
  pid: number;
  dataDir: string;
  /** On which it listens, beginning with those for clients and peers */
  ports?: readonly number[];
  /** Again, after it ended */
  launch: () => void;
  kill9: () => Promise<unknown>;
  /** With SIGTERM */
  stop: () => Promise<unknown>;
  /** With SIGSTOP */
  pause: () => void;
  resume: () => void;
}

export interface Instance {
  servers: readonly Server[];
  /** Waits for one */
  leader: () => Promise<Server>;
  /** For clients */
  addressOf: (server: Server) => string;
  /**
   * Asks that one server alone; may reject
   * while it does not answer
   */
  holds: (server: Server, key: string) => Promise<boolean>;
  /** Grows with every election */
  term?: () => Promise<number>;
  /**
   * Renews one lease until the
   * returned function is called, which tells whether the lease is still alive
   */
  keepLease?: (ttlMs: number) => Promise<() => Promise<boolean>>;
  /**
   * Compacts and defragments
   * a store that does neither by default
   */
  compact?: (server: Server, retainedRevisions: number) => Promise<void>;
  backups?: Backups;
  members?: Members;
  /**
   * The directory with the load generator's certificate, if the cluster is
   * secured. Of the functions, such a cluster supports only `leader`, `addressOf` and `stop`
   */
  tls?: string | undefined;
  stop: () => Promise<void>;
}

/** Made with the contender's own command line */
export interface Backups {
  save: (server: Server, file: string) => Promise<unknown>;
  /**
   * Creates the data directory of a
   * cluster's only node
   */
  restore: (server: Server, file: string) => Promise<unknown>;
}

export interface Members {
  /** Asks that server; may reject while it is starting */
  isVoter: (server: Server) => Promise<boolean>;
  /** Starts an erased node by the documented procedure */
  replace: (server: Server) => Promise<void>;
}

export type StartOptions = { canDelayFsync: boolean; hasQuorateTimeouts: boolean; isSecured: boolean };

export interface Contender {
  about: string;
  start: (nodes: number, options?: StartOptions) => Promise<Instance>;
  /** Of Quorate, whose SDK and command line are used */
  checkout?: string;
  /**
   * The command of a load generator of its own,
   * instead of load.ts
   */
  generator?: () => Promise<readonly string[]>;
}

export function quorateIn(checkout: string, about: string): Contender {
  return {
    about,
    checkout,
    start: (nodes, options) => startQuorate({ nodes, checkout, ...options }),
  };
}

export function etcdContender({ program, version, whyNotNewest }: Etcd): Contender {
  const caveat =
    whyNotNewest === undefined ? '' : '. **This is the installed version: a newer one could not be fetched**';
  return {
    about: `etcd ${version}, with its Go client${caveat}`,
    start: (nodes, options) => startEtcd(program, nodes, options),
    generator: etcdGenerator,
  };
}
