/**
 * Runs a function as an optimistic transaction, without locks:
 *
 * 1. The function runs. All its reads see one revision, and its writes are buffered in the client.
 * 2. The writes are sent as one transaction, on the condition that no key that was read has changed.
 * 3. If a key has changed, the function runs again, until the attempts or the time are used up. It first waits for the
 *    conflicting calls of this client (transaction-turns.ts), or else for a backoff.
 */
import { QuorateError } from '../../wire/errors.ts';
import {
  checkNoOptions,
  checkNoUnknownFields,
  checkAmount,
  toLifetimeFields,
  toTtlField,
  checkArray,
} from '../arguments/checked-options.ts';
import type { TimeoutAndSignal } from '../arguments/checked-options.ts';
import type { AttemptKeys, Turn } from './transaction-turns.ts';
import type { Entry } from '../arguments/entry.ts';
import { keyText } from '../arguments/keys.ts';
import type { Key } from '../arguments/keys.ts';
import type { CounterTtlOption, LeaseOptions, TtlOptions } from '../arguments/options.ts';
import type { DeleteStep, IncrementStep, PutStep, TxnCompare } from './txn-types.ts';
import type { Decoded, Value } from '../arguments/values.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';

/**
 * Reads keys at `atRevision`, or at the current revision if it is undefined. Also returns the revision that was read.
 */
type ReadAtRevision<Out> = (
  keys: readonly Key[],
  atRevision: number | undefined,
) => Promise<{ readonly revision: number; readonly entries: readonly (Entry<Out> | undefined)[] }>;

/** The operations that `transact` needs from the client. All of them share the deadline of the call. */
export interface TransactContext<In, Out> {
  readonly view: KeyspaceView<In, Out>;
  readonly turn: Turn;
  /** Returns the remaining time and the signal of the call. Throws TIMEOUT after its deadline. */
  readonly limits: () => TimeoutAndSignal;
  readonly read: ReadAtRevision<Out>;
  /** Sends the transaction. Returns false if a comparison did not hold and nothing was written. */
  readonly commit: (txn: BufferedTxn) => Promise<boolean>;
  readonly pause: (maxMs: number) => Promise<void>;
}

export interface BufferedTxn {
  readonly when: readonly TxnCompare[];
  readonly do: readonly (PutStep | DeleteStep | IncrementStep)[];
}

/**
 * Base of the backoff after a conflict, in milliseconds. The delay is random, up to this value times the number of
 * attempts so far. With exponential backoff, a transaction that has lost several times would retry so rarely that new
 * transactions would starve it.
 */
const BACKOFF_BASE_MS = 25;

export type TransactionBody<In, Out, Result> = (tx: Transaction<In, Out>) => Result | Promise<Result>;

export async function transact<In, Out, Result>(
  body: TransactionBody<In, Out, Result>,
  maxAttempts: number,
  requests: TransactContext<In, Out>,
): Promise<Result> {
  const { turn, limits, commit, pause } = requests;
  try {
    for (let attempt = 1; attempt <= maxAttempts; attempt += 1) {
      const isLast = attempt === maxAttempts;
      const run = await turn.run(attempt, () => runBody(body, requests));
      if (run !== null) {
        const { result, txn, keys } = run;
        if (txn === null) return result;
        // A commit now would make the call that has the turn conflict. A call that has read nothing needs no second run.
        const yields = !isLast && keys.reads.size > 0 && turn.mustWait(keys);
        if (!yields && (await commit(txn))) {
          turn.reportCommit();
          return result;
        }
        if (isLast) break;
        const waits = turn.mustWait(keys);
        await turn.take(keys, limits);
        if (waits) continue;
      }
      if (!isLast) await pause(attempt * BACKOFF_BASE_MS);
    }
  } finally {
    turn.end();
  }
  const message = `the transaction conflicted with other writes ${maxAttempts} times`;
  throw new QuorateError('CONFLICT', message);
}

interface FinishedRun<Result> {
  readonly result: Result;
  /** What to commit; null if the function has only read. */
  readonly txn: BufferedTxn | null;
  readonly keys: AttemptKeys;
}

