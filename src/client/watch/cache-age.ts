/**
 * Computes an upper bound of a cache's age, using only this application's clocks. It repeats these steps:
 *
 * 1. Note the time T, and get the store's current revision R with a linearizable read.
 * 2. Wait until the cache has reached R. It then contains every write that was acknowledged before T.
 * 3. Measure the cache's age from T, and start over after a pause.
 */

import type { Call } from '../requests/call.ts';
import type { ClockReading } from '../requests/platform.ts';

export const DISTANT_PAST: ClockReading = [-Infinity, -Infinity];

interface RevisionProbe {
  readonly sentAt: ClockReading;
  readonly revision: number;
}

export class CacheAgeTracker {
  readonly #call: Call;
  readonly #key: Uint8Array;
  readonly #everyMs: number;
  #completeAt = DISTANT_PAST;
  #open: RevisionProbe | null = null;
  #revision = 0;
  #cancelTimer: () => void = () => {};
  #isClosed = false;

  constructor(call: Call, key: Uint8Array, everyMs: number) {
    this.#call = call;
    this.#key = key;
    this.#everyMs = everyMs;
    void this.#probeCurrentRevision();
  }

  /** An upper bound of the cached copy's age in milliseconds; Infinity until the initial load is complete. */
  get ageMs(): number {
    // The monotonic clock stands still while the machine sleeps, and the time of day can be set back.
    const [monotonicMs, wallMs] = this.#call.driver.instant();
    return Math.max(monotonicMs - this.#completeAt[0], wallMs - this.#completeAt[1]);
  }

  /** Records that the cached copy is up to date through `revision`. */
  reached(revision: number): void {
    this.#revision = revision;
    if (this.#open === null || revision < this.#open.revision) return;
    this.#completeAt = this.#open.sentAt;
    this.#open = null;
    this.#scheduleProbe();
  }

  /**
   * Records that the cache was reloaded from a snapshot that contains every write acknowledged before
   * `sentAt`.
   */
  reloaded(sentAt: ClockReading): void {
    if (sentAt[0] > this.#completeAt[0]) this.#completeAt = sentAt;
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer();
  }

  async #probeCurrentRevision(): Promise<void> {
    const sentAt = this.#call.driver.instant();
    try {
      const revision = await this.#call.readRevision(this.#key);
      this.#open = { sentAt, revision };
      this.reached(this.#revision);
    } catch {
      // Ignore the error and try again later. Meanwhile `ageMs` keeps growing, which shows the problem to the
      // application.
      this.#scheduleProbe();
    }
  }

  #scheduleProbe(): void {
    if (this.#isClosed) return;
    this.#cancelTimer = this.#call.driver.schedule(this.#everyMs, () => void this.#probeCurrentRevision());
  }
}
