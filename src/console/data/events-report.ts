/** The fields that the page reads from a node's `/v1/events`. Times are converted to `performance.now()` times. */
import { asObject, asArray, asNumber, asString, type JsonObject } from './json.ts';

export interface EventsReport {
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
  readonly about: JsonObject;
}

/** The requests that a node answered between `from` and `to`, counted by latency bucket. */
export interface LoadSample {
  readonly from: number;
  readonly to: number;
  readonly reads: readonly number[];
  readonly writes: readonly number[];
}

/** When the page sent a request and when it received the response, as `performance.now()` times. */
export interface RequestTimes {
  readonly sentAt: number;
  readonly receivedAt: number;
}

/** Parses a node's response to `/v1/events`. Returns null if the JSON is not such a response. */
export function parseEventsReport(
  json: unknown,
  node: string,
  { sentAt, receivedAt }: RequestTimes,
): EventsReport | null {
  const fields = asObject(json);
  const uptimeMs = asNumber(fields['uptimeMs']);
  if (uptimeMs === null) return null;
  const startedAt = (sentAt + receivedAt) / 2 - uptimeMs;
  const at = (value: unknown): number => startedAt + (asNumber(value) ?? 0);
  const events = asArray(fields['events'])
    .map(asObject)
    .map((event) => ({
      node,
      at: at(event['atMs']),
      level: asString(event['level']),
      message: asString(event['message']),
      about: asObject(event['about']),
    }));
  const load = asArray(fields['load'])
    .map(asObject)
    .map((sample) => ({
      from: at(sample['atMs']) - (asNumber(sample['forMs']) ?? 0),
      to: at(sample['atMs']),
      reads: asNumberArray(sample['reads']),
      writes: asNumberArray(sample['writes']),
    }));
  return {
    startedWithin: [sentAt - uptimeMs, receivedAt - uptimeMs],
    uptimeMs,
    events,
    load,
    bucketsMs: asNumberArray(fields['bucketsMs']),
  };
}

function asNumberArray(value: unknown): readonly number[] {
  return asArray(value).map((each) => asNumber(each) ?? 0);
}
