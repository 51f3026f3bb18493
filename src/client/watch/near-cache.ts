import { checkArgumentCount } from '../../input/extra-arguments.ts';
import { hasCode, invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import type { KeyRange } from '../../wire/messages/client-protocol.ts';
import { CALL_OPTIONS, checkDuration, checkFunction, checkInteger } from '../arguments/checked-options.ts';
import { Entry } from '../arguments/entry.ts';
import { isInAnyRange } from '../arguments/internal-keys.ts';
import type { Key } from '../arguments/keys.ts';
import { compareKeys } from '../arguments/keys.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';
import { defineMethods } from '../arguments/methods.ts';
import type { CallOptions } from '../arguments/options.ts';
import { freezeIfPlain } from '../arguments/plain-data.ts';
import { defineCustomInspect } from '../arguments/print.ts';
import type { Range } from '../arguments/ranges.ts';
import type { DeepReadonly } from '../arguments/value-types.ts';
import { isTransient } from '../engine/rules/retry-policy.ts';
import { clientClosedError } from '../engine/state/request-errors.ts';
import type { WatchStatus } from '../engine/watch-tracker.ts';
import type { Call } from '../requests/call.ts';
import { checkNotAborted } from '../requests/responses.ts';
import { CacheAgeTracker, DISTANT_PAST } from './cache-age.ts';
import { Watch } from './watch.ts';
import type { WatchBatch } from './watch-options.ts';

/** Options of `cache`. */
export interface CacheOptions {
  /**
   * Timeout for the initial load, in milliseconds.
   *
   * @defaultValue `Infinity`: the call waits for the cluster
   */
  readonly timeoutMs?: number | undefined;

  /** Cancels the initial load, so that the call rejects with `ABORTED`. It does not close a loaded cache. */
  readonly signal?: AbortSignal | undefined;

  /**
   * How often to confirm that the cache is up to date, in milliseconds; at least 100. While the cluster is
   * reachable, `ageMs` stays below about twice this value.
   *
   * @defaultValue `1000`
   */
  readonly confirmMs?: number | undefined;

  /**
   * Called with a `VALUE_INVALID` error for each entry that the codec cannot decode. The cache keeps the last
   * valid entry of that key, or omits the key if it has seen none. If this function throws or rejects, the
   * cache closes, and its reads throw that error.
   *
   * @defaultValue a rate-limited process warning, or a console warning in browsers
   */
  readonly onError?: ((error: QuorateError, entry: Entry<unknown>) => unknown) | undefined;
}

const CONFIRM_MS = 1_000;
const MIN_CONFIRM_MS = 100;
const FIRST_POLL_DELAY_MS = 1;
const POLL_BACKOFF_FACTOR = 1.4;

/**
 * An in-memory copy of a key range, returned by `db.cache` and kept up to date by a watch. Reads are
 * synchronous, and `ageMs` reports how stale they may be.
 *
 * The copy always reflects exactly one revision, except that a value that cannot be decoded does not replace
 * the previous value. If the watch falls behind compaction, the cache reloads the range and serves the old
 * copy in the meantime.
 *
 * Values that consist of plain objects and arrays are decoded once and deeply frozen, so reads return a
 * {@link DeepReadonly}. Values that contain dates, sets, bytes or class instances are decoded on each read,
 * which is slower.
 *
 * @typeParam Out - The type of the values that reads return.
 */
export class NearCache<Out = Uint8Array> implements AsyncDisposable {
  readonly #root: Call;
  readonly #view: KeyspaceView<never, Out>;
  readonly #range: Range;
  readonly #parts: readonly KeyRange[];
  readonly #confirmMs: number;
  readonly #onError: NonNullable<CacheOptions['onError']>;
  readonly #changed = new ConditionVariable();
  readonly #age: CacheAgeTracker;
  #entries: Map<string, Entry<Out>> | null = null;
  /**
   * The entries of the snapshot that is being loaded. They replace `#entries` when the last page has arrived.
   */
  #loading = new Map<string, Entry<Out>>();
  /** When the latest snapshot was requested. */
  #requestedAt = DISTANT_PAST;
  /** The entries sorted by key. Computed on demand, and reset to null by each change. */
  #ordered: readonly Entry<Out>[] | null = null;
  #revision = 0;
  #changedAt = 0;
  #watch: Watch<Out> | null = null;
  #cancelPause: () => void = () => {};
  /** The error that closed the cache; null while the cache is open. */
  #end: unknown = null;

  static {
    defineMethods(this, {
      get: ['syncRead', 1],
      status: ['sync', 0],
      waitFor: ['asyncRead', 2, CALL_OPTIONS],
      changes: ['generator', 1, ['signal']],
      close: ['sync', 0],
      load: null,
    });
    defineCustomInspect(this, (it) => ({
      range: it.#range,
      size: it.#entries?.size,
      revision: it.revision,
      ageMs: Math.round(it.ageMs),
      closed: it.#end !== null,
    }));
  }

  /** Applications call `db.cache` instead. @internal */
  constructor(root: Call, view: KeyspaceView<never, Out>, range: Range, options: CacheOptions) {
    this.#root = root;
    this.#view = view;
    this.#range = range;
    const { start } = view.range(range);
    this.#parts = view.parts(range);
    this.#confirmMs = checkDuration('confirmMs', options.confirmMs ?? CONFIRM_MS, MIN_CONFIRM_MS);
    this.#onError = options.onError ?? ((error) => root.driver.warn(error));
    checkFunction('onError', this.#onError);
    this.#age = new CacheAgeTracker(root.base.untraced(), start, this.#confirmMs);
  }

  /**
   * Starts loading the range, and resolves when the initial load is complete. Called by `db.cache`. @internal
   */
  async load(options: CallOptions): Promise<void> {
    void this.#root.outsideTransact(() => this.#runWatchLoop(options.timeoutMs));
    try {
      await this.#waitFor(1, this.#root.waiting(options));
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /**
   * Reads a key from memory.
   *
   * @param key - The key, relative to the namespace.
   * @returns The entry, or `undefined` if the key does not exist.
   * @throws
   * - `INVALID_ARGUMENT` if the key is outside the cached range.
   * - `CLOSED` if the cache was closed, or the error that made it close.
   */
  get(key: Key): Entry<DeepReadonly<Out>> | undefined {
    const bytes = this.#view.key(key);
    const name = this.#view.nameOf(bytes);
    if (!isInAnyRange(bytes, this.#parts)) {
      throw invalidArgumentError(`"${name}" is outside the cached range`);
    }
    const entry = this.#loadedEntries().get(name);
    return entry && this.#shareOrCopy(entry);
  }

  /** Copies an entry unless it is frozen. Freezing cannot protect dates, sets, bytes or private fields. */
  #shareOrCopy(entry: Entry<Out>): Entry<DeepReadonly<Out>>;
  #shareOrCopy(entry: Entry<Out>): Entry<unknown> {
    if (Object.isFrozen(entry)) return entry;
    const {
      keyBytes: key,
      valueBytes: value,
      createRevision,
      modRevision,
      version,
      lease,
      remainingMs,
    } = entry;
    const record = { key, value, createRevision, modRevision, version, lease };
    return new Entry(
      remainingMs === undefined ? record : { ...record, remainingMs },
      0,
      this.#view.codec,
      {},
    );
  }

  /** The number of cached keys. Throws if the cache is closed. */
  get size(): number {
    return this.#loadedEntries().size;
  }

  /** Iterates over all entries in key order. All entries are from the same revision. */
  [Symbol.iterator](): Iterator<Entry<DeepReadonly<Out>>> {
    const held = this.#loadedEntries();
    this.#ordered ??= [...held.values()].toSorted((a, b) => compareKeys(a.keyBytes, b.keyBytes));
    return this.#ordered.map((entry) => this.#shareOrCopy(entry)).values();
  }

  /** The revision up to which the cache has applied changes. */
  get revision(): number {
    return this.#revision;
  }

  /**
   * An upper bound of the cache's age in milliseconds: the cache contains every write that was acknowledged
   * more than `ageMs` ago. The age grows while the cluster is unreachable, and the application must decide
   * how much it tolerates.
   */
  get ageMs(): number {
    return this.#age.ageMs;
  }

  /** Returns the status of the watch that updates this cache, including the node that serves it. */
  status(): WatchStatus {
    return this.#watch?.status() ?? { node: null, attachedMs: 0, revision: this.#revision };
  }

  /**
   * Waits until the cache contains everything that this client has written or read, through any namespace or
   * method. That covers the calls that have completed, so await a write first.
   *
   * @param options - The timeout and abort signal.
   * @throws
   * - `TIMEOUT` if the cache does not catch up in time.
   * - `CLOSED` if the cache is closed first.
   */
  waitFor(options?: CallOptions): Promise<void>;
  /**
   * Waits until the cache has reached a revision, which need not have changed a cached key.
   *
   * @param revision - The revision to wait for, such as that of another client's write. With `undefined`, the
   *   call waits for this client's writes and reads.
   * @param options - The timeout and abort signal.
   * @throws
   * - `TIMEOUT` if the cache does not reach the revision in time.
   * - `CLOSED` if the cache is closed first.
   */
  waitFor(revision: number | undefined, options?: CallOptions): Promise<void>;
  async waitFor(
    revision: number | CallOptions = this.#root.driver.seenRevision,
    options: CallOptions = {},
  ): Promise<void> {
    if (typeof revision === 'object') {
      checkArgumentCount(arguments, 1);
      return await this.waitFor(undefined, revision);
    }
    checkInteger('revision', revision, 0);
    // This call queues nothing, so the client's queue does not extend its timeout.
    const call = this.#root.withTimeout(this.#root.timeoutMs).with(options);
    checkNotAborted(call.signal);
    if (this.#revision >= revision) return;
    const stopPolling = this.#pollProgress();
    await this.#waitFor(revision, call).finally(stopPolling);
  }

  /**
   * Requests progress reports until the returned function is called. Only such a report shows that a revision
   * changed no cached key, and the next periodic report may be `confirmMs` away. A follower applies a write a
   * few milliseconds after the leader, so the request is repeated with a backoff.
   */
  #pollProgress(): () => void {
    let cancel: () => void;
    const poll = (delayMs: number): void => {
      this.#watch?.requestProgress();
      cancel = this.#root.driver.schedule(delayMs, () => poll(delayMs * POLL_BACKOFF_FACTOR));
    };
    poll(FIRST_POLL_DELAY_MS);
    return () => cancel();
  }

  async #waitFor(revision: number, parent: Call): Promise<void> {
    const call = parent.start(() => `the cache did not reach revision ${revision}`);
    const { driver, signal } = call;
    const wake = (): void => this.#changed.notifyAll();
    while (this.#entries === null || this.#revision < revision) {
      if (this.#end !== null) throw this.#end;
      checkNotAborted(signal);
      const undo = [driver.schedule(call.nextTimeoutMs(), wake), driver.onAbort(signal, wake)];
      await this.#changed.wait();
      for (const each of undo) each();
    }
  }

  /**
   * Yields the cache's revision after each change, until the cache is closed or `signal` aborts. Changes that
   * arrive while the loop body runs are reported together.
   *
   * @param options - A signal that ends the loop without closing the cache.
   */
  async *changes(options: Pick<CallOptions, 'signal'> = {}): AsyncGenerator<number, void, undefined> {
    const { signal } = this.#root.with(options);
    for (let seen = this.#changedAt; ;) {
      if (signal?.aborted === true || hasCode(this.#end, 'CLOSED')) return;
      if (seen !== this.#changedAt) {
        seen = this.#changedAt;
        yield seen;
        continue;
      }
      if (this.#end !== null) throw this.#end;
      const forget = this.#root.driver.onAbort(signal, () => this.#changed.notifyAll());
      await this.#changed.wait();
      forget();
    }
  }

  /** Stops updating the cache. Later reads throw `CLOSED`. */
  close(): void {
    this.#closeWith(new QuorateError('CLOSED', 'the cache was closed'));
  }

  /** Closes the cache at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  #loadedEntries(): ReadonlyMap<string, Entry<Out>> {
    if (this.#end !== null) throw this.#end;
    if (this.#entries === null) throw new Error('the cache is not loaded yet');
    return this.#entries;
  }

  #closeWith(reason: unknown): void {
    if (this.#end !== null) return;
    this.#end = reason;
    this.#watch?.close();
    this.#age.close();
    this.#cancelPause();
    this.#changed.notifyAll();
  }

  /**
   * Keeps the cache up to date with a watch. If the watch fails, starts a new watch from a new snapshot.
   * `fillMs` is the timeout for the first snapshot.
   */
  async #runWatchLoop(fillMs: number | undefined): Promise<void> {
    while (this.#end === null) {
      this.#loading = new Map();
      this.#requestedAt = this.#root.driver.instant();
      const isReload = this.#entries !== null;
      const options = {
        from: 'snapshot',
        progress: this.#confirmMs,
        timeoutMs: isReload ? Infinity : fillMs,
      } as const;
      this.#watch = new Watch(
        isReload ? this.#root.untraced() : this.#root,
        this.#view,
        this.#range,
        options,
      );
      try {
        for await (const batch of this.#watch) this.#applyBatch(batch);
        // Closing a client deletes its leased keys. A loop over `changes` that this has woken can still read
        // the cache.
        await this.#root.driver.endOfTurn();
        this.#closeWith(clientClosedError());
      } catch (error) {
        await this.#closeOrWaitBeforeRetry(error);
      }
    }
  }

  async #closeOrWaitBeforeRetry(error: unknown): Promise<void> {
    if (hasCode(error, 'COMPACTED')) return;
    // Close the cache if the error is permanent, or if the initial load failed (`db.cache` then rejects).
    if (!isTransient(error) || this.#entries === null) return this.#closeWith(error);
    await new Promise<void>((resolve) => {
      const cancel = this.#root.driver.schedule(this.#confirmMs, resolve);
      this.#cancelPause = () => {
        cancel();
        resolve();
      };
    });
  }

  #applyBatch(batch: WatchBatch<Out>): void {
    // A lagging node repeats its revision for every poll, which must not wake all waiting calls.
    if (batch.type === 'progress' && batch.revision === this.#revision) return;
    // Decode first, so that `onError` does not see half a revision in the cache.
    const changes = batch.events.map(({ key, entry }) => [key, entry && this.#lastGood(entry)] as const);
    if (this.#end !== null) return;
    const entries = batch.type === 'snapshot' ? this.#loading : this.#entries;
    for (const [key, entry] of changes) {
      if (entry === undefined) entries?.delete(key);
      else entries?.set(key, entry);
    }
    if (batch.type === 'snapshot') {
      if (!batch.isLast) return;
      this.#entries = this.#loading;
      this.#age.reloaded(this.#requestedAt);
    }
    this.#revision = batch.revision;
    if (batch.type !== 'progress') {
      this.#changedAt = batch.revision;
      this.#ordered = null;
    }
    this.#age.reached(batch.revision);
    this.#changed.notifyAll();
  }

  /**
   * Returns `entry` if its value can be decoded. Otherwise reports it, and returns the entry that it would
   * replace.
   */
  #lastGood(entry: Entry<Out>): Entry<Out> | undefined {
    try {
      if (freezeIfPlain(entry.value)) Object.freeze(entry);
      return entry;
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
      if (this.#end === null) void this.#report(error, entry);
      const held = this.#entries?.get(entry.key);
      // After a reload, the key may have been deleted and created again.
      return held?.createRevision === entry.createRevision ? held : undefined;
    }
  }

  /** Calls `onError`, and closes the cache if it fails. Never rejects. */
  async #report(error: QuorateError, entry: Entry<Out>): Promise<void> {
    try {
      await this.#onError(error, entry);
    } catch (thrown) {
      this.#closeWith(thrown ?? error);
    }
  }
}

/**
 * An async condition variable: `notifyAll` wakes all waiters, and each then checks its own condition again.
 */
class ConditionVariable {
  #waiting: (() => void)[] = [];

  notifyAll(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const wake of waiting) wake();
  }

  /** Resolves at the next call of `notifyAll`. */
  async wait(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#waiting.push(resolve);
    });
  }
}
