/** Counts the requests of a node and their durations for each second of the last minutes. */

import { type LoadSample, SERVICE_ERROR_CODES } from '../../admin/activity.ts';
import type { Millis } from '../../base/clock.ts';
import type { Histogram } from '../metrics/histogram.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';

const SAMPLE_MS = 1_000;
/**
 * The number of samples that are kept: the five minutes that the console shows, plus a margin. Seconds
 * without requests are not stored.
 */
const MAX_SAMPLES = 310;
const NO_REQUESTS: Pick<LoadSample, 'reads' | 'writes' | 'errors'> = { reads: [], writes: [], errors: 0 };

export class RequestLoad {
  readonly #samples: LoadSample[] = [];
  #meters: NodeMetrics | null = null;
  #sampledAt: Millis = 0;
  #totals = NO_REQUESTS;

  /** Takes a sample if a second has passed since the last one. */
  sampleIfDue(meters: NodeMetrics, uptimeMs: Millis): void {
    const forMs = uptimeMs - this.#sampledAt;
    if (forMs < SAMPLE_MS) return;
    // A restarted runtime has new meters that count from 0, so reset the previous totals.
    const before = this.#meters === meters ? this.#totals : NO_REQUESTS;
    const reads = cumulativeCounts(meters.reads);
    const writes = cumulativeCounts(meters.writes);
    const errors = SERVICE_ERROR_CODES.reduce((sum, code) => sum + (meters.rejections.get(code) ?? 0), 0);
    const sample = {
      atMs: uptimeMs,
      forMs,
      reads: between(before.reads, reads),
      writes: between(before.writes, writes),
      errors: errors - before.errors,
    };
    this.#meters = meters;
    this.#sampledAt = uptimeMs;
    this.#totals = { reads, writes, errors };
    if (sample.reads.length + sample.writes.length + sample.errors > 0) this.#add(sample);
  }

  #add(sample: LoadSample): void {
    if (this.#samples.length === MAX_SAMPLES) this.#samples.shift();
    this.#samples.push(sample);
  }

  /** Returns the samples that ended at `fromMs` or later, but before `untilMs`. */
  between(fromMs: Millis, untilMs: Millis): readonly LoadSample[] {
    return this.#samples.filter(({ atMs }) => atMs >= fromMs && atMs < untilMs);
  }
}

function cumulativeCounts({ cumulative, count }: Histogram): readonly number[] {
  return [...cumulative, count];
}

/**
 * Returns how many requests each latency bucket gained between two readings of a cumulative histogram. Empty
 * buckets at the end are omitted.
 */
function between(before: readonly number[], after: readonly number[]): readonly number[] {
  const added = after.map((total, index) => total - (before[index] ?? 0));
  const each = added.map((upTo, index) => upTo - (added[index - 1] ?? 0));
  return each.slice(0, each.findLastIndex((count) => count > 0) + 1);
}
