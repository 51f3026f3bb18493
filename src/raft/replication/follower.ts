import { invariant } from '../../base/assert.ts';
import type { Millis } from '../../base/clock.ts';
import type { AppendEntries, InstallSnapshot } from '../contract/message.ts';
import type { LogIndex, LogPosition, MemberId } from '../contract/types.ts';
import { ownHealth } from '../elections/health.ts';
import { recordLeaderContact } from '../elections/leader-contact.ts';
import { recordClusterTime } from '../state/cluster-time.ts';
import { commitThrough } from '../state/commit.ts';
import type { Follower, RaftState } from '../state/raft-state.ts';
import { storeEntries } from '../state/store-entries.ts';

/**
 * A follower normally responds to an append only after the entries are durable. If it has sent no response
 * for this many heartbeat intervals, it sends an extra response immediately. The value is above 1, so that
 * most appends get only one response.
 */
const MAX_SILENT_HEARTBEATS = 2;

/**
 * If all of the leader's messages arrive late for this many milliseconds, the follower accepts the delay as
 * the new normal latency, and counts the messages as on time again.
 */
const MAX_LATENESS_MS = 10_000;

/**
 * Handles an append from this term's leader: checks `prevLog`, stores new entries and schedules the response.
 */
export function onAppend(core: RaftState, message: AppendEntries, now: Millis): void {
  // `dispatchMessage` has rejected a lower term or adopted a higher one, so a peer cannot violate this.
  invariant(message.term === core.currentTerm, 'only an append of the current term may be handled');
  if (isStaleLeaderMessage(core, message.sentAt)) return;
  const follower = recordLeaderContact(core, message.from, now);
  if (follower === null) return;
  follower.leaderCommit = Math.max(follower.leaderCommit ?? 0, message.leaderCommit);
  core.applyProgress.observeCommit(follower.leaderCommit, now);
  core.diskLatency.quorumLatencyMs = message.quorumWriteLatencyMs;
  if (!logMatchesAt(core, message.prevLog)) return rejectAppend(core, message, now);
  const isSkippable = canSkipResponse(core, follower, message, now);
  storeEntries(core, message.entries);
  recordClusterTime(core, message.term, message.clusterTimeMs);
  const matched = message.prevLog.index + message.entries.length;
  // `accepted` is the index up to which this log matches the leader's log. It is at least this node's commit
  // index, because the leader has all committed entries (Leader Completeness).
  follower.accepted = Math.max(follower.accepted, matched, core.commitIndex);
  // Commit only up to `accepted`, the last index known to match the leader's log. Later entries may be from
  // another leader. `accepted` is the "index of last new entry" in Figure 2 of the Raft paper.
  commitThrough(core, Math.min(message.leaderCommit, follower.accepted));
  if (!isSkippable && !canDeferResponse(core, follower, message, now)) follower.ackOwed = true;
  follower.readSeq = Math.max(follower.readSeq, message.readSeq);
  recordLeaderSendTime(core, follower, message.sentAt, now);
}

/**
 * Handles the leader's notice that it has compacted entries that this node seems to need. If this node
 * already has the leader's last compacted entry (`message.base`), it treats the message as a heartbeat.
 * Otherwise the next `drain` tells the caller to fetch a snapshot.
 */
export function onInstallSnapshot(core: RaftState, message: InstallSnapshot, now: Millis): void {
  if (isStaleLeaderMessage(core, message.sentAt)) return;
  const follower = recordLeaderContact(core, message.from, now);
  if (follower === null) return;
  core.applyProgress.observeCommit(message.base.index, now);
  if (logMatchesAt(core, message.base)) commitThrough(core, message.base.index);
  else follower.snapshotOffered = true;
  follower.accepted = Math.max(follower.accepted, core.commitIndex);
  follower.ackOwed = true;
  follower.readSeq = Math.max(follower.readSeq, message.readSeq);
  recordLeaderSendTime(core, follower, message.sentAt, now);
}

/**
 * Whether a message is stale: the leader sent it more than an election timeout before the newest message that
 * this follower has accepted. The follower drops it, so that delayed copies of a dead leader's messages do
 * not keep restarting the election timer.
 */
function isStaleLeaderMessage(core: RaftState, sentAt: Millis): boolean {
  return (
    core.leaderContactTerm === core.currentTerm &&
    core.leaderSentAt - sentAt > core.options.minElectionTimeoutMs
  );
}

/**
 * Records the send time of a message from the leader, and updates `follower.lastOnTime` if the message
 * arrived on time. Late messages do not prove that the leader is alive: on a slow link, queued data keeps
 * arriving long after its sender has stopped.
 *
 * A message is late if, since the last on-time message, the leader's clock has advanced less than half as
 * much as this node's clock. Comparing elapsed times cancels out both a constant latency and an offset
 * between the clocks.
 */
