import type { Millis } from '../../base/clock.ts';
import type { RaftOptions } from '../contract/io.ts';

/**
 * How fast the measured disk delay decays, in milliseconds per elapsed millisecond: a delay of 1 s decays to 0 in 10 s.
 * The decay keeps a single slow sync from lengthening later elections.
 */
const DECAY_PER_MS = 0.1;

/**
 * Measures how long votes take to become durable, so that election timeouts can be extended on slow disks. The
 * measurement is a slowly decaying maximum of two durations:
 *
 * - the time from issuing a write until its completion is reported, including event-loop lag;
 * - the time that this node, as a candidate, waited for voters that granted the pre-vote but then did not respond.
 *
 * An election needs one sync on the candidate and then one on the voters. If these syncs take too long, another node
 * times out before the candidate has won, and the election repeats forever. So the timeout range [min, max) becomes
 * [min + 2 P, max + 4 P), where P is the measured time minus one heartbeat interval:
 *
 *   sync time               P                  timeout with default settings
 *   up to one heartbeat     0                  300 to 600 ms
 *   450 ms                  400 ms             1,100 to 2,200 ms
 *   very long               capped at max      1,500 to 3,000 ms
 *
 * Without the cap, a disk that was stuck for a minute would keep its node out of elections for minutes.
 *
 * The longer timeouts apply only while no leader is known, so they do not delay the detection of a failed leader.
 */
export class DiskLatencyEstimator {
  readonly #toleratedMs: Millis;
  readonly #maxPeakMs: Millis;
  #peakMs: Millis = 0;
  #observedAt: Millis = 0;

  constructor({ heartbeatMs, maxElectionTimeoutMs }: RaftOptions) {
    this.#toleratedMs = heartbeatMs;
    this.#maxPeakMs = heartbeatMs + maxElectionTimeoutMs;
  }

  /**
   * Returns by how many whole milliseconds the measured disk delay exceeds one heartbeat interval; 0 for a fast disk.
   */
  excessLatencyMs(now: Millis): Millis {
    return Math.max(0, Math.floor(this.#decayedPeakMs(now) - this.#toleratedMs));
  }

  observe(tookMs: Millis, now: Millis): void {
    if (tookMs < this.#decayedPeakMs(now)) return;
    this.#peakMs = Math.min(tookMs, this.#maxPeakMs);
    this.#observedAt = now;
  }

  #decayedPeakMs(now: Millis): Millis {
    return this.#peakMs - DECAY_PER_MS * (now - this.#observedAt);
  }
}
