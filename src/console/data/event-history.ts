/**
 * Caches the recent events and load samples of all nodes in memory, so that the page fetches only new data.
 */
import type { EventsReport, LoadSample, NodeEvent } from './events-report.ts';
import { PartitionHistory } from './partition-history.ts';

/**
 * How long load samples are kept: slightly more than five minutes, the longest period that the charts show.
 */
const RETENTION_MS = 310_000;
const MAX_EVENTS = 1_000;

interface NodePollCursor {
  readonly startedWithin: EventsReport['startedWithin'];
  readonly sinceMs: number;
}

export class EventHistory {
  readonly partitions = new PartitionHistory();
  readonly #sources = new Map<string, NodePollCursor>();
  #events: readonly NodeEvent[] = [];
  #load: readonly LoadSample[] = [];
  #bucketsMs: readonly number[] = [];
  #knownSince = Number.POSITIVE_INFINITY;

  /**
   * Returns the `sinceMs` parameter for the next request to this node: the node's uptime at its previous
   * response.
   */
  sinceMs(node: string): number {
    return this.#sources.get(node)?.sinceMs ?? 0;
  }

  /**
   * Stores a node's report. If the node has restarted since its previous report, stores nothing and returns
   * false; the caller must then fetch the node's events again from the beginning.
   */
  add(node: string, report: EventsReport, now: number): boolean {
    const { startedWithin, uptimeMs, events, load, bucketsMs } = report;
    const before = this.#sources.get(node);
    if (before !== undefined && startedWithin[0] > before.startedWithin[1]) {
      this.#sources.delete(node);
      this.partitions.recordRestart(node, startedWithin[1]);
      return false;
    }
    this.#sources.set(node, { startedWithin, sinceMs: uptimeMs });
    this.partitions.record(node, events, now);
    this.#bucketsMs = bucketsMs;
    this.#knownSince = Math.min(this.#knownSince, startedWithin[1]);
    if (events.length > 0) {
      this.#events = [...this.#events, ...events].toSorted((a, b) => a.at - b.at).slice(-MAX_EVENTS);
    }
    this.#load = [...this.#load.filter(({ to }) => to > now - RETENTION_MS), ...load];
    return true;
  }

  /** The events of all nodes, oldest first. */
  get events(): readonly NodeEvent[] {
    return this.#events;
  }

  /**
   * The time at which the known history begins: the earliest start time of any node. It is Infinity until a
   * node has responded.
   */
  get knownSince(): number {
    return this.#knownSince;
  }

  get load(): readonly LoadSample[] {
    return this.#load;
  }

  /** The upper bounds of the latency buckets in `load`, in milliseconds. All nodes use the same buckets. */
  get bucketsMs(): readonly number[] {
    return this.#bucketsMs;
  }
}
