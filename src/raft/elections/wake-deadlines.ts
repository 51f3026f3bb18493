import type { Millis } from '../../base/clock.ts';
import { MAX_WRITE_LATENCY_MS } from '../state/disk-latency.ts';
import type { Progress } from '../state/progress.ts';
import type { Leader, LeadershipTransfer, RaftState } from '../state/raft-state.ts';
import { campaignDueAt } from './campaign-timer.ts';
import { quorumWriteLatencyMs } from './health.ts';

/**
 * Returns when the next timer expires, so that the caller can pass a `wake` input then.
 *
 * The result is at most one election timeout from now, so the caller never has to handle "no timer". The
 * limit also lets `step` skip the deadlines for CheckQuorum, stalls and transfers until then. Each of them
 * lies at least one election timeout ahead when it is set, so none that is set after this call can expire
 * earlier.
 */
export function nextWakeAt(core: RaftState, now: Millis): Millis {
  const { maxElectionTimeoutMs, heartbeatMs } = core.options;
  let at = Math.min(now + maxElectionTimeoutMs, core.transfer?.deadline ?? Infinity);
  const { role } = core;
  if (role.kind !== 'leader') return Math.min(at, campaignDueAt(core, now));
  for (const peer of role.peers.values()) {
    at = Math.min(at, peer.sentAt + heartbeatMs);
    if (peer.commitNotificationDueAt < at && canAnnounceCommit(core, peer)) at = peer.commitNotificationDueAt;
    if (peer.readSeqSent < role.reads.latest) at = Math.min(at, readIndexBroadcastDeadline(core, role, now));
  }
  at = Math.min(at, Math.max(role.quorumDeadline, core.graceUntil));
  return Math.min(
    at,
    core.transfer === null
      ? leaderStallDeadline(core, role, now)
      : timeoutNowDeadline(core, role, core.transfer),
  );
}

/** Whether the leader may send the peer an empty append only to tell it the commit index. */
function canAnnounceCommit({ log }: RaftState, peer: Progress): boolean {
  return peer.state === 'replicate' && !log.isCompacted(peer.nextIndex);
}

/**
 * Returns when the leader next sends `timeoutNow`; Infinity while the target of the transfer lacks entries.
 */
export function timeoutNowDeadline(
  { log, options }: RaftState,
  leader: Leader,
  transfer: LeadershipTransfer,
): Millis {
  const hasWholeLog = leader.peers.get(transfer.to)?.matchIndex === log.lastIndex;
  return hasWholeLog ? transfer.timeoutNowSentAt + options.heartbeatMs : Infinity;
}

/**
 * Returns when the leader asks all remaining peers to confirm a read, if the peers asked first have not
 * responded.
 */
export function readIndexBroadcastDeadline({ options }: RaftState, leader: Leader, now: Millis): Millis {
  return leader.reads.pendingSince(now) + (options.readHedgeMs ?? 0);
}

/**
 * Returns the earliest time at which this leader may count as stalled, because a disk write is unfinished or
 * its uncommitted entries make no progress. Returns Infinity for a leader without peers.
 *
 * If every reachable quorum includes a slow disk, another leader would do no better, so the deadline is
 * extended. The extension is capped, because another leader may reach voters that this one cannot.
 */
export function leaderStallDeadline(core: RaftState, leader: Leader, now: Millis): Millis {
  if (leader.peers.size === 0) return Infinity;
  const write = core.writes.oldestIssuedAt ?? Infinity;
  const entry = Math.max(leader.uncommitted.oldestSince ?? Infinity, leader.progressAt);
  const earliest = Math.min(write, entry) + core.diskLatency.stallTimeoutMs;
  // A healthy leader never reaches this time, so it avoids the cost of computing the extension.
  if (now < earliest) return earliest;
  // Allow for two writes, because an entry may have to wait for the previous write to finish.
  return earliest + 2 * Math.min(quorumWriteLatencyMs(core, leader, now, Infinity), MAX_WRITE_LATENCY_MS);
}