/** Runs `body` once. Returns null if a compaction requires another run. */
async function runBody<In, Out, Result>(
  body: TransactionBody<In, Out, Result>,
  { view, read }: TransactContext<In, Out>,
): Promise<FinishedRun<Result> | null> {
  const tx = new Transaction(view, read);
  try {
    return { result: await body(tx), txn: tx.end(), keys: tx.keys };
  } catch (error) {
    tx.end();
    if (tx.isCompacted) return null;
    throw error;
  }
}

type BufferedWrite =
  | { readonly type: 'put'; readonly value: Uint8Array; readonly options: LeaseOptions & TtlOptions }
  | { readonly type: 'delete' }
  | { readonly type: 'increment'; readonly by: bigint; readonly ttlMs: number | undefined };

/**
 * The argument of the function passed to `transact`, usable only while that function runs. All reads see one revision,
 * and all writes take effect atomically. The commit checks every key that was read, including absent keys.
 */
export class Transaction<In = Value, Out = Decoded<In>> {
  readonly #view: KeyspaceView<In, Out>;
  readonly #readAt: ReadAtRevision<Out>;
  readonly #read = new Map<string, number>();
  readonly #writes = new Map<string, BufferedWrite>();
  #snapshot: Promise<number> | null = null;
  #isOver = false;
  #isCompacted = false;

  /** Internal: programs call `transact` instead. */
  constructor(view: KeyspaceView<In, Out>, readAt: ReadAtRevision<Out>) {
    this.#view = view;
    this.#readAt = readAt;
  }

  /** Returns the record of a key at the transaction's snapshot revision, or the transaction's own write to the key. */
  async get(key: Key): Promise<Entry<Out> | undefined> {
    checkNoOptions('tx.get(key)', arguments[1]);
    const [entry] = await this.getMany([key]);
    return entry;
  }

