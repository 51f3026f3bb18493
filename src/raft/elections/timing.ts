import type { Core, Leader } from '../state/core.ts';
import type { Progress } from '../state/progress.ts';
import type { Millis } from '../contract/types.ts';

/**
 * How many election timeouts a leader may go without progress on its disk or its commit index before it gives up
 * leadership (a "gray failure"). With a value below 2, one slow sync would cause an election. With a much higher value,
 * a stuck leader would block the cluster for a long time.
 */
export const GRAY_ELECTION_TIMEOUTS = 3;

/**
 * Delay before an early election, in heartbeat intervals. It applies when a follower still hears from the leader
 * although its own connection to the leader is closed. Heartbeats can keep arriving on a second connection, which the
 * leader opened. The value is above 1, so that the next heartbeat arrives in time to postpone the election.
 */
export const EARLY_ELECTION_HEARTBEATS = 2;

/**
 * Restarts the election timer with a random timeout, so that followers do not time out together (Raft §5.2):
 *
 *   a leader is known      [min, max), multiplied by up to 3 if heartbeats were often delayed recently (silences.ts)
 *   no leader is known     [min + 2 P, max + 4 P), where P is the extra time that a slow disk needs per sync (pace.ts)
 *
 * The minimum grows by 2 P, because a voter may have to finish another write before it can write its vote.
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
 * Schedules an election attempt ahead of the election timeout, after `heartbeats` heartbeat intervals. A random delay
 * of up to one more interval keeps two followers from starting at the same time.
 */
export function scheduleEarlyElection(core: Core, heartbeats: number, now: Millis): void {
  const { heartbeatMs } = core.options;
  core.earlyDeadline = now + heartbeats * heartbeatMs + draw(core, heartbeatMs);
}

/**
 * Returns when the next timer expires, so that the caller can pass a `wake` input then. The result is at most one
 * election timeout from now, so the caller never has to handle "no timer".
 */
export function nextWake(core: Core, now: Millis): Millis {
  const { electionTimeoutMaxMs, heartbeatMs } = core.options;
  let at = Math.min(now + electionTimeoutMaxMs, core.handover?.deadline ?? Infinity);
  const { role } = core;
  if (role.kind !== 'leader') {
    return Math.min(at, Math.max(core.electionDeadline, core.graceUntil), core.earlyDeadline ?? Infinity);
  }
  for (const peer of role.peers.values()) {
    at = Math.min(at, peer.sentAt + heartbeatMs, commitDueAt(core, peer));
    if (peer.readSeqSent < role.reads.latest) at = Math.min(at, hedgeAt(core, role, now));
  }
  if (role.peers.size > 0) at = Math.min(at, Math.max(role.quorumDeadline, core.graceUntil));
  return core.handover === null ? Math.min(at, stuckAt(core, role)) : at;
}

/**
 * Returns when the leader must send an empty append to tell the peer the new commit index; Infinity if the peer needs
 * no update. The delay gives the next regular append a chance to carry the index. When a client writes one value after
 * another, this saves one message per write and follower.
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
 * Returns the time at which this leader counts as stuck and must give up leadership. A leader is stuck if a disk write
 * is unfinished, or its uncommitted entries make no progress, for `GRAY_ELECTION_TIMEOUTS` election timeouts. Returns
 * Infinity for a leader without peers, because no other node could take over.
 */
export function stuckAt(core: Core, leader: Leader): Millis {
  if (leader.peers.size === 0) return Infinity;
  const write = core.writes.oldestIssuedAt ?? Infinity;
  const entry = Math.max(leader.backlog.oldestSince ?? Infinity, leader.progressAt);
  return Math.min(write, entry) + GRAY_ELECTION_TIMEOUTS * core.options.electionTimeoutMaxMs;
}
