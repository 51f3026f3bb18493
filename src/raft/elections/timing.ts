import type { Core, Leader } from '../state/core.ts';
import type { Progress } from '../state/progress.ts';
import type { Millis } from '../contract/types.ts';

/**
 * How many election timeouts a leader tolerates without progress on its disk or commit index before it gives up
 * leadership. Below 2 a slow sync would cost an election. With a much higher value a stuck leader would block the
 * cluster for long.
 */
export const GRAY_ELECTION_TIMEOUTS = 3;

/**
 * How many heartbeat intervals a follower waits for the leader before an early election, when its connection to the
 * leader is closed. More than 1, because heartbeats may still arrive on the connection that the leader opened.
 */
export const HINT_HEARTBEATS = 2;

/**
 * Restarts the election timer with a random timeout, so that followers do not time out together (Raft §5.2):
 *
 *   a leader is known      [min, max), times the patience for harmless silences (silences.ts)
 *   during an election     [min + 2 P, max + 4 P), where P is how slow votes are to become durable here (pace.ts)
 *
 * P counts twice, because a voter may have to finish one write before it can write its vote.
 */
export function restartElectionTimer(core: Core, now: Millis): void {
  const [minMs, maxMs] = core.leader === null ? timeoutsInElection(core, now) : timeoutsOfFollower(core, now);
  core.electionDeadline = now + minMs + draw(core, maxMs - minMs);
}

function timeoutsInElection({ options, pace }: Core, now: Millis): readonly [Millis, Millis] {
  const slownessMs = pace.slownessMs(now);
  return [options.electionTimeoutMinMs + 2 * slownessMs, options.electionTimeoutMaxMs + 4 * slownessMs];
}

function timeoutsOfFollower({ options, silences }: Core, now: Millis): readonly [Millis, Millis] {
  const patience = silences.patience(now);
  return [options.electionTimeoutMinMs * patience, options.electionTimeoutMaxMs * patience];
}

/** Returns a uniformly distributed whole number of milliseconds in [0, span). */
export function draw(core: Core, span: Millis): Millis {
  return Math.floor((core.options.random() / 2 ** 32) * span);
}

/**
 * Schedules an early election attempt after `heartbeats` heartbeat intervals. A random delay of up to one more interval
 * keeps two followers from standing at the same time.
 */
export function scheduleHint(core: Core, heartbeats: number, now: Millis): void {
  const { heartbeatMs } = core.options;
  core.hintDeadline = now + heartbeats * heartbeatMs + draw(core, heartbeatMs);
}

/**
 * Returns the time of the core's next timer, at which the runtime must step `wake`. The time is at most an election
 * timeout from now, so that the runtime needs no case for "never".
 */
export function nextWake(core: Core, now: Millis): Millis {
  const { electionTimeoutMaxMs, heartbeatMs } = core.options;
  let at = Math.min(now + electionTimeoutMaxMs, core.handover?.deadline ?? Infinity);
  const { role } = core;
  if (role.kind !== 'leader') {
    return Math.min(at, Math.max(core.electionDeadline, core.listensUntil), core.hintDeadline ?? Infinity);
  }
  for (const peer of role.peers.values()) {
    at = Math.min(at, peer.sentAt + heartbeatMs, commitDueAt(core, peer));
    if (peer.readSeqSent < role.reads.latest) at = Math.min(at, hedgeAt(core, role, now));
  }
  if (role.peers.size > 0) at = Math.min(at, Math.max(role.quorumDeadline, core.listensUntil));
  return core.handover === null ? Math.min(at, stuckAt(core, role)) : at;
}

/**
 * Returns when the leader must send the peer the commit index in an empty append; Infinity if none is due. Until then
 * the leader waits for a regular append to carry the index. For a client that puts one value after another, waiting
 * saves a message and an event-loop turn at each follower.
 */
export function commitDueAt({ committed, log, options }: Core, peer: Progress): Millis {
  if (peer.state !== 'replicate' || committed <= peer.commitSent || log.isCompacted(peer.next))
    return Infinity;
  return peer.awaits > peer.commitSent ? peer.sentAt : peer.sentAt + (options.commitDelayMs ?? 0);
}

/** Returns when the leader asks all remaining peers to confirm a read, if the peers asked first have not answered. */
export function hedgeAt({ options }: Core, leader: Leader, now: Millis): Millis {
  return leader.reads.pendingSince(now) + (options.readHedgeMs ?? 0);
}

/**
 * Returns the time at which this leader counts as stuck unless it makes progress. That is `GRAY_ELECTION_TIMEOUTS`
 * after its oldest unfinished write was issued, or after its uncommitted entries last made progress towards a quorum.
 * Infinity for a leader without peers, which has no successor.
 */
export function stuckAt(core: Core, leader: Leader): Millis {
  if (leader.peers.size === 0) return Infinity;
  const write = core.writes.oldestIssuedAt ?? Infinity;
  const entry = Math.max(leader.backlog.oldestSince ?? Infinity, leader.progressAt);
  return Math.min(write, entry) + GRAY_ELECTION_TIMEOUTS * core.options.electionTimeoutMaxMs;
}
