import type { Millis } from '../../base/clock.ts';

/**
 * The upper bounds of the histogram's buckets, in ms. They range from the latency of a fast disk to the
 * longest timeout. Durations are measured in whole milliseconds.
 */
export const BUCKETS_MS: readonly Millis[] = [
  1, 2, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000,
];

/** Counts durations. Adding one takes a few nanoseconds. */
export class Histogram {
  readonly #counts = BUCKETS_MS.map(() => 0);
  #count = 0;
  #sumMs: Millis = 0;

  get count(): number {
    return this.#count;
  }

  get sumMs(): Millis {
    return this.#sumMs;
  }

  /** For each limit in `BUCKETS_MS`, how many durations were at most that long. */
  get cumulative(): readonly number[] {
    let sum = 0;
    return this.#counts.map((count) => (sum += count));
  }

  observe(ms: Millis): void {
    this.#count += 1;
    this.#sumMs += ms;
    const bucket = BUCKETS_MS.findIndex((end) => ms <= end);
    if (bucket >= 0) this.#counts[bucket] = (this.#counts[bucket] ?? 0) + 1;
  }
}
