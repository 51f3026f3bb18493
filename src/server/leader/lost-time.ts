/**
 * Stops cluster time while the leader cannot commit anything, so that leases do not end then:
 *
 *   its process did not run       the loop is called much later than planned
 *   it has not heard a majority   for more than an election timeout, which a leader may tolerate if the network
 *                                 loses packets (raft/state/silences.ts)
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
  /**
   * The latest time at which the loop should run again: as the last turn requested, or at once if an event has arrived
   * since.
   */
  #wakeAt: Millis = Number.POSITIVE_INFINITY;
  /** Delays before this time have already been subtracted from cluster time. */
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

  /**
   * Called whenever the loop runs. If the loop is an election timeout or more late, subtracts the delay from cluster
   * time.
   */
  called(now: Millis): void {
    const lateMs = now - this.#wakeAt;
    this.#wakeAt = now;
    if (lateMs < this.#electionTimeoutMaxMs) return;
    this.#clock.lost(lateMs);
    this.#settledAt = now;
  }

  /**
   * Subtracts from cluster time the period in which the quorum has been silent beyond an election timeout. Called once
   * a turn, before any entry gets its cluster time.
   */
  turn(now: Millis): void {
    const since = this.#settledAt;
    this.#settledAt = now;
    if (now - this.#quorumHeardAt <= this.#electionTimeoutMaxMs) return;
    this.#quorumHeardAt = this.#raft.quorumHeardAt(now);
    const countsUntil = this.#quorumHeardAt + this.#electionTimeoutMaxMs;
    if (countsUntil < now) this.#clock.lost(now - Math.max(since, countsUntil));
  }

  /** Records when the loop wants to run next, and returns that time. Called at the end of a turn. */
  wantedAt(wakeAt: Millis): Millis {
    this.#wakeAt = wakeAt;
    return wakeAt;
  }
}
