import type { Millis } from '../../base/clock.ts';
import type { Entry } from '../contract/entry.ts';
import type { PullRequest } from '../contract/message.ts';
import type { LogPosition, MemberId } from '../contract/types.ts';
import { requestFetch } from '../state/fetches.ts';
import type { PendingPull, RaftState } from '../state/raft-state.ts';
import { voteRejectionReason } from './election.ts';

/**
 * Sends log entries to a pre-candidate that needs them to win an election (catch-up.ts). Replying changes no
 * durable state. A node that hears from a leader ignores the request, because the leader will send the
 * entries.
 */
export function onPullRequest(core: RaftState, message: PullRequest, now: Millis): void {
  if (voteRejectionReason(core, message.from, now) !== null) return;
  const after = message.after;
  // Find the last position at or before `after` at which the two logs can match.
  const prevLog = core.log.lastWithTermAtMost(after.index, after.term);
  if (prevLog === null) return sendPullResponse(core, message.from, after, { index: 0, term: 0 }, []);
  if (prevLog.index === core.log.lastIndex) return sendPullResponse(core, message.from, after, prevLog, []);
  if (prevLog.index + 1 < core.log.tailFirst) {
    core.pendingPull = { to: message.from, after, prevLog, fetch: null };
    return;
  }
  const entries = core.log.slice(prevLog.index + 1, core.log.lastIndex, core.options.maxAppendBytes);
  sendPullResponse(core, message.from, after, prevLog, entries);
}

/**
 * Requests a storage read if a pre-candidate has asked for entries that are no longer in memory. At most one
 * read is requested for each pull request.
 */
export function requestStorageReadForPull(core: RaftState): void {
  const { pendingPull } = core;
  if (pendingPull === null || pendingPull.fetch !== null) return;
  const from = pendingPull.prevLog.index + 1;
  const to = core.log.tailFirst - 1;
  if (from > to || core.log.isCompacted(from)) {
    core.pendingPull = null; // The range was truncated or compacted after the pull arrived.
    return;
  }
  const { maxAppendBytes: maxBytes } = core.options;
  pendingPull.fetch = requestFetch(core, { from, to, maxBytes });
}

/**
 * Sends the entries read from storage to the pre-candidate that asked for them. Sends nothing if the entries
 * were truncated or compacted during the read.
 */
export function sendFetchedPullEntries(
  core: RaftState,
  pendingPull: PendingPull,
  entries: readonly Entry[],
): void {
  core.pendingPull = null;
  if (entries.length === 0) return;
  const { to, after, prevLog } = pendingPull;
  const isInLog = (position: LogPosition): boolean => core.log.termAt(position.index) === position.term;
  if (isInLog(prevLog) && entries.every(isInLog)) sendPullResponse(core, to, after, prevLog, entries);
}

function sendPullResponse(
  core: RaftState,
  to: MemberId,
  after: LogPosition,
  prevLog: LogPosition,
  entries: readonly Entry[],
): void {
  core.outbox.push({
    type: 'pullResponse',
    from: core.id,
    to,
    term: core.currentTerm,
    after,
    prevLog,
    entries,
  });
}
