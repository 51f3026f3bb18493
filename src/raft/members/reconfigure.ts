import { invariant } from '../../base/assert.ts';
import type { Millis } from '../../base/clock.ts';
import type { EffectiveMembership, RaftInput } from '../contract/io.ts';
import type { Membership } from '../contract/membership.ts';
import type { MemberId } from '../contract/types.ts';
import { Progress } from '../state/progress.ts';
import type { Leader, RaftState } from '../state/raft-state.ts';
import { membersOf } from './quorum.ts';

type ReconfigureInput = Extract<RaftInput, { type: 'reconfigure' }>;

/**
 * Starts a membership change. Every change of voters uses joint consensus (Raft §6). In this example D
 * replaces C:
 *
 *   log entry              membership      a decision needs
 *   7                      ABC             a majority of ABC
 *   8                      ABC and ABD     a majority of ABC and a majority of ABD
 *   9, once 8 commits      ABD             a majority of ABD; C receives the log until 9 commits
 *
 * A membership takes effect as soon as it is appended, so a new leader can finish the change from its own
 * log. A change that affects only learners needs a single entry, because it changes no majority.
 *
 * Only one change runs at a time, and only after this leader has committed an entry of its own term. Without
 * the second condition, single-server changes by two successive leaders can have disjoint majorities (Ongaro,
 * raft-dev, 2015). Here it is only defense in depth: two competing joint memberships both need a majority of
 * the same old voters, so their quorums overlap.
 */
export function reconfigure(core: RaftState, { membership }: ReconfigureInput, now: Millis): void {
  if (core.role.kind !== 'leader' || !mayReconfigure(core)) return;
  const { voters } = core.log.membership;
  const outgoing = isSameIdList(voters, membership.voters) ? [] : voters;
  appendMembership(core, core.role, { ...membership, outgoing }, now);
}

export function mayReconfigure({ role, transfer, commitIndex, log }: RaftState): boolean {
  return (
    role.kind === 'leader' &&
    transfer === null &&
    commitIndex >= Math.max(role.noopIndex, log.membershipIndex)
  );
}

/**
 * Continues a membership change once the newest membership entry is committed. After a joint membership, the
 * leader appends the final membership, even if an earlier leader began the change. After a final membership,
 * the leader stops replicating to the removed members.
 */
export function advanceMembershipChange(core: RaftState, leader: Leader, now: Millis): void {
  const { membership, membershipIndex } = core.log;
  if (core.commitIndex < membershipIndex) return;
  if (membership.outgoing.length > 0) {
    return appendMembership(core, leader, { ...membership, outgoing: [] }, now);
  }
  const members = new Set(membersOf(membership));
  for (const id of leader.peers.keys()) if (!members.has(id)) leader.peers.delete(id);
}

/**
 * Appends a membership entry and starts replicating to new members. Removed members still receive the log
 * until the entry is committed, because the commit may need their acknowledgements.
 */
function appendMembership(core: RaftState, leader: Leader, membership: Membership, now: Millis): void {
  invariant(membership.voters.length > 0, 'a membership must have at least one voter');
  invariant(core.log.membershipIndex <= core.commitIndex, 'the previous membership must be committed');
  const index = core.log.lastIndex + 1;
  core.log.append({ kind: 'membership', index, term: core.currentTerm, membership });
  leader.uncommitted.add(index, 0, now);
  for (const id of membersOf(membership)) {
    if (id !== core.id && !leader.peers.has(id)) {
      leader.peers.set(id, new Progress(id, index, core.options, now));
    }
  }
}

/** Whether the membership has changed or become committed since the last `takeMembershipChange`. */
export function hasMembershipChanged({ commitIndex, log, announcedMembers: announced }: RaftState): boolean {
  const isCommitted = commitIndex >= log.membershipIndex;
  return announced?.membership !== log.membership || announced.isCommitted !== isCommitted;
}

export function takeMembershipChange(core: RaftState): EffectiveMembership | null {
  if (!hasMembershipChanged(core)) return null;
  const { membership, membershipIndex: index } = core.log;
  core.announcedMembers = { membership, index, isCommitted: core.commitIndex >= index };
  return core.announcedMembers;
}

/** Whether this node's removal from the voters is committed. Until then a removed leader keeps leading. */
export function isRemovalCommitted({ id, commitIndex, log }: RaftState): boolean {
  const { membership, membershipIndex } = log;
  return (
    commitIndex >= membershipIndex && membership.outgoing.length === 0 && !membership.voters.includes(id)
  );
}

function isSameIdList(left: readonly MemberId[], right: readonly MemberId[]): boolean {
  return left.length === right.length && left.every((id, at) => id === right[at]);
}
