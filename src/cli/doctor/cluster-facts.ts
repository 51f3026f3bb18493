/**
 * The data about a cluster that the checks of `quorate doctor` examine. If a node runs an older version that does not
 * report a field, the field is null and the checks skip it.
 */
import * as v from 'valibot';
import { membersIn, votersIn } from '../cluster/status.ts';
import type { ClusterReport, KnownStatus, NodeReport } from '../cluster/status.ts';

const recentSchema = v.object({ count: v.number(), medianMs: v.number(), slowestMs: v.number() });

const useSchema = v.object({
  count: v.number(),
  max: v.number(),
  largest: v.nullable(v.object({ caller: v.string(), count: v.number() })),
});

const factsSchema = v.object({
  version: v.string(),
  nodejs: v.nullish(v.string(), null),
  isBehind: v.boolean(),
  uptimeMs: v.number(),
  insecure: v.boolean(),
  members: v.array(
    v.object({
      id: v.string(),
      role: v.optional(v.string(), 'voter'),
      peer: v.string(),
      client: v.string(),
      linked: v.boolean(),
    }),
  ),
  reserveBytes: v.optional(v.number(), 0),
  recent: v.nullish(v.object({ syncs: recentSchema, wakes: recentSchema }), null),
  tables: v.nullish(
    v.object({
      sessions: useSchema,
      leases: useSchema,
      fences: useSchema,
      fencedOff: v.nullable(v.object({ prefix: v.string(), caller: v.string(), msAgo: v.number() })),
    }),
    null,
  ),
  settings: v.optional(v.record(v.string(), v.string()), {}),
  backupMsAgo: v.nullish(v.number(), null),
  accessRules: v.nullish(v.object({ digest: v.string(), fault: v.nullable(v.string()) }), null),
  certificateValidMs: v.nullish(v.number(), null),
  wallClock: v.nullish(v.object({ nowMs: v.number(), setByMs: v.number() }), null),
});

export type Facts = Pick<
  KnownStatus,
  | 'id'
  | 'phase'
  | 'waitingFor'
  | 'cluster'
  | 'clusterId'
  | 'role'
  | 'term'
  | 'leader'
  | 'hasVote'
  | 'commitIndex'
  | 'appliedIndex'
  | 'freeBytes'
  | 'shortOfSpace'
  | 'shortOfMemory'
  | 'heap'
  | 'refusesGrowth'
  | 'contested'
  | 'forks'
  | 'integrity'
> &
  v.InferOutput<typeof factsSchema>;

/** A voter that answered the status request. */
export interface Present {
  readonly id: string;
  readonly client: string;
  readonly facts: Facts;
  /** How far the node's clock is ahead of this machine's, and the error margin of that estimate; null if unknown. */
  readonly clock: { readonly aheadMs: number; readonly withinMs: number } | null;
}

/** A voter that did not answer the status request. */
export interface Absent {
  readonly id: string;
  readonly client: string;
  readonly error: string;
  /** True if at least one answering node is connected to this voter. */
  readonly isLinked: boolean;
}

/** The input of the checks of `quorate doctor`. `present`, `absent` and `size` include only voters. */
export interface ClusterFacts {
  readonly present: readonly Present[];
  readonly absent: readonly Absent[];
  readonly size: number;
  /** New members without a vote: they are still catching up. */
  readonly learners: readonly Pick<NodeReport, 'id' | 'error'>[];
  /** The leader's id, even if this machine cannot reach the leader; null if there is none. */
  readonly leader: string | null;
}

export function patientOf(report: ClusterReport): ClusterFacts {
  const { leader, term } = report;
  const nodes = votersIn(report);
  const present = nodes.flatMap((node) => {
    if (node.status === null) return [];
    const facts = { ...node.status, ...v.parse(factsSchema, node.status) };
    return [{ id: node.id, client: node.client, facts, clock: clockOf(node, facts) }];
  });
  const linked = new Set(
    present.flatMap(({ facts }) => facts.members.filter((member) => member.linked).map(({ id }) => id)),
  );
  const absent = nodes.flatMap(({ id, client, status, error }) =>
    status === null ? [{ id, client, error: error ?? '', isLinked: linked.has(id) }] : [],
  );
  const told = present.find(({ facts }) => facts.term === term && facts.leader !== null)?.facts.leader;
  const learning = new Set(membersIn(report).flatMap(({ id, role }) => (role === 'learner' ? [id] : [])));
  const learners = report.nodes.filter(({ id }) => learning.has(id));
  return { present, absent, size: nodes.length, learners, leader: leader ?? told ?? null };
}

function clockOf({ asked }: NodeReport, { wallClock }: Facts): Present['clock'] {
  if (wallClock === null || asked === undefined) return null;
  const withinMs = (asked.untilMs - asked.fromMs) / 2;
  return { aheadMs: wallClock.nowMs - (asked.fromMs + withinMs), withinMs };
}

/** Whether the node votes and acknowledges entries, as far as its status shows. */
export function takesPart({ facts }: Present): boolean {
  return (facts.phase === 'serving' || facts.phase === 'stopping') && !isRejoining(facts);
}

/**
 * Whether the node runs under the name of a voter, and has not got its vote back after it lost its data. A node without
 * a leader is not judged: after a restart it may not know yet that its vote is committed.
 */
export function isRejoining({ hasVote, leader }: Facts): boolean {
  return hasVote === false && leader !== null;
}
