/**
 * The status of a node. Field names are stable, because scripts depend on them. A field added after a release
 * needs a default that triggers no health finding, because commands also read the status of older nodes.
 */
import * as v from 'valibot';

import { incidentsSchema } from './incidents.ts';
import { fields, list, namedAddresses, oneOf, strings } from './json.ts';

const memberSchema = fields({
  /** The node ID. */
  id: v.string(),
  /**
   * The member's role.
   *
   * - `voter`: counts toward the quorum.
   * - `replica`: does not vote, because of the zone placement or because it awaits promotion.
   * - `learner`: is joining a cluster that has no zone placement. It receives the log, but its promotion to
   *   voter is not committed yet.
   * - `leaving`: is being removed, but its removal is not committed yet.
   */
  role: oneOf('voter', 'replica', 'learner', 'leaving'),
  /** The zone that the member last reported, or else its zone in the membership; null if it has none. */
  zone: v.nullable(v.string()),
  /** The address for peer traffic. */
  peer: v.string(),
  /** The address for clients. */
  client: v.string(),
  /** Whether the reporting node is connected to this member. */
  linked: v.boolean(),
  /**
   * The last known client address. Present only if the member has disconnected from the reporting process.
   */
  lastClient: v.exactOptional(v.string()),
  /**
   * True if replication to the member has made no progress for several seconds. Only the leader reports it.
   */
  isStalled: v.boolean(),
});

const valuesSchema = fields({
  /** The size of the value blocks in memory, including space that has not been reclaimed yet. */
  memoryBytes: v.number(),
  /** The size of the value blocks that were moved to disk. */
  coldBytes: v.number(),
  /** The number of values read from memory. */
  memoryReads: v.number(),
  /** The number of values read from disk. */
  coldReads: v.number(),
  /**
   * The memory budget for stored values; 0 means that all values stay in memory. Values beyond the budget are
   * moved to disk, so `memoryBytes` exceeds the budget only while the disk is too full for them.
   */
  budgetBytes: v.number(),
});

const occupancySchema = fields({
  /** The number of entries in the table. */
  count: v.number(),
  /** The maximum number of entries. */
  max: v.number(),
  /** The principal that owns the most entries; null if the table is empty. */
  largest: v.nullable(
    fields({
      /** The client's identity. */
      principal: v.string(),
      /** The number of entries that it owns. */
      count: v.number(),
    }),
  ),
});

const tablesSchema = fields({
  /** The client sessions, which deduplicate retried writes. */
  sessions: occupancySchema,
  /** The active leases. */
  leases: occupancySchema,
  /** The fenced key prefixes. */
  fences: occupancySchema,
  /**
   * The last write to a fenced prefix that was rejected for a missing fencing token; null if there was none.
   * Updated at most once per second. Writes with a stale token are not recorded.
   */
  lastFencedWrite: v.nullable(
    fields({
      /** The fenced key prefix, decoded as UTF-8. */
      prefix: v.string(),
      /** The identity of the client that fenced the prefix. */
      principal: v.string(),
      /** The time since the write was rejected. */
      msAgo: v.number(),
    }),
  ),
});

const durationsSchema = fields({
  /** The number of samples, from 0 to 32. */
  count: v.number(),
  /** The median duration; 0 if there are no samples. */
  medianMs: v.number(),
  /** The longest duration; 0 if there are no samples. */
  slowestMs: v.number(),
});

/** A problem that would prevent the node from restarting, or make it restart without its data. */
export const startProblemSchema = fields({
  /** The error code. */
  code: v.string(),
  /** A description of the problem. */
  message: v.string(),
  /** How to fix the problem; null if there is no suggestion. */
  hint: v.nullable(v.string()),
});

const loopbackNameSchema = fields({
  /** The name, its address, and the port that other hosts cannot reach. */
  message: v.string(),
  /** How to fix the problem. */
  hint: v.string(),
});

export type LoopbackName = v.InferOutput<typeof loopbackNameSchema>;

