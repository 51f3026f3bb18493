import type { Core } from '../state/core.ts';
import type { Millis } from '../contract/types.ts';

/**
 * How long a node ignores timeouts after its process was paused, in heartbeat intervals. That is enough to read its
 * sockets and, on a leader, for one more heartbeat and its replies.
 */
const LISTENS_HEARTBEATS = 3;

/**
 * Detects that this process was paused, by a busy machine, a suspension or a long garbage collection. The messages of
 * its peers then wait unread in its sockets while its own timers have already expired. Acting on those timers would
 * depose a healthy leader, or make a leader step down before it has read its replies. So a node that wakes late by a
 * heartbeat interval or more gets a grace period in which it reads what has arrived:
 *
 *   wake time ─┤ held up ├─ wakes ─┤ ignores timeouts ├─ timeouts count again
 *
 * A further grace period is granted only after the leader was heard again, or after an election timeout: on a machine
 * that is always late, a dead leader must still be noticed. A leader that was paused for a whole election timeout has
 * probably been replaced. It gets no grace period, and steps down before it sends anything.
 */
export function noticeAbsence(core: Core, now: Millis): void {
  const { heartbeatMs, electionTimeoutMaxMs } = core.options;
  const lateMs = now - core.wakeAt;
  // Every step is followed by a drain, so measure the next delay from now.
  core.wakeAt = now;
  if (lateMs < heartbeatMs) return;
  if (core.role.kind === 'leader' && lateMs >= electionTimeoutMaxMs) return;
  const listensMs = LISTENS_HEARTBEATS * heartbeatMs;
  const heardSince = core.leaderHeardAt > core.listensUntil - listensMs;
  if (!heardSince && now - core.listensUntil < electionTimeoutMaxMs) return;
  core.listensUntil = now + listensMs;
  core.options.explain?.(
    { about: 'election', term: core.term },
    `this process was held up for ${lateMs} ms: it ignores election timeouts for ${listensMs} ms`,
  );
}
