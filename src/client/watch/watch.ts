import { hasCode } from '../../wire/errors.ts';
import type { KeyRange } from '../../wire/messages/client-protocol.ts';
import type { WireWatchEvent as WireEvent } from '../../wire/messages/watch-events.ts';
import { checkReadOptions, checkScanOptions } from '../arguments/checked-options.ts';
import { type BoundedRange, isInAnyRange } from '../arguments/internal-keys.ts';
import type { Key } from '../arguments/keys.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';
import { defineMethods } from '../arguments/methods.ts';
import { defineCustomInspect } from '../arguments/print.ts';
import type { Range } from '../arguments/ranges.ts';
import type { WatchUpdate } from '../engine/state/open-watch.ts';
import type { WatchStatus } from '../engine/watch-tracker.ts';
import type { Call } from '../requests/call.ts';
import type { EngineDriver, WatchStream } from '../requests/driver.ts';
import type { RecordPage } from '../requests/read-queries-and-pages.ts';
import { fetchPages } from '../requests/scan.ts';
import { AsyncQueue } from './async-queue.ts';
import {
  type CheckedWatchOptions,
  checkWatchOptions,
  type WatchBatch,
  type WatchEvent,
  type WatchOptions,
} from './watch-options.ts';

interface ResolvedWatchParams extends CheckedWatchOptions {
  readonly range: KeyRange;
  readonly hidden: readonly BoundedRange[];
  /** Limits the start of the watch. */
  readonly call: Call;
}

interface StartedWatch {
  readonly plan: ResolvedWatchParams;
  /** The first revision whose changes are reported. */
  readonly from: number;
  readonly snapshot: { readonly first: RecordPage; readonly rest: AsyncIterable<RecordPage> } | null;
}

interface QueuedBatch<Out> {
  readonly batch: WatchBatch<Out>;
  /**
   * The batch's encoded size. Once the application has read the batch, the node may send this many more
   * bytes.
   */
  readonly bytes: number;
}

/**
 * A stream of the changes in a key range, one batch per revision, for a single `for await` loop. The watch
 * starts when `db.watch` is called, not when the loop starts. If its node fails, the watch continues on
 * another node without gaps or duplicates. A slow loop delays only its own watch.
 *
 * Leaving the loop closes the watch. An application that never starts the loop must call `close`. The loop
 * ends without an error when the client is closed or the watch's signal aborts. It throws `COMPACTED` if the
 * next revision was compacted.
 *
 * @typeParam Out - The type of the values that reads return.
 */
export class Watch<Out = Uint8Array> implements AsyncIterable<WatchBatch<Out>>, AsyncDisposable {
  readonly #driver: EngineDriver;
  readonly #view: KeyspaceView<never, Out>;
  readonly #queue = new AsyncQueue<QueuedBatch<Out>>();
  readonly #closed = new AbortController();
  readonly #started: Promise<StartedWatch>;
  readonly #batches: AsyncGenerator<WatchBatch<Out>, void, undefined>;
  /** Whether the client was already closed when the watch was created. If so, the loop throws CLOSED. */
  readonly #wasClientClosed: boolean;
  #stream: WatchStream | null = null;
  #revision = 0;
  #release: () => void = () => {};

