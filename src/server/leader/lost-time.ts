/**
 * Pauses cluster time while the leader cannot commit. Clients cannot renew their leases then, so leases must not
 * expire. There are two cases:
 *
 * - The leader's process was paused: its event loop runs much later than planned.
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
  /**
   * When the event loop was expected to run; a later run means that the process was delayed. This is the wake-up time
   * that the loop last requested, or the time of the latest event if one has arrived since.
   */
  #wakeAt: Millis = Number.POSITIVE_INFINITY;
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

  /**
   * Detects a pause of the process, and subtracts the pause from cluster time. A pause is a delay of the event loop by
   * at least an election timeout. Called whenever the loop runs.
   */
  called(now: Millis): void {
    const lateMs = now - this.#wakeAt;
    this.#wakeAt = now;
    if (lateMs < this.#electionTimeoutMaxMs) return;
    this.#clock.lost(lateMs);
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

  /**
   * Records when the event loop wants to run next, and returns that time. Called at the end of each event-loop turn.
   */
  wantedAt(wakeAt: Millis): Millis {
    this.#wakeAt = wakeAt;
    return wakeAt;
  }
}
