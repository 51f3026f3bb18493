/** Determines the cluster's current members, and checks that membership changes complete in time. */
import type { Membership } from '../../../../src/raft/contract/membership.ts';
import { membersOf } from '../../../../src/raft/members/quorum.ts';
import { nodeNameOf } from '../../../../src/wire/names/member-id.ts';
import { awaitsPromotion } from '../../../../src/wire/names/registrations.ts';
import { InvariantViolation } from '../../invariants/model/invariant.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import type { RunPlan } from '../plan/plan.ts';
import type { CommittedArchive } from './committed-archive.ts';

/**
 * The time allowed for a node to join as a voter. It covers three delays:
 * - The node asks to join only once a second.
 * - A node with a new data directory must wait until its old member id has been absent for five seconds.
 * - The leader checks twice, half a second apart, that the node has caught up.
 */
const JOIN_MS = 10_000;

/**
 * Returns how many milliseconds a membership change may still take after the faults have ended. The result
 * allows for two elections, because the change may remove the leader that was elected first.
 */
export function maxMemberChangeMs(
  { spares, timing }: Pick<RunPlan, 'spares' | 'timing'>,
  isRepairing: boolean,
): number {
  return spares === 0 && !isRepairing ? 0 : JOIN_MS + 8 * timing.maxElectionTimeoutMs;
}

/**
 * Returns the nodes that belong to the membership `committed`, or the cluster's initial nodes if it is null.
 */
export function currentMembers(
  committed: Membership | null,
  nodes: readonly SimulatedNode[],
  { size }: Pick<RunPlan, 'size'>,
): readonly SimulatedNode[] {
  if (committed === null) return nodes.slice(0, size);
  const members = membersOf(committed).map(nodeNameOf);
  return nodes.filter(({ id }) => members.includes(id));
}

/**
 * Checks a node that has just reported that it is ready. An operator may now take down the next node, so the
 * cluster must no longer need the vote that this node replaces. @throws InvariantViolation
 */
export function checkReadyNodeIsVoter(
  { member }: SimulatedNode,
  archive: CommittedArchive,
  nowMs: number,
): void {
  if (archive.wasEverSettled(member)) return;
  const detail =
    'it reports that it is ready, but no final membership with it as a voter or replica is committed';
  // Guarantees: MEMBER-4
  throw new InvariantViolation('a ready node has a committed vote', member, nowMs, detail);
}

/**
 * Checks that the last committed membership is not joint, and that all its learners await a promotion.
 * @throws InvariantViolation
 */
export function checkMemberChangesDone(committed: Membership | null, nowMs: number): void {
  if (committed === null) return;
  const { voters, outgoing, learners } = committed;
  if (outgoing.length === 0 && learners.every((id) => awaitsPromotion(committed, id))) return;
  const named = Object.entries({ voters, outgoing, learners }).map(
    ([what, ids]) => `${what} ${ids.join(', ')}`,
  );
  const detail = `all faults have ended, but it makes no progress: ${named.join('; ')}`;
  throw new InvariantViolation('a membership change completes', null, nowMs, detail);
}
