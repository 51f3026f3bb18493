/** The fields that the page reads from a node's `/v1/events`. Times are converted to `performance.now()` times. */
import { fieldsOf, listOf, numberOf, textOf, type Fields } from './json.ts';

export interface PastReport {
  /** Lower and upper bound of the node's start time. The bounds differ by the round-trip time of the request. */
  readonly startedWithin: readonly [number, number];
  /** The node's uptime when it answered. The next request passes it as `sinceMs` to get only newer events. */
  readonly uptimeMs: number;
  readonly events: readonly NodeEvent[];
  readonly load: readonly LoadSample[];
  /** The upper bounds of the latency buckets in each sample, in milliseconds. The last bucket has no bound. */
  readonly bucketsMs: readonly number[];
}

export interface NodeEvent {
  readonly node: string;
  readonly at: number;
  readonly level: string;
  readonly message: string;
  readonly about: Fields;
}

/** The requests that a node answered between `from` and `to`, counted by latency bucket. */
export interface LoadSample {
  readonly from: number;
  readonly to: number;
  readonly reads: readonly number[];
  readonly writes: readonly number[];
}

/** When the page sent a request and when it received the response, as `performance.now()` times. */
export interface Exchange {
  readonly sentAt: number;
  readonly heardAt: number;
}

/** Parses a node's answer to `/v1/events`. Returns null if the JSON is not such an answer. */
export function readPast(json: unknown, node: string, { sentAt, heardAt }: Exchange): PastReport | null {
  const said = fieldsOf(json);
  const uptimeMs = numberOf(said['uptimeMs']);
  if (uptimeMs === null) return null;
  const startedAt = (sentAt + heardAt) / 2 - uptimeMs;
  const at = (value: unknown): number => startedAt + (numberOf(value) ?? 0);
  const events = listOf(said['events'])
    .map(fieldsOf)
    .map((event) => ({
      node,
      at: at(event['atMs']),
      level: textOf(event['level']),
      message: textOf(event['message']),
      about: fieldsOf(event['about']),
    }));
  const load = listOf(said['load'])
    .map(fieldsOf)
    .map((sample) => ({
      from: at(sample['atMs']) - (numberOf(sample['forMs']) ?? 0),
      to: at(sample['atMs']),
      reads: countsOf(sample['reads']),
      writes: countsOf(sample['writes']),
    }));
  return {
    startedWithin: [sentAt - uptimeMs, heardAt - uptimeMs],
    uptimeMs,
    events,
    load,
    bucketsMs: countsOf(said['bucketsMs']),
  };
}

function countsOf(value: unknown): readonly number[] {
  return listOf(value).map((each) => numberOf(each) ?? 0);
}
