/**
 * The table of current records. It consists of a hash table for point lookups, a sorted key list for ranges,
 * packed rows with the records' content, and a running hash. Every change is first appended to history, which
 * is used to read past revisions and to roll back transactions.
 */
import { invariant } from '../../base/assert.ts';
import { type KeyLifetime, NO_LEASE } from '../../ops/records.ts';
import type { Bytes, KvRecord, Revision } from '../contract/operation-and-query-types.ts';
import type { WorkMeter } from '../cost/meter.ts';
import type { Hash128 } from '../digest/murmur128.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { RecordHasher } from '../digest/state-hash.ts';
import type { EventNumber } from '../history/event-ring.ts';
import type { KeyHistory, Savepoint } from '../history/history.ts';
import { withDeadline } from '../rows/record-layout.ts';
import { RecordRows, type RowNumber } from '../rows/record-rows.ts';
import type { ValueBlocks, ValueReadMode } from '../rows/value-blocks.ts';
import { ValueDefragmenter } from '../rows/value-defragmenter.ts';
import type { DeadlineClocks } from '../tables/deadline-clocks.ts';
import { KeyDeadlines } from '../tables/key-deadlines.ts';
import { KeyHashTable } from '../tables/key-hash-table.ts';
import { ALL_KEYS, keyToLatin1, type TextRange } from '../tables/key-text.ts';
import { OrderedKeys } from '../tables/ordered-keys.ts';
import { KeyOrder } from './key-order.ts';

/** Stands for "no history event". Real events are numbered from 1. */
const NO_EVENT: EventNumber = 0;
const UNREAD_VALUE: Bytes = new Uint8Array(0);

/** The index of each lease's keys, which the record table keeps up to date. */
interface LeaseKeyIndex {
  attach(lease: bigint, text: string): void;
  detach(lease: bigint, text: string): void;
}

interface RecordTableOptions {
  readonly meter: WorkMeter;
  readonly history: KeyHistory;
  readonly leases: LeaseKeyIndex;
  readonly clocks: DeadlineClocks;
  readonly values: ValueBlocks;
  /** The secret seed of the hash table of keys (see `MemoryOptions`). */
  readonly keySeed: number;
}

export class RecordTable {
  /** Digest of all records, updated with every change. */
  readonly digest = new SetDigest();
  readonly #history: KeyHistory;
  readonly #leases: LeaseKeyIndex;
  readonly #rowOf: KeyHashTable;
  readonly #order: KeyOrder;
  readonly order: Pick<KeyOrder, 'isSorted' | 'defer' | 'sortIncrementally'>;
  readonly #meter: WorkMeter;
  readonly #deadlines: KeyDeadlines;
  /**
   * The keys that expire. Each record has its own deadline, so this is only an index, and not part of the
   * digest.
   */
  readonly expiring: Omit<KeyDeadlines, 'move'>;
  readonly #rows: RecordRows;
  readonly #hasher = new RecordHasher();
  /**
   * Defragments value storage: moves the values of current records and of history out of mostly empty blocks.
   */
  readonly defragmenter: ValueDefragmenter;
  /** Number of keys that `removeKeys` has scheduled for deletion but not deleted yet. */
  #pendingDeletes = 0;
  #bytes = 0;

  constructor({ meter, history, leases, clocks, values, keySeed }: RecordTableOptions) {
    const rows = new RecordRows(values);
    this.#meter = meter;
    this.#order = new KeyOrder(meter, rows);
    this.order = this.#order;
    this.#deadlines = new KeyDeadlines(meter, clocks);
    this.expiring = this.#deadlines;
    this.#history = history;
    this.#leases = leases;
    this.#rows = rows;
    this.defragmenter = new ValueDefragmenter(values, [rows, history.events]);
    this.#rowOf = new KeyHashTable(meter, keySeed, (row) => rows.keyTextOf(row));
  }

  /** The total size of the current keys and values. */
  get bytes(): number {
    return this.#bytes;
  }

  get size(): number {
    return this.#order.size - this.#pendingDeletes;
  }

  find(text: string): RowNumber | undefined {
    return this.#rowOf.find(text);
  }

