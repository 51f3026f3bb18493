/** Tells which nodes could serve clients as the leader. This affects who is elected, but never who may be elected. */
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

/** Updates the latency with which every node compares its disk. It changes slowly, so once per heartbeat is enough. */
export function refreshQuorumLatency(core: RaftState, leader: Leader, now: Millis): void {
  if (now < leader.quorumLatencyAt + core.options.heartbeatMs) return;
  leader.quorumLatencyAt = now;
  core.diskLatency.quorumLatencyMs = quorumWriteLatencyMs(core, leader, now);
}

/**
 * Returns how long the fastest quorum needs to receive and store an entry. No other leader could commit much sooner.
 * Voters that have not responded count as `unresponsiveMs`, by default as equal to the leader.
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
  return -highestQuorumValue(core.log.membership, (id) => -latencyMsOf(leader.peers.get(id)));
}
