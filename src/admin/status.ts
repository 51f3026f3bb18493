/**
 * The status of a node. The names do not change, because scripts read them. A field that is added after a release needs
 * a default that leads to no finding, because commands also read the status of older nodes.
 */
import * as v from 'valibot';
import { incidentsSchema } from './incidents.ts';
import { fields, list, namedAddresses, oneOf, strings } from './json.ts';

const memberSchema = fields({
  /** The node ID. */
  id: v.string(),
  /**
   * The member's role. A `learner` receives the log, and the final membership with its vote is not committed yet. A
   * `leaving` member is being removed, and the final membership without it is not committed yet. In a cluster with a
   * placement, a member without a vote is a `replica` instead of a `learner`, and so is one that awaits a promotion.
   */
  role: oneOf('voter', 'replica', 'learner', 'leaving'),
  /** The zone with which the member runs, or ran when it was last connected to the leader; `null` if it has none. */
  zone: v.nullable(v.string()),
  /** The address for peer traffic. */
  peer: v.string(),
  /** The address for clients. */
  client: v.string(),
  /** Whether the reporting node is connected to this member. */
  linked: v.boolean(),
  /** Only for a member that was connected to this process and no longer is: the client address that it had. */
  lastClient: v.exactOptional(v.string()),
  /** True on the leader, if the member has stored none of the entries that it was sent for some seconds. */
  isStalled: v.boolean(),
});

const valuesSchema = fields({
  memoryBytes: v.number(),
  coldBytes: v.number(),
  memoryReads: v.number(),
  coldReads: v.number(),
  /**
   * The memory budget for stored values; 0 means that all values stay in memory. Values beyond the budget are moved to
   * disk, so `memoryBytes` exceeds the budget only while the disk is too full for them.
   */
  budgetBytes: v.number(),
});

const occupancySchema = fields({
  count: v.number(),
  max: v.number(),
  largest: v.nullable(fields({ principal: v.string(), count: v.number() })),
});

const tablesSchema = fields({
  sessions: occupancySchema,
  leases: occupancySchema,
  fences: occupancySchema,
  /**
   * The last write that was rejected because its fencing token was missing or stale. `prefix` is the fenced key prefix,
   * and `principal` is the client that set the fence.
   */
  lastFencedWrite: v.nullable(
    fields({
      prefix: v.string(),
      principal: v.string(),
      msAgo: v.number(),
    }),
  ),
});

const durationsSchema = fields({ count: v.number(), medianMs: v.number(), slowestMs: v.number() });
const NO_SAMPLES = { count: 0, medianMs: 0, slowestMs: 0 };

/** An error with which the next start of a node would fail, or after which it would lack its data. */
export const startProblemSchema = fields({
  code: v.string(),
  message: v.string(),
  hint: v.nullable(v.string()),
});

