import type { KeyRange } from '../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { WatchEvent as WireEvent } from '../../wire/messages/watch-events.ts';
import type { Calls } from '../requests/calls.ts';
import { type CallLimits, readTerms, scanTerms } from '../arguments/checked-options.ts';
import type { Stream } from '../requests/driver.ts';
import type { WatchNews } from '../engine/state/open-watch.ts';
import type { WatchStatus } from '../engine/watches.ts';
import type { Key } from '../arguments/keys.ts';
import type { Page } from '../requests/past.ts';
import type { Range } from '../arguments/ranges.ts';
import { pagesOf } from '../requests/scan.ts';
import type { View } from '../arguments/view.ts';
import { Feed } from './feed.ts';
import {
  type CheckedWatchOptions,
  type WatchBatch,
  type WatchEvent,
  watchOptions,
  type WatchOptions,
} from './watch-options.ts';

interface Plan extends CheckedWatchOptions {
  readonly range: KeyRange;
  readonly limits: CallLimits;
}

interface Beginning {
  readonly plan: Plan;
  /** The first revision whose changes are reported. */
  readonly from: number;
  readonly snapshot: { readonly first: Page; readonly rest: AsyncIterable<Page> } | null;
}

interface Told<Out> {
  readonly batch: WatchBatch<Out>;
  /** Credit that the node gets back when the batch is read. */
  readonly bytes: number;
}

/**
 * The changes in a range, revision by revision, for one `for await` loop. It begins with the call, not with the loop.
 * If its node fails, it continues on another one, without gaps or duplicates. A slow loop delays only its own watch.
 * Leaving the loop ends it; without a loop, call `close`. When the client is closed, the loop ends without an error.
 *
 * The watch also ends when its signal aborts, or with COMPACTED if the history no longer has the next revision.
 */
export class Watch<Out = Uint8Array> implements AsyncIterable<WatchBatch<Out>>, AsyncDisposable {
  readonly #calls: Calls;
  readonly #view: View<never, Out>;
  readonly #feed = new Feed<Told<Out>>();
  readonly #over = new AbortController();
  readonly #beginning: Promise<Beginning>;
  readonly #batches: AsyncGenerator<WatchBatch<Out>, void, undefined>;
  /** Whether the client was closed before the call. Then the loop fails instead of ending. */
  readonly #isTooLate: boolean;
  #stream: Stream | null = null;
  #revision = 0;
  #release: () => void = () => {};

  /** Use `db.watch`. */
  constructor(calls: Calls, view: View<never, Out>, target: Key | Range, options: WatchOptions) {
    this.#calls = calls;
    this.#view = view;
    this.#isTooLate = calls.driver.isClosed;
    this.#beginning = this.#begin(target, options);
    // The loop and `begun` report this error.
    this.#beginning.catch(() => {});
    this.#batches = this.#run();
  }

