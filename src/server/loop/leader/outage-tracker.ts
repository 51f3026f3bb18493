/**
 * Pauses cluster time while clients cannot renew their leases, so that the leases do not expire. There are
 * four cases:
 *
 * - The leader's process was paused (loop/pause-detector.ts).
 * - The leader has not heard from a majority for more than an election timeout. It may stay leader that long
 *   if the network loses packets (raft/state/heartbeat-gaps.ts).
 * - Entries are waiting in the leader's log, and none has been applied for more than an election timeout.
 *   Nodes with hung disks still respond to heartbeats, so only this case detects them. It includes the
 *   leader's own disk, because the leader applies an entry, and responds to its client, only once the entry
 *   is durable locally.
 * - The leader still replays its log after a restart, and accepts no client until that is done.
 *
 * An idle leader waits for nothing, so its cluster time runs at full speed. On steadily slow disks, each
 * applied batch lets the time run for another election timeout, so the lease of a dead client still expires:
 *
 *   time between batches    speed of cluster time    a lease of 10 s expires after
 *   up to 600 ms            1                        10 s
 *   1.2 s                   1/2                      20 s
 *   2.4 s                   1/4                      40 s
 */
import type { Millis } from '../../../base/clock.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { LogIndex } from '../../../raft/contract/types.ts';
import type { Raft } from '../../../raft/raft.ts';
import type { NodeMetrics } from '../../metrics/node-metrics.ts';
import type { ClusterClock } from './cluster-clock.ts';

interface OutageTrackerParts {
  readonly raft: Pick<Raft, 'quorumContactAt' | 'lastIndex'>;
  readonly machine: Pick<StateMachine, 'appliedIndex'>;
  readonly clock: ClusterClock;
  readonly meters: NodeMetrics;
  readonly isReplaying: () => boolean;
  readonly maxElectionTimeoutMs: Millis;
}

export class OutageTracker {
  readonly #parts: OutageTrackerParts;
  /**
   * Up to this time, all periods in which the leader could not commit have been subtracted from cluster time.
   */
  #accountedUntil: Millis;
  /**
   * When the leader last heard from a quorum. Cached, and refreshed only once it is older than an election
   * timeout.
   */
  #quorumContactAt: Millis;
  /** When this node last applied an entry, or had none to wait for. */
  #progressAt: Millis;
  #appliedIndex: LogIndex = 0;

  constructor(parts: OutageTrackerParts, now: Millis) {
    this.#parts = parts;
    this.#accountedUntil = now;
    this.#quorumContactAt = now;
    this.#progressAt = now;
  }

  /** Subtracts a pause of the process from cluster time, if it lasted at least an election timeout. */
  excludeProcessPause(forMs: Millis, now: Millis): void {
    if (forMs < this.#parts.maxElectionTimeoutMs) return;
    this.#exclude(forMs);
    this.#accountedUntil = now;
  }

  /**
   * Subtracts the time since the last turn in which the leader replayed its log, or had already
   * waited an election timeout for a quorum or an entry. Called at the start of each turn, before any entry
   * gets its timestamp.
   */
  excludeStall(now: Millis): void {
    const { raft, machine, isReplaying, maxElectionTimeoutMs } = this.#parts;
    const since = this.#accountedUntil;
    this.#accountedUntil = now;
    // Entries are proposed and applied only during a turn. So a leader with nothing to apply has been idle
    // until now, and any change of the applied index dates from the previous turn.
    const { appliedIndex } = machine;
    if (appliedIndex === raft.lastIndex) this.#progressAt = now;
    else if (appliedIndex !== this.#appliedIndex) this.#progressAt = since;
    this.#appliedIndex = appliedIndex;
    if (now - this.#quorumContactAt > maxElectionTimeoutMs) this.#quorumContactAt = raft.quorumContactAt(now);
    // Of the time since the last turn, only the part before `countsUntil` advances cluster time.
    const countsUntil = isReplaying()
      ? since
      : Math.min(this.#quorumContactAt, this.#progressAt) + maxElectionTimeoutMs;
    if (countsUntil < now) this.#exclude(now - Math.max(since, countsUntil));
  }

  #exclude(ms: Millis): void {
    const { clock, meters } = this.#parts;
    clock.excludeOutage(ms);
    if (clock.isLeading) meters.recordClusterTimePause(ms);
  }
}
