import { checkArgumentCount } from '../../input/extra-arguments.ts';
import { MAX_KEYS_PER_READ } from '../../wire/defaults.ts';
import { hasCode, invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import type { Fence, Operation } from '../../wire/messages/client-protocol.ts';
import { REVISION_BOUNDS } from '../../wire/operations/revision-bounds.ts';
import { isReadOnly } from '../../wire/operations/txn-check.ts';
import {
  CALL_OPTIONS,
  checkAmount,
  checkArray,
  checkAtRevision,
  checkBoolean,
  checkFunction,
  checkInteger,
  checkKeyTtl,
  checkReadOptions,
  checkScanOptions,
  DELETE_OPTIONS,
  isIndex,
  PUT_OPTIONS,
  READ_OPTIONS,
  sequentialOptionOf,
  toConditions,
  toLifetimeFields,
  toTtlField,
} from '../arguments/checked-options.ts';
import { type Codec, checkCodec, IDENTITY_CODEC } from '../arguments/codec.ts';
import type { DeleteRange } from '../arguments/delete-ranges.ts';
import type { Entry } from '../arguments/entry.ts';
import { type LockNames, toFenceField, withFenceErrorContext } from '../arguments/fence.ts';
import type { Key } from '../arguments/keys.ts';
import { type KeyspaceView, ROOT_KEYSPACE_VIEW, VIEW_PROPERTY } from '../arguments/keyspace-view.ts';
import { defineMethods, NOT_IN_TRANSACT } from '../arguments/methods.ts';
import type {
  CallOptions,
  CountOptions,
  DeleteOptions,
  IncrementOptions,
  PutOptions,
  ReadOptions,
  ScanOptions,
  TouchOptions,
  TransactOptions,
} from '../arguments/options.ts';
import type { Range } from '../arguments/ranges.ts';
import type { DecodedValue, Value } from '../arguments/values.ts';
import type { ResponseMessage } from '../engine/state/request.ts';
import type { Call } from '../requests/call.ts';
import {
  pageFromResponse,
  queryAtRevision,
  recordsFromResponse,
} from '../requests/read-queries-and-pages.ts';
import {
  asReadResponse,
  checkNotAborted,
  type DeleteResult,
  type EntryWithMetadata,
  type IncrementResult,
  type PutResult,
  toDeleteResult,
  toIncrementResult,
  toPutResult,
  toReadMetadata,
  unwrapReadResponse,
  unwrapWriteResponse,
} from '../requests/responses.ts';
import { countKeysInRange, iterateScanEntries, type ScanPlan } from '../requests/scan.ts';
import { mergeDeleteResults, splitStep } from '../requests/split-steps.ts';
import { type CacheOptions, NearCache } from '../watch/near-cache.ts';
import { Watch } from '../watch/watch.ts';
import type { WatchOptions } from '../watch/watch-options.ts';
import { commitTransaction, findConflict } from './commit.ts';
import { type HistoryOptions, type KeyHistory, readHistory } from './history.ts';
import { type RevertOptions, type RevertResult, revert } from './revert.ts';
import { type Transaction, type TransactionBody, type TransactResult, transact } from './transact.ts';
import { TransactionTurn } from './transaction-turns.ts';
import { type AnyTxn, toTxn } from './txn-encode.ts';
import { copySteps, txnResult } from './txn-results.ts';
import type { AnyTxnResult, StrictTxn, TxnResult, TxnStep, TxnSuccess } from './txn-types.ts';

const NO_OPTIONS = {};
const DEFAULT_PUT_FIELDS = toPutFields(NO_OPTIONS, ROOT_KEYSPACE_VIEW);
const MAX_ATTEMPTS = 16;
const COUNT_OPTIONS = [...READ_OPTIONS, ...REVISION_BOUNDS];
const TRANSACT_OPTIONS = [...CALL_OPTIONS, 'maxAttempts', 'fence'] as const;

/**
 * The methods that read and write keys. Clients and namespaces inherit them.
 *
 * @typeParam In - The type of the values that writes accept.
 * @typeParam Out - The type of the values that reads return.
 */
export class Keyspace<In = Value, Out = DecodedValue<In>> {
  /** The root of the view, or the call of which this object's calls are steps. */
  readonly #parent: Call;
  readonly #view: KeyspaceView<In, Out>;
  readonly #toPutResult = (response: ResponseMessage, put?: Operation): PutResult<Out> =>
    toPutResult(unwrapWriteResponse('put', response, put), this.#view);
  readonly #firstEntry = (response: ResponseMessage): Entry<Out> | undefined =>
    this.#view.entryOrNone(recordsFromResponse(response)[0]);

  static {
    defineMethods(
      this,
      {
        withCodec: ['sync', 1],
        put: ['async', 3, [...CALL_OPTIONS, ...PUT_OPTIONS], 'tx.put'],
        touch: ['async', 2, [...CALL_OPTIONS, 'fence', 'ttlMs'], 'tx.put'],
        get: ['asyncRead', 2, READ_OPTIONS, 'tx.get'],
        getWithMetadata: ['asyncRead', 2, READ_OPTIONS, 'tx.get'],
        getMany: ['asyncRead', 2, READ_OPTIONS, 'tx.getMany'],
        history: ['asyncRead', 2, [...CALL_OPTIONS, 'limit', 'maxRevision'], NOT_IN_TRANSACT],
        revert: ['async', 3, [...CALL_OPTIONS, 'ifRevision', 'fence'], 'tx.put'],
        delete: ['async', 2, [...CALL_OPTIONS, ...DELETE_OPTIONS], 'tx.delete'],
        increment: ['async', 3, [...CALL_OPTIONS, 'fence', 'ttlMs'], 'tx.increment'],
        scan: ['scan', 2, [...COUNT_OPTIONS, 'after', 'limit', 'reverse', 'keysOnly'], 'tx.scan'],
        count: ['asyncRead', 2, COUNT_OPTIONS, 'tx.count'],
        cache: ['asyncRead', 2, [...CALL_OPTIONS, 'confirmMs', 'onError']],
        txn: ['async', 2, CALL_OPTIONS, 'the methods of tx'],
        transact: ['async', 2, TRANSACT_OPTIONS, 'the tx of the enclosing call'],
        transactWithMetadata: ['async', 2, TRANSACT_OPTIONS, 'the tx of the enclosing call'],
        // A watch reports its own errors, also through `started`.
        watch: null,
        // This returns the application's own promises.
        outsideTransaction: null,
      },
      (keys, method, replacement) => keys.#parent.checkOutsideTransact(method, replacement),
    );
  }

  /** Applications call `connect`, `namespace` or `withCodec` instead. @internal */
  constructor(parent: Call, view: KeyspaceView<In, Out>) {
    this.#parent = parent;
    this.#view = view;
  }

  /** @internal */
  get [VIEW_PROPERTY](): KeyspaceView<In, Out> {
    return this.#view;
  }

  /**
   * Returns a view of the same keys whose values pass through a codec: `db.withCodec(json<Settings>())`.
   *
   * @param codec - `json()`, `msgpack()` or a custom codec.
   */
  withCodec<NewIn, NewOut>(codec: Codec<NewIn, NewOut>): Keyspace<NewIn, NewOut> {
    return new Keyspace(this.#parent, this.#view.withCodec(checkCodec(codec)));
  }

  /**
   * Creates a key or replaces its value. A put clears the key's TTL and lease, unless the options set or keep
   * them.
   *
   * A client's writes to the same key take effect in call order, even if they are not awaited.
   *
   * @param key - The key, relative to the namespace.
   * @param value - Text or bytes, or a value that the codec accepts. To write objects, use
   *   `db.withCodec(json())`.
   * @param options - Conditions, a TTL or lease, and a fencing token.
   * @throws
   * - `CONFLICT` if a condition such as `ifRevision` does not hold.
   * - `FENCED` if the `fence` token is stale, or a fenced prefix requires a token that is missing.
   * - `LEASE_NOT_FOUND` if `lease` has expired or was revoked.
   * @example
   * ```ts
   * const { revision } = await db.put('config/color', 'red');
   * await db.put('config/color', 'green', { ifRevision: revision });
   * ```
   */
  put(key: Key, value: In, options: PutOptions = NO_OPTIONS): Promise<PutResult<Out>> {
    let fence: Fence | undefined;
    // Only a conditional put keeps its operation in memory until the response, for the error message.
    let toResult = this.#toPutResult;
    // Build the operation lazily, so that a put is not encoded if the client rejects it because of overload.
    const operation = (): Operation => {
      const terms = options === NO_OPTIONS ? DEFAULT_PUT_FIELDS : toPutFields(options, this.#view);
      const put = {
        type: 'put',
        key: this.#view.key(key),
        value: this.#view.value(value),
        ...terms,
      } as const;
      fence = terms.fence;
      if (terms.conditions.length > 0) toResult = (response) => this.#toPutResult(response, put);
      return put;
    };
    const written = this.#parent.with(options).writeDeferrable(operation).then(toResult);
    return withFenceErrorContext(fence, written);
  }

  /**
   * Sets a new TTL on a key without sending its value. The TTL replaces the key's previous TTL or lease. Like
   * a put, the call creates a revision and is reported to watches.
   *
   * @param key - The key, relative to the namespace.
   * @param options - The new TTL, and optionally a fencing token.
   * @returns `false` if the key does not exist.
   * @throws `FENCED` if the `fence` token is stale, or a fenced prefix requires a token that is missing.
   */
  async touch(key: Key, options: TouchOptions): Promise<boolean> {
    const fields = {
      ...DEFAULT_PUT_FIELDS,
      ttlMs: checkKeyTtl(options.ttlMs),
      ...toFenceField(options, this.#view),
    };
    const written = this.#parent.with(options).write({
      type: 'put',
      key: this.#view.key(key),
      value: 'keep',
      ...fields,
    });
    try {
      await withFenceErrorContext(fields.fence, written.then(this.#toPutResult));
      return true;
    } catch (error) {
      if (hasCode(error, 'CONFLICT')) return false;
      throw error;
    }
  }

  /**
   * Reads a key. By default the read is linearizable (strongly consistent).
   *
   * @param key - The key, relative to the namespace.
   * @param options - The consistency level and the revision to read.
   * @returns The entry, or `undefined` if the key does not exist.
   * @throws
   * - `TOO_STALE` if a `bounded` read cannot meet `maxStalenessMs`.
   * - `COMPACTED` or `FUTURE_REVISION` if `atRevision` is not available.
   */
  get(key: Key, options: ReadOptions = NO_OPTIONS): Promise<Entry<Out> | undefined> {
    return readKeys(this.#parent.with(options), [this.#view.key(key)], options).then(this.#firstEntry);
  }

  /**
   * Like `get`, but also returns the revision, term, consistency level and age of the state that was read.
   *
   * @param key - The key, relative to the namespace.
   * @param options - The consistency level and the revision to read.
   * @throws
   * - `TOO_STALE` if a `bounded` read cannot meet `maxStalenessMs`.
   * - `COMPACTED` or `FUTURE_REVISION` if `atRevision` is not available.
   */
  async getWithMetadata(key: Key, options: ReadOptions = NO_OPTIONS): Promise<EntryWithMetadata<Out>> {
    const call = this.#parent.with(options);
    const response = asReadResponse(await readKeys(call, [this.#view.key(key)], options));
    const facts = toReadMetadata(response);
    return { entry: this.#firstEntry(response), ...facts, revision: options.atRevision ?? facts.revision };
  }

  /**
   * Reads several keys at the same revision.
   *
   * @param keys - The keys, relative to the namespace.
   * @param options - The consistency level and the revision to read.
   * @returns One element per key, in the order of `keys`. The element is `undefined` if the key does not
   *   exist.
   * @throws
   * - `REQUEST_TOO_LARGE` if there are more keys than the node setting `maxPageRecords` allows (1,000 by
   *   default).
   * - `TOO_STALE` if a `bounded` read cannot meet `maxStalenessMs`.
   * - `COMPACTED` or `FUTURE_REVISION` if `atRevision` is not available.
   */
  async getMany(
    keys: readonly Key[],
    options: ReadOptions = NO_OPTIONS,
  ): Promise<readonly (Entry<Out> | undefined)[]> {
    if (checkArray('keys', keys).length === 0) return [];
    const stored = checkKeyCount(keys).map((key) => this.#view.key(key));
    const response = await readKeys(this.#parent.with(options), stored, options);
    return recordsFromResponse(response).map((record) => this.#view.entryOrNone(record));
  }

  /**
   * Returns the versions of a key, newest first. Compaction removes old versions, but never the current
   * value.
   *
   * @param key - The key, relative to the namespace.
   * @param options - The maximum number of versions, and the revision to start from.
   */
  async history(key: Key, options: HistoryOptions = NO_OPTIONS): Promise<KeyHistory<Out>> {
    return await readHistory(this.#parent.begin(options), this.#view, key, options);
  }

  /**
   * Restores an earlier value of a key by writing it as a new version. If the key did not exist at that
   * revision, it is deleted. The key keeps its current lease or TTL.
   *
   * @param key - The key, relative to the namespace.
   * @param revision - The revision whose value to restore; at least 1.
   * @param options - The expected current revision of the key, and a fencing token.
   * @throws
   * - `CONFLICT` if the key changes during the call, or does not match `ifRevision`.
   * - `COMPACTED` if that version was compacted, or `FUTURE_REVISION` if `revision` does not exist yet.
   * - `FENCED` if the `fence` token is stale, or a fenced prefix requires a token that is missing.
   */
  async revert(key: Key, revision: number, options: RevertOptions = NO_OPTIONS): Promise<RevertResult> {
    const keys = new Keyspace(this.#parent.begin(options), this.#view.withCodec(IDENTITY_CODEC));
    return await revert(keys, { key, revision }, options);
  }

  /**
   * Deletes a key, or atomically deletes all keys in a range. Deleting a key that does not exist is not an
   * error. A range excludes the keys of locks and queues by default; see {@link Range}.
   *
   * @param target - A single key, a range, or `{ all: true }`.
   * @param options - Conditions (only for a single key) and a fencing token.
   * @throws
   * - `INVALID_ARGUMENT` if a bound of the range is missing or empty; see {@link DeleteRange}.
   * - `CONFLICT` if a condition such as `ifRevision` does not hold.
   * - `FENCED` if the `fence` token is stale, or a fenced prefix requires a token that is missing.
   */
  async delete(target: Key | DeleteRange, options: DeleteOptions = NO_OPTIONS): Promise<DeleteResult<Out>> {
    const fenced = toFenceField(options, this.#view);
    const fields = {
      type: 'delete',
      conditions: toConditions(options),
      returnPrevious: checkBoolean('returnPrevious', options.returnPrevious, false),
      ...fenced,
    } as const;
    const operation = splitStep(this.#view.partsToDelete(target), (part) => ({ ...fields, target: part }));
    const response = this.#parent
      .with(options)
      .write(operation)
      .then((written) =>
        operation.type === 'txn'
          ? mergeDeleteResults(unwrapWriteResponse('txn', written))
          : unwrapWriteResponse('delete', written, operation),
      );
    return toDeleteResult(await withFenceErrorContext(fenced.fence, response), this.#view);
  }

  /**
   * Atomically adds to a signed 64-bit counter. A missing key counts as 0. The counter is stored as decimal
   * text, regardless of the codec. `ttlMs` applies only if the call creates the key, so one call implements a
   * fixed-window rate limit.
   *
   * @param key - The key, relative to the namespace.
   * @param by - The amount to add: a safe integer or a 64-bit bigint, which may be negative. The default
   *   is 1.
   * @param options - The TTL of a new counter, and a fencing token.
   * @throws
   * - `NOT_A_COUNTER` if the stored value is not a decimal 64-bit integer.
   * - `COUNTER_OVERFLOW` if the sum does not fit in 64 bits.
   * - `FENCED` if the `fence` token is stale, or a fenced prefix requires a token that is missing.
   */
  async increment(
    key: Key,
    by: number | bigint = 1,
    options: IncrementOptions = NO_OPTIONS,
  ): Promise<IncrementResult> {
    const amount = checkAmount(by);
    const fenced = toFenceField(options, this.#view);
    const operation: Operation = {
      type: 'increment',
      key: this.#view.key(key),
      by: amount,
      ...toTtlField(options),
      ...fenced,
    };
    const response = this.#parent
      .with(options)
      .write(operation)
      .then((received) => unwrapWriteResponse('increment', received));
    return toIncrementResult(await withFenceErrorContext(fenced.fence, response));
  }

  /**
   * Iterates over the entries of a range in key order. The SDK fetches pages during the loop, all at the same
   * revision, so the scan sees a consistent snapshot. Errors are thrown by the loop.
   *
   * @param range - A prefix, or a start and an end key.
   * @param options - The cursor, limit, order, filters and consistency level.
   * @throws
   * - `COMPACTED` if the revision of the scan is compacted before the loop finishes.
   * - The errors of `get`.
   * @example
   * ```ts
   * for await (const entry of db.scan({ prefix: 'config/' })) console.log(entry.key, entry.text());
   * ```
   */
  scan(range: Range, options: ScanOptions = NO_OPTIONS): AsyncIterable<Entry<Out>> {
    const call = this.#parent.with(options);
    const plan = this.#planScan(call, range, options);
    const rest = this.#view.after(plan.range, options.after, plan.terms.reverse);
    return iterateScanEntries(rest && { ...plan, range: rest }, this.#view, call.signal);
  }

  /**
   * Returns the number of keys in a range.
   *
   * @param range - A prefix, or a start and an end key.
   * @param options - Revision filters and the consistency level.
   * @throws
   * - `TOO_STALE` if a `bounded` read cannot meet `maxStalenessMs`.
   * - `COMPACTED` or `FUTURE_REVISION` if `atRevision` is not available.
   */
  async count(range: Range, options: CountOptions = NO_OPTIONS): Promise<number> {
    return await countKeysInRange(this.#planScan(this.#parent.begin(options), range, options));
  }

  /**
   * Watches a key or a range for changes. The watch starts immediately, and yields one batch per revision. If
   * its node fails, it continues on another node without gaps or duplicates. Errors are thrown by the loop.
   *
   * @param target - A single key, or a range.
   * @param options - The start revision, and which events to report.
   * @throws `COMPACTED` if the next revision was compacted. Start a new watch with `from: 'snapshot'` in that
   *   case.
   * @example
   * ```ts
   * for await (const { events } of db.watch({ prefix: 'config/' })) {
   *   for (const event of events) console.log(event.type, event.key);
   * }
   * ```
   */
  watch(target: Key | Range, options: WatchOptions = NO_OPTIONS): Watch<Out> {
    // Other errors are thrown in the loop, but an application that passes a listener has no loop.
    if (typeof options === 'function' || typeof arguments[2] === 'function') {
      throw invalidArgumentError(
        'watch does not accept a listener; use for await (const batch of db.watch(…))',
      );
    }
    // As a callback of `Array.map`, this method gets an index and the array, so ignore the index. A number
    // without a third argument was probably meant as the start revision, and is rejected.
    const isCallback = arguments.length > 2 && isIndex(options);
    return new Watch(this.#parent, this.#view, target, isCallback ? NO_OPTIONS : options);
  }

  /**
   * Loads a range into memory and keeps that copy up to date with a watch. `cache.get(key)` returns
   * synchronously, and `cache.ageMs` says how stale the copy may be. Resolves when the initial load is
   * complete.
   *
   * @param range - A prefix, or a start and an end key.
   * @param options - The timeout and abort signal of the initial load, and an error handler.
   * @throws `ABORTED` or `CLOSED` if `signal` aborts or the client is closed during the initial load.
   */
  async cache(range: Range, options: CacheOptions = NO_OPTIONS): Promise<NearCache<Out>> {
    const cache = new NearCache(this.#parent, this.#view, range, options);
    await cache.load(options);
    return cache;
  }

  /**
   * Executes a list of steps atomically, as one revision. If a step fails, none takes effect.
   *
   * @param txn - A {@link Txn} without comparisons.
   * @param options - The timeout and abort signal.
   * @throws
   * - `CONFLICT` if a step's own condition, such as `ifAbsent`, does not hold.
   * - `DUPLICATE_KEY` if the transaction writes a key more than once.
   * - `TOO_MANY_OPERATIONS` if a list exceeds `maxTxnOps` (128 by default), or the transaction reads too much
   *   data.
   * - The errors of the individual steps, such as `FENCED`.
   */
  txn<const Do extends readonly TxnStep<In>[]>(
    txn: StrictTxn<Do, readonly [], In> & { readonly when?: undefined },
    options?: CallOptions,
  ): Promise<TxnSuccess<Do, Out>>;
  /**
   * Evaluates the comparisons in `when`. If all of them hold, it executes the steps in `do`, and otherwise
   * those in `otherwise`. The transaction is atomic and creates at most one revision. A read-only transaction
   * is sent as a read.
   *
   * @param txn - The comparisons and both branches; see {@link Txn}.
   * @param options - The timeout and abort signal.
   * @returns Whether the comparisons held, and one result per executed step.
   * @throws
   * - `CONFLICT` if a step's own condition, such as `ifAbsent`, does not hold.
   * - `DUPLICATE_KEY` if the transaction writes a key more than once.
   * - `TOO_MANY_OPERATIONS` if a list exceeds `maxTxnOps` (128 by default), or the transaction reads too much
   *   data.
   * - The errors of the individual steps, such as `FENCED`.
   * @example
   * ```ts
   * const { succeeded } = await db.txn({
   *   when: [{ key: 'owner', version: 0 }],
   *   do: [{ put: 'owner', value: 'me' }],
   *   otherwise: [{ get: 'owner' }],
   * });
   * ```
   */
  txn<const Do extends readonly TxnStep<In>[], const Otherwise extends readonly TxnStep<In>[] = readonly []>(
    txn: StrictTxn<Do, Otherwise, In>,
    options?: CallOptions,
  ): Promise<TxnResult<Do, Otherwise, Out>>;
  async txn(txn: AnyTxn<In>, options: CallOptions = NO_OPTIONS): Promise<AnyTxnResult<Out>> {
    const operation = toTxn(txn, this.#view);
    const steps = copySteps(txn);
    const call = this.#parent.with(options);
    const response = isReadOnly(operation)
      ? unwrapReadResponse('txn', await call.read(operation)).result
      : unwrapWriteResponse('txn', await call.write(operation), operation);
    return txnResult(steps, response, this.#view);
  }

  /**
   * Runs a function as an optimistic transaction. Its writes are committed atomically if no key or range that
   * it read has changed. Otherwise the function runs again, so it should have no other side effects. If it
   * throws, nothing is written.
   *
   * In Node.js, a call inside the function that bypasses `tx` rejects with `INVALID_ARGUMENT` if it reads or
   * writes keys or changes jobs through the same client. This includes a nested `transact`. See
   * {@link outsideTransaction}.
   *
   * Conflicting calls from the same client take turns, and a function keeps its turn for at most one second.
   *
   * @param body - The function, which reads and writes through its `tx` argument.
   * @param options - The maximum number of attempts, and a fencing token.
   * @returns The result of the run of `body` that committed. {@link transactWithMetadata} also returns the
   *   revision.
   * @throws
   * - `CONFLICT` if all `maxAttempts` runs conflicted with other writes. `details.key` and
   *   `details.rangeEnd` name a key or range that has changed, if one is known.
   * - `TOO_MANY_OPERATIONS` if the reads, or the writes, pushes and completions, exceed `maxTxnOps` (128 by
   *   default). A range counts as two reads or one write, however many keys it has.
   * - `FENCED` if the `fence` token is stale, or a fenced prefix requires a token that is missing.
   * - `FENCED` if this worker no longer holds a job that was passed to `tx.complete`.
   * - Any error that `body` throws.
   */
  async transact<Result>(
    body: (tx: Transaction<In, Out>) => Result | Promise<Result>,
    options: TransactOptions = NO_OPTIONS,
  ): Promise<Result> {
    return (await this.transactWithMetadata(body, options)).result;
  }

  /**
   * Like {@link transact}, but also returns the revision of the commit, for an ETag, `ifRevision` or
   * `minRevision`.
   *
   * @param body - The function, which reads and writes through its `tx` argument.
   * @param options - The maximum number of attempts, and a fencing token.
   * @throws The errors of `transact`.
   * @example
   * ```ts
   * const { revision } = await db.transactWithMetadata((tx) => tx.put('color', 'red'));
   * await db.put('color', 'green', { ifRevision: revision });
   * ```
   */
  async transactWithMetadata<Result>(
    body: (tx: Transaction<In, Out>) => Result | Promise<Result>,
    options: TransactOptions = NO_OPTIONS,
  ): Promise<TransactResult<Result>> {
    return await this.#parent.driver.trace('transact', null, () => this.#transact(body, options));
  }

  /**
   * Runs a function whose calls may bypass an enclosing `transact`. These calls are not part of the
   * transaction: its commit does not check their reads, and their writes take effect on every run, even if
   * the transaction fails.
   *
   * Without an enclosing `transact`, and in browsers, this method only calls the function.
   *
   * @param work - The function, which may be asynchronous. The loop over a scan must be inside it.
   * @returns The result of `work`.
   * @example
   * ```ts
   * await db.transact(async (tx) => {
   *   await db.outsideTransaction(() => db.increment('attempts'));
   *   tx.put('color', 'green');
   * });
   * ```
   */
  outsideTransaction<Result>(work: () => Result): Result {
    checkArgumentCount(arguments, 1);
    checkFunction('the argument of outsideTransaction', work);
    return this.#parent.outsideTransact(work);
  }

  async #transact<Result>(
    body: TransactionBody<In, Out, Result>,
    options: TransactOptions,
  ): Promise<TransactResult<Result>> {
    if (typeof body !== 'function') throw invalidArgumentError('transact requires a function');
    const maxAttempts = checkInteger('maxAttempts', options.maxAttempts ?? MAX_ATTEMPTS, 1);
    // Validate `fence` before running the function, so that an invalid option fails immediately.
    const checked = toFenceField(options, this.#view);
    checkNotAborted(options.signal);
    const call = this.#parent.begin(options);
    const { base, driver } = call;
    const turn = new TransactionTurn(base);
    const delay = turn.delayOfStart(call);
    if (delay !== null) await delay;
    const scope = driver.transactScope;
    const scoped: typeof body = scope === undefined ? body : (tx) => scope.run(base, () => body(tx));
    const releases: Promise<unknown>[] = [];
    const result = await transact<In, Out, Result>(scoped, maxAttempts, {
      view: this.#view,
      turn,
      call,
      read: async (keys, atRevision) => {
        const response = asReadResponse(await readKeys(call, checkKeyCount(keys), { atRevision }));
        return { revision: atRevision ?? response.revision, records: recordsFromResponse(response) };
      },
      readPage: async (query, atRevision) => {
        const response = await call.read(queryAtRevision(atRevision ?? null, query));
        return pageFromResponse(response, atRevision ?? null);
      },
      commit: async (txn) => {
        const revision = await commitTransaction(call, txn, checked);
        if (revision !== null) releases.push(...txn.jobs.map(({ released }) => released));
        return revision;
      },
      findConflict: (when) => findConflict(call, when),
    });
    if (releases.length > 0) {
      // A job counts as running until its claim is released. The commit has succeeded, so a timeout is not an
      // error.
      await Promise.allSettled([Promise.try(() => call.waitFor(Promise.all(releases)))]);
    }
    return result;
  }

  #planScan(call: Call, range: Range, options: ScanOptions): ScanPlan {
    return {
      range: this.#view.range(range),
      hidden: this.#view.hiddenIn(range),
      terms: { ...checkReadOptions(options), ...checkScanOptions(options) },
      fetch: (query, minRevision) => call.startRead(query, { ...options, minRevision }),
    };
  }
}

function readKeys(call: Call, keys: readonly Uint8Array[], options: ReadOptions): Promise<ResponseMessage> {
  return call.read(queryAtRevision(checkAtRevision(options.atRevision), { type: 'get', keys }), options);
}

function checkKeyCount<K>(keys: readonly K[]): readonly K[] {
  if (keys.length <= MAX_KEYS_PER_READ) return keys;
  const message = `read too large: ${keys.length} keys, limit ${MAX_KEYS_PER_READ}`;
  throw new QuorateError('REQUEST_TOO_LARGE', message);
}

/** The part of a put operation that its options determine. */
type PutFields = Omit<Extract<Operation, { type: 'put' }>, 'type' | 'key' | 'value'>;

function toPutFields(options: PutOptions, names: LockNames): PutFields {
  return {
    conditions: toConditions(options),
    returnPrevious: checkBoolean('returnPrevious', options.returnPrevious, false),
    ...toLifetimeFields(options),
    ...sequentialOptionOf(options),
    ...toFenceField(options, names),
  };
}
