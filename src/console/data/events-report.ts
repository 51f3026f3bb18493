/** The events and the load of a node. Times are converted to `performance.now()` times. */
import type { EventsResponse } from '../../admin/activity.ts';

export interface EventsReport {
  /**
   * Lower and upper bound of the node's start time. The bounds differ by the round-trip time of the request.
   */
  readonly startedWithin: readonly [number, number];
  /**
   * The node's uptime when it responded. The next request passes it as `sinceMs` to get only newer events.
   */
  readonly uptimeMs: number;
  readonly events: readonly NodeEvent[];
  readonly load: readonly LoadSample[];
  /**
   * The upper bounds of the latency buckets in each sample, in milliseconds. The last bucket has no bound.
   */
  readonly bucketsMs: readonly number[];
}

export interface NodeEvent {
  readonly node: string;
  readonly at: number;
  readonly level: string;
  readonly message: string;
  readonly about: EventsResponse['events'][number]['about'];
}

/** The requests that a node served between `from` and `to`, counted by latency bucket. */
export interface LoadSample {
  readonly from: number;
  readonly to: number;
  readonly reads: readonly number[];
  readonly writes: readonly number[];
  readonly errors: number;
}

/** When the page sent a request and when it received the response, as `performance.now()` times. */
export interface RequestTimes {
  readonly sentAt: number;
  readonly receivedAt: number;
}

export function toEventsReport(
  { uptimeMs, events, load, bucketsMs }: EventsResponse,
  node: string,
  { sentAt, receivedAt }: RequestTimes,
): EventsReport {
  const startedAt = (sentAt + receivedAt) / 2 - uptimeMs;
  return {
    startedWithin: [sentAt - uptimeMs, receivedAt - uptimeMs],
    uptimeMs,
    events: events.map(({ atMs, ...event }) => ({ ...event, node, at: startedAt + atMs })),
    load: load.map(({ atMs, forMs, ...counts }) => ({
      from: startedAt + atMs - forMs,
      to: startedAt + atMs,
      ...counts,
    })),
    bucketsMs,
  };
}
