/**
 * Pauses cluster time while the leader cannot commit. Clients cannot renew their leases then, so leases must not
 * expire. There are two cases:
 *
 * - The leader's process was paused (node/pause-detector.ts).
 * - The leader has not heard from a majority for more than an election timeout. It may stay leader that long if the
 *   network loses packets (raft/state/silences.ts).
 */
import type { Raft } from '../../raft/raft.ts';
import type { Millis } from '../../raft/contract/types.ts';
import type { ClusterClock } from './cluster-clock.ts';

interface LostTimeParts {
  readonly raft: Pick<Raft, 'quorumHeardAt'>;
  readonly clock: ClusterClock;
  readonly electionTimeoutMaxMs: Millis;
  readonly now: Millis;
}

export class LostTime {
  readonly #raft: Pick<Raft, 'quorumHeardAt'>;
  readonly #clock: ClusterClock;
  readonly #electionTimeoutMaxMs: Millis;
  /** Up to this time, all periods in which the leader could not commit have been subtracted from cluster time. */
  #settledAt: Millis;
  /** When the leader last heard from a quorum. Cached, and refreshed only once it is older than an election timeout. */
  #quorumHeardAt: Millis;

  constructor({ raft, clock, electionTimeoutMaxMs, now }: LostTimeParts) {
    this.#raft = raft;
    this.#clock = clock;
    this.#electionTimeoutMaxMs = electionTimeoutMaxMs;
    this.#settledAt = now;
    this.#quorumHeardAt = now;
  }

  /** Subtracts a pause of the process from cluster time, if it lasted at least an election timeout. */
  paused(forMs: Millis, now: Millis): void {
    if (forMs < this.#electionTimeoutMaxMs) return;
    this.#clock.lost(forMs);
    this.#settledAt = now;
  }

  /**
   * Pauses cluster time while the leader has not heard from a quorum for more than an election timeout. Called once per
   * event-loop turn, before any new entry gets its timestamp.
   */
  turn(now: Millis): void {
    const since = this.#settledAt;
    this.#settledAt = now;
    if (now - this.#quorumHeardAt <= this.#electionTimeoutMaxMs) return;
    this.#quorumHeardAt = this.#raft.quorumHeardAt(now);
    const countsUntil = this.#quorumHeardAt + this.#electionTimeoutMaxMs;
    if (countsUntil < now) this.#clock.lost(now - Math.max(since, countsUntil));
  }
}
