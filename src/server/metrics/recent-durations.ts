import type { Millis } from '../../base/clock.ts';

/**
 * The number of durations kept, such as those of disk syncs. With this many, one outlier barely moves the
 * median, but a disk that has become slow raises it within seconds.
 */
const MAX_SAMPLES = 32;
/** Samples older than this are ignored, because the load may have changed since. */
const RECENT_MS = 60_000;

export interface DurationSummary {
  readonly count: number;
  /** The median of the recent durations; 0 if there are no samples. */
  readonly medianMs: Millis;
  readonly slowestMs: Millis;
}

/** The last 32 durations that are not older than a minute. */
export class RecentDurations {
  readonly #tookMs = new Float64Array(MAX_SAMPLES);
  readonly #endedAt = new Float64Array(MAX_SAMPLES).fill(-Infinity);
  #next = 0;

  observe(ms: Millis, now: Millis): void {
    this.#tookMs[this.#next] = ms;
    this.#endedAt[this.#next] = now;
    this.#next = (this.#next + 1) % MAX_SAMPLES;
  }

  status(now: Millis): DurationSummary {
    const times = this.#tookMs
      .filter((_, at) => now - (this.#endedAt[at] ?? -Infinity) <= RECENT_MS)
      .toSorted();
    return {
      count: times.length,
      medianMs: times[Math.floor(times.length / 2)] ?? 0,
      slowestMs: times.at(-1) ?? 0,
    };
  }
}
