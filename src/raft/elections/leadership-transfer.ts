import { invariant } from '../../base/assert.ts';
import type { Millis } from '../../base/clock.ts';
import type { MemberId, RequestRef } from '../contract/types.ts';
import { isRemovalCommitted } from '../members/reconfigure.ts';
import type { Progress } from '../state/progress.ts';
import type { Leader, RaftState } from '../state/raft-state.ts';
import { deferCampaignToOtherNode } from './campaign-timer.ts';
import { isReadyToLead, isResponsive, ownHealth } from './health.ts';
import { becomeFollower } from './role-transitions.ts';
import { leaderStallDeadline, timeoutNowDeadline } from './wake-deadlines.ts';

/**
 * Limits how often a leader with a degraded disk tries to transfer leadership, because each attempt pauses
 * writes.
 */
const DEGRADED_TRANSFER_INTERVAL_MS = 10_000;

/**
 * Starts a leadership transfer (thesis §3.10). It lasts at most an election timeout, and proposals are
 * rejected meanwhile.
 */
export function transferLeadership(core: RaftState, ref: RequestRef, to: MemberId | null, now: Millis): void {
  const { role } = core;
  if (role.kind !== 'leader') return reportTransferResult(core, [ref], false);
  const target = to ?? bestTransferTarget(core, role, now)?.id ?? null;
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
  invariant(core.transfer === null, 'only one transfer may be in progress');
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
 * Returns the responsive voter that is best suited to lead. Prefers voters that are ready to lead
 * (health.ts), then the best `leaderRankOf` (the operator's preferred zones), then the highest match index.
 * In a tie, the voter that comes first in `leader.peers` wins.
 */
function bestTransferTarget(core: RaftState, leader: Leader, now: Millis): Progress | undefined {
  const rank = ({ id }: Progress): number => core.options.leaderRankOf?.(core.log.membership, id) ?? 0;
  return [...leader.peers.values()]
    .filter((peer) => core.log.membership.voters.includes(peer.id) && isResponsive(core, peer, now))
    .toSorted((a, b) => readiness(b) - readiness(a) || rank(a) - rank(b) || b.matchIndex - a.matchIndex)[0];
}

function readiness({ health }: Progress): number {
  return Number(isReadyToLead(health));
}

export function isTimeoutNowDue(core: RaftState, leader: Leader, now: Millis): boolean {
  return core.transfer !== null && now >= timeoutNowDeadline(core, leader, core.transfer);
}

/**
 * Sends `timeoutNow` to the target of a leadership transfer once the target has the whole log. Repeats the
 * message every heartbeat interval, because it may get lost.
 */
export function sendTimeoutNow(core: RaftState, leader: Leader, now: Millis): void {
  const { transfer } = core;
  if (transfer === null || !isTimeoutNowDue(core, leader, now)) return;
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
 * Ends a leadership transfer when a new leader is known or the deadline has passed. The transfer has
 * succeeded only if the new leader is the target.
 */
export function endTransferIfDecided(core: RaftState, now: Millis): void {
  const { transfer } = core;
  if (transfer === null) return;
  if (core.role.kind !== 'leader' && core.leader !== null) endTransfer(core, core.leader === transfer.to);
  else if (now >= transfer.deadline) endTransfer(core, false);
}

function endTransfer(core: RaftState, ok: boolean): void {
  invariant(core.transfer !== null, 'a transfer must be in progress');
  const { to: peer, refs } = core.transfer;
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
 * Gives up leadership if this leader's removal from the voters is committed, or if it is stuck: it still
 * sends heartbeats, but a disk write does not finish or its oldest entry does not commit. The leader first
 * tries a leadership transfer. If the transfer fails, it steps down and delays its own next election by one
 * election timeout.
 *
 * A leader whose disk is only degraded can still serve clients. So it transfers leadership only to a voter
 * that is ready to lead, and remains the leader if the transfer fails.
 */
export function stepDownIfRemovedOrStalled(core: RaftState, leader: Leader, now: Millis): void {
  if (isRemovalCommitted(core)) return transferOrStepDown(core, leader, now, 'removed from the cluster');
  if (now >= leaderStallDeadline(core, leader, now)) {
    return transferOrStepDown(core, leader, now, 'disk writes or commits are stalled');
  }
  leader.isSteppingDown = false;
  if (core.diskLatency.remainsDegraded) transferToFasterNode(core, leader, now);
}

function transferToFasterNode(core: RaftState, leader: Leader, now: Millis): void {
  const { diskLatency } = core;
  const { writeLatencyMs } = ownHealth(core, now);
  if (core.transfer !== null || now < core.nextDegradedTransferAt) return;
  const target = bestTransferTarget(core, leader, now);
  if (target === undefined || target.matchIndex < leader.noopIndex || !isReadyToLead(target.health)) return;
  core.options.warn?.(
    { about: 'election', term: core.currentTerm, peer: target.id },
    `transferring leadership: slow disk; log writes take ${writeLatencyMs} ms here and ${diskLatency.quorumLatencyMs} ms on a quorum`,
  );
  core.nextDegradedTransferAt = now + DEGRADED_TRANSFER_INTERVAL_MS;
  beginTransfer(core, target.id, [], now);
}

/**
 * Starts a leadership transfer. Steps down instead if there is no target, or if a transfer has already
 * failed.
 */
function transferOrStepDown(core: RaftState, leader: Leader, now: Millis, reason: string): void {
  if (core.transfer !== null) return;
  core.options.warn?.({ about: 'election', term: core.currentTerm }, `stepping down: ${reason}`);
  const target = leader.isSteppingDown ? undefined : bestTransferTarget(core, leader, now);
  if (target === undefined) {
    becomeFollower(core, core.currentTerm, null, now);
    return deferCampaignToOtherNode(core, now);
  }
  leader.isSteppingDown = true;
  beginTransfer(core, target.id, [], now);
}
