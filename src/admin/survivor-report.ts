/** The report that a node returns for each step of `quorate recover`. */
import * as v from 'valibot';

import { fields, list, namedAddresses, strings } from './json.ts';

const logSchema = fields({
  last: fields({ index: v.number(), term: v.number() }),
  committedIndex: v.number(),
  /** The revision of the node's state, which may be behind its log; 0 on a retired node. */
  revision: v.number(),
  /**
   * False if the node's state is known to be wrong or corrupt. Its log still counts, but cannot be chosen.
   */
  isTrusted: v.boolean(),
  /**
   * The memberships from the last committed one on. Each has one list of voters' member IDs, or two if it is
   * joint.
   */
  voterLists: list(list(strings)),
  /** The names of the members and invited nodes in the last membership. */
  names: strings,
  /** The log has every write that was acknowledged before this time; null if no such time is known. */
  completeUntilMs: v.nullable(v.number()),
  /** When the leader was lost; null if none was seen since the last start. */
  leaderLostAtMs: v.nullable(v.number()),
  /** A lower bound of the time since then, measured by the node's monotonic clock; null if unknown. */
  outageMs: v.nullable(v.number()),
});

const stateSchema = v.union([
  // The node is starting, or is in the middle of a step.
  fields({ kind: v.literal('busy'), reason: v.string() }),
  // The node has no log, and joins a cluster that invites it.
  fields({ kind: v.literal('empty') }),
  // The node has a log that must not be used, because it is corrupt or has another history.
  fields({ kind: v.literal('unusable'), reason: v.string() }),
  fields({
    kind: v.literal('running'),
    log: logSchema,
    leader: v.nullable(v.string()),
    /** True if no change of members is under way: no node is invited, and all that should vote do. */
    isSettled: v.boolean(),
  }),
  // `initialMember` is a member ID.
  fields({ kind: v.literal('retired'), log: logSchema, initialMember: v.nullable(v.string()) }),
]);

const findingsSchema = fields({
  /** The names of the nodes that run at their peer address. */
  running: strings,
  /** Why the cluster must not be replaced, such as "n1 leads it"; null if no peer has given a reason. */
  blocker: v.nullable(v.string()),
});

const takenOverSchema = fields({
  lastIndex: v.number(),
  revision: v.number(),
  terms: list(fields({ from: v.number(), term: v.number(), id: v.number() })),
});

export const survivorReportSchema = fields({
  /** The node's name. */
  id: v.string(),
  member: v.string(),
  zone: v.nullable(v.string()),
  /** The address of its peer port. */
  peer: v.string(),
  /** The client addresses at which the command that has retired this node reached the survivors. */
  clients: strings,
  /**
   * The names of the members that the node knows of. Without data, it takes them from its setting `peers`.
   */
  members: strings,
  /** The last known client addresses of the other members. */
  lastClients: namedAddresses,
  /** What its peers have just said; null unless it has asked them for this report. */
  peers: v.nullable(findingsSchema),
  /** The cluster that it belongs to or asks to join; null if it knows of none. */
  clusterId: v.nullable(v.string()),
  /**
   * null unless that cluster is a recovered cluster. See `RecoveryOrigin` in wire/messages/peer-protocol.ts.
   */
  recoveryOrigin: v.nullable(
    fields({
      originalClusters: strings,
      ...takenOverSchema.entries,
      earlier: list(takenOverSchema),
      survivors: strings,
      formerPeers: namedAddresses,
    }),
  ),
  state: stateSchema,
});

export type LogSummary = v.InferOutput<typeof logSchema>;
export type SurvivorState = v.InferOutput<typeof stateSchema>;
export type PeerFindings = v.InferOutput<typeof findingsSchema>;
export type SurvivorReport = v.InferOutput<typeof survivorReportSchema>;
