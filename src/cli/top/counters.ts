/** Reads a node's counters from `/metrics`, and calculates rates from two readings. */
import { SERVICE_ERROR_CODES } from '../../admin/activity.ts';

/** A cumulative histogram: maps a bucket's upper bound in milliseconds to the number of requests within that bound. */
type HistogramBuckets = ReadonlyMap<number, number>;

export interface NodeCounters {
  /** When the counters were read, in monotonic milliseconds of this process. */
  readonly atMs: number;
  readonly reads: HistogramBuckets;
  readonly writes: HistogramBuckets;
  readonly errors: number;
  readonly busyMs: number;
}

export interface RequestRates {
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  /** Rounded up, so that a single error is visible. */
  readonly errorsPerSecond: number;
  /** The median duration of requests; null if there were none. */
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  /** The share of time in which the event loop was busy, from 0 to 1. */
  readonly busy: number;
}

const SAMPLE = /^(?<name>\w+)(?:\{(?<labels>.*)\})? (?<value>\S+)$/gmu;

export function parseCounters(metrics: string, atMs: number): NodeCounters {
  const reads = new Map<number, number>();
  const writes = new Map<number, number>();
  const plain = new Map<string, number>();
  let errors = 0;
  for (const { groups } of metrics.matchAll(SAMPLE)) {
    const { name = '', labels = '', value } = groups ?? {};
    if (labels === '') plain.set(name, Number(value));
    if (
      name === 'quorate_rejections_total' &&
      SERVICE_ERROR_CODES.some((code) => labels.includes(`"${code}"`))
    )
      errors += Number(value);
    if (name !== 'quorate_request_duration_seconds_bucket') continue;
    const upTo = /le="(?<le>[^"]*)"/u.exec(labels)?.groups?.['le'] ?? '';
    const bucket = upTo === '+Inf' ? Number.POSITIVE_INFINITY : Math.round(Number(upTo) * 1_000);
    (labels.includes('kind="write"') ? writes : reads).set(bucket, Number(value));
  }
  return {
    atMs,
    reads,
    writes,
    errors,
    busyMs: (plain.get('nodejs_event_loop_busy_seconds_total') ?? 0) * 1_000,
  };
}

/**
 * Computes rates from two readings of a node's counters. If a request count has decreased, the node has restarted, and
 * the earlier count is taken to be 0.
 */
export function ratesBetween(before: NodeCounters, now: NodeCounters): RequestRates {
  const seconds = (now.atMs - before.atMs) / 1_000;
  const reads = subtractBuckets(before.reads, now.reads);
  const writes = subtractBuckets(before.writes, now.writes);
  const both = new Map([...reads].map(([upTo, count]) => [upTo, count + (writes.get(upTo) ?? 0)]));
  return {
    readsPerSecond: Math.round(totalCount(reads) / seconds),
    writesPerSecond: Math.round(totalCount(writes) / seconds),
    errorsPerSecond: Math.ceil(
      (now.errors < before.errors ? now.errors : now.errors - before.errors) / seconds,
    ),
    p50Ms: quantile(both, 0.5),
    p99Ms: quantile(both, 0.99),
    busy: Math.round(Math.min(100, Math.max(0, now.busyMs - before.busyMs) / (10 * seconds))) / 100,
  };
}

function subtractBuckets(before: HistogramBuckets, now: HistogramBuckets): HistogramBuckets {
  const isAnew = totalCount(now) < totalCount(before);
  return new Map([...now].map(([upTo, count]) => [upTo, count - (isAnew ? 0 : (before.get(upTo) ?? 0))]));
}

function totalCount(buckets: HistogramBuckets): number {
  return buckets.get(Number.POSITIVE_INFINITY) ?? 0;
}

/** Returns the upper limit of the bucket that contains the quantile. */
function quantile(buckets: HistogramBuckets, share: number): number | null {
  const all = totalCount(buckets);
  if (all === 0) return null;
  const sorted = [...buckets].toSorted(([a], [b]) => a - b);
  return sorted.find(([, count]) => count >= share * all)?.[0] ?? null;
}
