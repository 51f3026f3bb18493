/**
 * Implements `importKeys`. It reads its entries twice, so that it holds all keys in memory, but only the values
 * of one transaction: first to check them and compare them with the store, and then to write.
 */

import { isObject } from '../../base/is-object.ts';
import { errorCodeOf } from '../../base/thrown.ts';
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import {
  checkBoolean,
  checkFunction,
  checkKeyTtl,
  checkNoUnknownFields,
} from '../arguments/checked-options.ts';
import { FINAL_SEPARATOR } from '../arguments/delete-ranges.ts';
import type { Entry } from '../arguments/entry.ts';
import { isInternalKey } from '../arguments/internal-keys.ts';
import { compareKeys, type Key } from '../arguments/keys.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';
import type { CallOptions, FenceOptions } from '../arguments/options.ts';
import type { Value } from '../arguments/values.ts';
import { MAX_BATCH_ITEMS, readInBatches } from '../requests/batched-reads.ts';
import { type ImportStep, ImportWriter, type PutStep, type RawKeys } from './import-writer.ts';

/** A key to import. */
export interface ImportEntry<In = Value> {
  /** The key, relative to the namespace. */
  readonly key: Key;
  /** The value to write. */
  readonly value: In;
  /**
   * The TTL in milliseconds, which starts when the key is written.
   *
   * @defaultValue the key does not expire
   */
  readonly ttlMs?: number | undefined;
}

/**
 * The keys to import. For more values than fit into memory, pass a function. It is called up to twice, and must
 * yield the same entries each time.
 */
export type ImportEntries<In = Value> =
  Iterable<ImportEntry<In>> | (() => Iterable<ImportEntry<In>> | AsyncIterable<ImportEntry<In>>);

/** Options of `importKeys`. `timeoutMs` applies to each request. */
export interface ImportOptions extends CallOptions, FenceOptions {
  /**
   * Also deletes the other keys of the namespace, which must end with a separator such as `/`. Internal keys,
   * keys with a lease or TTL, and keys that change during the call are kept.
   *
   * @defaultValue `false`
   */
  readonly prune?: boolean | undefined;
  /**
   * Allows `prune` without any entries.
   *
   * @defaultValue `false`
   */
  readonly allowEmpty?: boolean | undefined;
  /**
   * Skips the keys that exist.
   *
   * @defaultValue `false`
   */
  readonly ifAbsent?: boolean | undefined;
  /**
   * Only returns what would change.
   *
   * @defaultValue `false`
   */
  readonly dryRun?: boolean | undefined;
  /**
   * Called after each batch of keys, and once before the first write.
   *
   * @defaultValue none
   */
  readonly onProgress?: ((progress: ImportProgress) => void) | undefined;
}

/** How far an import is. */
export type ImportProgress =
  | {
      /** The entries are compared with the store, or `prune` scans the namespace. Nothing is written yet. */
      readonly phase: 'compare' | 'scan';
      /** The number of keys that this phase has read. */
      readonly done: number;
    }
  | {
      /** All entries are valid. */
      readonly phase: 'write';
      /** The number of puts and deletes that have been committed. */
      readonly done: number;
      /** The number of all puts and deletes. */
      readonly total: number;
      /** Whether they fit into one transaction. */
      readonly atomic: boolean;
      /** The revision at the start of the call, to which an undo would return. */
      readonly startRevision: number;
    };

/** The result of `importKeys`. Keys are relative to the namespace. */
export interface ImportResult {
  /** The keys that did not exist. */
  readonly added: readonly string[];
  /** The keys that got another value or lifetime. For a user who may not read them, all keys. */
  readonly changed: readonly string[];
  /** The keys that `prune` deleted. */
  readonly deleted: readonly string[];
  /** The number of keys that already had their value, and were not written again. */
  readonly unchanged: number;
  /** The number of entries that were left out: by `ifAbsent`, or because a TTL would have replaced a lease. */
  readonly skipped: number;
  /** The number of keys that `prune` kept, because they have a lease or TTL, or changed during the call. */
  readonly kept: number;
  /** Whether the changes fit into one transaction. */
  readonly atomic: boolean;
  /** The revision of the last write; without one, the revision at the start of the call. */
  readonly revision: number;
}

/** Where an import writes. */
export interface ImportTarget<In> {
  readonly keys: RawKeys;
  readonly view: KeyspaceView<In, unknown>;
  /** Known once the client has sent a request. */
  readonly maxRequestBytes: () => number;
}

/**
 * Marks an entry whose key is neither written, pruned nor counted. It is for `quorate import`, and the package
 * does not export it.
 */
export const LEAVE_KEY: unique symbol = Symbol('leave key');
export type MarkedEntry = ImportEntry & { readonly [LEAVE_KEY]?: true };

/** What an entry does to the store. A number is the `modRevision` of a key that is unchanged. */
type Effect = 'add' | 'change' | 'skip' | 'leave' | number;

