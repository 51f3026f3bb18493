import type { RaftOptions } from '../contract/io.ts';
import type { Millis } from '../contract/types.ts';

/**
 * Decay of the measured disk delay, in milliseconds per millisecond: a delay of 1 s is forgotten within 10 s. So a disk
 * that was slow once does not delay later elections.
 */
const FORGOTTEN_PER_MS = 0.1;

/**
 * Measures how long votes take to become durable, so that election timeouts can be extended. The measure is a slowly
 * decaying maximum of two durations. One is the time from issuing a write until its completion is reported, which
 * includes event-loop lag. The other is how long this candidate waited in vain for voters that had granted the
 * pre-vote.
 *
 * An election needs one sync on the candidate and then one on the voters. If that takes longer than the gap between two
 * nodes' election timeouts, each node stands before the other has won, again and again. So P, the measured time minus a
 * heartbeat interval, extends the timeouts during an election:
 *
 *   syncs up to a heartbeat      P = 0                 [min, max)             nothing changes
 *   syncs of 450 ms, defaults    P = 400 ms            [1,100, 2,200) ms
 *   the bound                    P = max               [min + 2 max, 5 max)   1.5 to 3 s by default
 *
 * Without the bound, a disk that was stuck for a minute would keep its node from standing for a minute.
 *
 * Only timeouts while no leader is known get longer. A leader that falls silent is noticed as early as before, and a
 * closed connection still starts an election at once.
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
   * Returns by how many whole milliseconds the measured delay exceeds a heartbeat interval (P in the class comment).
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
