/**
 * Decides whether a node is ready. The `ready` line, `node.ready`, `/readyz` and the health checks of the
 * etcd API all use these checks. Ready means that the node serves current data, and that an operator may take
 * down the next node. If a lagging follower were ready, that would stall writes. If a learner were, erasing
 * the next node would destroy the quorum.
 */

import type { NodeStatus } from '../../admin/status.ts';
import { membersOf } from '../../raft/members/quorum.ts';
import type { Raft } from '../../raft/raft.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import { canRemainNonVoter } from '../../wire/names/registrations.ts';
import type { ReadyState } from '../contract/loop-types.ts';
import { probeFailure } from './phases.ts';

export type Readiness = Pick<
  NodeStatus,
  | 'phase'
  | 'waitingFor'
  | 'leader'
  | 'leaderContactMsAgo'
  | 'isCatchingUp'
  | 'stalenessMs'
  | 'hasVote'
  | 'isReplica'
  | 'appliedIndex'
  | 'commitIndex'
  | 'digest'
>;

/** The parts of readiness, under the names of etcd's checks. A node is ready if it passes all of them. */
export const READY_CHECKS = [
  'data_corruption',
  'serializable_read',
  'linearizable_read',
  'non_learner',
] as const;
export type ReadyCheck = (typeof READY_CHECKS)[number];

/** Returns why the node is not ready, or null if it is. */
export function notReadyReason(status: Readiness, maxLagMs: number | null): string | null {
  return cannotFollowReason(status) ?? notMemberReason(status) ?? lagReason(status, maxLagMs);
}

interface ReplicatingRuntime {
  readonly raft: Pick<Raft, 'status' | 'membershipAt'>;
  /** Whether the node needs a snapshot. */
  readonly isCatchingUp: boolean;
}

/** Checks the readiness of a runtime that serves, without building the whole status. */
export function readyStateOf(runtime: ReplicatingRuntime | null): ReadyState {
  const rest = {
    phase: 'serving',
    waitingFor: '',
    leaderContactMsAgo: 0,
    stalenessMs: null,
    digest: '',
  } as const;
  const status = { ...rest, ...replicationProgressOf(runtime) };
  if (notReadyReason(status, null) === null) return 'ready';
  return notReadyReason(ignoreApplyBacklog(status), null) === null ? 'applying' : 'unready';
}

type ReplicationProgress = Pick<
  Readiness,
  'leader' | 'isCatchingUp' | 'hasVote' | 'isReplica' | 'commitIndex' | 'appliedIndex'
>;

export function replicationProgressOf(runtime: ReplicatingRuntime | null): ReplicationProgress {
  if (runtime === null) {
    return {
      leader: null,
      isCatchingUp: false,
      hasVote: false,
      isReplica: false,
      commitIndex: 0,
      appliedIndex: 0,
    };
  }
  const { leader, leaderCommit, commitIndex, lastApplied } = runtime.raft.status();
  const hasVote = isCommittedVoter(runtime.raft);
  return {
    leader: leader === null ? null : nodeNameOf(leader),
    isCatchingUp: runtime.isCatchingUp || (leader !== null && leaderCommit === null),
    hasVote,
    isReplica: !hasVote && isReplicaEligible(runtime.raft),
    commitIndex: leaderCommit ?? commitIndex,
    appliedIndex: lastApplied,
  };
}

/** Returns why the node fails one check, or null if it passes. */
export function readyCheckFailure(
  check: ReadyCheck,
  status: Readiness,
  maxLagMs: number | null,
): string | null {
  switch (check) {
    case 'data_corruption':
      return probeFailure('isIntact', status);
    case 'serializable_read':
      return probeFailure('isServing', status);
    case 'linearizable_read':
      return cannotFollowReason(status) ?? lagReason(status, maxLagMs);
    case 'non_learner':
      return notMemberReason(status);
  }
}

/** Returns the status as if the node had applied every entry that it knows to be committed. */
export function ignoreApplyBacklog<S extends Readiness>(status: S): S {
  return { ...status, commitIndex: status.appliedIndex };
}

function cannotFollowReason(status: Readiness): string | null {
  const notServing = probeFailure('isServing', status);
  if (notServing !== null) return notServing;
  if (status.leader === null) return 'no leader';
  return status.isCatchingUp ? 'fetching a snapshot, or waiting for the commit index' : null;
}

function notMemberReason({ hasVote, isReplica }: Readiness): string | null {
  return hasVote || isReplica ? null : 'not a voter: the node is still joining, or is being removed';
}

function lagReason(status: Readiness, maxLagMs: number | null): string | null {
  if (maxLagMs !== null && status.stalenessMs !== null && status.stalenessMs > maxLagMs) {
    return `stale by up to ${status.stalenessMs} ms`;
  }
  if (maxLagMs !== null && status.leaderContactMsAgo > maxLagMs) {
    return `last leader contact was ${status.leaderContactMsAgo} ms ago`;
  }
  const lag = status.commitIndex - status.appliedIndex;
  if (lag <= 0) return null;
  // The state digest is empty while the state machine is applying an operation on many keys. The resulting
  // lag gets its own message, because it ends by itself and normally affects all nodes immediately.
  return status.digest === '' ? `${lag} entries blocked by a bulk operation` : `${lag} entries behind`;
}

/**
 * Whether this node knows that a final membership with its vote is committed, and has not seen its removal
 * begin. In this example D replaces C, which has lost its data:
 *
 *   newest committed membership    D has a vote    if A is lost now
 *   ABC, and D as a learner        no              B and D are no majority of ABC
 *   ABC and ABD (joint)            no              the same, unless B or D has the final membership by chance
 *   ABD                            yes             D has the final membership. B has at least the joint one, so it
 *                                                  connects to D, and the two elect a leader
 *
 * A and B keep their votes throughout, so a change of members does not take them out of a load balancer.
 */
function isCommittedVoter(raft: Pick<Raft, 'status' | 'membershipAt'>): boolean {
  const { id, membership, commitIndex } = raft.status();
  const { voters, outgoing } = raft.membershipAt(commitIndex).membership;
  const isSettled = voters.includes(id) && (outgoing.length === 0 || outgoing.includes(id));
  return isSettled && membership.voters.includes(id);
}

/**
 * Whether this node is a committed member that need not vote: there is a placement, or it awaits a promotion.
 * False while it replaces a voter with its name, for the reason above, and once its removal has begun.
 */
function isReplicaEligible(raft: Pick<Raft, 'status' | 'membershipAt'>): boolean {
  const { id, membership: latest, commitIndex } = raft.status();
  const { membership } = raft.membershipAt(commitIndex);
  if (!canRemainNonVoter(membership, id) || ![...latest.voters, ...latest.learners].includes(id)) {
    return false;
  }
  const namesakes = membersOf(membership).filter((member) => nodeNameOf(member) === nodeNameOf(id));
  return namesakes.length === 1 && namesakes[0] === id;
}
