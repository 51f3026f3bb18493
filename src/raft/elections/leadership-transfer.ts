import type { Millis } from '../../base/clock.ts';
import { deferCampaignToOtherNode } from './campaign-timer.ts';
import type { RaftState, Leader } from '../state/raft-state.ts';
import { isRemovalCommitted } from '../members/reconfigure.ts';
import { leaderStallDeadline, timeoutNowDeadline } from './wake-deadlines.ts';
import { becomeFollower } from './role-transitions.ts';
import type { MemberId, RequestRef } from '../contract/types.ts';

/**
 * Starts a leadership transfer (thesis §3.10). It lasts at most an election timeout, and proposals are rejected
 * meanwhile.
 */
export function transferLeadership(core: RaftState, ref: RequestRef, to: MemberId | null, now: Millis): void {
  const { role } = core;
  if (role.kind !== 'leader') return reportTransferResult(core, [ref], false);
  const target = to ?? bestTransferTarget(core, role, now);
  if (target === core.id) return reportTransferResult(core, [ref], true);
  if (target === null || !role.peers.has(target) || !core.log.membership.voters.includes(target)) {
    return reportTransferResult(core, [ref], false);
  }
  if (core.transfer?.to === target) {
    core.transfer.refs.push(ref);
    return;
  }
  // Fail any transfer in progress, because this request names a different target.
  if (core.transfer !== null) endTransfer(core, false);
  beginTransfer(core, target, [ref], now);
}

function beginTransfer(core: RaftState, to: MemberId, refs: RequestRef[], now: Millis): void {
  core.options.explain?.(
    { about: 'election', term: core.currentTerm, peer: to },
    'starting leadership transfer: writes are paused until it completes',
  );
  core.transfer = {
    to,
    refs,
    deadline: now + core.options.maxElectionTimeoutMs,
    timeoutNowSentAt: -Infinity,
  };
}

/**
 * Returns the voter with the highest match index among those that are connected and responded recently; null if there is
 * none. In a tie, the voter that comes first in `leader.peers` wins.
 */
function bestTransferTarget(core: RaftState, leader: Leader, now: Millis): MemberId | null {
  let best: MemberId | null = null;
  let bestMatch = -1;
  for (const peer of leader.peers.values()) {
    const active =
      core.log.membership.voters.includes(peer.id) &&
      !core.linksDown.has(peer.id) &&
      now - peer.contactAt < core.options.minElectionTimeoutMs;
    if (!active || peer.matchIndex <= bestMatch) continue;
    best = peer.id;
    bestMatch = peer.matchIndex;
  }
  return best;
}

/**
 * Sends `timeoutNow` to the target of a leadership transfer once the target has the whole log. Repeats the message
 * every heartbeat interval, because it may get lost.
 */
export function sendTimeoutNow(core: RaftState, leader: Leader, now: Millis): void {
  const { transfer } = core;
  if (transfer === null || now < timeoutNowDeadline(core, leader, transfer)) return;
  transfer.timeoutNowSentAt = now;
  core.outbox.push({
    type: 'timeoutNow',
    from: core.id,
    to: transfer.to,
    term: core.currentTerm,
    lastLog: core.log.last,
  });
}

/**
 * Ends a leadership transfer when a new leader is known or the deadline has passed. The transfer has succeeded only if
 * the new leader is the target.
 */
export function endTransferIfDecided(core: RaftState, now: Millis): void {
  const { transfer } = core;
  if (transfer === null) return;
  if (core.role.kind !== 'leader' && core.leader !== null) endTransfer(core, core.leader === transfer.to);
  else if (now >= transfer.deadline) endTransfer(core, false);
}

function endTransfer(core: RaftState, ok: boolean): void {
  const { to: peer = null, refs = [] } = core.transfer ?? {};
  core.options.explain?.(
    { about: 'election', term: core.currentTerm, peer },
    ok ? 'leadership transfer completed' : 'leadership transfer failed: target did not become leader',
  );
  core.transfer = null;
  reportTransferResult(core, refs, ok);
}

function reportTransferResult(core: RaftState, refs: readonly RequestRef[], ok: boolean): void {
  for (const ref of refs) core.results.push({ type: 'transferred', ref, ok });
}

/**
 * Gives up leadership if this leader's removal from the voters is committed, or if it is stuck: it still sends
 * heartbeats, but a disk write does not finish or its oldest entry does not commit. The leader first tries a leadership
 * transfer. If the transfer fails, it steps down and delays its own next election by one election timeout.
 */
export function stepDownIfRemovedOrStalled(core: RaftState, leader: Leader, now: Millis): void {
  if (isRemovalCommitted(core)) transferOrStepDown(core, leader, now, 'removed from the cluster');
  else if (now >= leaderStallDeadline(core, leader))
    transferOrStepDown(core, leader, now, 'disk writes or commits are stalled');
  else leader.isSteppingDown = false;
}

function transferOrStepDown(core: RaftState, leader: Leader, now: Millis, reason: string): void {
  if (core.transfer !== null) return;
  core.options.explain?.({ about: 'election', term: core.currentTerm }, `stepping down: ${reason}`);
  const successor = leader.isSteppingDown ? null : bestTransferTarget(core, leader, now);
  if (successor === null) {
    becomeFollower(core, core.currentTerm, null, now);
    return deferCampaignToOtherNode(core, now);
  }
  leader.isSteppingDown = true;
  beginTransfer(core, successor, [], now);
}
