import type { RaftOptions } from '../contract/io.ts';
import type { Millis } from '../contract/types.ts';

/** Silences shorter than this many heartbeat intervals are normal and are not counted. */
const NOTICED_HEARTBEATS = 3;
/** Highest factor for election timeouts. */
const PATIENCE_MAX = 3;
const REMEMBERED_MS = 10_000;

/**
 * Counts harmless silences: periods in which the leader, or a quorum of followers, was not heard but turned out to be
 * alive and in the same role. Overloaded machines cause them, and so does packet loss, because TCP waits 200 ms before
 * it retransmits, then 400, then 800. The more such silences occurred recently, the longer the timeouts:
 *
 *   in the last 10 s    a known leader, or a quorum, may be silent for    by default
 *   0 or 1              an election timeout                                300 to 600 ms
 *   2                   two                                                600 to 1,200 ms
 *   3 or more           three                                              900 to 1,800 ms
 *
 * A silence of more than one election timeout does not count: it is more likely a partition. Closed connections still
 * start an election at once, and timeouts while no leader is known stay the same.
 */
export class Silences {
  readonly #noticedMs: Millis;
  readonly #doubtedMs: Millis;
  /** End times of the most recent harmless silences, oldest first; at most `PATIENCE_MAX`. */
  #ends: readonly Millis[] = [];

  constructor({
    heartbeatMs,
    electionTimeoutMaxMs,
  }: Pick<RaftOptions, 'heartbeatMs' | 'electionTimeoutMaxMs'>) {
    this.#noticedMs = NOTICED_HEARTBEATS * heartbeatMs;
    this.#doubtedMs = electionTimeoutMaxMs;
  }

  isNoticed(lastedMs: Millis): boolean {
    return lastedMs >= this.#noticedMs;
  }

  /**
   * Records that the leader, or a quorum of followers, was heard again in the same term after `lastedMs` of silence.
   */
  ended(lastedMs: Millis, now: Millis): void {
    if (!this.isNoticed(lastedMs) || lastedMs > this.#doubtedMs) return;
    this.#ends = [...this.#ends, now].slice(-PATIENCE_MAX);
  }

  /** Returns, for fingerprint.ts, how many milliseconds ago each remembered silence ended. */
  inside(now: Millis): readonly Millis[] {
    return this.#ends.map((at) => now - at).filter((ago) => ago < REMEMBERED_MS);
  }

  /** Returns the factor for election timeouts, from 1 to 3. Called for each append. */
  patience(now: Millis): number {
    let remembered = 0;
    for (const at of this.#ends) if (now - at < REMEMBERED_MS) remembered += 1;
    return Math.max(1, remembered);
  }
}
