import type { Millis } from '../../base/clock.ts';
import type { MemberId } from '../contract/types.ts';
import type { RaftState } from '../state/raft-state.ts';
import { onPeerConnectedAtStartup, scheduleEarlyCampaign } from './campaign-timer.ts';
import { recordLeaderContact } from './leader-contact.ts';

/**
 * Handles a connection to a peer that opened or closed. These events only make the node react sooner than its
 * timers would. Raft's safety does not depend on them.
 *
 * - If a follower's connection to the leader closes, the follower starts an election within one heartbeat
 *   interval, unless it first hears from the leader on another connection.
 * - If a leader's connection to a peer opens, the leader checks immediately where their logs match, because
 *   appends may have been lost.
 * - If a starting node is connected to a quorum but hears from no leader, it starts an election early. So a
 *   new cluster does not wait for an election timeout.
 */
export function onLinkChange(core: RaftState, peer: MemberId, up: boolean, now: Millis): void {
  if (up) {
    core.linksDown.delete(peer);
    onPeerConnectedAtStartup(core, peer, now);
    if (core.role.kind !== 'leader') return;
    const progress = core.role.peers.get(peer);
    // Search for the point where the logs match, starting after the peer's `matchIndex` but never within the
    // compacted entries. `matchIndex` is 0 until the peer first responds. Starting there could make the
    // leader offer a snapshot to a peer that already has the whole log.
    progress?.becomeProbe(Math.max(progress.matchIndex, core.log.baseIndex) + 1);
    return;
  }
  if (core.linksDown.has(peer)) return;
  core.linksDown.add(peer);
  if (core.role.kind === 'follower' && core.leader === peer) {
    scheduleEarlyCampaign(core, 'disconnected', 0, now);
  }
}

/**
 * Treats the peer as alive while a large message to or from it is still being transferred. At 10 Mbit/s, a
 * value of 1 MiB takes longer than an election timeout, and heartbeats and responses are queued behind it.
 * Without this rule, each such append would make followers start an election, or make the leader step down.
 */
export function onPartialMessage(core: RaftState, peer: MemberId, now: Millis): void {
  if (core.role.kind === 'follower' && core.leader === peer) recordLeaderContact(core, peer, now);
  if (core.role.kind !== 'leader') return;
  const progress = core.role.peers.get(peer);
  if (progress === undefined || progress.hasLogRegressed) return;
  progress.contactAt = now;
  // Keep a slow transfer from making the leader step down for lack of replication progress: count the
  // transfer as progress. Do so only if the peer has not replied for an election timeout. If responses still
  // arrive, the transfer is not blocking the connection, so a stall has another cause.
  const isBlocked = now - progress.lastResponseAt >= core.options.maxElectionTimeoutMs;
  if (progress.inFlight > 0 && isBlocked) core.role.progressAt = now;
}
