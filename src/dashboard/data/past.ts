/** The recent events and load samples of all nodes. The page fetches each only once and keeps it in memory. */
import type { LoadSample, NodeEvent, PastReport } from './past-report.ts';

/** How long load samples are kept: slightly longer than the longest time axis of five minutes. */
const KEPT_MS = 310_000;
const EVENTS_MAX = 1_000;

interface Source {
  readonly startedWithin: PastReport['startedWithin'];
  readonly sinceMs: number;
}

export class Past {
  readonly #sources = new Map<string, Source>();
  #events: readonly NodeEvent[] = [];
  #load: readonly LoadSample[] = [];
  #bucketsMs: readonly number[] = [];
  #knownSince = Number.POSITIVE_INFINITY;

  /** Returns the uptime of the node up to which its events were fetched, for the `sinceMs` of the next request. */
  sinceMs(node: string): number {
    return this.#sources.get(node)?.sinceMs ?? 0;
  }

  /**
   * Stores a node's report. Returns false if the node has restarted; the caller must then fetch all its events again.
   */
  heard(node: string, report: PastReport, now: number): boolean {
    const { startedWithin, uptimeMs, events, load, bucketsMs } = report;
    const before = this.#sources.get(node);
    if (before !== undefined && startedWithin[0] > before.startedWithin[1]) {
      this.#sources.delete(node);
      return false;
    }
    this.#sources.set(node, { startedWithin, sinceMs: uptimeMs });
    this.#bucketsMs = bucketsMs;
    this.#knownSince = Math.min(this.#knownSince, startedWithin[1]);
    if (events.length > 0) {
      this.#events = [...this.#events, ...events].toSorted((a, b) => a.at - b.at).slice(-EVENTS_MAX);
    }
    this.#load = [...this.#load.filter(({ to }) => to > now - KEPT_MS), ...load];
    return true;
  }

  /** The events of all nodes, oldest first. */
  get events(): readonly NodeEvent[] {
    return this.#events;
  }

  /** The earliest start of a node that has answered; infinite if none has. */
  get knownSince(): number {
    return this.#knownSince;
  }

  get load(): readonly LoadSample[] {
    return this.#load;
  }

  /** The limits of the buckets in `load`, the same on all nodes. */
  get bucketsMs(): readonly number[] {
    return this.#bucketsMs;
  }
}
