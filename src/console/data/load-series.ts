/** Calculates the throughput and latency of the whole cluster from the counters of each node. */
import type { LoadSample } from './events-report.ts';

/** The request rates and latencies of the whole cluster over time. */
export interface LoadSeries {
  /** Reads per second, for time steps of equal length, oldest first. */
  readonly reads: readonly number[];
  readonly writes: readonly number[];
  readonly errors: readonly number[];
  /**
   * The median latency of each time step, in milliseconds; null for a step without requests. `p99` is the
   * same for the 99th percentile.
   */
  readonly p50: readonly (number | null)[];
  readonly p99: readonly (number | null)[];
}

export function toLoadSeries(
  samples: readonly LoadSample[],
  bucketsMs: readonly number[],
  { from, to, steps }: { readonly from: number; readonly to: number; readonly steps: number },
): LoadSeries {
  const stepMs = (to - from) / steps;
  const stepCounts = Array.from({ length: steps }, () => ({ reads: [0], writes: [0], errors: 0 }));
  for (const sample of samples) {
    const first = Math.max(0, Math.floor((sample.from - from) / stepMs));
    const last = Math.min(steps - 1, Math.floor((sample.to - from) / stepMs));
    for (let at = first; at <= last; at += 1) {
      const entry = stepCounts[at];
      const share = overlapFraction(sample, from + at * stepMs, stepMs);
      if (entry === undefined || share <= 0) continue;
      addWeightedCounts(entry.reads, sample.reads, share);
      addWeightedCounts(entry.writes, sample.writes, share);
      entry.errors += sample.errors * share;
    }
  }
  const all = stepCounts.map(({ reads, writes }) => {
    const both = [...reads];
    addWeightedCounts(both, writes, 1);
    return both;
  });
  return {
    reads: stepCounts.map(({ reads }) => sum(reads) / (stepMs / 1_000)),
    writes: stepCounts.map(({ writes }) => sum(writes) / (stepMs / 1_000)),
    errors: stepCounts.map(({ errors }) => errors / (stepMs / 1_000)),
    p50: all.map((counts) => quantile(counts, 0.5, bucketsMs)),
    p99: all.map((counts) => quantile(counts, 0.99, bucketsMs)),
  };
}

/**
 * Returns the fraction of a sample's interval that lies in the given time step. A sample may span several
 * steps.
 */
function overlapFraction({ from, to }: LoadSample, start: number, stepMs: number): number {
  const within = Math.min(to, start + stepMs) - Math.max(from, start);
  return within / Math.max(1, to - from);
}

function addWeightedCounts(counts: number[], more: readonly number[], share: number): void {
  more.forEach((each, entry) => {
    counts[entry] = (counts[entry] ?? 0) + each * share;
  });
}

function sum(counts: readonly number[]): number {
  return counts.reduce((all, each) => all + each, 0);
}

/**
 * Returns the upper bound of the histogram bucket that contains the quantile `part`; Infinity for the last
 * bucket.
 */
export function quantile(
  counts: readonly number[],
  part: number,
  bucketsMs: readonly number[],
): number | null {
  const wanted = sum(counts) * part;
  if (wanted <= 0) return null;
  let reached = 0;
  const entry = counts.findIndex((each) => (reached += each) >= wanted - 1e-9);
  return bucketsMs[entry] ?? Number.POSITIVE_INFINITY;
}
