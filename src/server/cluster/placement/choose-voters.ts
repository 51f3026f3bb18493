/**
 * Decides which members vote. The first rule that applies gives the next membership:
 *
 * 1. A learner is removed if the voter that it was meant to replace, which has the same name, is connected
 *    again.
 * 2. A learner that has caught up replaces the voter with its name. Without a placement, any learner that has
 *    caught up becomes a voter, unless it was added as a replica. If it were promoted earlier, commits might
 *    have to wait for it (thesis §4.2.1).
 * 3. With a placement, each zone is filled in the order of `VOTER_RANKS`. A voter that loses its place
 *    becomes a replica.
 * 4. While that is impossible, ready replicas take the votes of absent voters of their own zones.
 *
 * No rule lowers the number of voters that a placement asks for. Consul's autopilot removes dead voters,
 * which has cost its users their quorum.
 */
import type { Membership } from '../../../raft/contract/membership.ts';
import type { MemberId } from '../../../raft/contract/types.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import { canRemainNonVoter, withMemberRegistrations } from '../../../wire/names/registrations.ts';
import { zoneOf } from '../../../wire/names/zones.ts';

/** What the leader knows of another member. */
export interface MemberCondition {
  readonly isConnected: boolean;
  /** It has applied every entry that was committed a moment ago. */
  readonly isCaughtUp: boolean;
  /**
   * It has been unresponsive, or has stored nothing that it was sent, for the placement's `replaceAfterMs`.
   */
  readonly isAbsent: boolean;
  /** It responds, has enough space, and has been connected for some time or has just joined. */
  readonly isFit: boolean;
}

/** The claims to a vote, the strongest first. A replica that is not ready has none. */
const VOTER_RANKS = ['leader', 'voter', 'disconnected voter', 'ready replica', 'absent voter'] as const;
export type VoterRank = (typeof VOTER_RANKS)[number];

export interface VoterCandidate<Id> {
  readonly id: Id;
  readonly zone: string | null;
  readonly rank: VoterRank;
  readonly isConnected: boolean;
}

export type VoterChoice<Id> =
  | { readonly type: 'chosen'; readonly voters: readonly Id[] }
  | { readonly type: 'unfilled'; readonly zone: string | null }
  | { readonly type: 'no majority'; readonly voters: readonly Id[] };

export interface MembershipStep {
  readonly membership: Membership;
  /** The reason, for the log. */
  readonly reason: string;
}

/** Returns the membership that `leader` should propose, or null if nothing is to change now. */
export function nextMembership(
  membership: Membership,
  leader: MemberId,
  conditionOf: (id: MemberId) => MemberCondition,
): MembershipStep | null {
  const { voters, learners, placement } = membership;
  const voterWithSameName = (learner: MemberId): MemberId | undefined => voters.find(hasNameOf(learner));
  const unneeded = learners.find((id) => {
    const voter = voterWithSameName(id);
    return voter !== undefined && conditionOf(voter).isConnected;
  });
  if (unneeded !== undefined) {
    return {
      membership: { ...membership, learners: learners.filter((id) => id !== unneeded) },
      reason: 'removing a learner: the voter with the same name has reconnected',
    };
  }
  const promoted = learners.find(
    (id) =>
      conditionOf(id).isCaughtUp &&
      (!canRemainNonVoter(membership, id) || voterWithSameName(id) !== undefined),
  );
  if (promoted !== undefined) {
    const others = voters.filter((id) => id !== voterWithSameName(promoted));
    return {
      membership: withVoters(membership, [...others, promoted]),
      reason: 'promoting a learner that has caught up',
    };
  }
  if (placement === undefined) return null;
  const candidates = [...voters, ...learners.filter((id) => voterWithSameName(id) === undefined)].flatMap(
    (id) => {
      const condition = conditionOf(id);
      const rank = id === leader ? 'leader' : rankOf(condition, { isVoter: voters.includes(id) });
      const isConnected = id === leader || (condition.isConnected && !condition.isAbsent);
      return rank === null ? [] : [{ id, zone: zoneOf(membership, id), rank, isConnected } as const];
    },
  );
  const choice = chooseVoters(placement, candidates);
  const chosen = choice.type === 'chosen' ? choice.voters : replaceAbsentVoters(candidates);
  if (chosen === null || chosen.join() === voters.join()) return null;
  return {
    membership: withVoters(membership, chosen),
    reason: `the placement policy selects voters ${chosen.map(nodeNameOf).join(', ')}`,
  };
}

/**
 * Chooses voters so that each zone keeps its present number. Returns null if they would have no connected
 * majority.
 */
function replaceAbsentVoters(candidates: readonly VoterCandidate<MemberId>[]): readonly MemberId[] | null {
  const zones = candidates.filter(({ rank }) => rank !== 'ready replica').map(({ zone }) => zone);
  const voters = [...new Set(zones)].map((zone) => ({
    zone,
    count: zones.filter((each) => each === zone).length,
  }));
  // Members without a zone need not be in the same place, so none is a spare for another.
  const eligible = candidates.filter(({ zone, rank }) => zone !== null || rank !== 'ready replica');
  const choice = chooseVoters({ voters }, eligible);
  return choice.type === 'chosen' ? choice.voters : null;
}

function rankOf(
  { isConnected, isCaughtUp, isAbsent, isFit }: MemberCondition,
  { isVoter }: { readonly isVoter: boolean },
): VoterRank | null {
  if (!isVoter) return isCaughtUp && isFit ? 'ready replica' : null;
  if (isAbsent) return 'absent voter';
  return isConnected ? 'voter' : 'disconnected voter';
}

/**
 * Fills every zone of the placement, or none. The voters are sorted. Among equal candidates the earlier one
 * wins.
 */
export function chooseVoters<Id extends string>(
  placement: { readonly voters: readonly { readonly zone: string | null; readonly count: number }[] },
  candidates: readonly VoterCandidate<Id>[],
): VoterChoice<Id> {
  const ranked = candidates.toSorted((a, b) => VOTER_RANKS.indexOf(a.rank) - VOTER_RANKS.indexOf(b.rank));
  const chosen: VoterCandidate<Id>[] = [];
  for (const { zone, count } of placement.voters) {
    const ofZone = ranked.filter((candidate) => candidate.zone === zone).slice(0, count);
    if (ofZone.length < count) return { type: 'unfilled', zone };
    chosen.push(...ofZone);
  }
  const hasMajority = 2 * chosen.filter(({ isConnected }) => isConnected).length > chosen.length;
  return { type: hasMajority ? 'chosen' : 'no majority', voters: chosen.map(({ id }) => id).toSorted() };
}

/**
 * Makes all other members learners. A former voter is dropped if its node has come back with a new data
 * directory. A new voter no longer awaits a promotion.
 */
export function withVoters(membership: Membership, voters: readonly MemberId[]): Membership {
  const demoted = membership.voters.filter((id) => !membership.learners.some(hasNameOf(id)));
  const learners = [...membership.learners, ...demoted].filter((id) => !voters.includes(id));
  const registrations = (membership.registrations ?? []).map((each) =>
    voters.some((id) => nodeNameOf(id) === each.name) ? { ...each, isReplica: false } : each,
  );
  return {
    ...withMemberRegistrations(membership, registrations),
    voters: voters.toSorted(),
    learners: learners.toSorted(),
  };
}

function hasNameOf(member: MemberId): (other: MemberId) => boolean {
  return (other) => nodeNameOf(other) === nodeNameOf(member);
}