  /**
   * Returns the records in the order of `keys`. A record from this transaction's own uncommitted put has revision 0.
   */
  async getMany(keys: readonly Key[]): Promise<readonly (Entry<Out> | undefined)[]> {
    this.#checkOpen();
    checkNoOptions('tx.getMany(keys)', arguments[1]);
    const texts = checkArray('keys', keys).map((key) => this.#view.name(key));
    const missing = [...new Set(texts.filter((text) => !this.#writes.has(text)))];
    const found = new Map<string, Entry<Out> | undefined>();
    if (missing.length > 0) {
      const entries = await this.#readAtSnapshot(missing);
      missing.forEach((text, index) => {
        found.set(text, entries[index]);
        this.#read.set(text, entries[index]?.modRevision ?? 0);
      });
    }
    return texts.map((text) => {
      const write = this.#writes.get(text);
      return write === undefined || found.has(text) ? found.get(text) : this.#bufferedEntry(text, write);
    });
  }

  /** Buffers a put. Like every put, it leaves the key without a lease or a time to live, unless `options` give one. */
  put(key: Key, value: In, options: LeaseOptions & TtlOptions = {}): void {
    checkNoUnknownFields('a put in a transaction', options, ['lease', 'keepLease', 'ttlMs', 'keepTtl']);
    toLifetimeFields(options);
    // Copy the value, because the caller may change it before the transaction is committed.
    const bytes = new Uint8Array(this.#view.value(value));
    const earlier = this.#writes.get(this.#view.name(key));
    this.#bufferWrite(key, { type: 'put', value: bytes, options: lifetimeAfter(earlier, options) });
  }

  delete(key: Key): void {
    checkNoOptions('tx.delete(key)', arguments[1]);
    this.#bufferWrite(key, { type: 'delete' });
  }

  /**
   * Adds to a counter without reading it, so that concurrent increments do not conflict. `ttlMs` applies to a new key.
   */
  increment(key: Key, by: number | bigint = 1, options: CounterTtlOption = {}): void {
    checkNoUnknownFields('an increment in a transaction', options, ['ttlMs']);
    const { ttlMs } = toTtlField(options);
    const earlier = this.#writes.get(this.#view.name(key));
    if (earlier !== undefined && earlier.type !== 'increment') throw setAndIncrementError(key);
    this.#bufferWrite(key, {
      type: 'increment',
      by: checkAmount(checkAmount(by) + (earlier?.by ?? 0n)),
      // Only the first increment can create the key.
      ttlMs: earlier === undefined ? ttlMs : earlier.ttlMs,
    });
  }

  #bufferWrite(key: Key, write: BufferedWrite): void {
    this.#checkOpen();
    const text = this.#view.name(key);
    if (write.type !== 'increment' && this.#writes.get(text)?.type === 'increment')
      throw setAndIncrementError(key);
    this.#writes.set(text, write);
  }

  #bufferedEntry(key: string, write: BufferedWrite): Entry<Out> | undefined {
    if (write.type === 'delete') return undefined;
    if (write.type === 'increment') {
      throw new QuorateError('INVALID_ARGUMENT', `read "${key}" before you increment it`);
    }
    const { lease, ttlMs } = toLifetimeFields(write.options);
    const unwritten = { createRevision: 0, modRevision: 0, version: 0 };
    const record = {
      key: this.#view.key(key),
      value: write.value,
      ...unwritten,
      ...(typeof ttlMs === 'number' && { remainingMs: ttlMs }),
    };
    return this.#view.entry({ ...record, lease: typeof lease === 'bigint' ? lease : 0n });
  }

  /** Reads keys from the cluster. The first read determines the snapshot revision, so other reads wait for it. */
  async #readAtSnapshot(keys: readonly string[]): Promise<readonly (Entry<Out> | undefined)[]> {
    if (this.#snapshot === null) {
      const first = this.#readAt(keys, undefined);
      this.#snapshot = first.then(({ revision }) => revision);
      // Avoid an unhandled rejection: the caller gets the same error from `first`.
      this.#snapshot.catch(() => {});
      try {
        return (await first).entries;
      } catch (error) {
        // The first read failed, so let the next read determine the snapshot revision. The next read may succeed, for
        // example because it asks for fewer keys.
        this.#snapshot = null;
        throw error;
      }
    }
    const atRevision = await this.#snapshot;
    try {
      return (await this.#readAt(keys, atRevision)).entries;
    } catch (error) {
      if (QuorateError.is(error) && error.code === 'COMPACTED') this.#isCompacted = true;
      throw error;
    }
  }

  #checkOpen(): void {
    if (this.#isOver) throw new QuorateError('INVALID_ARGUMENT', 'this transaction has ended');
  }

  /**
   * Whether a read failed because the transaction's snapshot revision was compacted. `transact` then runs the function
   * again.
   */
  get isCompacted(): boolean {
    return this.#isCompacted;
  }

  /** Internal: the keys that the function has read and written. */
  get keys(): AttemptKeys {
    const { prefixText } = this.#view;
    const stored = (names: Iterable<string>): ReadonlySet<string> =>
      new Set(Array.from(names, (name) => prefixText + name));
    return { reads: stored(this.#read.keys()), writes: stored(this.#writes.keys()) };
  }

  /**
   * Ends the transaction and returns the comparisons and writes to commit. Returns null for a read-only transaction,
   * which needs no commit because all its reads saw the same revision.
   */
  end(): BufferedTxn | null {
    this.#isOver = true;
    if (this.#writes.size === 0) return null;
    return {
      when: [...this.#read].map(([key, modRevision]) => ({ key, modRevision })),
      do: [...this.#writes].map(([key, write]) => toTxnStep(key, write)),
    };
  }
}

/** Only the last write of a key is sent, so a put that keeps a lease or a time must take it from the write before. */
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

function toTxnStep(key: string, write: BufferedWrite): BufferedTxn['do'][number] {
  switch (write.type) {
    case 'put':
      return { put: key, value: write.value, ...write.options };
    case 'delete':
      return { delete: key };
    case 'increment':
      return { increment: key, by: write.by, ttlMs: write.ttlMs };
  }
}

function setAndIncrementError(key: Key): QuorateError {
  const shown = typeof key === 'string' ? key : keyText(key);
  return new QuorateError('INVALID_ARGUMENT', `"${shown}" is both set and incremented in one transaction`);
}