export const statusSchema = fields({
  /** The node ID. */
  id: v.string(),
  /** The `zone` setting; null if it is not set. */
  zone: v.nullable(v.string()),
  /** The Quorate version. */
  version: v.string(),
  /** The version of Node.js, such as `26.1.0`; null on a simulated host. */
  nodejs: v.nullable(v.string()),
  /** The features that depend on Node.js internals and failed their self-test at startup. */
  brokenHooks: strings,
  /**
   * The cluster's feature level, which is the oldest Quorate version that can run in the cluster; null until
   * this node is a member.
   */
  level: v.nullable(v.string()),
  /**
   * The node's lifecycle phase.
   *
   * - `starting`: has not joined its cluster yet, or is restarting from a received snapshot.
   * - `repairing`: is replacing lost or corrupt data.
   * - `forked`: its log has diverged from the cluster's, and an operator must intervene.
   * - `retired`: `quorate recover` has stopped the node or replaced its cluster.
   * - `stalled`: a disk write is not completing.
   * - `serving`: accepts client requests.
   * - `stopping`: is shutting down gracefully.
   */
  phase: oneOf('starting', 'repairing', 'forked', 'retired', 'stalled', 'serving', 'stopping'),
  /** What the node is waiting for, and why; an empty string while it is serving. */
  waitingFor: v.string(),
  /**
   * True while the node is empty and has not discovered a cluster. It may be new, or may have lost its data.
   */
  awaitsInit: v.boolean(),
  /** The cluster name. */
  cluster: v.string(),
  /** The cluster ID; null until the node belongs to a cluster. */
  clusterId: v.nullable(v.string()),
  /** The IDs of the clusters from which this cluster was recovered, newest first. */
  originalClusters: strings,
  /** Identifies the node's data directory. It changes when the node starts again with empty data. */
  incarnation: v.string(),
  /** The node's Raft role. A node is a `candidate` from its pre-vote until the election ends. */
  role: oneOf('follower', 'candidate', 'leader'),
  /** The node's current Raft term. */
  term: v.number(),
  /** The node ID of the leader; null if none is known. */
  leader: v.nullable(v.string()),
  /** The time since the leader was elected, as observed by this node; -1 if there is no leader. */
  leaderUptimeMs: v.number(),
  /** The time since this node last heard from the leader; 0 on the leader, -1 if there is no leader. */
  leaderContactMsAgo: v.number(),
  /** How long this node has been without a leader, at most its uptime; 0 if it has a leader. */
  leaderlessMs: v.number(),
  /**
   * How long the leader has waited for a majority to store an entry or to acknowledge a heartbeat; null on
   * other nodes.
   */
  commitWaitMs: v.nullable(v.number()),
  /**
   * This node has every write that was acknowledged at least this long ago. Staleness keeps growing while the
   * node is partitioned. It is null in a cluster without a placement, and until the node has first caught up
   * with a leader.
   */
  stalenessMs: v.nullable(v.number()),
  /**
   * The factor, from 1 to 3, by which election timeouts are extended because of packet loss or busy hosts.
   */
  timeoutMultiplier: v.number(),
  /** The log begins after this index. Earlier entries are in snapshots. */
  logBaseIndex: v.number(),
  /** The index of the last entry in this node's log. */
  lastIndex: v.number(),
  /** The index of the last entry that is synced to this node's disk. */
  durableIndex: v.number(),
  /**
   * The commit index that the leader last reported. If there is no such report, this node's own commit index.
   */
  commitIndex: v.number(),
  /** The index of the last entry that this node has applied. */
  appliedIndex: v.number(),
  /** The index of the last entry in this node's latest snapshot; 0 if there is no snapshot. */
  snapshotIndex: v.number(),
  /** The reason why this node's last snapshot failed; null if it did not fail. */
  snapshotFailure: v.nullable(v.string()),
  /**
   * True while the node fetches a snapshot because the leader has compacted entries that it lacks; its data
   * is stale until then. Also true while the leader has not yet reported its commit index to this node.
   */
  isCatchingUp: v.boolean(),
  /**
   * True if this node knows that its membership as a voter is committed. False while it joins or rejoins
   * after data loss, and once its removal has begun.
   */
  hasVote: v.boolean(),
  /**
   * True if this node counts toward every quorum of the latest membership in its log. Unlike `hasVote`, it is
   * also accurate after a restart without a leader, when the node does not know what is committed.
   */
  isVoter: v.boolean(),
  /**
   * True if this node is a committed member that does not vote, because of the zone placement or because it
   * awaits promotion. False while it joins or replaces a voter with the same ID, and once its removal has
   * begun.
   */
  isReplica: v.boolean(),
  /** The revision of this node's store. */
  revision: v.number(),
  /** The replicated clock on which TTLs are measured. */
  clusterTimeMs: v.number(),
  /** The number of keys in this node's store. */
  keyCount: v.number(),
  /**
   * True from the start of an import until it completes or is aborted. Clients are rejected during that time.
   */
  isImporting: v.boolean(),
  /**
   * A hash of the state, equal on all nodes at the same applied index. It is an empty string while an
   * operation on many keys is partly applied.
   */
  digest: v.string(),
  /** The results of comparing the state with other nodes, and of checking the disk. */
  integrity: fields({
    /** The last index at which a majority, including this node, had the same state; 0 until there is one. */
    agreedIndex: v.number(),
    /**
     * Describes a mismatch of state digests in which no state has a majority (logged as CORRUPT); null if
     * there is none.
     */
    undecided: v.nullable(v.string()),
    /**
     * The time since the scrubber finished its last pass over the disk; -1 before the first pass has
     * finished.
     */
    scrubbedMsAgo: v.number(),
    /** The number of bytes that the last pass read. */
    scrubbedBytes: v.number(),
    /** Describes each corrupt snapshot or part of the log that the last pass found. */
    corrupt: strings,
  }),
  /**
   * Old data directories that may contain acknowledged writes missing from the cluster. They are never
   * deleted automatically.
   */
  retainedDirectories: list(
    fields({
      /** The directory's path on the node's host. */
      path: v.string(),
      /** The ID of the cluster that wrote the data; null if it is unknown. */
      clusterId: v.nullable(v.string()),
      /** The index of the first log entry that is missing from the cluster; null if it is unknown. */
      fromIndex: v.nullable(v.number()),
    }),
  ),
  /**
   * The nodes of an original cluster that have retained directories and have not rejoined, with their client
   * addresses.
   */
  oldNodesWithLostWrites: namedAddresses,
  /** The free disk space for the data directory; null if it is unknown or not monitored. */
  freeBytes: v.nullable(v.number()),
  /**
   * Free space in 24 hours, extrapolated from the last six; may be negative. null during the first six hours.
   */
  projectedFreeBytes: v.nullable(v.number()),
  /** The `diskReserveBytes` setting: the threshold for reporting low disk space. 0 disables the check. */
  reserveBytes: v.number(),
  /** The members that are known to be low on disk space, including this node. */
  lowDiskMembers: strings,
  /**
   * True while log writes are much slower here than on a quorum. Leadership and SDK watches then avoid this
   * node.
   */
  isDiskDegraded: v.boolean(),
  /** The resident set size of the process; null if it is unknown. */
  residentBytes: v.nullable(v.number()),
  /** JavaScript heap usage; null if the heap is not monitored. */
  heap: v.nullable(
    fields({
      /** The heap size after the last full garbage collection, plus the state's native memory. */
      liveBytes: v.number(),
      /** The usable heap size, derived from V8's heap limit and the available memory. */
      limitBytes: v.number(),
      /** Which of the two sets `limitBytes`. */
      // Nodes of directory formats 8 and 9 do not report it.
      limitedBy: v.optional(v.picklist(['memory', 'v8']), 'memory'),
    }),
  ),
  /** The members that are known to be under memory pressure, including this node. */
  lowMemoryMembers: strings,
  /**
   * True if writes that increase the amount of data are rejected (NO_SPACE), because no majority has space
   * for them.
   */
  rejectsGrowth: v.boolean(),
  /**
   * The bytes of stored values (including history) in memory and on disk, and the number of reads from each
   * location.
   */
  values: valuesSchema,
  /** The usage of the session, lease and fence tables; null until the node has loaded its state. */
  tables: v.nullable(tablesSchema),
  /** The number of requests in progress. */
  openRequests: v.number(),
  /** The number of client connections. */
  connections: v.number(),
  /** The latest membership that this node knows to be committed. `GET /v1/members` first asks the leader. */
  members: list(memberSchema),
  /**
   * The log index of the latest committed membership; 0 if it is the first one, or if the node has no log
   * yet.
   */
  membersIndex: v.number(),
  /**
   * The node IDs of the voters in the latest membership, which may not be committed. During a change, these
   * are the new voters. Null until the node has loaded its log.
   */
  // Nodes of directory format 8 do not report it.
  latestVoters: v.nullish(strings, null),
  /** The IDs of the nodes that were added with `quorate member add` and have not joined yet. */
  invited: strings,
  /** The members that were added by peer address or as replicas. */
  registrations: list(
    fields({
      /** The member ID in the etcd API: a 64-bit number in hexadecimal, without leading zeros. */
      number: v.string(),
      /** The node ID; null until a node joins with one of the addresses in `peerUrls`. */
      name: v.nullable(v.string()),
      /** The peer URLs as the operator specified them, such as `http://10.0.0.4:7401`. */
      peerUrls: strings,
      /** True if the member remains a replica until an operator or the zone placement promotes it. */
      isReplica: v.boolean(),
    }),
  ),
  /** The zone placement of the latest committed membership; null if none is configured. */
  placement: v.nullable(
    fields({
      /** The zones that have voters, sorted by name. */
      voters: list(
        fields({
          /** The zone name. */
          zone: v.string(),
          /** The desired number of voters in the zone. */
          count: v.number(),
        }),
      ),
      /** The preferred zones for the leader, in order of preference. */
      leaderZones: strings,
      /** How long a voter must be unreachable before a replica in the same zone replaces it. */
      replaceAfterMs: v.number(),
    }),
  ),
  /** Statistics of recent timings, each over the last 32 samples that are at most a minute old. */
  recent: fields({
    /** The duration of log writes, from passing a batch to the log store until it is durable. */
    syncs: durationsSchema,
    /** How late the event loop ran its timers. */
    timerDelays: durationsSchema,
  }),
  /** The event loop utilization over the last 5 to 10 seconds, from 0 to 1; null if it is unknown. */
  utilization: v.nullable(v.number()),
  /** The last five leader changes, newest first. The first leader after startup counts as a change. */
  leaderChanges: list(
    fields({
      /** The node ID of the new leader. */
      leader: v.string(),
      /** The new leader's Raft term. */
      term: v.number(),
      /** The time since this node observed the change. */
      msAgo: v.number(),
      /**
       * How long this node was without a leader before the change; 0 if there was no gap, or for its first
       * leader.
       */
      leaderlessMs: v.number(),
    }),
  ),
  /** The incidents of the last 15 minutes (24 hours for `wipe`), grouped by kind and peer. */
  incidents: list(incidentsSchema),
  /**
   * The problems that would affect a restart: a cached result of `GET /v1/next-start`. Absent if the node
   * cannot run that check.
   */
  startProblems: v.exactOptional(list(startProblemSchema)),
  /** The certificates and access tokens that clients have used recently and that expire soon; at most 20. */
  expiringCredentials: list(
    fields({
      /** The type of credential. */
      kind: oneOf('certificate', 'token'),
      /** The name of the user that the credential authenticates. */
      user: v.string(),
      /** The IP address of a client that used the credential. */
      address: v.string(),
      /** The time until the credential expires; 0 if it has expired. */
      validMs: v.number(),
    }),
  ),
  /** The time since the last drill; null if there was none. */
  drillMsAgo: v.nullable(v.number()),
  /** The settings that should be the same on all nodes, by name. */
  settings: v.record(v.string(), v.string()),
  /** The settings that differ between this node and another one, by name. */
  settingMismatches: strings,
  /**
   * The members with which a handshake was rejected in the last few seconds, for example because they belong
   * to another cluster.
   */
  rejectedPeers: list(
    fields({
      /** The member's node ID. */
      peer: v.string(),
      /** The error code, such as `UNAUTHENTICATED` if this node rejects the member's certificate. */
      code: v.string(),
      /** The reason for the rejection. */
      message: v.string(),
    }),
  ),
  /**
   * The node IDs that two processes use concurrently. This happens when a process runs on a copy of a data
   * directory.
   */
  duplicateIds: strings,
  /** The processes that run on a copy of a member's data directory, if their peer addresses are known. */
  copies: namedAddresses,
  /**
   * The nodes whose logs are known to have diverged from this node's. Each requires operator intervention.
   */
  forks: list(
    fields({
      /** The ID of the other node. */
      peer: v.string(),
      /** The first index at which the two logs differ. */
      index: v.number(),
      /** The ID of the node that has stopped serving as a result; null if neither has. */
      stopped: v.nullable(v.string()),
      /** A description of the divergence and how to resolve it. */
      message: v.string(),
    }),
  ),
  /** Whether the node runs with the `insecure` setting. */
  insecure: v.boolean(),
  /** The host names that the node listens on and that resolve to loopback. Absent before Quorate 0.5. */
  loopbackNames: v.exactOptional(list(loopbackNameSchema)),
  /** The access rules that this node last applied; null until it has the cluster's state. */
  access: v.nullable(
    fields({
      /** The revision of the access rules, which is independent of the store's revision. */
      revision: v.number(),
      /** Whether users are limited to the permissions of their roles. */
      isEnabled: v.boolean(),
      /** Whether clients must authenticate with a certificate, token or password. */
      needsLogin: v.boolean(),
    }),
  ),
  /**
   * The time until this node's certificate or its CA certificate expires, whichever is first; null without
   * TLS.
   */
  certificateValidMs: v.nullable(v.number()),
  /**
   * The number of authentication failures by credential type: `none`, `certificate`, `token` or `password`.
   */
  unauthenticated: v.record(v.string(), v.number()),
  /** The time since the node started. */
  uptimeMs: v.number(),
  /** The time since a client last saved a backup from any node; null if none ever has. */
  backupMsAgo: v.nullable(v.number()),
  /** The interval between scheduled backups; null if no schedule is known. */
  backupIntervalMs: v.nullable(v.number()),
  /** The error code that a backup job recently reported for an unusable directory; null if there is none. */
  backupFailure: v.nullable(v.string()),
  /**
   * A lower bound on the time since continuous archiving last requested log entries from this node; null if
   * no archive is known.
   */
  archiveMsAgo: v.nullable(v.number()),
  /** The system clock of the node's host; null if it is unavailable. */
  wallClock: v.nullable(
    fields({
      /** The current time in milliseconds since the Unix epoch. */
      nowMs: v.number(),
      /** The net adjustment of the clock since the node started; negative if the clock was set back. */
      adjustedByMs: v.number(),
    }),
  ),
});

/**
 * The status of a node, as returned by `node.status()` and `GET /v1/status`. Durations are in milliseconds,
 * and sizes are in bytes.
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

/** Returns the end of a sentence about a transfer to `leader`. It is empty unless the placement will undo it. */
export function describeLeaderReturn(status: NodeStatus | null, leader: string): string {
  const preferred = status?.placement?.leaderZones[0];
  const zone = status?.members.find(({ id }) => id === leader)?.zone;
  if (preferred === undefined || zone === preferred) return '';
  return `, but the placement returns leadership to zone ${preferred} once a voter there has been stable for 10 s or more`;
}

export function isLowOnDisk({ id, lowDiskMembers }: NodeStatus): boolean {
  return lowDiskMembers.includes(id);
}
