import type { RaftOptions } from '../contract/io.ts';
import type { Millis } from '../contract/types.ts';

/**
 * Minimum length of a gap in heartbeats or replies that counts as a delay, in heartbeat intervals. Shorter gaps are
 * normal.
 */
const NOTICED_HEARTBEATS = 3;
/** The highest factor by which election timeouts are multiplied when heartbeats are often delayed. */
const PATIENCE_MAX = 3;
const REMEMBERED_MS = 10_000;

/**
 * Lengthens election timeouts when messages are often delayed. It counts "silences": periods in which a follower did
 * not hear from the leader, or the leader did not hear from a quorum, and after which contact resumed in the same term.
 * Overloaded machines cause silences. So does packet loss, because TCP waits 200 ms before it retransmits, then 400 ms,
 * then 800 ms.
 *
 *   silences in the last 10 s    timeout factor    timeout with default settings
 *   0 or 1                       1                 300 to 600 ms
 *   2                            2                 600 to 1,200 ms
 *   3 or more                    3                 900 to 1,800 ms
 *
 * A silence longer than one election timeout is not counted, because it was probably a partition. The factor applies
 * only while a leader is known, and a closed connection to the leader still starts an election at once.
 */
export class Silences {
  readonly #noticedMs: Millis;
  readonly #doubtedMs: Millis;
  /** When the most recent silences (gaps in heartbeats or replies) ended, oldest first; at most `PATIENCE_MAX`. */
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

  /** Returns how many milliseconds ago each recent silence ended, so that the simulator can compare states. */
  inside(now: Millis): readonly Millis[] {
    return this.#ends.map((at) => now - at).filter((ago) => ago < REMEMBERED_MS);
  }

  /**
   * Returns the factor, from 1 to 3, by which election timeouts are multiplied. Must be cheap: each append calls it.
   */
  patience(now: Millis): number {
    let remembered = 0;
    for (const at of this.#ends) if (now - at < REMEMBERED_MS) remembered += 1;
    return Math.max(1, remembered);
  }
}