  /**
   * Resolves with the first revision whose changes the loop will see. Every later write will be seen. Rejects if the
   * watch could not begin.
   */
  async begun(): Promise<number> {
    return (await this.#beginning).from;
  }

  /** Returns the node that serves the watch, for how long, and the last complete revision. */
  status(): WatchStatus {
    return this.#stream?.status() ?? { node: null, attachedMs: 0, revision: this.#revision };
  }

  /** Ends the loop, also while it waits. */
  close(): void {
    if (this.#over.signal.aborted) return;
    this.#over.abort();
    this.#release();
    this.#stream?.close();
    this.#feed.stop();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  [Symbol.asyncIterator](): AsyncIterator<WatchBatch<Out>, void, undefined> {
    return {
      next: () => this.#batches.next(),
      return: async () => {
        // Close before `return()`: a generator that has not started skips its `finally` block, and a generator that is
        // waiting for a batch would keep waiting.
        this.close();
        return await this.#batches.return();
      },
    };
  }

  async #begin(target: Key | Range, options: WatchOptions): Promise<Beginning> {
    const checked = watchOptions(options);
    const { timeoutMs } = this.#calls.limits(options);
    const limits = { timeoutMs, signal: this.#over.signal };
    const plan = { ...checked, range: this.#view.target(target), limits };
    if (options.signal !== undefined) this.#endWith(options.signal);
    if (plan.from === 'snapshot') return await this.#beginSnapshot(plan);
    const { start } = plan.range;
    const from = plan.from === 'now' ? (await this.#calls.presentBeforeWrites(start, limits)) + 1 : plan.from;
    this.#open(plan, from);
    return { plan, from, snapshot: null };
  }

  #endWith(signal: AbortSignal): void {
    if (signal.aborted) this.close();
    else this.#release = this.#calls.driver.onAbort(signal, () => this.close());
  }

  async #beginSnapshot(plan: Plan): Promise<Beginning> {
    const rest = pagesOf({
      range: plan.range,
      terms: { ...readTerms({}), ...scanTerms({}) },
      fetch: (query, minRevision) => this.#calls.startRead({ minRevision }, query, plan.limits),
    });
    const { value: first } = await rest.next();
    if (first === undefined) throw new Error('a scan has at least one page');
    return { plan, from: first.revision + 1, snapshot: { first, rest } };
  }

  #open(plan: Plan, from: number, timeoutMs = plan.limits.timeoutMs): void {
    if (this.#over.signal.aborted) return;
    const { range, filter, previous, progressMs, tellsProgress } = plan;
    const terms = { range, from, filter, previous, progressMs };
    this.#stream = this.#calls.driver.watch(terms, timeoutMs, (news) => this.#hear(news, tellsProgress));
  }

  /** Queues news for the loop. Events are copied at once, so that a queued event does not keep its frame in memory. */
  #hear(news: WatchNews, tellsProgress: boolean): void {
    switch (news.type) {
      case 'ended':
        return this.#feed.fail(news.error);
      case 'changes': {
        const { revision, bytes } = news;
        const events = news.events.map((event) => this.#event(event));
        return this.#feed.push({ batch: { type: 'changes', revision, events }, bytes });
      }
      case 'progress': {
        if (!tellsProgress) return;
        const told = { batch: { type: 'progress', revision: news.revision, events: [] }, bytes: 0 } as const;
        // Only the newest progress matters.
        if (this.#feed.last?.batch.type === 'progress') this.#feed.replaceLast(told);
        else this.#feed.push(told);
      }
    }
  }

  #event(event: WireEvent): WatchEvent<Out> {
    const previous = this.#view.entryOrNone(event.previous);
    if (event.type === 'delete') {
      return { type: 'delete', key: this.#view.nameOf(event.key), entry: undefined, previous };
    }
    const entry = this.#view.entry(event.record);
    return { type: 'put', key: entry.key, entry, previous };
  }

  async *#run(): AsyncGenerator<WatchBatch<Out>, void, undefined> {
    try {
      const { plan, from, snapshot } = await this.#beginning;
      if (snapshot !== null) {
        yield this.#snapshotBatch(snapshot.first);
        for await (const page of snapshot.rest) {
          if (this.#over.signal.aborted) return;
          yield this.#snapshotBatch(page);
        }
        // No timeout here: `timeoutMs` only limits the start of the watch, and the snapshot was already delivered.
        this.#open(plan, from, Infinity);
      }
      for (;;) {
        const told = await this.#feed.next();
        if (told === undefined) return;
        this.#stream?.consumed(told.bytes);
        this.#revision = told.batch.revision;
        yield told.batch;
      }
    } catch (error) {
      // An error after the end of the watch or of the client is not reported.
      const isClosed = QuorateError.is(error) && error.code === 'CLOSED' && !this.#isTooLate;
      if (!this.#over.signal.aborted && !isClosed) throw error;
    } finally {
      this.close();
    }
  }

  #snapshotBatch({ records, revision, resume }: Page): WatchBatch<Out> {
    const events = records.map((record) => {
      const entry = this.#view.entry(record);
      return { type: 'put', key: entry.key, entry, previous: undefined } as const;
    });
    return { type: 'snapshot', revision, events, isLast: resume === null };
  }
}
