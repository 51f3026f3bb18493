import type { Fence, Operation } from '../../wire/messages/client-protocol.ts';
import { MAX_KEYS_PER_READ } from '../../wire/defaults.ts';
import { QuorateError, invalidArgumentError } from '../../wire/errors.ts';
import { checkArgumentCount } from '../../wire/extra-arguments.ts';
import { isReadOnly } from '../../wire/operations/txn-check.ts';
import type { RequestSender } from '../requests/request-sender.ts';
import {
  checkArguments,
  type TimeoutAndSignal,
  checkOptionNames,
  toConditions,
  checkBoolean,
  checkAmount,
  checkKeyTtl,
  toLifetimeFields,
  toTtlField,
  checkArray,
  checkReadOptions,
  checkScanOptions,
  type CheckedScanOptions,
  sequentialOptionOf,
  checkInteger,
} from '../arguments/checked-options.ts';
import { checkCodec, type Codec, IDENTITY_CODEC } from '../arguments/codec.ts';
import type { DecodedValue, Value } from '../arguments/values.ts';
import { type LockNames, toFenceField, withFenceErrorContext } from '../arguments/fence.ts';
import type { ResponseMessage } from '../engine/state/request.ts';
import { alreadyAbortedError } from '../engine/state/request-errors.ts';
import type { Entry } from '../arguments/entry.ts';
import type { Key } from '../arguments/keys.ts';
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
import { queryAtRevision, recordsFromResponse } from '../requests/read-queries-and-pages.ts';
import type { Range } from '../arguments/ranges.ts';
import {
  unwrapReadResponse,
  toIncrementResult,
  toDeleteResult,
  type DeleteResult,
  toReadMetadata,
  type IncrementResult,
  toPutResult,
  type PutResult,
  asReadResponse,
  type EntryWithMetadata,
  unwrapWriteResponse,
} from '../requests/responses.ts';
import { countKeysInRange, iterateScanEntries, type ScanPlan } from '../requests/scan.ts';
import { mergeDeleteResults, splitStep } from '../requests/split-steps.ts';
import { type HistoryOptions, type KeyHistory, readHistory } from './history.ts';
import { revert, type RevertOptions, type RevertResult } from './revert.ts';
import { TransactionTurn } from './transaction-turns.ts';
import { transact, type Transaction, type TransactionBody } from './transact.ts';
import { type AnyTxn, toTxn } from './txn-encode.ts';
import { copySteps, txnResult } from './txn-results.ts';
import type { AnyTxnResult, StrictTxn, TxnSuccess, TxnResult, TxnStep } from './txn-types.ts';
import { type KeyspaceView, VIEW_PROPERTY, ROOT_KEYSPACE_VIEW } from '../arguments/keyspace-view.ts';
import { type CacheOptions, NearCache } from '../watch/near-cache.ts';
import type { WatchOptions } from '../watch/watch-options.ts';
import { Watch } from '../watch/watch.ts';

const NO_OPTIONS = {};
const DEFAULT_PUT_FIELDS = toPutFields(NO_OPTIONS, ROOT_KEYSPACE_VIEW);
const MAX_ATTEMPTS = 16;

/**
 * Reads and writes the keys of the store, or of a namespace in it. `In` is the type of the values that writes accept,
 * and `Out` is the type of `entry.value`.
 */
