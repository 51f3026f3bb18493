import type { TableOccupancy } from '../../kv/tables/principal-quotas.ts';
import type { ValueStorageStats } from '../../kv/rows/value-blocks.ts';
import type { Role } from '../../raft/contract/io.ts';
import type { Placement, Registration } from '../../raft/contract/membership.ts';
import type { KeptFolder } from '../../storage/index.ts';
import type { NamedAddress } from '../../wire/messages/peer-protocol.ts';
import type { RejectedPeer } from '../../transport/index.ts';
import { type ScrubStatus } from '../maintenance/integrity/scrubber.ts';
import type { ComparisonStatus } from '../maintenance/integrity/state-guard.ts';
import type { LeaderChange } from '../runtime/events/leader-change-log.ts';
import { type MemberInfo } from '../cluster/members/member-list.ts';
import type { NodeCopy } from '../cluster/divergence/copy-detector.ts';
import type { Fork } from '../cluster/divergence/fork-detector.ts';
import type { DurationSummary } from '../runtime/metrics/recent-durations.ts';
import type { HeapStatus } from '../maintenance/space/heap-monitor.ts';

export type NodeCondition = Pick<NodeStatus, 'phase' | 'waitingFor'>;

/** The status of a node at `/v1/status`. The names do not change, because scripts and dashboards read them. */
export interface NodeStatus {
  readonly id: string;
  /** The setting `zone`; null if the node has none. */
  readonly zone: string | null;
  readonly version: string;
  /** The version of Node.js, such as `24.11.0`; null on a simulated machine. */
  readonly nodejs: string | null;
  /** The purposes of the hooks into private parts of Node.js that failed their check at the start. */
  readonly brokenHooks: readonly string[];
  /**
   * The cluster's feature level: the oldest Quorate version that can run in the cluster (docs/internals/storage.md). null until
   * this node is a member.
   */
  readonly level: string | null;
  /**
   * `starting`: the node has not joined its cluster yet, or is restarting from a received snapshot. `repairing`: the
   * node is replacing lost data or a corrupted state. `forked`: the node has another history than its cluster, and
   * waits for an operator. `retired`: `quorate recover` has stopped the node, or has replaced its cluster. `stalled`: the
   * node's disk does not finish a write. `stopping`: the node is shutting down gracefully.
   */
  readonly phase: 'starting' | 'repairing' | 'forked' | 'retired' | 'stalled' | 'serving' | 'stopping';
  /** Unless the node serves: what the node waits for, and why. */
  readonly waitingFor: string;
  /** True while the node is empty and has heard of no cluster. It may be new, or it may have lost its data. */
  readonly awaitsInit: boolean;
  readonly cluster: string;
  readonly clusterId: string | null;
  /** The ids of the clusters that this one has replaced by recoveries, the newest first. */
  readonly predecessors: readonly string[];
  readonly incarnation: string;
  readonly role: Role;
  readonly term: number;
  readonly leader: string | null;
  /** How long the leader has led, as far as this node knows; -1 if there is none. */
  readonly ledForMs: number;
  /** The time since this node last heard from the leader; 0 on the leader, -1 if there is no leader. */
  readonly leaderContactMsAgo: number;
  /** How long this node has known no leader, at most since its start; 0 while it knows one. */
  readonly leaderlessMs: number;
  /** How long the leader has waited for a majority to store an entry or to answer a heartbeat; null on other nodes. */
  readonly commitWaitMs: number | null;
  /**
   * This node has every write that was acknowledged at least this long ago. The age keeps growing while the node is cut
   * off. It is null in a cluster without a placement, and until the node has first caught up with a leader.
   */
  readonly stateAgeMs: number | null;
  /**
   * The factor, from 1 to 3, by which election timeouts are extended because of packet loss or busy machines
   * (src/raft/state/heartbeat-gaps.ts).
   */
  readonly timeoutMultiplier: number;
  /** The log begins after this index. Earlier entries are in snapshots. */
  readonly logBaseIndex: number;
  readonly lastIndex: number;
  readonly durableIndex: number;
  /** The commit index that the leader last reported. If there is no such report, this node's own commit index. */
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** The last entry in this node's newest snapshot; 0 if there is none. */
  readonly snapshotIndex: number;
  /** Why this node's last snapshot could not be made; null if it was made. */
  readonly snapshotFailure: string | null;
  /**
   * True while the node fetches a snapshot because the leader has compacted entries that it lacks; its data is stale
   * until then. Also true while the leader has not yet reported its commit index to this node.
   */
  readonly isBehind: boolean;
  /**
   * True if this node knows that the final membership with its vote is committed. False while it joins, also after it
   * has lost its data, and once its removal has begun.
   */
  readonly hasVote: boolean;
  /**
   * True if this node counts for every majority of the last membership in its log. Unlike `hasVote`, it is also right
   * after a restart without a leader, when the node does not know what is committed.
   */
  readonly isVoter: boolean;
  /**
   * True if this node is a committed member that lacks a vote by a placement, or until it is promoted. False while it joins, while
   * it replaces a voter with its name, and once its removal has begun.
   */
  readonly isReplica: boolean;
  readonly revision: number;
  readonly clusterTimeMs: number;
  readonly keyCount: number;
  /** True from the beginning of an import until it has finished or was given up. Clients are refused meanwhile. */
  readonly isImporting: boolean;
  /**
   * A hash of the state, equal on all nodes at the same applied index. It is an empty string while an operation on many
   * keys is partly applied.
   */
  readonly digest: string;
  /** The results of comparing the state with other nodes, and of checking the disk. */
  readonly integrity: ComparisonStatus & ScrubStatus;
  /** The folders of old data that may have acknowledged writes that the cluster lacks. Only a person deletes them. */
  readonly keptFolders: readonly KeptFolder[];
  /** The nodes of a predecessor that keep such folders and have not joined again, with their client addresses. */
  readonly oldNodesWithLostWrites: readonly NamedAddress[];
  /** The free disk space for the data directory; null if it is unknown or not watched. */
  readonly freeBytes: number | null;
  /** The setting `diskReserveBytes`: below this much free space the node reports a shortage. 0 disables the check. */
  readonly reserveBytes: number;
  /** The members that are known to be short of disk space, including this node. */
  readonly shortOfSpace: readonly string[];
  /** The heap size after the last full garbage collection, and the heap limit; null if the heap is not monitored. */
  readonly heap: HeapStatus | null;
  /** The members that are known to be short of memory for more keys, including this node. */
  readonly shortOfMemory: readonly string[];
  /** True if writes that increase the amount of data are refused (NO_SPACE), because no majority has space for them. */
  readonly rejectsGrowth: boolean;
  /**
   * The bytes of stored values (including history) in memory and on disk, and the number of reads from each location.
   */
  readonly values: ValuesStatus;
  /** How full the tables of sessions, leases and fenced prefixes are; null while the node has no state machine. */
  readonly tables: TablesStatus | null;
  readonly openRequests: number;
  readonly connections: number;
  /** The newest membership that this node knows to be committed. `GET /v1/members` first asks the leader. */
  readonly members: readonly MemberStatus[];
  /** The log index of the newest committed membership; 0 if it is the first one, or if the node has no log yet. */
  readonly membersIndex: number;
  /** The names that `member add` has allowed to join, and that have not joined yet. */
  readonly invited: readonly string[];
  /** The members that were added by their peer address or as replicas. One without a name has not joined yet. */
  readonly registrations: readonly Registration[];
  /** The placement of the newest committed membership; null if there is none. */
  readonly placement: Placement | null;
  /** Statistics of recent timings, each over the last 32 samples that are at most a minute old. */
  readonly recent: {
    /** The duration of log writes, from passing a batch to the log store until it is durable. */
    readonly syncs: DurationSummary;
    /** How late the event loop ran its timers. */
    readonly timerDelays: DurationSummary;
  };
  /** The share of the last five to ten seconds in which the event loop was busy, from 0 to 1; null if unknown. */
  readonly busyShare: number | null;
  /** The last five changes of leader, newest first. */
  readonly leaderChanges: readonly LeaderChange[];
  /** The settings that should be the same on all nodes, by name. */
  readonly settings: Readonly<Record<string, string>>;
  /** The settings that differ between this node and another one, by name. */
  readonly settingMismatches: readonly string[];
  /**
   * The members whose handshake was rejected in the last seconds, for example because they belong to another cluster.
   * The code is UNAUTHENTICATED if this node refuses the member's certificate.
   */
  readonly rejectedPeers: readonly RejectedPeer[];
  /** The node ids that two processes use at once. This happens when a process runs on a copy of a data directory. */
  readonly duplicateIds: readonly string[];
  /** Those of the copies whose peer address is known. */
  readonly copies: readonly NodeCopy[];
  /** The nodes that are known to have another history than this one. Anything in this list needs an operator. */
  readonly forks: readonly Fork[];
  readonly insecure: boolean;
  /**
   * The access rules that this node last applied; null until it has the cluster's state. `isEnabled` says whether users
   * are limited to the rights of their roles.
   */
  readonly access: {
    readonly revision: number;
    readonly isEnabled: boolean;
    readonly needsLogin: boolean;
  } | null;
  /** How long the certificate of this node and that of its CA are still valid; null without TLS. */
  readonly certificateValidMs: number | null;
  /**
   * The number of requests refused for their credentials, by the kind of credential that they presented: `none`,
   * `certificate`, `token`, `password`.
   */
  readonly unauthenticated: Readonly<Record<string, number>>;
  readonly uptimeMs: number;
  /** The time since a client last saved a backup from any node; null if none ever has. */
  readonly backupMsAgo: number | null;
  /** The interval of the job that makes backups; null if none is known. */
  readonly backupEveryMs: number | null;
  /** The error code with which a backup job says that its folder is not usable; null if none does. */
  readonly backupFailure: string | null;
  /** The time since a log archive last asked this node for entries; null if none has. */
  readonly archiveMsAgo: number | null;
  /**
   * The time of day on the node's machine (`nowMs`), and how far that clock has been adjusted since the node started
   * (`adjustedByMs`); null if the time of day is unknown.
   */
  readonly wallClock: { readonly nowMs: number; readonly adjustedByMs: number } | null;
}

