/**
 * A plan is the complete configuration of one simulation run, generated from a seed: cluster, load and
 * faults.
 */
import type { StateLimits } from '../../../../src/kv/cost/limits.ts';
import type { RuntimeTuning } from '../../../../src/server/config/runtime-tuning.ts';
import type { NodeLimits } from '../../../../src/server/config/settings.ts';
import type { RequestedReadLevel } from '../../../../src/wire/messages/client-protocol.ts';
import type { LinkQuality } from '../../network/network-conditions.ts';
import type { ScheduledFault } from './faults.ts';
import type { HeavyLoad } from './heavy-load.ts';

export interface RaftTiming {
  readonly heartbeatMs: number;
  readonly minElectionTimeoutMs: number;
  readonly maxElectionTimeoutMs: number;
}

/** The nodes are in the zones in turn: with a and b, n1 is in a, n2 in b, n3 in a, and so on. */
export interface ZoneLayout {
  readonly zones: readonly string[];
  /** The additional delay of each message between nodes of different zones. */
  readonly delayMs: number;
}

export interface RunPlan extends HeavyLoad {
  readonly seed: number;
  /** The initial number of nodes in the cluster. */
  readonly size: number;
  /** The number of spare nodes, which can be added to the cluster during the run. */
  readonly spares: number;
  /** null if the nodes have no zones. */
  readonly zoning: ZoneLayout | null;
  /** The highest feature level of the version with which all nodes begin. */
  readonly firstMaxLevel: number;
  readonly timing: RaftTiming;
  /** The number of client machines. Each runs a few clients. */
  readonly clients: number;
  /** The number of watchers, each on its own machine. */
  readonly watchers: number;
  /**
   * The number of client machines that send bursts of requests during a 'flood' fault, to overload the nodes.
   */
  readonly floodMachines: number;
  /** Whether the run has clients that use a lock, and one client that tries to write without holding it. */
  readonly locks: boolean;
  /** Whether the run has clients that write keys with a time to live. */
  readonly hasExpiringKeys: boolean;
  /** With `all`, the run also has clients of the HTTP and etcd APIs. */
  readonly protocols: 'all' | 'websocket';
  /** Whether a job archives the log. */
  readonly hasArchive: boolean;
  /**
   * Whether the availability audit also applies to nodes with slow disks. Its probes change the history of a
   * run.
   */
  readonly auditsImpairedNodes: boolean;
  readonly maxThinkMs: number;
  readonly linkQuality: LinkQuality;
  /**
   * Limits of the Raft core. Small replication windows fill quickly, and a small log cache forces reads from
   * disk.
   */
  readonly runtimeTuning: Partial<RuntimeTuning>;
  /**
   * Size limits for pages of scans and for watch messages. Small limits force clients to reassemble split
   * results.
   */
  readonly pages: Partial<NodeLimits>;
  /** Whether `stateLimits` are scaled down, and bulk clients use data that comes near them. */
  readonly isNearLimits: boolean;
  /**
   * Limits of responses, transactions and sessions. With a low `maxSessions`, some clients get no session.
   */
  readonly stateLimits: StateLimits;
  /**
   * The log size that triggers a snapshot. It is small, so that nodes often make snapshots and compact their
   * logs.
   */
  readonly snapshotLogBytes: number;
  /**
   * Most reads pick their consistency level at random from this list. If it is empty, all reads are
   * linearizable or local.
   */
  readonly readLevels: readonly RequestedReadLevel[];
  readonly rounds: readonly FaultRound[];
  readonly faults: readonly ScheduledFault[];
}

/**
 * One part of a run: a fault phase until `healAtMs`, then a fault-free phase in which the cluster must
 * recover.
 */
export interface FaultRound {
  readonly fromMs: number;
  readonly healAtMs: number;
  readonly untilMs: number;
}
