/**
 * Decides which nodes are ready to lead: they have caught up with the committed entries, and their disks are
 * not degraded. Ready nodes are preferred in elections and transfers, but any voter can still be elected.
 */
import type { Millis } from '../../base/clock.ts';
import type { NodeHealth } from '../contract/message.ts';
import { highestQuorumValue } from '../members/quorum.ts';
import type { Progress } from '../state/progress.ts';
import type { Leader, RaftState } from '../state/raft-state.ts';

export function ownHealth(core: RaftState, now: Millis): NodeHealth {
  return {
    isCaughtUp: hasCaughtUp(core),
    isDiskDegraded: core.diskLatency.isDegraded,
    writeLatencyMs: core.diskLatency.writeLatencyMs(core.writes.oldestIssuedAt, now),
  };
}

export function hasCaughtUp({ lastApplied, applyProgress }: RaftState): boolean {
  return lastApplied >= applyProgress.requiredIndex;
}

export function isReadyToLead({ isCaughtUp, isDiskDegraded }: NodeHealth): boolean {
  return isCaughtUp && !isDiskDegraded;
}

/** Whether the peer is connected and has responded within the minimum election timeout. */
export function isResponsive({ linksDown, options }: RaftState, peer: Progress, now: Millis): boolean {
  return !linksDown.has(peer.id) && now - peer.contactAt < options.minElectionTimeoutMs;
}

/**
 * Recomputes the write latency of a quorum. The leader sends it in every append, and each node compares its
 * own disk with it. The value changes slowly, so one update per heartbeat interval is enough.
 */
export function refreshQuorumLatency(core: RaftState, leader: Leader, now: Millis): void {
  if (now < leader.quorumLatencyAt + core.options.heartbeatMs) return;
  leader.quorumLatencyAt = now;
  core.diskLatency.quorumLatencyMs = quorumWriteLatencyMs(core, leader, now);
}

/**
 * Returns how long the fastest quorum needs to receive and store an entry. No other leader could commit much
 * sooner. An unresponsive voter is assumed to need `unresponsiveMs`, or by default as long as the leader.
 *
 *   leader   followers    result
 *   200      5, 8         8         the followers can commit without the leader's disk
 *   200      5, 190       190       every quorum includes a slow disk
 *   200      5, down      200
 */
export function quorumWriteLatencyMs(
  core: RaftState,
  leader: Leader,
  now: Millis,
  unresponsiveMs?: Millis,
): Millis {
  const ownMs = core.diskLatency.writeLatencyMs(core.writes.oldestIssuedAt, now);
  const latencyMsOf = (peer: Progress | undefined): Millis => {
    if (peer === undefined) return ownMs;
    if (peer.roundTripMs === Infinity || !isResponsive(core, peer, now)) return unresponsiveMs ?? ownMs;
    return peer.health.writeLatencyMs + Math.floor(peer.roundTripMs / 2);
  };
  // Negating the latencies turns the highest value that a quorum has reached into the lowest.
  return -highestQuorumValue(core.log.membership, (id) => -latencyMsOf(leader.peers.get(id)));
}
