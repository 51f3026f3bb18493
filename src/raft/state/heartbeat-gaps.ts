import type { Millis } from '../../base/clock.ts';
import type { RaftOptions } from '../contract/io.ts';

/**
 * Minimum length of a gap in heartbeats or responses that counts as a delay, in heartbeat intervals. Shorter
 * gaps are normal.
 */
const MIN_GAP_HEARTBEATS = 3;
/** The highest factor by which election timeouts are multiplied when heartbeats are often delayed. */
export const MAX_TIMEOUT_MULTIPLIER = 3;
const GAP_WINDOW_MS = 10_000;

/**
 * Lengthens election timeouts when messages are often delayed. It counts gaps: periods in which a follower
 * did not hear from the leader, or the leader did not hear from a quorum, and after which contact resumed in
 * the same term. Overloaded machines cause gaps. So does packet loss, because TCP waits 200 ms before it
 * retransmits, then 400 ms, then 800 ms.
 *
 *   gaps in the last 10 s        multiplier        timeout with default settings
 *   0 or 1                       1                 300 to 600 ms
 *   2                            2                 600 to 1,200 ms
 *   3 or more                    3                 900 to 1,800 ms
 *
 * A gap longer than one election timeout is not counted, because it was probably a partition. The factor
 * applies only while a leader is known, and a closed connection to the leader still starts an election
 * immediately.
 */
export class HeartbeatGaps {
  readonly #minGapMs: Millis;
  readonly #maxGapMs: Millis;
  /** When the most recent gaps ended, oldest first; at most `MAX_TIMEOUT_MULTIPLIER`. */
  #ends: readonly Millis[] = [];

  constructor({
    heartbeatMs,
    maxElectionTimeoutMs,
  }: Pick<RaftOptions, 'heartbeatMs' | 'maxElectionTimeoutMs'>) {
    this.#minGapMs = MIN_GAP_HEARTBEATS * heartbeatMs;
    this.#maxGapMs = maxElectionTimeoutMs;
  }

  isGap(lastedMs: Millis): boolean {
    return lastedMs >= this.#minGapMs;
  }

  /**
   * Records that the leader, or a quorum of followers, was heard again in the same term after `lastedMs` of
   * silence.
   */
  recordGap(lastedMs: Millis, now: Millis): void {
    if (!this.isGap(lastedMs) || lastedMs > this.#maxGapMs) return;
    this.#ends = [...this.#ends, now].slice(-MAX_TIMEOUT_MULTIPLIER);
  }

  /** Returns how many milliseconds ago each recent gap ended, so that the simulator can compare states. */
  fingerprint(now: Millis): readonly Millis[] {
    return this.#ends.map((at) => now - at).filter((ago) => ago < GAP_WINDOW_MS);
  }

  /**
   * Returns the factor, from 1 to 3, by which election timeouts are multiplied. Must be cheap: each append
   * calls it.
   */
  timeoutMultiplier(now: Millis): number {
    let recentGaps = 0;
    for (const at of this.#ends) if (now - at < GAP_WINDOW_MS) recentGaps += 1;
    return Math.max(1, recentGaps);
  }
}
