/** Packs the puts and deletes of an import into transactions, and sends them in order. */

import { isObject } from '../../base/is-object.ts';
import { errorCodeOf } from '../../base/thrown.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Entry } from '../arguments/entry.ts';
import { type LockNames, toFenceField } from '../arguments/fence.ts';
import type { CallOptions, FenceOptions, PutOptions, ScanOptions } from '../arguments/options.ts';
import type { Range } from '../arguments/ranges.ts';
import type { NestedStep, TxnStep, TxnStepResult, TxnSuccess } from '../keyspace/txn-types.ts';
import { MAX_BATCH_ITEMS } from '../requests/batched-reads.ts';
import { toPartialChangeError } from '../requests/responses.ts';

/** The methods of a keyspace without a codec that an import needs. */
export interface RawKeys {
  getMany(keys: readonly string[], options: CallOptions): Promise<readonly (Entry | undefined)[]>;
  scan(range: Range, options: ScanOptions): AsyncIterable<Entry>;
  put(key: string, value: Uint8Array, options: PutOptions): Promise<{ readonly revision: number }>;
  txn(txn: { readonly do: readonly NestedStep[] }, options: CallOptions): Promise<TxnSuccess>;
}

/** A put, or a delete if it has no value. */
export interface ImportStep {
  readonly key: string;
  /** In bytes, with the prefix of the namespace. */
  readonly keyLength: number;
  readonly value?: Uint8Array;
  readonly ttlMs?: number | undefined;
  /** If this does not hold, the transaction continues without the step. */
  readonly when?: { readonly operator: '=' | '!=' } & (
    | { readonly modRevision: number }
    | { readonly lease: 0n }
  );
}

export interface PutStep extends ImportStep {
  readonly value: Uint8Array;
}

interface Size {
  readonly steps: number;
  readonly bytes: number;
}

/**
 * A nested transaction gets what its parent leaves of `maxTxnOps`. So the lowest setting allows 64 groups of 63
 * steps, each of which may be a nested transaction with one comparison and one write.
 */
const GROUP_STEPS = MAX_BATCH_ITEMS / 2 - 1;
const MAX_ATOMIC_STEPS = (MAX_BATCH_ITEMS / 2) * GROUP_STEPS;
/** Other writes wait while a transaction runs, so an import that needs several makes them smaller. */
const BATCH: Size = { steps: 8 * GROUP_STEPS, bytes: 256 * 1024 };
/** Upper bounds of the bytes that a write, a comparison or a fence, and a request need besides keys and values. */
const WRITE_BYTES = 32;
const CONDITION_BYTES = 40;
const REQUEST_BYTES = 96;

export class ImportWriter {
  readonly #keys: RawKeys;
  readonly #maxRequestBytes: () => number;
  readonly #limits: CallOptions;
  readonly #fence: FenceOptions;
  readonly #fenceBytes: number;
  /** The keys whose condition did not hold. */
  readonly #rejected = new Set<string>();
  #revision = 0;

  constructor(
    target: { readonly keys: RawKeys; readonly view: LockNames; readonly maxRequestBytes: () => number },
    options: CallOptions & FenceOptions,
  ) {
    const { fence } = toFenceField(options, target.view);
    this.#keys = target.keys;
    this.#maxRequestBytes = target.maxRequestBytes;
    this.#limits = { timeoutMs: options.timeoutMs, signal: options.signal };
    this.#fence = fence === undefined ? {} : { fence };
    this.#fenceBytes = fence === undefined ? 0 : fence.waitQueue.length + CONDITION_BYTES;
  }

  /** Returns an upper bound of the size of a step in a transaction. */
  bytesOf({ keyLength, value, when }: ImportStep): number {
    const conditionBytes = when === undefined ? 0 : keyLength + CONDITION_BYTES;
    return keyLength + (value?.length ?? 0) + WRITE_BYTES + conditionBytes + this.#fenceBytes;
  }

  /** Whether one request can hold steps of this size. Any single step fits, if need be as a plain put. */
  fits({ steps, bytes }: Size): boolean {
    return steps <= 1 || (steps <= MAX_ATOMIC_STEPS && bytes + REQUEST_BYTES <= this.#maxRequestBytes());
  }

  /** Sends all steps, and passes the number of those that are done to `onBatch` after each transaction. */
  async write(
    steps: AsyncIterable<ImportStep>,
    atomic: boolean,
    onBatch: (done: number) => void,
  ): Promise<{ readonly rejected: ReadonlySet<string>; readonly revision: number }> {
    let done = 0;
    try {
      for await (const batch of atomic ? [await Array.fromAsync(steps)] : this.#toBatches(steps)) {
        await this.#send(batch);
        done += batch.length;
        onBatch(done);
      }
    } catch (error) {
      if (done === 0 || !QuorateError.is(error)) throw error;
      throw toPartialChangeError(error, error.message);
    }
    return { rejected: this.#rejected, revision: this.#revision };
  }

  async *#toBatches(steps: AsyncIterable<ImportStep>): AsyncGenerator<readonly ImportStep[]> {
    let batch: ImportStep[] = [];
    let bytes = 0;
    for await (const step of steps) {
      const next = { steps: batch.length + 1, bytes: bytes + this.bytesOf(step) };
      if (batch.length > 0 && (next.steps > BATCH.steps || next.bytes > BATCH.bytes || !this.fits(next))) {
        yield batch;
        batch = [];
        bytes = 0;
      }
      batch.push(step);
      bytes += this.bytesOf(step);
    }
    yield batch;
  }

  async #send(batch: readonly ImportStep[]): Promise<void> {
    const [first] = batch;
    if (first?.value !== undefined && this.bytesOf(first) + REQUEST_BYTES > this.#maxRequestBytes()) {
      return await this.#put(first, first.value);
    }
    const groups = Array.from({ length: Math.ceil(batch.length / GROUP_STEPS) }, (_, at) => ({
      txn: { do: batch.slice(at * GROUP_STEPS, (at + 1) * GROUP_STEPS).map((step) => this.#toTxnStep(step)) },
    }));
    const { results, revision } = await this.#keys.txn({ do: groups }, this.#limits);
    this.#revision = revision;
    const outcomes = results.flatMap((group) => (isTxnResult(group) ? group.results : []));
    for (const [at, { key }] of batch.entries()) {
      const outcome = outcomes[at];
      if (isTxnResult(outcome) && !outcome.succeeded) this.#rejected.add(key);
    }
  }

  /** A put of the largest size does not fit into a transaction. */
  async #put({ key, ttlMs, when }: ImportStep, value: Uint8Array): Promise<void> {
    const options = {
      ...this.#limits,
      ...this.#fence,
      ttlMs,
      ifAbsent: when !== undefined && 'modRevision' in when,
    };
    try {
      this.#revision = (await this.#keys.put(key, value, options)).revision;
    } catch (error) {
      if (errorCodeOf(error) !== 'CONFLICT') throw error;
      this.#rejected.add(key);
    }
  }

  #toTxnStep({ key, value, ttlMs, when }: ImportStep): TxnStep {
    const write = { ...(value === undefined ? { delete: key } : { put: key, value, ttlMs }), ...this.#fence };
    return when === undefined ? write : { txn: { when: [{ key, ...when }], do: [write] } };
  }
}

function isTxnResult(result: unknown): result is Extract<TxnStepResult, { succeeded: boolean }> {
  return isObject(result) && 'succeeded' in result;
}
