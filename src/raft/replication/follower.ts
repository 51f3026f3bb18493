import type { Core, Follower } from '../state/core.ts';
import { hearLeader } from '../elections/leader-contact.ts';
import type { Append, InstallSnapshot } from '../contract/message.ts';
import { storeEntries } from '../state/store-entries.ts';
import type { MemberId, Millis, Position } from '../contract/types.ts';

/**
 * After this many heartbeat intervals without a reply, a follower answers an append at once instead of waiting for its
 * disk. More than 1, so that an append usually gets only one reply.
 */
const SILENT_HEARTBEATS_MAX = 2;

/** If the leader's messages keep arriving late for this long, the follower accepts the delay as normal latency. */
const LATE_MS_MAX = 10_000;

/** Handles an append from this term's leader: checks `prev`, stores new entries and schedules the reply. */
export function onAppend(core: Core, message: Append, now: Millis): void {
  const follower = hearLeader(core, message.from, now);
  if (follower === null) return;
  follower.leaderCommitted = Math.max(follower.leaderCommitted ?? 0, message.commit);
  if (!holds(core, message.prev)) return reject(core, message);
  const known = isKnownAlready(core, follower, message, now);
  storeEntries(core, message.entries);
  const matched = message.prev.index + message.entries.length;
  // This log also matches the leader's log up to this node's commit index, because every later leader has all committed
  // entries (Leader Completeness).
  follower.accepted = Math.max(follower.accepted, matched, core.committed);
  // Cap the commit index at `accepted`, not at the end of this log: later entries may be from another leader. This is
  // the "index of last new entry" in Figure 2 of the Raft paper.
  core.committed = Math.max(core.committed, Math.min(message.commit, follower.accepted));
  if (!known && !mayWaitForDisk(core, follower, message, now)) follower.ackOwed = true;
  follower.readSeq = Math.max(follower.readSeq, message.readSeq);
  noteSentAt(follower, message.sentAt, now);
}

/**
 * Handles the leader's notice that it has compacted the entries which this node needs. If this node's log contains the
 * leader's base after all, the message counts as an empty append after that base. Otherwise the next drain tells the
 * runtime to fetch a snapshot.
 */
export function onInstallSnapshot(core: Core, message: InstallSnapshot, now: Millis): void {
  const follower = hearLeader(core, message.from, now);
  if (follower === null) return;
  if (holds(core, message.base)) core.committed = Math.max(core.committed, message.base.index);
  else follower.snapshotOffered = true;
  follower.accepted = Math.max(follower.accepted, core.committed);
  follower.ackOwed = true;
  follower.readSeq = Math.max(follower.readSeq, message.readSeq);
  noteSentAt(follower, message.sentAt, now);
}

/**
 * Records the leader's newest message that was not delayed. On a slow link megabytes may be queued, and they still
 * arrive long after their sender stepped down or stopped. A message counts as delayed if, since the last punctual
 * message, the leader's clock has advanced by less than half as much as this node's clock. So neither a constant
 * latency nor an offset between the clocks matters.
 */
function noteSentAt(follower: Follower, sentAt: Millis, now: Millis): void {
  follower.sentAt = Math.max(follower.sentAt, sentAt);
  const { inTime } = follower;
  const sinceMs = now - inTime.heardAt;
  if (2 * (follower.sentAt - inTime.sentAt) < sinceMs && sinceMs < LATE_MS_MAX) return;
  follower.inTime = { sentAt: follower.sentAt, heardAt: now };
}

/** Returns the leader if it has offered this node a snapshot since the last call; otherwise null. */
export function takeSnapshotOffer(core: Core): MemberId | null {
  if (core.role.kind !== 'follower' || !core.role.snapshotOffered) return null;
  core.role.snapshotOffered = false;
  return core.leader;
}

/**
 * Whether an append needs no reply, because it only carries a new commit index and this node has replied within the
 * last half heartbeat interval. Entries that are still unacknowledged are acknowledged when they become durable.
 */
function isKnownAlready(core: Core, follower: Follower, message: Append, now: Millis): boolean {
  return (
    follower.acked > 0 &&
    message.entries.length === 0 &&
    message.commit > core.committed &&
    message.readSeq <= follower.readSeq &&
    now - follower.ackedAt < core.options.heartbeatMs / 2
  );
}

/**
 * Whether this log matches the leader's at the given position. A committed index always matches, even if it is
 * compacted, because every later leader has all committed entries.
 */
function holds(core: Core, { index, term }: Position): boolean {
  return index <= core.committed || core.log.termAt(index) === term;
}

/**
 * Refuses an append whose `prev` is not in this log. The hint skips all entries of terms above that of `prev`, since
 * the logs cannot be equal there:
 *
 *   ours      1@1 2@1 3@2 4@2      the leader asks for 4@3, hint 4@2; it looks below with terms up to 2 in its own log
 *   leader's  1@1 2@1 3@1 4@3      and probes 3@1; the next hint is 2@1, where the logs are equal
 *
 * The logs are equal at the commit index at the latest, so the hint is never below the base.
 */
function reject(core: Core, message: Append): void {
  const hint = core.log.lastWithTermAtMost(message.prev.index, message.prev.term);
  if (hint === null) {
    core.malformed += 1;
    return;
  }
  core.outbox.push({
    type: 'appendReply',
    from: core.id,
    to: message.from,
    term: core.term,
    result: { accepted: false, prevIndex: message.prev.index, hint },
    readSeq: message.readSeq,
    sentAt: message.sentAt,
  });
}

/**
 * Whether the reply to an append can wait until the new entries are durable, which saves a second reply. The reply
 * cannot wait if the append has a new read barrier, or if this node has not replied for two heartbeat intervals.
 */
function mayWaitForDisk(core: Core, follower: Follower, message: Append, now: Millis): boolean {
  const barrier = message.readSeq > follower.readSeq;
  const overdue = now - follower.ackedAt >= SILENT_HEARTBEATS_MAX * core.options.heartbeatMs;
  const matched = message.prev.index + message.entries.length;
  return message.entries.length > 0 && matched > core.writes.durable.index && !barrier && !overdue;
}

/**
 * Acknowledges what is durable and equal to the leader's log. Called at drain, so one answer covers any number of
 * appends and writes.
 */
export function acknowledgeAppends(core: Core, now: Millis): void {
  const { role, leader, writes } = core;
  if (role.kind !== 'follower' || leader === null || writes.durable.term !== core.term) return;
  const match = Math.min(writes.durable.index, role.accepted);
  if (!role.ackOwed && match <= role.acked) return;
  role.acked = match;
  role.ackedAt = now;
  role.ackOwed = false;
  core.outbox.push({
    type: 'appendReply',
    from: core.id,
    to: leader,
    term: core.term,
    result: { accepted: true, match },
    readSeq: role.readSeq,
    sentAt: role.sentAt,
  });
}