  /**
   * Returns the row of a key that is known to exist, for example from a scan. Throws if the key is absent.
   */
  rowOf(text: string): RowNumber {
    const row = this.#rowOf.find(text);
    invariant(row !== undefined, 'every key in the ordered key set must have a record');
    return row;
  }

  /**
   * Returns the record for a single-key read. If the value is on disk, it may be moved back into memory.
   * Scans use `read` instead, which never moves a value.
   */
  get(row: RowNumber, key: Bytes, wanted: ValueReadMode): KvRecord {
    return wanted === 'value'
      ? this.#rows.read(row, key, this.#counted(row, this.#rows.readValueAndMaybeCache(row)))
      : this.read(row, key, wanted);
  }

  read(row: RowNumber, key: Bytes, wanted: ValueReadMode = 'value'): KvRecord {
    return this.#rows.read(row, key, this.#counted(row, this.#rows.value(row, wanted)));
  }

  value(row: RowNumber): Bytes {
    return this.#counted(row, this.#rows.value(row));
  }

  #counted(row: RowNumber, value: Bytes): Bytes {
    this.#meter.countRead(this.#rows.keyTextOf(row).length + value.length);
    return value;
  }

  lease(row: RowNumber): bigint {
    return this.#rows.lease(row);
  }

  deadlineMs(row: RowNumber): number | undefined {
    return this.#rows.deadlineMs(row);
  }

  createRevision(row: RowNumber): Revision {
    return this.#rows.createRevision(row);
  }

  valueBytes(row: RowNumber): number {
    return this.#rows.valueBytes(row);
  }

  count(range: TextRange): number {
    return this.#order.sorted.count(range);
  }

  /**
   * Iterates over the keys of the range in order. No record may be created or deleted during the iteration.
   */
  eachKey(range: TextRange): Iterable<string> {
    return this.#order.sorted.each(range);
  }

  /** Yields all keys in the order of their rows. No record may be created or deleted during the iteration. */
  keyPages(): Iterable<readonly string[]> {
    return this.#rows.keyPages();
  }

  /** Returns at most `max` keys, from the start of the range or, reversed, from its end. */
  keys(range: TextRange, reverse: boolean, max: number): string[] {
    return reverse ? this.#order.sorted.keysReversed(range, max) : this.#order.sorted.keys(range, max);
  }

  /** Returns at most `max` keys of the range in order, after skipping its first `offset` keys. */
  keysFrom(range: TextRange, offset: number, max: number): string[] {
    return this.#order.sorted.keys(range, max, offset);
  }

  /**
   * Returns the number of the key's latest history event, or 0 if there is none. The event may already have
   * been freed.
   */
  lastEvent(text: string): EventNumber {
    const row = this.#rowOf.find(text);
    return row === undefined ? this.#history.deletionEventOf(text) : this.#rows.lastEvent(row);
  }

  /**
   * Returns the number of the key's last history event before the event numbered `boundary`. If history has
   * no such event, the result is 0 or the number of a freed event; both are below `events.front`.
   */
  lastEventBefore(boundary: EventNumber, text: string): EventNumber {
    const last = this.lastEvent(text);
    const { events } = this.#history;
    return last < boundary ? last : events.previous(events.earliestKeyEventFrom(last, boundary));
  }

  /**
   * Returns the key's record as it was just before the history event numbered `boundary`; null if it did not
   * exist.
   */
  readBeforeEvent(boundary: EventNumber, text: string, key: Bytes, wanted?: ValueReadMode): KvRecord | null {
    const row = this.#rowOf.find(text);
    const last = row === undefined ? this.#history.deletionEventOf(text) : this.#rows.lastEvent(row);
    const { events } = this.#history;
    if (last < boundary && row !== undefined) return this.read(row, key, wanted);
    const record =
      last < boundary ? null : events.recordBefore(events.earliestKeyEventFrom(last, boundary), key, wanted);
    this.#meter.countRead(text.length + (record?.value.length ?? 0));
    return record;
  }

  /**
   * Creates or overwrites the key's record. `row` must be the result of `find(text)`, and must exist for
   * `keep`.
   */
  put(
    text: string,
    row: RowNumber | undefined,
    key: Bytes,
    value: Bytes | 'keep',
    revision: Revision,
    { lease, deadlineMs }: KeyLifetime,
  ): void {
    const modRevision = revision;
    if (row === undefined) {
      invariant(value !== 'keep', 'cannot preserve value: key not found');
      const created = { key, value, createRevision: revision, modRevision, version: 1, lease };
      this.#insert(text, withDeadline(created, deadlineMs), revision);
      return;
    }
    const createRevision = this.#rows.createRevision(row);
    const version = this.#rows.version(row) + 1;
    const bytes = value === 'keep' ? UNREAD_VALUE : value;
    const changed = withDeadline(
      { key, value: bytes, createRevision, modRevision, version, lease },
      deadlineMs,
    );
    if (value === 'keep') this.#replaceKeepingValue(row, changed, revision);
    else this.#replace(row, changed, revision);
  }

  /**
   * Creates or overwrites a record with the given revisions and version. Its history event gets `revision`.
   */
  import(record: KvRecord, revision: Revision): void {
    const text = keyToLatin1(record.key);
    const row = this.find(text);
    if (row === undefined) this.#insert(text, record, revision);
    else this.#replace(row, record, revision);
  }

  #replace(row: RowNumber, record: KvRecord, revision: Revision): void {
    const hash = this.#hasher.hash(record);
    const event = this.#history.events.appendReplacement(this.#rows, row, revision, hash);
    this.#reindex(row, record, hash);
    this.#bytes += record.value.length - this.#rows.valueBytes(row);
    this.#rows.write(row, record, hash, event);
  }

  /** Neither reads nor stores the value, so the cost does not depend on its size. */
  #replaceKeepingValue(row: RowNumber, record: KvRecord, revision: Revision): void {
    const before = this.#rows.read(row, record.key, UNREAD_VALUE);
    const hash = this.#hasher.rehash(this.#rows.hash(row), before, record);
    const event = this.#history.events.appendKeepingValue(this.#rows, row, revision, hash);
    this.#reindex(row, record, hash);
    this.#rows.writeKeepingValue(row, record, hash, event);
  }

  /**
   * Updates the digest, the leases and the deadlines for the record that is about to replace the one in
   * `row`.
   */
  #reindex(row: RowNumber, record: KvRecord, hash: Hash128): void {
    const text = this.#rows.keyTextOf(row);
    this.digest.subtract(this.#rows.hash(row));
    this.digest.add(hash);
    this.#moveKeyBetweenLeases(text, this.#rows.lease(row), record.lease);
    this.#deadlines.move(text, this.#rows.deadlineMs(row), record.deadlineMs);
  }

  #moveKeyBetweenLeases(text: string, from: bigint, to: bigint): void {
    if (from === to) return;
    this.#leases.detach(from, text);
    this.#leases.attach(to, text);
  }

  #insert(text: string, record: KvRecord, revision: Revision): void {
    const hash = this.#hasher.hash(record);
    const previous = this.#history.takeTombstone(text);
    const event = this.#history.events.appendCreation(text, revision, previous, hash);
    this.#storeNewRecord(text, record, hash, event);
  }

  /** Adds a record from a snapshot without a history event. The snapshot's events are replayed afterwards. */
  restore(record: KvRecord): void {
    const text = keyToLatin1(record.key);
    invariant(this.find(text) === undefined, 'a snapshot must have at most one record for each key');
    this.#storeNewRecord(text, record, this.#hasher.hash(record), NO_EVENT);
  }

  #storeNewRecord(text: string, record: KvRecord, hash: Hash128, lastEvent: EventNumber): void {
    this.digest.add(hash);
    this.#leases.attach(record.lease, text);
    this.#deadlines.move(text, undefined, record.deadlineMs);
    this.#bytes += text.length + record.value.length;
    this.#rows.write(this.#allocateAndIndexRow(text), record, hash, lastEvent);
  }

  #allocateAndIndexRow(text: string): RowNumber {
    const row = this.#rows.allocate(text);
    this.#rowOf.add(text, row);
    this.#order.insert(text);
    return row;
  }

  remove(text: string, row: RowNumber, revision: Revision): void {
    this.#order.remove(text);
    this.#deleteRowWithHistory(text, row, revision);
  }

  /**
   * Returns an iterator that deletes the keys in key order, one per step. All the keys must exist. The
   * table's `size` drops by the number of keys immediately, even before the iterator runs.
   */
  removeKeys(texts: readonly string[], revision: Revision): Iterable<unknown> {
    this.#pendingDeletes += texts.length;
    return this.#removeKeysInSteps(texts, revision);
  }

  *#removeKeysInSteps(texts: readonly string[], revision: Revision): Generator<void> {
    const ordered = new OrderedKeys(this.#meter);
    for (const text of texts) {
      ordered.insert(text);
      yield;
    }
    for (const text of ordered.each(ALL_KEYS)) {
      this.remove(text, this.rowOf(text), revision);
      this.#pendingDeletes -= 1;
      yield;
    }
  }

  /**
   * Starts deleting all records in the range. Returns their count, and an iterator, `work`, that the caller
   * must run to completion. Each step of `work` deletes one record, in key order.
   */
  removeRange(
    range: TextRange,
    revision: Revision,
  ): { readonly count: number; readonly work: Iterable<unknown> } {
    const count = this.#order.sorted.count(range);
    return { count, work: this.#removeChunksInSteps(this.#order.sorted.removeRange(range), revision) };
  }

  *#removeChunksInSteps(chunks: readonly (readonly string[])[], revision: Revision): Generator<void> {
    for (const texts of chunks) {
      for (const text of texts) {
        this.#deleteRowWithHistory(text, this.rowOf(text), revision);
        yield;
      }
    }
  }

  #deleteRowWithHistory(text: string, row: RowNumber, revision: Revision): void {
    const hash = this.#hasher.hashRemoval(this.#rows.hash(row), revision);
    const event = this.#history.events.appendReplacement(this.#rows, row, revision, hash);
    this.#history.addTombstone(event);
    this.#releaseRow(text, row);
  }

  #releaseRow(text: string, row: RowNumber): void {
    this.#rowOf.delete(text);
    this.#leases.detach(this.#rows.lease(row), text);
    this.#deadlines.move(text, this.#rows.deadlineMs(row), undefined);
    this.digest.subtract(this.#rows.hash(row));
    this.#bytes -= text.length + this.#rows.valueBytes(row);
    this.#rows.release(row);
  }

  /** Rolls back all changes made since the savepoint, newest first. Yields after each undone change. */
  *rollBack({ next, total }: Savepoint): Generator<void> {
    const { events } = this.#history;
    while (events.next > next) {
      this.#undoEvent(events.next - 1);
      events.removeLast();
      yield;
    }
    events.total.set(total);
  }

  #undoEvent(event: EventNumber): void {
    const { events } = this.#history;
    const text = events.keyTextOf(event);
    const previous = events.previous(event);
    const row = this.#rowOf.find(text);
    if (events.isCreation(event)) {
      const created = this.rowOf(text);
      this.#order.remove(text);
      this.#rows.releaseValue(created);
      this.#releaseRow(text, created);
      if (previous !== 0) this.#history.addTombstone(previous);
      return;
    }
    const lease = row === undefined ? NO_LEASE : this.#rows.lease(row);
    const deadlineMs = row === undefined ? undefined : this.#rows.deadlineMs(row);
    if (row === undefined) {
      this.#history.takeTombstone(text);
    } else {
      this.digest.subtract(this.#rows.hash(row));
      this.#bytes -= text.length + this.#rows.valueBytes(row);
      this.#rows.releaseValue(row);
    }
    const restored = row ?? this.#allocateAndIndexRow(text);
    events.restorePreviousRecord(this.#rows, restored);
    this.#bytes += text.length + this.#rows.valueBytes(restored);
    this.digest.add(this.#rows.hash(restored));
    this.#moveKeyBetweenLeases(text, lease, this.#rows.lease(restored));
    this.#deadlines.move(text, deadlineMs, this.#rows.deadlineMs(restored));
  }
}
