/**
 * Forecasts the free disk space as the alert QuorateDiskFilling does, with a least-squares line through six
 * hours.
 */
import type { Millis } from '../../../base/clock.ts';

export const FORECAST_WINDOW_MS = 6 * 3_600_000;
export const FORECAST_HORIZON_MS = 86_400_000;
const SAMPLE_INTERVAL_MS = 60_000;
/** The window is a count, so that a pause of the process does not leave a line through a few samples. */
const WINDOW_SAMPLES = FORECAST_WINDOW_MS / SAMPLE_INTERVAL_MS + 1;

interface Sample {
  readonly at: Millis;
  readonly freeBytes: number;
}

export class DiskForecast {
  #samples: readonly Sample[] = [];
  #projectedFreeBytes: number | null = null;

  /** Negative if the disk would be full earlier; null during the first six hours. */
  get projectedFreeBytes(): number | null {
    return this.#projectedFreeBytes;
  }

  observe(freeBytes: number, now: Millis): void {
    if (now - (this.#samples.at(-1)?.at ?? -Infinity) < SAMPLE_INTERVAL_MS) return;
    this.#samples = [...this.#samples, { at: now, freeBytes }].slice(-WINDOW_SAMPLES);
    const hasTrend = this.#samples.length === WINDOW_SAMPLES;
    this.#projectedFreeBytes = hasTrend ? extrapolate(this.#samples, now + FORECAST_HORIZON_MS) : null;
  }
}

function extrapolate(samples: readonly Sample[], to: Millis): number {
  const mean = (of: (sample: Sample) => number): number =>
    samples.reduce((sum, sample) => sum + of(sample), 0) / samples.length;
  const meanAt = mean(({ at }) => at);
  const meanBytes = mean(({ freeBytes }) => freeBytes);
  const covariance = mean(({ at, freeBytes }) => (at - meanAt) * (freeBytes - meanBytes));
  const bytesPerMs = covariance / mean(({ at }) => (at - meanAt) ** 2);
  return Math.round(meanBytes + bytesPerMs * (to - meanAt));
}