export class KeyImport<In> {
  readonly #keys: RawKeys;
  readonly #view: KeyspaceView<In, unknown>;
  readonly #entries: () => Iterable<ImportEntry<In>> | AsyncIterable<ImportEntry<In>>;
  readonly #options: ImportOptions;
  readonly #limits: CallOptions;
  readonly #writer: ImportWriter;
  readonly #effects = new Map<string, Effect>();
  readonly #deletes: ImportStep[] = [];
  /** The size of the puts and deletes, and that of the steps for the unchanged keys. */
  readonly #sizes = { changes: { steps: 0, bytes: 0 }, guards: { steps: 0, bytes: 0 } };
  #kept = 0;
  #mayRead = true;

  constructor(target: ImportTarget<In>, entries: ImportEntries<In>, options: ImportOptions) {
    for (const name of ['prune', 'allowEmpty', 'ifAbsent', 'dryRun'] as const) {
      checkBoolean(name, options[name], false);
    }
    if (options.onProgress !== undefined) checkFunction('onProgress', options.onProgress);
    if (options.prune === true && !FINAL_SEPARATOR.test(target.view.prefixText)) {
      throw invalidArgumentError(
        'prune requires a namespace that ends with a separator, such as db.namespace("config/")',
      );
    }
    this.#keys = target.keys;
    this.#view = target.view;
    this.#entries = toRepeatable(entries);
    this.#options = options;
    this.#limits = { timeoutMs: options.timeoutMs, signal: options.signal };
    this.#writer = new ImportWriter(target, options);
  }

  async run(): Promise<ImportResult> {
    const { prune = false, allowEmpty = false, dryRun = false, onProgress } = this.#options;
    // The client learns the limits of the nodes with its first request.
    const { revision } = await this.#keys.txn({ do: [] }, this.#limits);
    await this.#compareEntries();
    if (prune && !allowEmpty && this.#effects.size === 0) {
      throw invalidArgumentError(
        'prune without entries would delete every key of the namespace',
        'if that is intended, pass allowEmpty: true',
      );
    }
    if (prune) await this.#findDeletes();
    const total = this.#sizes.changes.steps;
    const atomic = this.#writer.fits(this.#sizes.changes);
    if (dryRun || total === 0) return this.#toResult(new Set(), { atomic, revision });
    const report = (done: number): void =>
      onProgress?.({ phase: 'write', done, total, atomic, startRevision: revision });
    report(0);
    const written = await this.#writer.write(this.#steps(), atomic, (done) => report(Math.min(done, total)));
    return this.#toResult(written.rejected, { atomic, revision: written.revision });
  }

  async #compareEntries(): Promise<void> {
    let batch: PutStep[] = [];
    let bytes = 0;
    for await (const entry of this.#entries()) {
      const put = this.#toPut(entry);
      if (this.#effects.has(put.key)) {
        throw new QuorateError(
          'DUPLICATE_KEY',
          `the key ${JSON.stringify(this.#view.prefixText + put.key)} appears twice`,
        );
      }
      this.#effects.set(put.key, LEAVE_KEY in entry ? 'leave' : 'change');
      if (LEAVE_KEY in entry) continue;
      bytes += this.#writer.bytesOf(put);
      if (this.#writer.fits({ steps: batch.push(put), bytes }) && batch.length < MAX_BATCH_ITEMS) continue;
      await this.#compare(batch);
      batch = [];
      bytes = 0;
    }
    if (batch.length > 0) await this.#compare(batch);
  }

  async #compare(batch: readonly PutStep[]): Promise<void> {
    const stored = await this.#read(batch.map(({ key }) => key));
    for (const [at, put] of batch.entries()) {
      const effect = stored === null ? 'change' : effectOf(put, stored[at], this.#options);
      this.#effects.set(put.key, effect);
      if (effect === 'skip') continue;
      this.#count(typeof effect === 'number' ? 'guards' : 'changes', this.#withCondition(put, effect));
    }
    this.#options.onProgress?.({ phase: 'compare', done: this.#effects.size });
  }

