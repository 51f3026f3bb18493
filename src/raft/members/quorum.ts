import { invariant } from '../../base/assert.ts';
import type { Membership } from '../contract/membership.ts';
import type { MemberId } from '../contract/types.ts';

/**
 * Returns the highest value that a quorum of voters has reached. The leader uses this for match indexes, for
 * ReadIndex confirmations and for the times of last contact.
 *
 *   values of voters   9 7 4      ->  7    two of three are at 7 or above
 *   values of voters   9 7 4 2    ->  4    three of four are at 4 or above
 *   joint consensus    the lower of the results for the old voters and for the new voters (Raft §6)
 *
 * The values are deliberately sorted on every call, which is cheap for at most 15 values. In openraft, a bug
 * in an incrementally sorted list committed entries without a quorum (issue 1802).
 */
export function highestQuorumValue(membership: Membership, valueOf: (id: MemberId) => number): number {
  return Math.min(
    highestValueReachedByMajority(membership.voters, valueOf),
    highestValueReachedByMajority(membership.outgoing, valueOf),
  );
}

/** Whether the members for which `holds` is true form a quorum. */
export function isQuorum(membership: Membership, holds: (id: MemberId) => boolean): boolean {
  return isMajority(membership.voters, holds) && isMajority(membership.outgoing, holds);
}

export type VoteResult = 'won' | 'lost' | 'pending';

/** Counts votes. A voter that is absent from `votes` has not responded. */
export function tallyVotes(membership: Membership, votes: ReadonlyMap<MemberId, boolean>): VoteResult {
  const voters = majorityVoteResult(membership.voters, votes);
  const outgoing = majorityVoteResult(membership.outgoing, votes);
  if (voters === 'lost' || outgoing === 'lost') return 'lost';
  return voters === 'won' && outgoing === 'won' ? 'won' : 'pending';
}

export function isVoter(membership: Membership, id: MemberId): boolean {
  return membership.voters.includes(id) || membership.outgoing.includes(id);
}

/** Returns all voters, sorted. During joint consensus these are both the old and the new voters. */
export function votersOf(membership: Membership): readonly MemberId[] {
  if (membership.outgoing.length === 0) return membership.voters;
  return union(membership.voters, membership.outgoing);
}

/** Returns all members that receive the log, sorted. */
export function membersOf(membership: Membership): readonly MemberId[] {
  return union(votersOf(membership), membership.learners);
}

function union(left: readonly MemberId[], right: readonly MemberId[]): readonly MemberId[] {
  return [...new Set([...left, ...right])].toSorted();
}

function majoritySize(size: number): number {
  return Math.floor(size / 2) + 1;
}

function isMajority(ids: readonly MemberId[], holds: (id: MemberId) => boolean): boolean {
  let count = 0;
  for (const id of ids) if (holds(id)) count += 1;
  return ids.length === 0 || count >= majoritySize(ids.length);
}

function highestValueReachedByMajority(ids: readonly MemberId[], valueOf: (id: MemberId) => number): number {
  if (ids.length === 0) return Infinity;
  const values = ids.map(valueOf).toSorted((a, b) => b - a);
  const reached = values[majoritySize(ids.length) - 1];
  invariant(reached !== undefined, 'a majority must not be larger than the set of voters');
  return reached;
}

function majorityVoteResult(ids: readonly MemberId[], votes: ReadonlyMap<MemberId, boolean>): VoteResult {
  if (ids.length === 0) return 'won';
  let granted = 0;
  let rejected = 0;
  for (const id of ids) {
    const vote = votes.get(id);
    if (vote === true) granted += 1;
    if (vote === false) rejected += 1;
  }
  if (granted >= majoritySize(ids.length)) return 'won';
  return ids.length - rejected < majoritySize(ids.length) ? 'lost' : 'pending';
}
