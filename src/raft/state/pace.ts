import type { RaftOptions } from '../contract/io.ts';
import type { Millis } from '../contract/types.ts';

/**
 * How fast the measured disk delay decays, in milliseconds per elapsed millisecond: a delay of 1 s decays to 0 in 10 s.
 * The decay keeps a single slow sync from lengthening later elections.
 */
const FORGOTTEN_PER_MS = 0.1;

/**
 * Measures how long votes take to become durable, so that election timeouts can be extended on slow disks. The
 * measurement is a slowly decaying maximum of two durations:
 *
 * - the time from issuing a write until its completion is reported, including event-loop lag;
 * - the time that this node, as a candidate, waited for voters that granted the pre-vote but then did not answer.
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
export class Pace {
  readonly #unnoticedMs: Millis;
  readonly #slowestMsMax: Millis;
  #slowestMs: Millis = 0;
  #seenAt: Millis = 0;

  constructor({ heartbeatMs, electionTimeoutMaxMs }: RaftOptions) {
    this.#unnoticedMs = heartbeatMs;
    this.#slowestMsMax = heartbeatMs + electionTimeoutMaxMs;
  }

  /**
   * Returns by how many whole milliseconds the measured disk delay exceeds one heartbeat interval; 0 for a fast disk.
   */
  slownessMs(now: Millis): Millis {
    return Math.max(0, Math.floor(this.#slowestAt(now) - this.#unnoticedMs));
  }

  observe(tookMs: Millis, now: Millis): void {
    if (tookMs < this.#slowestAt(now)) return;
    this.#slowestMs = Math.min(tookMs, this.#slowestMsMax);
    this.#seenAt = now;
  }

  #slowestAt(now: Millis): Millis {
    return this.#slowestMs - FORGOTTEN_PER_MS * (now - this.#seenAt);
  }
}
