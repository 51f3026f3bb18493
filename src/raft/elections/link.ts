import type { Core } from '../state/core.ts';
import { hearLeader } from './leader-contact.ts';
import { isQuorum, votersOf } from '../members/quorum.ts';
import { HINT_HEARTBEATS, scheduleHint } from './timing.ts';
import type { MemberId, Millis } from '../contract/types.ts';

/**
 * Handles a connection to a peer that opened or closed. This only brings an election or a probe forward; it never
 * affects the result.
 *
 * - A follower whose connection to the leader closes stands for election within a heartbeat interval, unless it hears
 * the leader on another connection first.
 * - A leader whose connection to a peer opens probes the peer's log at once, because appends may have been lost.
 * - A node that has just started and is connected to a quorum will hear a leader soon if there is one. If it hears
 * none, the voters stand one after another, so a starting cluster does not wait for an election timeout.
 */
export function onLink(core: Core, peer: MemberId, up: boolean, now: Millis): void {
  if (up) {
    core.linksDown.delete(peer);
    if (core.met !== null) meet(core, core.met, peer, now);
    if (core.role.kind !== 'leader') return;
    const progress = core.role.peers.get(peer);
    // Never probe below the log's base, which would offer a snapshot: a peer that has not answered yet has `match` 0,
    // but may have the whole log.
    progress?.probe(Math.max(progress.match, core.log.baseIndex) + 1);
    return;
  }
  if (core.linksDown.has(peer)) return;
  core.linksDown.add(peer);
  if (core.role.kind === 'follower' && core.leader === peer) scheduleHint(core, 0, now);
}

/**
 * Records a peer that connected after startup, and schedules an early election once a quorum is connected. The voters'
 * attempts are one heartbeat interval apart, so that they do not split the votes.
 */
function meet(core: Core, met: Set<MemberId>, peer: MemberId, now: Millis): void {
  const { membership } = core.log;
  met.add(peer);
  const turn = votersOf(membership).indexOf(core.id);
  const areEnough = isQuorum(membership, (id) => id === core.id || met.has(id));
  if (turn >= 0 && areEnough) scheduleHint(core, HINT_HEARTBEATS + turn, now);
}

/**
 * Counts a partly transferred large message as a sign of life from the peer. A value of 1 MiB takes longer than an
 * election timeout at 10 Mbit/s, and heartbeats and replies are queued behind it. Without this rule, followers would
 * depose the leader each time it sends such an append, or the leader would consider itself stuck.
 */
export function onArriving(core: Core, peer: MemberId, now: Millis): void {
  if (core.role.kind === 'follower' && core.leader === peer) hearLeader(core, peer, now);
  if (core.role.kind !== 'leader') return;
  const progress = core.role.peers.get(peer);
  if (progress === undefined || progress.hasForgotten) return;
  progress.contactAt = now;
  // Count the transfer as replication progress only if the peer's replies are overdue. A peer that answered a recent
  // append has received all earlier appends, so a slow link cannot be what stalls the commit.
  const isHeldUp = now - progress.heardAt >= core.options.electionTimeoutMaxMs;
  if (progress.inFlight > 0 && isHeldUp) core.role.progressAt = now;
}