function recordLeaderSendTime(core: RaftState, follower: Follower, sentAt: Millis, now: Millis): void {
  core.leaderSentAt = Math.max(core.leaderSentAt, sentAt);
  const { lastOnTime } = follower;
  const sinceMs = now - lastOnTime.receivedAt;
  const isLate = 2 * (core.leaderSentAt - lastOnTime.sentAt) < sinceMs;
  if (isLate && sinceMs < MAX_LATENESS_MS) return;
  follower.lastOnTime = { sentAt: core.leaderSentAt, receivedAt: now };
}

/** Returns the leader if it has offered this node a snapshot since the last call; otherwise null. */
export function takeSnapshotOffer(core: RaftState): MemberId | null {
  if (core.role.kind !== 'follower' || !core.role.snapshotOffered) return null;
  core.role.snapshotOffered = false;
  return core.leader;
}

/**
 * Whether the follower can skip its response to an append. The response is unnecessary if the append only
 * announces a new commit index and the follower has replied within the last half heartbeat interval. Entries
 * of earlier appends are still acknowledged as soon as they are durable.
 */
function canSkipResponse(core: RaftState, follower: Follower, message: AppendEntries, now: Millis): boolean {
  return (
    follower.acked > 0 &&
    message.entries.length === 0 &&
    message.leaderCommit > core.commitIndex &&
    message.readSeq <= follower.readSeq &&
    now - follower.ackedAt < core.options.heartbeatMs / 2
  );
}

/**
 * Whether this log matches the leader's at the given position. A committed index always matches, even if it
 * is compacted, because every later leader has all committed entries.
 */
function logMatchesAt(core: RaftState, { index, term }: LogPosition): boolean {
  return index <= core.commitIndex || core.log.termAt(index) === term;
}

/**
 * Rejects an append whose `prevLog` entry is not in this log. The response has a hint that tells the leader
 * where to retry. The hint skips this node's entries with a term above `prevLog.term`, because those cannot
 * match. In the example, entries are written as index@term:
 *
 *   follower  1@1 2@1 3@2 4@2      prevLog 4@3 is rejected with hint 4@2, so the leader skips its terms above 2
 *   leader    1@1 2@1 3@1 4@3      prevLog 3@1 is rejected with hint 2@1, where the logs match
 *
 * The logs always match at the commit index, so the search for a hint never goes past the last compacted
 * entry.
 */
function rejectAppend(core: RaftState, message: AppendEntries, now: Millis): void {
  const hint = core.log.lastWithTermAtMost(message.prevLog.index, message.prevLog.term);
  if (hint === null) {
    core.malformed += 1;
    return;
  }
  core.outbox.push({
    type: 'appendResponse',
    from: core.id,
    to: message.from,
    term: core.currentTerm,
    result: { accepted: false, prevLogIndex: message.prevLog.index, hint },
    readSeq: message.readSeq,
    sentAt: message.sentAt,
    health: ownHealth(core, now),
  });
}

/**
 * Whether the response to an append can wait until the new entries are durable, which saves a second
 * response. The response cannot wait if the leader needs it to confirm a read (a new `readSeq`), or if this
 * node has not replied for two heartbeat intervals.
 */
function canDeferResponse(core: RaftState, follower: Follower, message: AppendEntries, now: Millis): boolean {
  const confirmsRead = message.readSeq > follower.readSeq;
  const isOverdue = now - follower.ackedAt >= MAX_SILENT_HEARTBEATS * core.options.heartbeatMs;
  const matched = message.prevLog.index + message.entries.length;
  return message.entries.length > 0 && matched > core.writes.durable.index && !confirmsRead && !isOverdue;
}

/** Whether this node owes its leader a response, or has more durable entries than it has acknowledged. */
export function isAcknowledgementDue(core: RaftState): boolean {
  const { role, leader, writes } = core;
  if (role.kind !== 'follower' || leader === null || writes.durable.term !== core.currentTerm) return false;
  return role.ackOwed || durableMatchIndex(core, role) > role.acked;
}

function durableMatchIndex({ writes }: RaftState, role: Follower): LogIndex {
  return Math.min(writes.durable.index, role.accepted);
}

/**
 * Acknowledges to the leader the entries that are durable here and match the leader's log. Called once per
 * `drain`, so one response covers any number of appends and writes.
 */
export function acknowledgeAppends(core: RaftState, now: Millis): void {
  const { role, leader } = core;
  if (role.kind !== 'follower' || leader === null || !isAcknowledgementDue(core)) return;
  const matchIndex = durableMatchIndex(core, role);
  role.acked = matchIndex;
  role.ackedAt = now;
  role.ackOwed = false;
  core.outbox.push({
    type: 'appendResponse',
    from: core.id,
    to: leader,
    term: core.currentTerm,
    result: { accepted: true, matchIndex },
    readSeq: role.readSeq,
    sentAt: core.leaderSentAt,
    health: ownHealth(core, now),
  });
}
