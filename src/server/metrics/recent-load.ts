import type { Millis } from '../../base/clock.ts';

/** The load is an average over one to two of these intervals, which is long enough to even out a snapshot. */
const SAMPLE_INTERVAL_MS = 5_000;

interface Sample {
  readonly at: Millis;
  readonly busyMs: Millis;
}

/**
 * Measures which share of the last seconds the event loop was busy. It has no timer: the caller's timer
 * samples it.
 */
export class RecentLoad {
  readonly #busyMs: (() => Millis) | undefined;
  #older: Sample | null = null;
  #newer: Sample | null = null;

  /** `busyMs` returns how long the event loop has been busy in all. Without it, the load is unknown. */
  constructor(busyMs: (() => Millis) | undefined) {
    this.#busyMs = busyMs;
  }

  sample(now: Millis): void {
    if (this.#busyMs === undefined || now - (this.#newer?.at ?? -Infinity) < SAMPLE_INTERVAL_MS) return;
    this.#older = this.#newer;
    this.#newer = { at: now, busyMs: this.#busyMs() };
  }

  /** Returns a share from 0 to 1, in whole per cent; null during the first interval. */
  utilization(now: Millis): number | null {
    if (this.#busyMs === undefined || this.#older === null) return null;
    const share = (this.#busyMs() - this.#older.busyMs) / (now - this.#older.at);
    return Math.min(100, Math.round(100 * share)) / 100;
  }
}