export interface ValuesStatus extends ValueStorageStats {
  /**
   * The memory budget for stored values; 0 means that all values stay in memory. Values beyond the budget are moved to
   * disk, so `memoryBytes` exceeds the budget only while the disk is too full for them.
   */
  readonly budgetBytes: number;
}

export interface TablesStatus {
  readonly sessions: TableOccupancy;
  readonly leases: TableOccupancy;
  readonly fences: TableOccupancy;
  /**
   * The last write that was refused because its fencing token was missing or stale. `prefix` is the fenced key prefix,
   * and `principal` is the client that set the fence.
   */
  readonly lastFencedWrite: {
    readonly prefix: string;
    readonly principal: string;
    readonly msAgo: number;
  } | null;
}

export interface MemberStatus {
  readonly id: string;
  /**
   * The member's role. A `learner` receives the log, and the final membership with its vote is not committed yet. A
   * `leaving` member is being removed, and the final membership without it is not committed yet. In a cluster with
   * a placement, a member without a vote is a `replica` instead of a `learner`, and so is one that awaits a promotion.
   */
  readonly role: MemberInfo['role'];
  /** The zone with which the member runs, or ran when it was last connected to the leader; null if it has none. */
  readonly zone: string | null;
  readonly peer: string;
  readonly client: string;
  readonly linked: boolean;
  /** Only for a member that was connected to this process and no longer is: the client address that it had. */
  readonly lastClient?: string;
  /** True on the leader, if the member has stored none of the entries that it was sent for some seconds. */
  readonly isStalled: boolean;
}
