/**
 * Pauses cluster time while the leader cannot commit. Clients cannot renew their leases then, so leases must not
 * expire. There are two cases:
 *
 * - The leader's process was paused (loop/pause-detector.ts).
 * - The leader has not heard from a majority for more than an election timeout. It may stay leader that long if the
 *   network loses packets (raft/state/heartbeat-gaps.ts).
 */
import type { Millis } from '../../../base/clock.ts';
import type { Raft } from '../../../raft/raft.ts';
import type { ClusterClock } from './cluster-clock.ts';

interface OutageTrackerParts {
  readonly raft: Pick<Raft, 'quorumContactAt'>;
  readonly clock: ClusterClock;
  readonly maxElectionTimeoutMs: Millis;
  readonly now: Millis;
}

export class OutageTracker {
  readonly #raft: Pick<Raft, 'quorumContactAt'>;
  readonly #clock: ClusterClock;
  readonly #maxElectionTimeoutMs: Millis;
  /** Up to this time, all periods in which the leader could not commit have been subtracted from cluster time. */
  #accountedUntil: Millis;
  /** When the leader last heard from a quorum. Cached, and refreshed only once it is older than an election timeout. */
  #quorumContactAt: Millis;

  constructor({ raft, clock, maxElectionTimeoutMs, now }: OutageTrackerParts) {
    this.#raft = raft;
    this.#clock = clock;
    this.#maxElectionTimeoutMs = maxElectionTimeoutMs;
    this.#accountedUntil = now;
    this.#quorumContactAt = now;
  }

  /** Subtracts a pause of the process from cluster time, if it lasted at least an election timeout. */
  excludeProcessPause(forMs: Millis, now: Millis): void {
    if (forMs < this.#maxElectionTimeoutMs) return;
    this.#clock.excludeOutage(forMs);
    this.#accountedUntil = now;
  }

  /**
   * Pauses cluster time while the leader has not heard from a quorum for more than an election timeout. Called once per
   * event-loop turn, before any new entry gets its timestamp.
   */
  excludeQuorumLoss(now: Millis): void {
    const since = this.#accountedUntil;
    this.#accountedUntil = now;
    if (now - this.#quorumContactAt <= this.#maxElectionTimeoutMs) return;
    this.#quorumContactAt = this.#raft.quorumContactAt(now);
    const countsUntil = this.#quorumContactAt + this.#maxElectionTimeoutMs;
    if (countsUntil < now) this.#clock.excludeOutage(now - Math.max(since, countsUntil));
  }
}
