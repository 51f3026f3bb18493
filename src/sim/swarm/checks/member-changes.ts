/** Determines the cluster's current members, and checks that membership changes complete in time. */
import type { Membership } from '../../../raft/contract/membership.ts';
import { membersOf } from '../../../raft/members/quorum.ts';
import { nameOf } from '../../../wire/names/member-id.ts';
import { LawBroken } from '../../laws/model/law.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import type { Plan } from '../plan/plan.ts';
import type { Archive } from './archive.ts';

/**
 * The time allowed for a node to join as a voter. It covers three delays:
 * - The node asks to join only once a second.
 * - A node with a new data directory must wait until its old member id has been absent for five seconds.
 * - The leader checks twice, half a second apart, that the node has caught up.
 */
const STEPS_MS = 10_000;

/**
 * Returns how many milliseconds a membership change may still take after the faults have ended. The result allows for
 * two elections, because the change may remove the leader that was elected first.
 */
export function changesLastMs(
  { spares, timing }: Pick<Plan, 'spares' | 'timing'>,
  areDamaged: boolean,
): number {
  return spares === 0 && !areDamaged ? 0 : STEPS_MS + 8 * timing.electionTimeoutMaxMs;
}

/** Returns the nodes that belong to the membership `committed`, or the cluster's initial nodes if it is null. */
export function presentIn(
  committed: Membership | null,
  nodes: readonly SimulatedNode[],
  { size }: Pick<Plan, 'size'>,
): readonly SimulatedNode[] {
  if (committed === null) return nodes.slice(0, size);
  const members = membersOf(committed).map(nameOf);
  return nodes.filter(({ id }) => members.includes(id));
}

/**
 * Checks a node that has just reported that it is ready. An operator may now take down the next node, so the cluster
 * must no longer need the vote that this node replaces. @throws LawBroken
 */
export function readyHasVote({ member }: SimulatedNode, archive: Archive, nowMs: number): void {
  if (archive.hasConfirmed(member)) return;
  const sentence = 'it reports that it is ready, but no final membership with its vote is committed';
  throw new LawBroken('a ready node has a committed vote', member, nowMs, sentence);
}

/** Checks that the last committed membership is not joint and has no learners left. @throws LawBroken */
export function changesAreOver(committed: Membership | null, nowMs: number): void {
  if (committed === null || committed.outgoing.length + committed.learners.length === 0) return;
  const { voters, outgoing, learners } = committed;
  const named = Object.entries({ voters, outgoing, learners }).map(
    ([what, ids]) => `${what} ${ids.join(', ')}`,
  );
  const sentence = `all faults have ended, but it makes no progress: ${named.join('; ')}`;
  throw new LawBroken('a membership change completes', null, nowMs, sentence);
}
