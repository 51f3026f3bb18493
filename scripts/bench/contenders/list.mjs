/**
 * The systems that are measured. `start` starts a fresh instance on this machine, with durable settings.
 * @typedef {object} Server
 * @property {string} id
 * @property {number} pid
 * @property {string} dataDir
 * @property {readonly number[]} [ports] on which it listens, beginning with those for clients and peers
 * @property {() => void} launch again, after it ended
 * @property {() => Promise<unknown>} kill9
 * @property {() => Promise<unknown>} stop with SIGTERM
 * @property {() => void} pause with SIGSTOP
 * @property {() => void} resume
 *
 * @typedef {object} Instance
 * @property {readonly Server[]} servers
 * @property {() => Promise<Server>} leader waits for one
 * @property {(server: Server) => string} addressOf for clients
 * @property {(server: Server, key: string) => Promise<boolean>} holds asks that one server alone; may reject
 *   while it does not answer
 * @property {() => Promise<number>} [term] grows with every election
 * @property {(ttlMs: number) => Promise<() => Promise<boolean>>} [keepLease] renews one lease until the
 *   returned function is called, which tells whether the lease is still alive
 * @property {(server: Server, retainedRevisions: number) => Promise<void>} [compact] compacts and defragments
 *   a store that does neither by default
 * @property {Backups} [backups]
 * @property {Members} [members]
 * @property {string | undefined} [tls] the directory with the load generator's certificate, if the cluster is
 *   secured. Of the functions, such a cluster supports only `leader`, `addressOf` and `stop`
 * @property {() => Promise<void>} stop
 *
 * @typedef {object} Backups made with the contender's own command line
 * @property {(server: Server, file: string) => Promise<unknown>} save
 * @property {(server: Server, file: string) => Promise<unknown>} restore creates the data directory of a
 *   cluster's only node
 *
 * @typedef {object} Members
 * @property {(server: Server) => Promise<boolean>} isVoter asks that server; may reject while it is starting
 * @property {(server: Server) => Promise<void>} replace starts an erased node by the documented procedure
 *
 * @typedef {{ canDelayFsync: boolean, hasQuorateTimeouts: boolean, isSecured: boolean }} StartOptions
 *
 * @typedef {object} Contender
 * @property {string} about
 * @property {readonly Requirement[]} requires
 * @property {readonly string[] | 'all'} workloads that make sense for it
 * @property {(nodes: number, options?: StartOptions) => Promise<Instance>} start so many nodes; a contender
 *   with a list of workloads always has its usual number
 * @property {string} [checkout] of Quorate, whose SDK and command line are used
 * @property {true} [isBound] no store to choose, but a bound on what any could do; measured empty
 * @property {() => Promise<readonly string[]>} [generator] the command of a load generator of its own,
 *   instead of load.mjs
 *
 * @typedef {import('../../../test/support/engine/system-packages.mjs').Requirement} Requirement
 */
import { GO } from '../../../test/support/programs/go-programs.mjs';
import { THIS_CHECKOUT } from '../checkout.mjs';
import { startCopies, startEcho, startLevel } from './baselines.mjs';
import { etcdGenerator, startEtcd } from './etcd.mjs';
import { startQuorate } from './quorate.mjs';

/** The contenders that depend on no option. @type {Readonly<Record<string, Contender>>} */
export const CONTENDERS = {
  quorate: quorateIn(THIS_CHECKOUT, 'this tree, with its SDK'),
  echo: {
    about: 'a bare `ws` echo, for comparison',
    requires: [],
    workloads: ['W1', 'W2', 'R1'],
    start: startEcho,
    isBound: true,
  },
  copies: {
    about: 'three nodes that only copy: a frame each way, a synced LevelDB put on each, for comparison',
    requires: [],
    workloads: ['W1'],
    start: startCopies,
    isBound: true,
  },
  level: {
    about: 'bare LevelDB, synced, without a server, for comparison',
    requires: [],
    workloads: ['W1'],
    start: startLevel,
    isBound: true,
  },
};

/** @param {string} checkout @param {string} about @returns {Contender} */
export function quorateIn(checkout, about) {
  return {
    about,
    requires: GO,
    workloads: 'all',
    checkout,
    start: (nodes, options) => startQuorate({ nodes, checkout, ...options }),
  };
}

/**
 * @param {import('../../../test/support/programs/newest-etcd.mjs').Etcd} etcd
 * @returns {Readonly<Record<string, Contender>>}
 */
export function contendersOfEtcd({ program, version, whyNotNewest }) {
  const caveat =
    whyNotNewest === undefined ? '' : '. **This is the installed version: a newer one could not be fetched**';
  /** @type {Contender['start']} */
  const start = (nodes, options) => startEtcd(program, nodes, options);
  return {
    etcd: {
      about: `etcd ${version}, with its Go client${caveat}`,
      requires: GO,
      workloads: 'all',
      start,
      generator: etcdGenerator,
    },
    etcd3: {
      about: `etcd ${version}, with the npm client \`etcd3\`: the watches of a JavaScript program`,
      requires: [],
      workloads: ['X1', 'X1b'],
      start,
    },
  };
}

/** @param {string} name */
export function contenderNamed(name) {
  const contender = CONTENDERS[name];
  if (contender !== undefined) return contender;
  throw new Error(`no contender ${name}; there are ${Object.keys(CONTENDERS).join(', ')}`);
}
