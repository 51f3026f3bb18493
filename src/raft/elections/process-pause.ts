import type { Millis } from '../../base/clock.ts';
import type { RaftState } from '../state/raft-state.ts';
import { postponeElectionTimeout } from './campaign-timer.ts';

/**
 * How long a node ignores timeouts after its process was paused, in heartbeat intervals. Three intervals let
 * the node read its queued messages, and let a leader send another heartbeat and receive the responses.
 */
const GRACE_HEARTBEATS = 3;

/**
 * Handles a pause of this process, which the caller has detected. After a pause the node's timers have
 * expired, while messages from its peers still wait unread in its sockets. Acting on those timers would
 * depose a healthy leader. So a node that wakes up at least one heartbeat interval late gets a grace period,
 * during which it ignores timeouts:
 *
 *   timer due ─┤ process paused ├─ wakes up ─┤ grace period ├─ timeouts apply again
 *
 * Two limits apply:
 *
 * - A node gets another grace period only after it has heard from the leader, or after an election timeout.
 *   Otherwise a machine that is always late would never detect a dead leader.
 * - A leader that was paused for a whole election timeout gets no grace period, because it has probably been
 *   replaced.
 */
export function onProcessPaused(core: RaftState, pausedMs: Millis, now: Millis): void {
  const { heartbeatMs, maxElectionTimeoutMs } = core.options;
  if (core.writes.inFlight > 0) core.diskLatency.excludePause(pausedMs);
  if (pausedMs < heartbeatMs) return;
  if (core.role.kind === 'leader' && pausedMs >= maxElectionTimeoutMs) return;
  const graceMs = GRACE_HEARTBEATS * heartbeatMs;
  // `graceUntil - graceMs` is when the previous grace period began.
  const hadContactSince = core.leaderContactAt > core.graceUntil - graceMs;
  if (!hadContactSince && now - core.graceUntil < maxElectionTimeoutMs) return;
  core.graceUntil = now + graceMs;
  postponeElectionTimeout(core, core.graceUntil);
  core.options.explain?.(
    { about: 'election', term: core.currentTerm },
    `process was paused for ${pausedMs} ms; ignoring election timeouts for ${graceMs} ms`,
  );
}