  static {
    defineMethods(this, {
      started: ['async', 0],
      status: ['sync', 0],
      close: ['sync', 0],
      requestProgress: null,
    });
    defineCustomInspect(this, (it) => ({ ...it.status(), closed: it.#closed.signal.aborted }));
  }

  /** Applications call `db.watch` instead. @internal */
  constructor(parent: Call, view: KeyspaceView<never, Out>, target: Key | Range, options: WatchOptions) {
    this.#driver = parent.driver;
    this.#view = view;
    this.#wasClientClosed = parent.driver.isClosed;
    this.#started = this.#startWatch(parent, target, options);
    // Avoid an unhandled rejection. If the start fails, the loop and `started()` report the error.
    this.#started.catch(() => {});
    this.#batches = this.#generateBatches();
  }

  /**
   * Waits until the watch has started, and rejects if it could not start.
   *
   * @returns The first revision whose changes the watch reports.
   */
  async started(): Promise<number> {
    return (await this.#started).from;
  }

  /**
   * Returns which node serves the watch, how long it has done so, and the last revision that was fully
   * received.
   */
  status(): WatchStatus {
    return this.#stream?.status() ?? { node: null, attachedMs: 0, revision: this.#revision };
  }

  /** Asks the node for an extra progress batch. @internal */
  requestProgress(): void {
    this.#stream?.requestProgress();
  }

  /** Closes the watch and ends its loop, even if the loop is waiting for a batch. */
  close(): void {
    this.#closeWith('the watch was closed');
  }

  /** Closes the watch. If it has not started yet, `started` rejects with `reason` as the cause. */
  #closeWith(reason: unknown): void {
    if (this.#closed.signal.aborted) return;
    this.#closed.abort(reason);
    this.#release();
    this.#stream?.close();
    this.#queue.stop();
  }

  /** Closes the watch at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  /** Iterates over the batches. Leaving the loop closes the watch. */
  [Symbol.asyncIterator](): AsyncIterator<WatchBatch<Out>, void, undefined> {
    return {
      next: () => this.#batches.next(),
      return: async () => {
        // Close the watch here instead of relying on the generator's `finally` block. `return()` skips that
        // block if the generator has not started, and would hang if the generator is waiting for a batch.
        this.close();
        return await this.#batches.return();
      },
    };
  }

  async #startWatch(parent: Call, target: Key | Range, options: WatchOptions): Promise<StartedWatch> {
    const checked = checkWatchOptions(options);
    const call = parent.waiting(options).with({ signal: this.#closed.signal });
    const plan = {
      ...checked,
      range: this.#view.target(target),
      hidden: this.#view.hiddenIn(target),
      call,
    };
    if (options.signal !== undefined) this.#closeOnAbort(options.signal);
    if (plan.from === 'snapshot') return await this.#beginSnapshot(plan);
    const { start } = plan.range;
    const from = plan.from === 'now' ? (await readRevisionBeforeWrites(call, start)) + 1 : plan.from;
    this.#openStream(plan, from);
    return { plan, from, snapshot: null };
  }

  #closeOnAbort(signal: AbortSignal): void {
    if (signal.aborted) this.#closeWith(signal.reason);
    else this.#release = this.#driver.onAbort(signal, (reason) => this.#closeWith(reason));
  }

  async #beginSnapshot(plan: ResolvedWatchParams): Promise<StartedWatch> {
    // The watch has started with the first page. Later pages, which name its revision, wait through outages.
    const unlimited = plan.call.waiting();
    const rest = fetchPages({
      range: plan.range,
      hidden: plan.hidden,
      terms: { ...checkReadOptions({}), ...checkScanOptions({}) },
      fetch: (query, minRevision) =>
        (minRevision === 0 ? plan.call : unlimited).startRead(query, { minRevision }),
    });
    const { value: first } = await rest.next();
    if (first === undefined) throw new Error('the scan returned no page');
    return { plan, from: first.revision + 1, snapshot: { first, rest } };
  }

  #openStream(plan: ResolvedWatchParams, from: number, timeoutMs = plan.call.nextTimeoutMs()): void {
    if (this.#closed.signal.aborted) return;
    const { range, filter, previous, progressMs } = plan;
    const terms = { range, from, filter, previous, progressMs };
    this.#stream = this.#driver.watch(terms, timeoutMs, (news) => this.#enqueue(news, plan));
  }

  /**
   * Queues changes, progress or an error for the application's `for await` loop. Events are copied
   * immediately, so that they do not keep the received network frame in memory.
   */
  #enqueue(news: WatchUpdate, plan: ResolvedWatchParams): void {
    switch (news.type) {
      case 'ended':
        return this.#queue.fail(news.error);
      case 'changes': {
        const { revision, bytes } = news;
        const events = news.events
          .filter(
            (event) => !isInAnyRange(event.type === 'delete' ? event.key : event.record.key, plan.hidden),
          )
          .map((event) => this.#toWatchEvent(event));
        if (events.length > 0) {
          return this.#queue.push({ batch: { type: 'changes', revision, events }, bytes });
        }
        // The node does not take this watch for idle, and so reports no progress itself.
        this.#stream?.consumed(bytes);
        return this.#enqueue({ type: 'progress', watch: news.watch, revision }, plan);
      }
      case 'progress': {
        if (!plan.yieldsProgress) return;
        const queued = {
          batch: { type: 'progress', revision: news.revision, events: [] },
          bytes: 0,
        } as const;
        // Replace an unread progress batch instead of queueing another, because only the newest one matters.
        if (this.#queue.last?.batch.type === 'progress') this.#queue.replaceLast(queued);
        else this.#queue.push(queued);
      }
    }
  }

  #toWatchEvent(event: WireEvent): WatchEvent<Out> {
    const previous = this.#view.entryOrNone(event.previous);
    if (event.type === 'delete') {
      return { type: 'delete', key: this.#view.nameOf(event.key), entry: undefined, previous };
    }
    const entry = this.#view.entry(event.record);
    return { type: 'put', key: entry.key, entry, previous };
  }

  async *#generateBatches(): AsyncGenerator<WatchBatch<Out>, void, undefined> {
    try {
      const { plan, from, snapshot } = await this.#started;
      if (snapshot !== null) {
        yield this.#snapshotBatch(snapshot.first);
        for await (const page of snapshot.rest) {
          if (this.#closed.signal.aborted) return;
          yield this.#snapshotBatch(page);
        }
        // Subscribe to the changes after the snapshot, without a timeout. The option `timeoutMs` limits only
        // the start of a watch, and this watch started when it delivered the snapshot.
        this.#openStream(plan, from, Infinity);
      }
      for (;;) {
        const queued = await this.#queue.next();
        if (queued === undefined) return;
        this.#stream?.consumed(queued.bytes);
        this.#revision = queued.batch.revision;
        yield queued.batch;
      }
    } catch (error) {
      // Swallow the error if the application has closed the watch, or has closed the client while the watch
      // was open.
      const isClosed = hasCode(error, 'CLOSED') && !this.#wasClientClosed;
      if (!this.#closed.signal.aborted && !isClosed) throw error;
    } finally {
      this.close();
    }
  }

  #snapshotBatch({ records, revision, resume }: RecordPage): WatchBatch<Out> {
    const events = records.map((record) => {
      const entry = this.#view.entry(record);
      return { type: 'put', key: entry.key, entry, previous: undefined } as const;
    });
    return { type: 'snapshot', revision, events, isLast: resume === null };
  }
}

/**
 * Returns the store's current revision, and delays this client's new writes until the response arrives. These
 * writes therefore get higher revisions than the result. Otherwise an application could start a watch, write a
 * key, and never see that write in the watch.
 */
async function readRevisionBeforeWrites(call: Call, key: Uint8Array): Promise<number> {
  const release = call.driver.holdWrites();
  try {
    return await call.readRevision(key);
  } finally {
    release();
  }
}