  /** Returns null if the user may only write, which is enough for an import that overwrites every key. */
  async #read(keys: readonly string[]): Promise<readonly (Entry | undefined)[] | null> {
    if (!this.#mayRead) return null;
    try {
      return await Array.fromAsync(readInBatches(keys, (some) => this.#keys.getMany(some, this.#limits)));
    } catch (error) {
      const { prune, ifAbsent, dryRun } = this.#options;
      if (errorCodeOf(error) !== 'PERMISSION_DENIED' || [prune, ifAbsent, dryRun].includes(true)) throw error;
      this.#mayRead = false;
      return null;
    }
  }

  async #findDeletes(): Promise<void> {
    const stored = this.#keys.scan({ prefix: '' }, { ...this.#limits, keysOnly: true });
    let done = 0;
    for await (const { key, lease, remainingMs, modRevision } of stored) {
      done += 1;
      if (done % MAX_BATCH_ITEMS === 0) this.#options.onProgress?.({ phase: 'scan', done });
      if (this.#effects.has(key)) continue;
      const fullKey = this.#view.key(key);
      if (isInternalKey(fullKey)) continue;
      if (lease !== 0n || remainingMs !== undefined) {
        this.#kept += 1;
        continue;
      }
      const step = { key, keyLength: fullKey.length, when: { operator: '=', modRevision } } as const;
      this.#deletes.push(step);
      this.#count('changes', step);
    }
  }

  /** Yields the puts, and then the deletes. */
  async *#steps(): AsyncGenerator<ImportStep> {
    const { changes, guards } = this.#sizes;
    const hasPuts = changes.steps > this.#deletes.length;
    // Another client may have written an unchanged key since the comparison. If there is room, the transaction
    // then writes that key too, so that every key of the import gets its value in the same revision.
    const hasGuards = this.#writer.fits({
      steps: changes.steps + guards.steps,
      bytes: changes.bytes + guards.bytes,
    });
    // A full store accepts a transaction only if it has nothing but deletes.
    if (hasPuts) {
      const expected = this.#effects.entries();
      for await (const entry of this.#entries()) {
        const put = this.#toPut(entry);
        const [key, effect = 'skip'] = expected.next().value ?? [];
        if (key !== put.key) throw inputChangedError();
        if (effect === 'skip' || effect === 'leave' || (typeof effect === 'number' && !hasGuards)) continue;
        yield this.#withCondition(put, effect);
      }
      if (expected.next().done !== true) throw inputChangedError();
    }
    yield* this.#deletes;
  }

  #toPut(entry: ImportEntry<In>): PutStep {
    checkNoUnknownFields('an entry', entry, ['key', 'value', 'ttlMs']);
    const fullKey = this.#view.key(entry.key);
    return {
      key: this.#view.nameOf(fullKey),
      keyLength: fullKey.length,
      // The source of the entries may reuse its buffer.
      value: new Uint8Array(this.#view.value(entry.value)),
      ttlMs: entry.ttlMs === undefined ? undefined : checkKeyTtl(entry.ttlMs),
    };
  }

  #withCondition(put: PutStep, effect: Effect): PutStep {
    if (typeof effect === 'number') return { ...put, when: { operator: '!=', modRevision: effect } };
    if (this.#options.ifAbsent === true) return { ...put, when: { operator: '=', modRevision: 0 } };
    // The key may have got a lease since the comparison.
    return put.ttlMs !== undefined && this.#mayRead ? { ...put, when: { operator: '=', lease: 0n } } : put;
  }

  #count(kind: 'changes' | 'guards', step: ImportStep): void {
    this.#sizes[kind].steps += 1;
    this.#sizes[kind].bytes += this.#writer.bytesOf(step);
  }

  /** `rejected` has the keys whose condition did not hold. */
  #toResult(rejected: ReadonlySet<string>, facts: Pick<ImportResult, 'atomic' | 'revision'>): ImportResult {
    const added: string[] = [];
    const changed: string[] = [];
    const counts = { unchanged: 0, skipped: 0 };
    for (const [key, effect] of this.#effects) {
      if (effect === 'leave') continue;
      if (typeof effect === 'number') counts.unchanged += 1;
      else if (effect === 'skip' || rejected.has(key)) counts.skipped += 1;
      else (effect === 'add' ? added : changed).push(key);
    }
    const deleted = this.#deletes.map(({ key }) => key).filter((key) => !rejected.has(key));
    const kept = this.#kept + this.#deletes.length - deleted.length;
    return { added, changed, deleted, ...counts, kept, ...facts };
  }
}

function toRepeatable<In>(entries: ImportEntries<In>): Extract<ImportEntries<In>, () => unknown> {
  if (typeof entries === 'function') return entries;
  if (!isObject(entries) || !(Symbol.iterator in entries)) {
    throw invalidArgumentError(
      'importKeys requires an array of { key, value }, or a function that yields them',
    );
  }
  const list = Array.from(entries);
  return () => list;
}

function effectOf({ value, ttlMs }: PutStep, stored: Entry | undefined, { ifAbsent }: ImportOptions): Effect {
  if (stored === undefined) return 'add';
  // An export turns a lease into a TTL. Writing that back would take the key away from its running owner.
  if (ifAbsent === true || (ttlMs !== undefined && stored.lease !== 0n)) return 'skip';
  const expires = ttlMs !== undefined || stored.remainingMs !== undefined || stored.lease !== 0n;
  return expires || compareKeys(value, stored.valueBytes) !== 0 ? 'change' : stored.modRevision;
}

function inputChangedError(): QuorateError {
  return invalidArgumentError('the input changed during the import');
}