export class Keyspace<In = Value, Out = DecodedValue<In>> {
  readonly #calls: RequestSender;
  readonly #view: KeyspaceView<In, Out>;
  readonly #toPutResult = (response: ResponseMessage): PutResult<Out> =>
    toPutResult(unwrapWriteResponse('put', response), this.#view);
  readonly #firstEntry = (response: ResponseMessage): Entry<Out> | undefined =>
    this.#view.entryOrNone(recordsFromResponse(response)[0]);

  /** Internal: applications call `connect`, `namespace` or `withCodec` instead. */
  constructor(calls: RequestSender, view: KeyspaceView<In, Out>) {
    this.#calls = calls;
    this.#view = view;
  }

  get [VIEW_PROPERTY](): KeyspaceView<In, Out> {
    return this.#view;
  }

  /** Returns a view of the same keys whose values pass through a codec: `db.withCodec(json<Settings>())`. */
  withCodec<NewIn, NewOut>(codec: Codec<NewIn, NewOut>): Keyspace<NewIn, NewOut> {
    checkArgumentCount(arguments, 1);
    return new Keyspace(this.#calls, this.#view.withCodec(checkCodec(codec)));
  }

  /**
   * Writes a value: text or bytes. To write objects, use `db.withCodec(json())`. Rejects with CONFLICT if a condition in
   * `options` does not hold.
   *
   * Writes to the same key take effect in the order of the calls, even if the application does not await each one. To keep
   * that order, a rejected write is not retried once a later write to its key may have been applied. The rejected write
   * then fails with outcome `not-applied`.
   */
  put(key: Key, value: In, options: PutOptions = NO_OPTIONS): Promise<PutResult<Out>> {
    let fence: Fence | undefined;
    // Build the operation lazily, so that a put is not encoded if the client rejects it because of overload.
    const operation = (): Operation => {
      checkArgumentCount(arguments, 3);
      const terms = options === NO_OPTIONS ? DEFAULT_PUT_FIELDS : toPutFields(options, this.#view);
      fence = terms.fence;
      return { type: 'put', key: this.#view.key(key), value: this.#view.value(value), ...terms };
    };
    const written = this.#calls.writeDeferrable(options, operation).then(this.#toPutResult);
    return withFenceErrorContext(fence, written);
  }

  /**
   * Gives a key a new TTL, counted from now, in place of its old one or its lease. Resolves to false if the
   * key does not exist. It counts as a put of the same value, but does not send the value.
   */
  async touch(key: Key, options: TouchOptions): Promise<boolean> {
    checkArgumentCount(arguments, 2);
    checkOptionNames('touch', options);
    const fields = {
      ...DEFAULT_PUT_FIELDS,
      ttlMs: checkKeyTtl(options.ttlMs),
      ...toFenceField(options, this.#view),
    };
    const written = this.#calls.write(options, {
      type: 'put',
      key: this.#view.key(key),
      value: 'keep',
      ...fields,
    });
    try {
      await withFenceErrorContext(fields.fence, written.then(this.#toPutResult));
      return true;
    } catch (error) {
      if (QuorateError.is(error) && error.code === 'CONFLICT') return false;
      throw error;
    }
  }

  /** Returns the record of a key; undefined if there is none. */
  get(key: Key, options: ReadOptions = NO_OPTIONS): Promise<Entry<Out> | undefined> {
    const keys = (): Uint8Array[] => {
      checkArguments('read', arguments, 2);
      return [this.#view.key(key)];
    };
    return this.#get(keys, options).then(this.#firstEntry);
  }

  /** Like `get`, but also returns the revision, term, consistency level and age of the state that was read. */
  async read(key: Key, options: ReadOptions = NO_OPTIONS): Promise<EntryWithMetadata<Out>> {
    checkArguments('read', arguments, 2);
    const response = asReadResponse(await this.#get(() => [this.#view.key(key)], options));
    const facts = toReadMetadata(response);
    return { entry: this.#firstEntry(response), ...facts, revision: options.atRevision ?? facts.revision };
  }

  /** Returns the records of several keys at one revision, in the order of `keys`; undefined for a missing key. */
  async getMany(
    keys: readonly Key[],
    options: ReadOptions = NO_OPTIONS,
  ): Promise<readonly (Entry<Out> | undefined)[]> {
    checkArguments('read', arguments, 2);
    if (checkArray('keys', keys).length === 0) return [];
    return this.#entriesOfResponse(await this.#get(() => this.#encodeKeys(keys), options));
  }

  /** Returns the puts and deletions of a key that the store has not compacted, newest first. */
  async history(key: Key, options: HistoryOptions = NO_OPTIONS): Promise<KeyHistory<Out>> {
    checkArguments('history', arguments, 2);
    return await readHistory(this.#calls, this.#view, key, options);
  }

  /**
   * Gives a key the value that it had at `revision`, as a new version, or deletes it if it did not exist then. The key
   * keeps its present lease or expiry. Rejects with CONFLICT if the key has changed (see `ifRevision`), and with
   * COMPACTED if the store has forgotten that version.
   */
  async revert(key: Key, revision: number, options: RevertOptions = NO_OPTIONS): Promise<RevertResult> {
    checkArguments('revert', arguments, 3);
    return await revert(
      this.withCodec(IDENTITY_CODEC),
      { key, revision },
      options,
      this.#calls.deadline(options),
    );
  }

  /** Deletes a key, or atomically deletes all keys in a range. */
  async delete(target: Key | Range, options: DeleteOptions = NO_OPTIONS): Promise<DeleteResult<Out>> {
    checkArguments('delete', arguments, 2);
    const fenced = toFenceField(options, this.#view);
    const fields = {
      type: 'delete',
      conditions: toConditions(options),
      returnPrevious: checkBoolean('returnPrevious', options.returnPrevious, false),
      ...fenced,
    } as const;
    const operation = splitStep(this.#view.parts(target), (part) => ({ ...fields, target: part }));
    const response = this.#calls
      .write(options, operation)
      .then((written) =>
        operation.type === 'txn'
          ? mergeDeleteResults(unwrapWriteResponse('txn', written))
          : unwrapWriteResponse('delete', written),
      );
    return toDeleteResult(await withFenceErrorContext(fenced.fence, response), this.#view);
  }

  /**
   * Adds to a signed 64-bit counter atomically. An absent key counts as 0. Rejects with NOT_A_COUNTER if the value is
   * not a decimal number, and with COUNTER_OVERFLOW if the sum does not fit. Codecs are not used. `ttlMs`
   * applies only if the call creates the key, so the counter of a rate limit starts again after that time.
   */
  async increment(
    key: Key,
    by: number | bigint = 1,
    options: IncrementOptions = NO_OPTIONS,
  ): Promise<IncrementResult> {
    checkArguments('increment', arguments, 3);
    const amount = checkAmount(by);
    const fenced = toFenceField(options, this.#view);
    const operation: Operation = {
      type: 'increment',
      key: this.#view.key(key),
      by: amount,
      ...toTtlField(options),
      ...fenced,
    };
    const response = this.#calls
      .write(options, operation)
      .then((received) => unwrapWriteResponse('increment', received));
    return toIncrementResult(await withFenceErrorContext(fenced.fence, response));
  }

  /**
   * Iterates over the entries of a range in key order. Pages are fetched during the loop, all at the revision of the
   * first page, so the scan sees a consistent snapshot. Throws COMPACTED if that revision is compacted before the loop
   * ends.
   */
  scan(range: Range, options: ScanOptions = NO_OPTIONS): AsyncIterable<Entry<Out>> {
    const entries = (): AsyncIterator<Entry<Out>> =>
      iterateScanEntries(() => {
        checkArguments('scan', arguments, 2);
        const limits = this.#calls.limits(options);
        return this.#planScan(range, options, checkScanOptions(options), () => limits);
      }, this.#view);
    return { [Symbol.asyncIterator]: entries };
  }

  /** Returns the number of keys in a range. */
  async count(range: Range, options: CountOptions = NO_OPTIONS): Promise<number> {
    checkArguments('count', arguments, 2);
    const limits = this.#calls.deadline(options);
    return await countKeysInRange(this.#planScan(range, options, checkScanOptions(options), limits));
  }

  /**
   * Watches a key or a range. Each batch has all changes of one revision:
   *
   *   for await (const { revision, events } of db.watch({ prefix: 'config/' })) …
   *
   * If the node that serves the watch fails, the watch continues on another node. The loop throws COMPACTED if the next
   * revision was compacted. In that case, start a new watch with `from: 'snapshot'`.
   */
  watch(target: Key | Range, options: WatchOptions = NO_OPTIONS): Watch<Out> {
    // Other errors are thrown in the loop, but an application that passes a listener has no loop.
    if (typeof options === 'function' || typeof arguments[2] === 'function')
      throw invalidArgumentError(
        'watch does not accept a listener; use for await (const batch of db.watch(…))',
      );
    checkArgumentCount(arguments, 2);
    return new Watch(this.#calls, this.#view, target, options);
  }

  /**
   * Loads a range into memory and keeps that copy up to date with a watch. `cache.get(key)` returns synchronously, and
   * `cache.ageMs` says how stale the copy may be. Resolves when the initial load is complete.
   */
  async cache(range: Range, options: CacheOptions = NO_OPTIONS): Promise<NearCache<Out>> {
    checkArguments('cache', arguments, 2);
    const cache = new NearCache(this.#calls, this.#view, range, options);
    await cache.load(options);
    return cache;
  }

  /** Executes all steps atomically, as one revision, or rejects and executes none. */
  txn<const Do extends readonly TxnStep<In>[]>(
    txn: StrictTxn<Do, readonly [], In> & { readonly when?: undefined },
    options?: CallOptions,
  ): Promise<TxnSuccess<Do, Out>>;
  /**
   * Evaluates the comparisons in `when`, and executes the steps in `do` if all hold, or else the steps in `otherwise`.
   * The whole transaction is atomic and creates at most one revision. Rejects with CONFLICT if a step's own condition,
   * such as `ifAbsent`, does not hold. A read-only transaction is sent as a read.
   */
  txn<const Do extends readonly TxnStep<In>[], const Otherwise extends readonly TxnStep<In>[] = readonly []>(
    txn: StrictTxn<Do, Otherwise, In>,
    options?: CallOptions,
  ): Promise<TxnResult<Do, Otherwise, Out>>;
  async txn(txn: AnyTxn<In>, options: CallOptions = NO_OPTIONS): Promise<AnyTxnResult<Out>> {
    checkArguments('call', arguments, 2);
    const operation = toTxn(txn, this.#view);
    const steps = copySteps(txn);
    const response = isReadOnly(operation)
      ? unwrapReadResponse('txn', await this.#calls.read(options, () => operation)).result
      : unwrapWriteResponse('txn', await this.#calls.write(options, operation));
    return txnResult(steps, response, this.#view);
  }

  /**
   * Runs `body` as an optimistic transaction and returns its result. The writes of `body` are committed atomically if
   * no key that it read has changed. Otherwise `body` runs again, so it should have no other side effects. If `body`
   * throws, nothing is written. Calls of this client that conflict with each other take turns.
   */
  async transact<Result>(
    body: (tx: Transaction<In, Out>) => Result | Promise<Result>,
    options: TransactOptions = NO_OPTIONS,
  ): Promise<Result> {
    checkArguments('transact', arguments, 2);
    return await this.#calls.driver.trace('transact', null, () => this.#transact(body, options));
  }

  async #transact<Result>(body: TransactionBody<In, Out, Result>, options: TransactOptions): Promise<Result> {
    if (typeof body !== 'function') throw invalidArgumentError('transact requires a function');
    const maxAttempts = checkInteger('maxAttempts', options.maxAttempts ?? MAX_ATTEMPTS, 1);
    // Validate `fence` before running the function, so that an invalid option fails immediately.
    const checked = toFenceField(options, this.#view);
    if (options.signal?.aborted === true) throw alreadyAbortedError(options.signal);
    let deadline = this.#calls.deadline(options);
    const limits = (): TimeoutAndSignal => deadline();
    // The default timeout detects a cluster that does not respond, so it starts again while earlier calls commit.
    const turn = new TransactionTurn(this.#calls, () => {
      if (options.timeoutMs === undefined) deadline = this.#calls.deadline(options);
    });
    const delay = turn.delayOfStart(this.#calls.limits(options));
    if (delay !== null) await delay;
    const scope = this.#calls.driver.transactScope;
    const scoped: typeof body = scope === undefined ? body : (tx) => scope.run(() => body(tx));
    return await transact<In, Out, Result>(scoped, maxAttempts, {
      view: this.#view,
      turn,
      limits,
      read: async (keys, atRevision) => {
        const response = asReadResponse(
          await this.#get(() => checkKeyCount(keys), { atRevision, ...limits() }),
        );
        return { revision: atRevision ?? response.revision, records: recordsFromResponse(response) };
      },
      pause: async (maxMs) => await this.#calls.pause(maxMs * this.#calls.driver.random(), limits()),
      commit: async ({ when, do: writes }) => {
        const fenced = writes.map((step) => ({ ...step, ...checked }));
        const done = this.#calls
          .write(limits(), { type: 'txn', when, do: fenced, otherwise: [] })
          .then((response) => unwrapWriteResponse('txn', response));
        return (await withFenceErrorContext(checked.fence, done)).succeeded;
      },
    });
  }

  #get(keys: () => readonly Uint8Array[], options: ReadOptions): Promise<ResponseMessage> {
    return this.#calls.read(options, () =>
      queryAtRevision(checkReadOptions(options).atRevision, { type: 'get', keys: keys() }),
    );
  }

  #encodeKeys(keys: readonly Key[]): readonly Uint8Array[] {
    return checkKeyCount(keys).map((key) => this.#view.key(key));
  }

  #entriesOfResponse(response: ResponseMessage): readonly (Entry<Out> | undefined)[] {
    return recordsFromResponse(response).map((record) => this.#view.entryOrNone(record));
  }

  #planScan(
    range: Range,
    options: ReadOptions,
    scanned: CheckedScanOptions,
    limits: () => TimeoutAndSignal,
  ): ScanPlan {
    return {
      range: this.#view.range(range),
      hidden: this.#view.hiddenIn(range),
      terms: { ...checkReadOptions(options), ...scanned },
      fetch: (query, minRevision) => this.#calls.startRead({ ...options, minRevision }, query, limits()),
    };
  }
}

function checkKeyCount<K>(keys: readonly K[]): readonly K[] {
  if (keys.length <= MAX_KEYS_PER_READ) return keys;
  const message = `read too large: ${keys.length} keys, limit ${MAX_KEYS_PER_READ}`;
  throw new QuorateError('REQUEST_TOO_LARGE', message);
}

/** The part of a put operation that its options determine. */
type PutFields = Omit<Extract<Operation, { type: 'put' }>, 'type' | 'key' | 'value'>;

function toPutFields(options: PutOptions, names: LockNames): PutFields {
  checkOptionNames('put', options);
  return {
    conditions: toConditions(options),
    returnPrevious: checkBoolean('returnPrevious', options.returnPrevious, false),
    ...toLifetimeFields(options),
    ...sequentialOptionOf(options),
    ...toFenceField(options, names),
  };
}
