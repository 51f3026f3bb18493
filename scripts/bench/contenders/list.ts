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
 * @property {(nodes: number, options?: StartOptions) => Promise<Instance>} start
 * @property {string} [checkout] of Quorate, whose SDK and command line are used
 * @property {() => Promise<readonly string[]>} [generator] the command of a load generator of its own,
 *   instead of load.mjs
 */
import { etcdGenerator, startEtcd } from './etcd.mjs';
import { startQuorate } from './quorate.mjs';

/** @param {string} checkout @param {string} about @returns {Contender} */
export function quorateIn(checkout, about) {
  return {
    about,
    checkout,
    start: (nodes, options) => startQuorate({ nodes, checkout, ...options }),
  };
}

/**
 * @param {import('../../../test/support/programs/newest-etcd.mjs').Etcd} etcd
 * @returns {Contender}
 */
export function etcdContender({ program, version, whyNotNewest }) {
  const caveat =
    whyNotNewest === undefined ? '' : '. **This is the installed version: a newer one could not be fetched**';
  return {
    about: `etcd ${version}, with its Go client${caveat}`,
    start: (nodes, options) => startEtcd(program, nodes, options),
    generator: etcdGenerator,
  };
}
