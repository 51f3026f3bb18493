import type { RaftState, Leader } from '../state/raft-state.ts';
import type { Progress } from '../state/progress.ts';
import type { Millis } from '../contract/types.ts';

/**
 * How many election timeouts a leader may go without progress on its disk or its commit index before it gives up
 * leadership (a "gray failure"). With a value below 2, one slow sync would cause an election. With a much higher value,
 * a stuck leader would block the cluster for a long time.
 */
export const STALL_ELECTION_TIMEOUTS = 3;

/**
 * Returns when the next timer expires, so that the caller can pass a `wake` input then. The result is at most one
 * election timeout from now, so the caller never has to handle "no timer".
 */
export function nextWakeAt(core: RaftState, now: Millis): Millis {
  const { maxElectionTimeoutMs, heartbeatMs } = core.options;
  let at = Math.min(now + maxElectionTimeoutMs, core.transfer?.deadline ?? Infinity);
  const { role } = core;
  if (role.kind !== 'leader') return Math.min(at, core.campaign.at);
  for (const peer of role.peers.values()) {
    at = Math.min(at, peer.sentAt + heartbeatMs, commitNotificationDueAt(core, peer));
    if (peer.readSeqSent < role.reads.latest) at = Math.min(at, askAllPeersForReadAt(core, role, now));
  }
  if (role.peers.size > 0) at = Math.min(at, Math.max(role.quorumDeadline, core.graceUntil));
  return core.transfer === null ? Math.min(at, leaderStallDeadline(core, role)) : at;
}

/**
 * Returns when the leader must send an empty append to tell the peer the new commit index; Infinity if the peer needs
 * no update. The delay gives the next regular append a chance to carry the index. When a client writes one value after
 * another, this saves one message per write and follower.
 */
export function commitNotificationDueAt({ committed, log, options }: RaftState, peer: Progress): Millis {
  if (peer.state !== 'replicate' || committed <= peer.commitSent || log.isCompacted(peer.next))
    return Infinity;
  return peer.awaitedIndex > peer.commitSent ? peer.sentAt : peer.sentAt + (options.commitDelayMs ?? 0);
}

/** Returns when the leader asks all remaining peers to confirm a read, if the peers asked first have not answered. */
export function askAllPeersForReadAt({ options }: RaftState, leader: Leader, now: Millis): Millis {
  return leader.reads.pendingSince(now) + (options.readHedgeMs ?? 0);
}

/**
 * Returns the time at which this leader counts as stuck and must give up leadership. A leader is stuck if a disk write
 * is unfinished, or its uncommitted entries make no progress, for `STALL_ELECTION_TIMEOUTS` election timeouts. Returns
 * Infinity for a leader without peers, because no other node could take over.
 */
export function leaderStallDeadline(core: RaftState, leader: Leader): Millis {
  if (leader.peers.size === 0) return Infinity;
  const write = core.writes.oldestIssuedAt ?? Infinity;
  const entry = Math.max(leader.uncommitted.oldestSince ?? Infinity, leader.progressAt);
  return Math.min(write, entry) + STALL_ELECTION_TIMEOUTS * core.options.maxElectionTimeoutMs;
}
