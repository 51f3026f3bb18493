/**
 * A watch with the SDK that records its events for the checker
 * (test/simulator/invariants/service/watches.ts).
 */

import type { Entry, WatchBatch } from '../../../src/client/index.ts';
import { QuorateError } from '../../../src/client/index.ts';
import type { KvRecord } from '../../../src/kv/contract/operation-and-query-types.ts';
import { prefixRange } from '../../../src/wire/keys/ranges.ts';
import type { WireWatchEvent } from '../../../src/wire/messages/watch-events.ts';
import type { WatchHistory, WatchNotification } from '../../simulator/invariants/service/watches.ts';
import { formatEvents } from '../../simulator/invariants/service/watches.ts';
import type { Database } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { shortened } from './shortened.ts';

export interface WatchTarget {
  readonly prefix: string;
  readonly from: number;
  readonly filter?: WatchHistory['filter'];
  readonly previous?: boolean;
}

const PROGRESS_MS = 200;

export class RecordingWatcher implements WatchHistory {
  readonly watcher: string;
  readonly range: WatchHistory['range'];
  readonly filter: WatchHistory['filter'];
  readonly previous: boolean;
  readonly notifications: WatchNotification[] = [];
  /** How often the watch had to restart because the history was trimmed. */
  restarts = 0;
  /** Called when the events of a revision arrive, so that principals can measure the delay. */
  onBatch: (revision: number) => void = () => {};
  readonly #prefix: string;
  readonly #over: Promise<void>;
  #watch: ReturnType<Database['watch']>;
  #through = 0;
  #isReading = true;
  #readOn: () => void = () => {};
  #failure: unknown = null;

  constructor(
    db: Database,
    watcher: string,
    { prefix, from, filter = 'all', previous = false }: WatchTarget,
  ) {
    this.watcher = watcher;
    this.filter = filter;
    this.previous = previous;
    this.range = prefixRange(Buffer.from(prefix));
    this.#prefix = prefix;
    this.#watch = this.#begin(db, from);
    this.#over = this.#follow(db).catch((error: unknown) => {
      this.#failure = error;
    });
  }

  /** The node that serves the watch, or null. */
  get node(): string | null {
    return this.#watch.status().node;
  }

  get through(): number {
    return this.#through;
  }

  /** Stops reading events until `goOn`. */
  pause(): void {
    this.#isReading = false;
  }

  goOn(): void {
    this.#isReading = true;
    this.#readOn();
  }

  /** Waits until all events up to this revision have arrived. */
  async heard(revision: number, timeoutMs = 30_000): Promise<void> {
    await waitFor(
      `${this.watcher} to hear all through ${revision}`,
      async () => {
        if (this.#failure !== null) throw this.#failure;
        return this.#through >= revision ? true : undefined;
      },
      timeoutMs,
    );
  }

  async stop(): Promise<void> {
    this.#watch.close();
    this.goOn();
    await this.#over;
    if (this.#failure !== null) throw this.#failure;
  }

  #begin(db: Database, from: number): ReturnType<Database['watch']> {
    this.notifications.push({ type: 'from', revision: from });
    const { filter, previous } = this;
    return db.watch(
      { prefix: this.#prefix, includeInternal: true },
      { from, filter, previous, progress: PROGRESS_MS },
    );
  }

  async #follow(db: Database): Promise<void> {
    for (;;) {
      try {
        for await (const batch of this.#watch) {
          this.#told(batch);
          if (!this.#isReading) await new Promise<void>((resolve) => (this.#readOn = resolve));
        }
        return;
      } catch (error) {
        if (!QuorateError.is(error) || error.code !== 'COMPACTED') throw error;
        this.restarts += 1;
        this.#watch = this.#begin(db, error.details.compactRevision ?? 0);
      }
    }
  }

  #told(batch: WatchBatch): void {
    const { revision } = batch;
    this.#through = Math.max(this.#through, revision);
    if (batch.type === 'progress') {
      this.notifications.push({ type: 'through', revision });
    } else {
      const events = batch.events.map((event) => shortened(wireEvent(event, revision)));
      this.notifications.push({ type: 'batch', revision, events: formatEvents(events, this.previous) });
      this.onBatch(revision);
    }
  }
}

function wireEvent(event: WatchBatch['events'][number], revision: number): WireWatchEvent {
  const previous = event.previous === undefined ? null : recordOf(event.previous);
  if (event.type === 'put') return { type: 'put', record: recordOf(event.entry), previous };
  return { type: 'delete', key: Buffer.from(event.key), revision, previous };
}

function recordOf({ keyBytes, valueBytes, ...rest }: Entry): KvRecord {
  const { createRevision, modRevision, version, lease } = rest;
  return { key: keyBytes, value: valueBytes, createRevision, modRevision, version, lease };
}