export const statusSchema = fields({
  /** The node ID. */
  id: v.string(),
  /** The setting `zone`; null if the node has none. */
  zone: v.nullable(v.string()),
  /** The Quorate version. */
  version: v.string(),
  /** The version of Node.js, such as `24.11.0`; null on a simulated host. */
  nodejs: v.nullable(v.string()),
  /** The purposes of the hooks into private parts of Node.js that failed their check at the start. */
  brokenHooks: v.optional(strings, []),
  /**
   * The cluster's feature level: the oldest Quorate version that can run in the cluster (docs/internals/storage.md). null until
   * this node is a member.
   */
  level: v.nullable(v.string()),
  /**
   * `starting`: the node has not joined its cluster yet, or is restarting from a received snapshot. `repairing`: the
   * node is replacing lost data or a corrupted state. `forked`: the node has another history than its cluster, and
   * waits for an operator. `retired`: `quorate recover` has stopped the node, or has replaced its cluster. `stalled`: the
   * node's disk does not finish a write. `stopping`: the node is shutting down gracefully.
   */
  phase: oneOf('starting', 'repairing', 'forked', 'retired', 'stalled', 'serving', 'stopping'),
  /** Unless the node serves: what the node waits for, and why. */
  waitingFor: v.string(),
  /** True while the node is empty and has heard of no cluster. It may be new, or it may have lost its data. */
  awaitsInit: v.boolean(),
  /** The cluster name. */
  cluster: v.string(),
  /** The cluster ID; `null` until the node belongs to a cluster. */
  clusterId: v.nullable(v.string()),
  /** The IDs of the clusters that this one has replaced by recoveries, the newest first. */
  originalClusters: strings,
  /** Identifies the node's data directory. It changes when the node starts again with empty data. */
  incarnation: v.string(),
  /** The node's Raft role. */
  role: oneOf('follower', 'preCandidate', 'candidate', 'leader'),
  /** The node's current Raft term. */
  term: v.number(),
  /** The node ID of the leader; `null` if none is known. */
  leader: v.nullable(v.string()),
  /** How long the leader has led, as far as this node knows; -1 if there is none. */
  leaderUptimeMs: v.number(),
  /** The time since this node last heard from the leader; 0 on the leader, -1 if there is no leader. */
  leaderContactMsAgo: v.number(),
  /** How long this node has known no leader, at most since its start; 0 while it knows one. */
  leaderlessMs: v.number(),
  /** How long the leader has waited for a majority to store an entry or to acknowledge a heartbeat; null on other nodes. */
  commitWaitMs: v.nullable(v.number()),
  /**
   * This node has every write that was acknowledged at least this long ago. Staleness keeps growing while the node is
   * partitioned. It is null in a cluster without a placement, and until the node has first caught up with a leader.
   */
  stalenessMs: v.nullable(v.number()),
  /**
   * The factor, from 1 to 3, by which election timeouts are extended because of packet loss or busy hosts
   * (src/raft/state/heartbeat-gaps.ts).
   */
  timeoutMultiplier: v.number(),
  /** The log begins after this index. Earlier entries are in snapshots. */
  logBaseIndex: v.number(),
  /** The index of the last entry in this node's log. */
  lastIndex: v.number(),
  /** The index of the last entry that is synced to this node's disk. */
  durableIndex: v.number(),
  /** The commit index that the leader last reported. If there is no such report, this node's own commit index. */
  commitIndex: v.number(),
  /** The index of the last entry that this node has applied. */
  appliedIndex: v.number(),
  /** The last entry in this node's newest snapshot; 0 if there is none. */
  snapshotIndex: v.number(),
  /** Why this node's last snapshot could not be made; null if it was made. */
  snapshotFailure: v.nullable(v.string()),
  /**
   * True while the node fetches a snapshot because the leader has compacted entries that it lacks; its data is stale
   * until then. Also true while the leader has not yet reported its commit index to this node.
   */
  isCatchingUp: v.boolean(),
  /**
   * True if this node knows that the final membership with its vote is committed. False while it joins, also after it
   * has lost its data, and once its removal has begun.
   */
  hasVote: v.boolean(),
  /**
   * True if this node counts for every majority of the last membership in its log. Unlike `hasVote`, it is also right
   * after a restart without a leader, when the node does not know what is committed.
   */
  isVoter: v.boolean(),
  /**
   * True if this node is a committed member that lacks a vote by a placement, or until it is promoted. False while it joins, while
   * it replaces a voter with its name, and once its removal has begun.
   */
  isReplica: v.boolean(),
  /** The revision of this node's store. */
  revision: v.number(),
  /** The replicated clock on which TTLs are measured. */
  clusterTimeMs: v.number(),
  /** The number of keys in this node's store. */
  keyCount: v.number(),
  /** True from the beginning of an import until it has finished or was given up. Clients are rejected meanwhile. */
  isImporting: v.boolean(),
  /**
   * A hash of the state, equal on all nodes at the same applied index. It is an empty string while an operation on many
   * keys is partly applied.
   */
  digest: v.string(),
  /** The results of comparing the state with other nodes, and of checking the disk. */
  integrity: fields({
    /** The last index at which a majority, including this node, had the same state; 0 until there is one. */
    agreedIndex: v.number(),
    /**
     * Describes a mismatch of state digests in which no state has a majority (logged as CORRUPT); null if there is none.
     */
    undecided: v.nullable(v.string()),
    /** The time since the scrubber finished its last pass over the disk; -1 before the first pass has finished. */
    scrubbedMsAgo: v.number(),
    /** The number of bytes that the last pass read. */
    scrubbedBytes: v.number(),
    /** Describes each corrupt snapshot or part of the log that the last pass found. */
    corrupt: strings,
  }),
  /** The directories of old data that may have acknowledged writes that the cluster lacks. Only a person deletes them. */
  retainedDirectories: list(
    fields({ path: v.string(), clusterId: v.nullable(v.string()), fromIndex: v.nullable(v.number()) }),
  ),
  /** The nodes of an original cluster that keep such directories and have not joined again, with their client addresses. */
  oldNodesWithLostWrites: namedAddresses,
  /** The free disk space for the data directory; null if it is unknown or not watched. */
  freeBytes: v.nullable(v.number()),
  /** Free space in 24 hours, extrapolated from the last six; may be negative. null during the first six hours. */
  projectedFreeBytes: v.nullish(v.number(), null),
  /** The setting `diskReserveBytes`: below this much free space the node reports low disk space. 0 disables the check. */
  reserveBytes: v.optional(v.number(), 0),
  /** The members that are known to be low on disk space, including this node. */
  lowDiskMembers: strings,
  /** The resident set size of the process; null if it is unknown. */
  residentBytes: v.nullish(v.number(), null),
  /** The heap size after the last full garbage collection, and the heap limit; null if the heap is not monitored. */
  heap: v.nullable(fields({ liveBytes: v.number(), limitBytes: v.number() })),
  /** The members that are known to be low on memory for more keys, including this node. */
  lowMemoryMembers: strings,
  /** True if writes that increase the amount of data are rejected (NO_SPACE), because no majority has space for them. */
  rejectsGrowth: v.boolean(),
  /**
   * The bytes of stored values (including history) in memory and on disk, and the number of reads from each location.
   */
  values: valuesSchema,
  /** How full the tables of sessions, leases and fenced prefixes are; null while the node has no state machine. */
  tables: v.nullish(tablesSchema, null),
  /** The number of requests in progress. */
  openRequests: v.number(),
  /** The number of client connections. */
  connections: v.number(),
  /** The newest membership that this node knows to be committed. `GET /v1/members` first asks the leader. */
  members: list(memberSchema),
  /** The log index of the newest committed membership; 0 if it is the first one, or if the node has no log yet. */
  membersIndex: v.number(),
  /** The names that `member add` has allowed to join, and that have not joined yet. */
  invited: strings,
  /** The members that were added by their peer address or as replicas. One without a name has not joined yet. */
  registrations: list(
    fields({ number: v.string(), name: v.nullable(v.string()), peerUrls: strings, isReplica: v.boolean() }),
  ),
  /** The placement of the newest committed membership; null if there is none. */
  placement: v.nullable(
    fields({
      voters: list(fields({ zone: v.string(), count: v.number() })),
      leaderZones: strings,
      replaceAfterMs: v.number(),
    }),
  ),
  /** Statistics of recent timings, each over the last 32 samples that are at most a minute old. */
  recent: v.optional(
    fields({
      /** The duration of log writes, from passing a batch to the log store until it is durable. */
      syncs: durationsSchema,
      /** How late the event loop ran its timers. */
      timerDelays: durationsSchema,
    }),
    { syncs: NO_SAMPLES, timerDelays: NO_SAMPLES },
  ),
  /** The share of the last five to ten seconds in which the event loop was busy, from 0 to 1; null if unknown. */
  utilization: v.nullable(v.number()),
  /** The last five changes of leader, newest first. */
  leaderChanges: list(
    fields({ leader: v.string(), term: v.number(), msAgo: v.number(), leaderlessMs: v.number() }),
  ),
  /** The recent incidents that this node has recorded, by kind. */
  incidents: v.optional(list(incidentsSchema), []),
  /** The result of `GET /v1/next-start` as of some seconds ago. Missing if the node cannot check its next start. */
  startProblems: v.exactOptional(list(startProblemSchema)),
  /** The certificates and access tokens that clients have used recently and that expire soon; at most 20. */
  expiringCredentials: v.optional(
    list(
      fields({
        kind: oneOf('certificate', 'token'),
        user: v.string(),
        address: v.string(),
        validMs: v.number(),
      }),
    ),
    [],
  ),
  /** The time since the last drill; null if there was none. */
  drillMsAgo: v.nullish(v.number(), null),
  /** The settings that should be the same on all nodes, by name. */
  settings: v.optional(v.record(v.string(), v.string()), {}),
  /** The settings that differ between this node and another one, by name. */
  settingMismatches: strings,
  /**
   * The members whose handshake was rejected in the last seconds, for example because they belong to another cluster.
   * The code is UNAUTHENTICATED if this node rejects the member's certificate.
   */
  rejectedPeers: list(fields({ peer: v.string(), code: v.string(), message: v.string() })),
  /** The node IDs that two processes use concurrently. This happens when a process runs on a copy of a data directory. */
  duplicateIds: strings,
  /** Those of the copies whose peer address is known. */
  copies: namedAddresses,
  /** The nodes that are known to have another history than this one. Anything in this list needs an operator. */
  forks: list(
    fields({ peer: v.string(), index: v.number(), stopped: v.nullable(v.string()), message: v.string() }),
  ),
  /** Whether the node runs with the `insecure` setting. */
  insecure: v.boolean(),
  /**
   * The access rules that this node last applied; null until it has the cluster's state. `isEnabled` says whether users
   * are limited to the permissions of their roles.
   */
  access: v.nullable(
    fields({
      revision: v.number(),
      isEnabled: v.boolean(),
      needsLogin: v.boolean(),
    }),
  ),
  /** How long the certificate of this node and that of its CA are still valid; null without TLS. */
  certificateValidMs: v.nullable(v.number()),
  /**
   * The number of requests rejected for their credentials, by the kind of credential that they presented: `none`,
   * `certificate`, `token`, `password`.
   */
  unauthenticated: v.record(v.string(), v.number()),
  /** The time since the node started. */
  uptimeMs: v.number(),
  /** The time since a client last saved a backup from any node; null if none ever has. */
  backupMsAgo: v.nullish(v.number(), null),
  /** The interval of the job that makes backups; null if none is known. */
  backupIntervalMs: v.nullable(v.number()),
  /** The error code with which a backup job says that its directory is not usable; null if none does. */
  backupFailure: v.nullable(v.string()),
  /** For at least this long, no log archive has asked this node for entries; null if no archive is known. */
  archiveMsAgo: v.nullable(v.number()),
  /**
   * The wall-clock time on the node's host (`nowMs`), and how far that clock has been adjusted since the node started
   * (`adjustedByMs`); null if the wall-clock time is unknown.
   */
  wallClock: v.nullish(fields({ nowMs: v.number(), adjustedByMs: v.number() }), null),
});

/**
 * The status of a node, as returned by `node.status()` and `GET /v1/status`. Durations are in milliseconds.
 *
 * @interface
 */
export type NodeStatus = v.InferOutput<typeof statusSchema>;
/**
 * A cluster member, as seen by the node that reports its status.
 *
 * @interface
 */
export type MemberStatus = v.InferOutput<typeof memberSchema>;
export type StartProblem = v.InferOutput<typeof startProblemSchema>;
export type TablesStatus = v.InferOutput<typeof tablesSchema>;
export type NodeCondition = Pick<NodeStatus, 'phase' | 'waitingFor'>;

/** Returns null if the JSON is not the status of a node. */
export function parseStatus(json: unknown): NodeStatus | null {
  const parsed = v.safeParse(statusSchema, json);
  return parsed.success ? parsed.output : null;
}

/** Whether the node reports a connection to member `to`. */
export function isConnectedTo({ members }: NodeStatus, to: string): boolean {
  return members.some(({ id, linked }) => id === to && linked);
}

export function isLowOnDisk({ id, lowDiskMembers }: NodeStatus): boolean {
  return lowDiskMembers.includes(id);
}
