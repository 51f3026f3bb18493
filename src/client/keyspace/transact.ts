/**
 * Runs a function as an optimistic transaction, without locks:
 *
 * 1. The function runs. All its reads see one revision, and its writes are buffered (write-buffer.ts).
 * 2. The writes are sent as one transaction, on the condition that no key or range (range-reads.ts) that was
 *    read has changed.
 * 3. If one has changed, the function runs again, until the attempts or the time are used up. It first waits
 *    for the conflicting calls of this client (transaction-turns.ts), or else for a backoff.
 */
import { sumBy } from '../../base/sum.ts';
import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { hasCode, invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import type { Compare, KeyRange, KvRecord, ScanQuery } from '../../wire/messages/client-protocol.ts';
import { fromApplication } from '../arguments/caller-stack.ts';
import {
  checkAmount,
  checkArray,
  checkScanOptions,
  JOB_OPTIONS,
  SCHEDULE_OPTIONS,
  toLifetimeFields,
  toTtlField,
} from '../arguments/checked-options.ts';
import type { CronSpec } from '../arguments/cron.ts';
import type { DeleteRange } from '../arguments/delete-ranges.ts';
import type { Entry } from '../arguments/entry.ts';
import {
  type Completable,
  type CompletionTarget,
  completionTargetOf,
  type JobOptions,
  type Pushable,
  type PushOperation,
  pushTargetOf,
  type ScheduledJobOptions,
  toPush,
} from '../arguments/job-options.ts';
import type { Key } from '../arguments/keys.ts';
import { compareKeys, keyBytes, keyText } from '../arguments/keys.ts';
import type { HasKeyspaceView, KeyspaceView } from '../arguments/keyspace-view.ts';
import { defineMethods } from '../arguments/methods.ts';
import type { CounterTtlOption, LeaseOptions, PageOptions, TtlOptions } from '../arguments/options.ts';
import type { Range } from '../arguments/ranges.ts';
import type { DecodedValue, Value } from '../arguments/values.ts';
import type { Call } from '../requests/call.ts';
import type { RecordPage } from '../requests/read-queries-and-pages.ts';
import { pause } from '../requests/waits.ts';
import { RangeReads } from './range-reads.ts';
import {
  type PreparedChanges,
  type Schedulable,
  ScheduleChanges,
  scheduleTargetOf,
} from './schedule-changes.ts';
import type { ReadWriteSet, TransactionTurn } from './transaction-turns.ts';
import { type BufferedWrite, type CommitStep, WriteBuffer } from './write-buffer.ts';

/**
 * Reads keys at `atRevision`, or at the current revision if it is undefined. Also returns the revision that
 * was read.
 */
type ReadAtRevision = (
  keys: readonly Uint8Array[],
  atRevision: number | undefined,
) => Promise<{ readonly revision: number; readonly records: readonly (KvRecord | null)[] }>;

/** The operations that `transact` needs from the client. All of them share the deadline of the call. */
export interface TransactContext<In, Out> {
  readonly view: KeyspaceView<In, Out>;
  readonly turn: TransactionTurn;
  readonly call: Call;
  readonly read: ReadAtRevision;
  /** Like `read`, for one page of a range. */
  readonly readPage: (query: ScanQuery, atRevision: number | undefined) => Promise<RecordPage>;
  /** Sends the transaction. Returns its revision, or null if a comparison failed and nothing was written. */
  readonly commit: (txn: BufferedTxn) => Promise<number | null>;
  /** Returns the target of a comparison that made a commit fail, if it can be determined. */
  readonly findConflict: (when: readonly Compare[]) => Promise<KeyRange | undefined>;
}

export interface BufferedTxn {
  readonly when: readonly Compare[];
  readonly do: readonly CommitStep[];
  /** The jobs that the commit completes. */
  readonly jobs: readonly CompletionTarget[];
}

/**
 * Base of the backoff after a conflict, in milliseconds. The delay is random, up to this value times the
 * number of attempts so far. With exponential backoff, a transaction that has lost several times would retry
 * so rarely that new transactions would starve it.
 */
const BACKOFF_BASE_MS = 25;

/**
 * The result of `transactWithMetadata`.
 *
 * @typeParam Result - The type that the function returns.
 */
export interface TransactResult<Result> {
  /** What the function returned in its last run. */
  readonly result: Result;
  /**
   * The revision of the commit, which is the `modRevision` of every key that it put. If the function only
   * read, this is the revision of its snapshot. It is 0 if the function neither read nor wrote.
   */
  readonly revision: number;
}

export type TransactionBody<In, Out, Result> = (tx: Transaction<In, Out>) => Result | Promise<Result>;

export async function transact<In, Out, Result>(
  body: TransactionBody<In, Out, Result>,
  maxAttempts: number,
  requests: TransactContext<In, Out>,
): Promise<TransactResult<Result>> {
  const { turn, call, commit } = requests;
  let rejected: readonly Compare[] = [];
  try {
    for (let attempt = 1; attempt <= maxAttempts; attempt += 1) {
      const isLast = attempt === maxAttempts;
      const run = await turn.run(attempt, () => runBody(body, requests));
      if (run !== null) {
        const { result, txn, keys } = run;
        if (txn === null) return { result, revision: run.revision };
        const onlyDeletes = txn.do.flat().every(({ type }) => type === 'delete');
        // A commit now would make the call that has the turn conflict. A call that has read nothing needs no
        // second run. In a full store, only calls that delete take turns.
        const mayYield = !isLast && keys.reads.size + keys.ranges.length > 0;
        const yields = mayYield && turn.mustWait(keys) && (onlyDeletes || !turn.isStoreFull);
        if (!yields) {
          const revision = await (onlyDeletes ? commit(txn) : turn.store(() => commit(txn)));
          if (revision !== null) {
            turn.reportCommit();
            return { result, revision };
          }
          rejected = txn.when;
        }
        if (isLast) break;
        const waits = turn.mustWait(keys);
        await turn.take(keys, call);
        if (waits) continue;
      }
      if (isLast) break;
      const backoffMs = attempt * BACKOFF_BASE_MS * call.driver.random();
      await pause(call.driver, Math.min(backoffMs, call.nextTimeoutMs()), call.signal);
    }
  } finally {
    turn.end();
  }
  throw conflictError(maxAttempts, await requests.findConflict(rejected));
}

function conflictError(attempts: number, target: KeyRange | undefined): QuorateError {
  const message = `the transaction conflicted with other writes ${attempts} times`;
  if (target === undefined) return new QuorateError('CONFLICT', message);
  const key = keyText(target.start);
  const details = target.end === null ? { key } : { key, rangeEnd: keyText(target.end) };
  const bounds = Object.values(details).map((bound) => JSON.stringify(bound));
  const subject = `${target.end === null ? 'key' : 'range'} ${bounds.join(' to ')}`;
  return new QuorateError('CONFLICT', `${message}; the ${subject} has changed`, { details });
}

interface FinishedRun<Result> {
  readonly result: Result;
  /** The snapshot revision; 0 if the function has not read. */
  readonly revision: number;
  /** What to commit; null if the function has only read. */
  readonly txn: BufferedTxn | null;
  readonly keys: ReadWriteSet;
}

/** Runs `body` once. Returns null if a compaction requires another run. */
async function runBody<In, Out, Result>(
  body: TransactionBody<In, Out, Result>,
  { view, read, readPage, call }: TransactContext<In, Out>,
): Promise<FinishedRun<Result> | null> {
  const attempt = new Attempt(read, readPage);
  try {
    const result = await body(new Transaction(view, attempt));
    attempt.end();
    const hasPendingReads = attempt.pendingReadCount > 0;
    const txn = attempt.toTxn(attempt.schedules.isEmpty ? undefined : await attempt.schedules.prepare(call));
    if (txn !== null && hasPendingReads) {
      // The code that waits for the read may write too, so a commit now could apply half of the transaction.
      throw invalidArgumentError(
        'the function of transact returned before a read had finished (missing await?)',
      );
    }
    return { result, revision: attempt.revision, txn, keys: attempt.keys };
  } catch (error) {
    attempt.end();
    if (attempt.isCompacted) return null;
    throw fromApplication(error);
  }
}

/**
 * The argument of the function passed to `transact`, usable only while that function runs. All reads see one
 * revision, and all writes take effect atomically. The commit checks every key and range that was read,
 * including absent keys and empty ranges.
 *
 * @typeParam In - The type of the values that writes accept.
 * @typeParam Out - The type of the values that reads return.
 */
export class Transaction<In = Value, Out = DecodedValue<In>> {
  readonly #view: KeyspaceView<In, Out>;
  readonly #attempt: Attempt;

  static {
    defineMethods(this, {
      in: ['sync', 1],
      push: ['sync', 3, JOB_OPTIONS],
      schedule: ['sync', 5, SCHEDULE_OPTIONS],
      unschedule: ['sync', 2],
      complete: ['sync', 1],
      get: ['asyncRead', 1],
      getMany: ['asyncRead', 1],
      scan: ['scan', 2, ['after', 'limit', 'reverse']],
      count: ['asyncRead', 1],
      put: ['sync', 3, ['lease', 'keepLease', 'ttlMs', 'keepTtl']],
      delete: ['sync', 1],
      increment: ['sync', 3, ['ttlMs']],
    });
  }

  /** Applications call `transact` instead. @internal */
  constructor(view: KeyspaceView<In, Out>, attempt: Attempt) {
    this.#view = view;
    this.#attempt = attempt;
  }

  /**
   * Returns a view of this transaction that uses another namespace and codec.
   *
   * @param keys - The client, or one of its namespaces.
   * @throws `INVALID_ARGUMENT` if `keys` belongs to another client.
   */
  in<NewIn, NewOut>(keys: HasKeyspaceView<NewIn, NewOut>): Transaction<NewIn, NewOut> {
    return new Transaction(this.#view.switchTo(keys), this.#attempt);
  }

  /**
   * Adds a job to a queue when the transaction commits. If you need the job ID, use a `push` step in `db.txn`
   * instead.
   *
   * @param queue - A queue of the same client.
   * @param value - The payload, which is encoded with the codec of the queue.
   * @param options - The delay, deduplication ID and retry policy of the job.
   */
  push<Payload>(queue: Pushable<Payload>, value: NoInfer<Payload>, options: JobOptions = {}): void {
    this.#attempt.checkOpen();
    const push = toPush(pushTargetOf(queue, this.#view), value, options);
    this.#attempt.pushes.push({ ...push, value: new Uint8Array(push.value) });
  }

  /**
   * Creates or updates a schedule when the transaction commits, as `queue.schedule` does. A transaction can set
   * one schedule in each queue. It runs again if the schedule changes before the commit.
   *
   * @param queue - A queue of the same client.
   * @param name - The name of the schedule in this queue; 1 to 100 characters.
   * @param spec - The cron pattern and its time zone.
   * @param value - The payload of each job, which is encoded with the codec of the queue.
   * @param options - The type and retry policy of each job.
   * @throws `INVALID_ARGUMENT` if the pattern or the time zone is invalid.
   */
  schedule<Payload>(
    queue: Schedulable<Payload>,
    name: string,
    spec: CronSpec,
    value: NoInfer<Payload>,
    options: ScheduledJobOptions = {},
  ): void {
    this.#attempt.checkOpen();
    this.#attempt.schedules.add(scheduleTargetOf(queue, this.#view).upsert(name, spec, value, options));
  }

  /**
   * Deletes a schedule and its next job when the transaction commits, if the schedule exists.
   *
   * @param queue - A queue of the same client.
   * @param name - The name of the schedule.
   */
  unschedule<Payload>(queue: Schedulable<Payload>, name: string): void {
    this.#attempt.checkOpen();
    this.#attempt.schedules.add(scheduleTargetOf(queue, this.#view).remove(name));
  }

  /**
   * Completes a job when the transaction commits, so that its writes take effect exactly once. The job fences
   * the whole commit: if this worker no longer holds it, or its attempt has finished, nothing is written and
   * `transact` rejects with `FENCED` without running the function again.
   *
   * After the commit, `job.done` is not needed. If the commit fails, the worker still holds the job. If its
   * outcome is unknown, you can safely fail the attempt or repeat the transaction, because only one commit
   * can complete a job.
   *
   * @param job - A job from `queue.work` or `queue.take`, in any namespace of the same client.
   * @throws `INVALID_ARGUMENT` if `job` is not such a job.
   */
  complete(job: Completable): void {
    this.#attempt.checkOpen();
    this.#attempt.jobs.add(completionTargetOf(job, this.#view));
  }

  /**
   * Reads a key from the transaction's snapshot. The result reflects the transaction's own puts and deletes.
   *
   * @param key - The key, relative to the namespace.
   * @returns The entry, or `undefined` if the key does not exist. An uncommitted entry has revision 0.
   * @throws `INVALID_ARGUMENT` if this transaction has incremented the key.
   */
  async get(key: Key): Promise<Entry<Out> | undefined> {
    const [entry] = await this.getMany([key]);
    return entry;
  }

  /**
   * Reads several keys as `get` does, with one request.
   *
   * @param keys - The keys, relative to the namespace.
   * @returns An entry or `undefined` for each key, in the order of `keys`.
   */
  async getMany(keys: readonly Key[]): Promise<readonly (Entry<Out> | undefined)[]> {
    this.#attempt.checkOpen();
    const texts = checkArray('keys', keys).map((key) => this.#storedName(key));
    const writes = texts.map((text) => this.#attempt.writes.get(text));
    const missing = [...new Set(texts.filter((_, index) => writes[index] === undefined))];
    const found = new Map<string, Entry<Out> | undefined>();
    if (missing.length > 0) {
      const records = await this.#attempt.read(missing.map((text) => keyBytes(text)));
      missing.forEach((text, index) => {
        found.set(text, this.#view.entryOrNone(records[index]));
        this.#attempt.reads.set(text, records[index]?.modRevision ?? 0);
      });
    }
    return texts.map((text, index) => {
      const write = writes[index];
      return write === undefined ? found.get(text) : this.#bufferedEntry(text, write);
    });
  }

  /**
   * Iterates over the entries of a range in the transaction's snapshot. The loop sees the puts and deletes
   * that the transaction made before the loop started. Errors are thrown by the loop.
   *
   * The commit conflicts if another write inserts, changes or deletes a key in the part of the range that the
   * loop has passed, or if such a key expires. That is the whole range, unless `limit` or a `break` ended the
   * loop. The commit fails with `TOO_MANY_OPERATIONS` if the transaction has read more than 250,000 keys.
   *
   * @param range - A prefix, or a start and an end key.
   * @param options - The cursor, limit and order.
   * @throws `INVALID_ARGUMENT` if the loop reaches a key that this transaction has incremented.
   */
  async *scan(range: Range, options: PageOptions = {}): AsyncIterable<Entry<Out>> {
    this.#attempt.checkOpen();
    const { limit, reverse } = checkScanOptions(options);
    const parts = this.#view
      .partsOfRange(range)
      .flatMap((part) => this.#view.after(part, options.after, reverse) ?? []);
    let remaining = limit === 0 ? Infinity : limit;
    const terms = { reverse, remaining: () => remaining };
    const { writes, ranges } = this.#attempt;
    const undeleted = parts
      .flatMap((part) => writes.undeletedParts(part))
      .map((part) => ({ start: part.start, items: ranges.scan(part, writes.list(part), terms) }));
    // A deleted range contains only the keys that the transaction has written since.
    const rewritten = parts
      .flatMap((part) => writes.list(part))
      .filter(({ key }) => writes.isInDeletedRange(key))
      .map((write) => ({ start: write.key, items: [write] }));
    const sources = [...undeleted, ...rewritten].toSorted((a, b) => compareKeys(a.start, b.start));
    for (const { items } of reverse ? sources.toReversed() : sources) {
      for await (const item of items) {
        const entry =
          'write' in item ? this.#bufferedEntry(keyText(item.key), item.write) : this.#view.entry(item);
        if (entry === undefined) continue;
        yield entry;
        remaining -= 1;
        if (remaining === 0) return;
      }
    }
  }

  /**
   * Returns the number of keys in a range of the transaction's snapshot, after the transaction's own writes.
   * The commit conflicts if the number of stored keys has changed, or if another write has created or deleted
   * a key of the range that this transaction wrote before the count. Updates do not conflict, and the range
   * may have any size.
   *
   * @param range - A prefix, or a start and an end key.
   * @example
   * ```ts
   * await db.transact(async (tx) => {
   *   if ((await tx.count({ prefix: 'tickets/' })) >= 4) throw new Error('sold out');
   *   tx.put('tickets/ada', 'paid');
   * });
   * ```
   */
  async count(range: Range): Promise<number> {
    this.#attempt.checkOpen();
    const counts = this.#view.partsOfRange(range).map((part) => this.#attempt.count(part));
    return sumBy(await Promise.all(counts), (count) => count);
  }

  /**
   * Writes a key when the transaction commits.
   *
   * @param key - The key, relative to the namespace.
   * @param value - Text or bytes, or a value that the codec accepts.
   * @param options - A TTL or lease. Without them, the put clears the key's TTL and lease.
   * @throws `INVALID_ARGUMENT` if this transaction has incremented the key.
   */
  put(key: Key, value: In, options: LeaseOptions & TtlOptions = {}): void {
    toLifetimeFields(options);
    // Copy the value, because the caller may change it before the transaction is committed.
    const bytes = new Uint8Array(this.#view.value(value));
    const earlier = this.#attempt.writes.get(this.#storedName(key));
    this.#bufferWrite(key, { type: 'put', value: bytes, options: lifetimeAfter(earlier, options) });
  }

  /**
   * Deletes a key, or all keys in a range, when the transaction commits.
   *
   * A range counts as one write, however many keys it has. Deleting it reads nothing, so it causes no
   * conflict, and also deletes the keys that other clients add before the commit. It discards the
   * transaction's earlier writes in the range, and later calls find the range empty until they write to it.
   *
   * @param target - A single key, or a range. A range excludes the keys of locks and queues by default.
   * @throws `INVALID_ARGUMENT` if `target` is a key that this transaction has incremented, or a range with a
   *   missing or empty bound; see {@link DeleteRange}.
   * @example
   * ```ts
   * await db.transact((tx) => {
   *   tx.delete('orders/17');
   *   tx.delete({ prefix: 'orders/17/' });
   * });
   * ```
   */
  delete(target: Key | DeleteRange): void {
    if (typeof target === 'string' || isBytes(target)) return this.#bufferWrite(target, { type: 'delete' });
    this.#attempt.checkOpen();
    for (const part of this.#view.partsToDelete(target)) this.#attempt.writes.deleteRange(part);
  }

  /**
   * Adds to a counter when the transaction commits. It does not read the key, so concurrent increments do not
   * conflict.
   *
   * @param key - The key, relative to the namespace.
   * @param by - The amount to add: a safe integer or a 64-bit bigint. The default is 1.
   * @param options - The TTL of a new counter.
   * @throws `INVALID_ARGUMENT` if this transaction has passed the key to `put` or `delete`. After the
   *   deletion of a range, its counters start from 0.
   */
  increment(key: Key, by: number | bigint = 1, options: CounterTtlOption = {}): void {
    const { ttlMs } = toTtlField(options);
    const earlier = this.#attempt.writes.byKey.get(this.#storedName(key));
    if (earlier !== undefined && earlier.type !== 'increment') throw setAndIncrementError(key);
    this.#bufferWrite(key, {
      type: 'increment',
      by: checkAmount(checkAmount(by) + (earlier?.by ?? 0n)),
      // Only the first increment can create the key.
      ttlMs: earlier === undefined ? ttlMs : earlier.ttlMs,
    });
  }

  #bufferWrite(key: Key, write: BufferedWrite): void {
    this.#attempt.checkOpen();
    const text = this.#storedName(key);
    if (write.type !== 'increment' && this.#attempt.writes.get(text)?.type === 'increment') {
      throw setAndIncrementError(key);
    }
    this.#attempt.writes.byKey.set(text, write);
  }

  #bufferedEntry(key: string, write: BufferedWrite): Entry<Out> | undefined {
    if (write.type === 'delete') return undefined;
    if (write.type === 'increment') {
      throw invalidArgumentError(`cannot read "${key}" after incrementing it in the same transaction`);
    }
    const { lease, ttlMs } = toLifetimeFields(write.options);
    const unwritten = { createRevision: 0, modRevision: 0, version: 0 };
    const record = {
      key: keyBytes(key),
      value: write.value,
      ...unwritten,
      ...(typeof ttlMs === 'number' && { remainingMs: ttlMs }),
    };
    return this.#view.entry({ ...record, lease: typeof lease === 'bigint' ? lease : 0n });
  }

  #storedName(key: Key): string {
    return keyText(this.#view.key(key));
  }
}

/** What one run of the function has read and written, in all namespaces. Its keys include their prefixes. */
class Attempt {
  /** The `modRevision` of each key that was read. */
  readonly reads = new Map<string, number>();
  readonly writes = new WriteBuffer();
  readonly pushes: PushOperation[] = [];
  readonly schedules = new ScheduleChanges();
  readonly jobs = new Set<CompletionTarget>();
  readonly ranges: RangeReads;
  pendingReadCount = 0;
  /** The snapshot revision; 0 until the first read has succeeded. */
  revision = 0;
  readonly #readAt: ReadAtRevision;
  /** The first read, which determines the snapshot revision; null before it has started. */
  #firstRead: Promise<unknown> | null = null;
  #isOver = false;
  #isCompacted = false;

  constructor(readAt: ReadAtRevision, readPage: TransactContext<never, unknown>['readPage']) {
    this.#readAt = readAt;
    this.ranges = new RangeReads((query) => {
      this.checkOpen();
      return this.#trackRead((atRevision) => readPage(query, atRevision));
    });
  }

  async read(keys: readonly Uint8Array[]): Promise<readonly (KvRecord | null)[]> {
    return (await this.#trackRead((atRevision) => this.#readAt(keys, atRevision))).records;
  }

  /** Returns the number of keys in a range after the writes that are buffered now. */
  async count(range: KeyRange): Promise<number> {
    const parts = this.writes.undeletedParts(range);
    const written = this.writes.list(range).filter(({ write }) => write.type !== 'delete');
    // A buffered write replaces its key if that is stored, so the result also depends on whether it is.
    const replaced = parts.flatMap((part) => this.writes.list(part));
    const counts = await Promise.all([
      ...parts.map((part) => this.ranges.count(part)),
      ...replaced.map(async ({ key }) => -(await this.ranges.count({ start: key, end: null }))),
    ]);
    return sumBy(counts, (count) => count) + written.length;
  }

  async #trackRead<Read extends { readonly revision: number }>(
    read: (atRevision: number | undefined) => Promise<Read>,
  ): Promise<Read> {
    this.pendingReadCount += 1;
    try {
      return await this.#atSnapshot(read);
    } finally {
      this.pendingReadCount -= 1;
    }
  }

  /** Reads from the cluster. The first read determines the snapshot revision, so other reads wait for it. */
  async #atSnapshot<Read extends { readonly revision: number }>(
    read: (atRevision: number | undefined) => Promise<Read>,
  ): Promise<Read> {
    if (this.#firstRead === null) {
      const first = read(undefined).then((result) => {
        this.revision = result.revision;
        return result;
      });
      this.#firstRead = first;
      try {
        return await first;
      } catch (error) {
        // The first read failed, so let the next read determine the snapshot revision. The next read may
        // succeed, for example because it asks for fewer keys.
        this.#firstRead = null;
        throw error;
      }
    }
    await this.#firstRead;
    try {
      return await read(this.revision);
    } catch (error) {
      if (hasCode(error, 'COMPACTED')) this.#isCompacted = true;
      throw error;
    }
  }

  checkOpen(): void {
    if (this.#isOver) throw invalidArgumentError('the transaction has already finished (missing await?)');
  }

  /**
   * Whether a read failed because the transaction's snapshot revision was compacted. `transact` then runs the
   * function again.
   */
  get isCompacted(): boolean {
    return this.#isCompacted;
  }

  get keys(): ReadWriteSet {
    return {
      reads: new Set(this.reads.keys()),
      ranges: this.ranges.requested,
      writes: new Set(this.writes.byKey.keys()),
    };
  }

  end(): void {
    this.#isOver = true;
  }

  /**
   * Returns the comparisons and writes to commit. Returns null for a read-only transaction, which needs no
   * commit because all its reads saw the same revision.
   */
  toTxn(schedules: PreparedChanges = { when: [], do: [] }): BufferedTxn | null {
    const steps = [...this.writes.toSteps(), ...schedules.do, ...this.pushes];
    if (steps.length === 0 && this.jobs.size === 0) return null;
    const ofKeys = Array.from(
      this.reads,
      ([key, number]): Compare => ({
        target: { start: keyBytes(key), end: null },
        operator: '=',
        operand: { type: 'modRevision', number },
      }),
    );
    return {
      when: [
        ...ofKeys.filter(({ target }) => !this.ranges.covers(target.start)),
        ...this.ranges.toComparisons(this.revision, this.reads),
        ...schedules.when,
      ],
      do: steps,
      jobs: [...this.jobs],
    };
  }
}

/**
 * Only the last write of a key is sent, so a put that keeps a lease or a time must take it from the write
 * before.
 */
function lifetimeAfter(
  earlier: BufferedWrite | undefined,
  options: LeaseOptions & TtlOptions,
): LeaseOptions & TtlOptions {
  if (earlier === undefined) return { ...options };
  const { keepLease, keepTtl: keepsTtl, ...given } = options;
  if (earlier.type !== 'put') return given;
  const { ttlMs, keepTtl, ...leased } = earlier.options;
  return { ...given, ...(keepLease === true && leased), ...(keepsTtl === true && { ttlMs, keepTtl }) };
}

function setAndIncrementError(key: Key): QuorateError {
  const shown = typeof key === 'string' ? key : keyText(key);
  return invalidArgumentError(`"${shown}" is both set and incremented in one transaction`);
}
