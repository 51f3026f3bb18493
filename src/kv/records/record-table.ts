/**
 * The table of current records. It consists of a hash table for point lookups, a sorted key list for ranges, packed
 * rows with the records' content, and a running hash. Every change is first appended to history, which is used to read
 * past revisions and to roll back transactions.
 */
import { invariant } from '../contract/assert.ts';
import type { EventNumber } from '../history/event-ring.ts';
import type { History, Savepoint } from '../history/history.ts';
import { KeyDirectory } from '../tables/key-directory.ts';
import { keyText, type TextRange } from '../tables/key-text.ts';
import { NO_LEASE } from '../../ops/records.ts';
import type { Lanes } from '../digest/murmur128.ts';
import type { Bytes, KvRecord, Revision } from '../contract/operation.ts';
import { OrderedKeys } from '../tables/ordered-keys.ts';
import { RecordRows, type Row } from '../rows/record-rows.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { RecordHasher } from '../digest/state-hash.ts';
import type { ValueBlocks, ValueWanted } from '../rows/value-blocks.ts';
import { ValuePacking } from '../rows/value-packing.ts';

/** Stands for "no history event". Real events are numbered from 1. */
const NO_EVENT: EventNumber = 0;
const SORTED_AT_ONCE = 16;

/** The index of each lease's keys, which the record table keeps up to date. */
interface LeasedKeys {
  attach(lease: bigint, text: string): void;
  detach(lease: bigint, text: string): void;
}

interface RecordTableParts {
  readonly history: History;
  readonly leases: LeasedKeys;
  readonly values: ValueBlocks;
  /** The secret seed of the hash table of keys (see `StateMemory`). */
  readonly keySeed: number;
}

export class RecordTable {
  /** Digest of all records, updated with every change. */
  readonly digest = new SetDigest();
  readonly #history: History;
  readonly #leases: LeasedKeys;
  readonly #rowOf: KeyDirectory;
  readonly #order = new OrderedKeys();
  readonly #rows: RecordRows;
  readonly #hasher = new RecordHasher();
  /** Defragments value storage: moves the values of current records and of history out of mostly empty blocks. */
  readonly packing: ValuePacking;
  /** Number of keys that `removeKeys` has scheduled for deletion but not deleted yet. */
  #leaving = 0;

  constructor({ history, leases, values, keySeed }: RecordTableParts) {
    const rows = new RecordRows(values);
    this.#history = history;
    this.#leases = leases;
    this.#rows = rows;
    this.packing = new ValuePacking(values, [rows, history.events]);
    this.#rowOf = new KeyDirectory(keySeed, (row) => rows.text(row));
  }

  get size(): number {
    return this.#order.size - this.#leaving;
  }

  find(text: string): Row | undefined {
    return this.#rowOf.find(text);
  }

  /** Returns the row of a key that is known to exist, for example from a scan. Throws if the key is absent. */
  rowOf(text: string): Row {
    const row = this.#rowOf.find(text);
    invariant(row !== undefined, 'every ordered key has a record');
    return row;
  }

  /**
   * Returns the record for a single-key read. If the value is on disk, it may be moved back into memory. Scans use
   * `read` instead, which never moves a value.
   */
  get(row: Row, key: Bytes, wanted: ValueWanted): KvRecord {
    return wanted === 'value'
      ? this.#rows.read(row, key, this.#rows.recall(row))
      : this.read(row, key, wanted);
  }

  read(row: Row, key: Bytes, wanted: ValueWanted = 'value'): KvRecord {
    return this.#rows.read(row, key, this.#rows.value(row, wanted));
  }

  value(row: Row): Bytes {
    return this.#rows.value(row);
  }

  lease(row: Row): bigint {
    return this.#rows.lease(row);
  }

  createRevision(row: Row): Revision {
    return this.#rows.createRevision(row);
  }

  valueBytes(row: Row): number {
    return this.#rows.valueBytes(row);
  }

  count(range: TextRange): number {
    return this.#order.count(range);
  }

  /** Iterates over the keys of the range in order. No record may be created or deleted during the iteration. */
  eachKey(range: TextRange): Iterable<string> {
    return this.#order.each(range);
  }

  /** Returns at most `max` keys, from the start of the range or, reversed, from its end. */
  keys(range: TextRange, reverse: boolean, max: number): string[] {
    return reverse ? this.#order.keysReversed(range, max) : this.#order.keys(range, max);
  }

  /**
   * Returns the number of the key's latest history event, or 0 if there is none. The event may already have been freed.
   */
  lastEvent(text: string): EventNumber {
    const row = this.#rowOf.find(text);
    return row === undefined ? this.#history.goneAt(text) : this.#rows.lastEvent(row);
  }

  /**
   * Returns the number of the key's last history event before the event numbered `boundary`. If history has no such
   * event, the result is 0 or the number of a freed event; both are below `events.front`.
   */
  lastEventBefore(boundary: EventNumber, text: string): EventNumber {
    const last = this.lastEvent(text);
    const { events } = this.#history;
    return last < boundary ? last : events.previous(events.earliest(last, boundary));
  }

  /** Returns the key's record as it was just before the history event numbered `boundary`; null if it did not exist. */
  readBefore(boundary: EventNumber, text: string, key: Bytes, wanted?: ValueWanted): KvRecord | null {
    const row = this.#rowOf.find(text);
    const last = row === undefined ? this.#history.goneAt(text) : this.#rows.lastEvent(row);
    const { events } = this.#history;
    if (last >= boundary) return events.before(events.earliest(last, boundary), key, wanted);
    return row === undefined ? null : this.read(row, key, wanted);
  }

  /** Creates or overwrites the key's record. `row` must be the result of `find(text)`. */
  put(
    text: string,
    row: Row | undefined,
    key: Bytes,
    value: Bytes,
    revision: Revision,
    lease: bigint = NO_LEASE,
  ): void {
    const modRevision = revision;
    if (row === undefined) {
      this.#insert(text, { key, value, createRevision: revision, modRevision, version: 1, lease });
      return;
    }
    const createRevision = this.#rows.createRevision(row);
    const version = this.#rows.version(row) + 1;
    const record = { key, value, createRevision, modRevision, version, lease };
    const hash = this.#hasher.hash(record);
    this.digest.subtract(this.#rows.hash(row));
    this.digest.add(hash);
    const event = this.#history.events.replaced(this.#rows, row, revision, hash);
    this.#moveLease(text, this.#rows.lease(row), lease);
    this.#rows.write(row, record, hash, event);
  }

  #moveLease(text: string, from: bigint, to: bigint): void {
    if (from === to) return;
    this.#leases.detach(from, text);
    this.#leases.attach(to, text);
  }

  #insert(text: string, record: KvRecord): void {
    const hash = this.#hasher.hash(record);
    const previous = this.#history.takeGone(text);
    const event = this.#history.events.created(text, record.modRevision, previous, hash);
    this.#place(text, record, hash, event);
  }

  /** Adds a record from a snapshot without a history event. The snapshot's events are replayed afterwards. */
  restore(record: KvRecord): void {
    this.#place(keyText(record.key), record, this.#hasher.hash(record), NO_EVENT);
  }

  #place(text: string, record: KvRecord, hash: Lanes, lastEvent: EventNumber): void {
    this.digest.add(hash);
    this.#leases.attach(record.lease, text);
    this.#rows.write(this.#allocate(text), record, hash, lastEvent);
  }

  #allocate(text: string): Row {
    const row = this.#rows.allocate(text);
    this.#rowOf.add(text, row);
    this.#order.insert(text);
    return row;
  }

  remove(text: string, row: Row, revision: Revision): void {
    this.#order.remove(text);
    this.#removed(text, row, revision);
  }

  /**
   * Returns an iterator that deletes the keys in key order, one per step. All the keys must exist. The table's `size`
   * drops by the number of keys immediately, even before the iterator runs.
   */
  removeKeys(texts: ReadonlySet<string>, revision: Revision): Iterable<unknown> {
    this.#leaving += texts.size;
    return this.#removeLeaving(texts, revision);
  }

  *#removeLeaving(texts: ReadonlySet<string>, revision: Revision): Generator<void> {
    for (const text of yield* inOrder(texts)) {
      this.remove(text, this.rowOf(text), revision);
      this.#leaving -= 1;
      yield;
    }
  }

  /**
   * Starts deleting all records in the range. Returns their count, and an iterator, `work`, that the caller must run to
   * completion. Each step of `work` deletes one record, in key order.
   */
  removeRange(
    range: TextRange,
    revision: Revision,
  ): { readonly count: number; readonly work: Iterable<unknown> } {
    const count = this.#order.count(range);
    return { count, work: this.#removeEach(this.#order.removeRange(range), revision) };
  }

  *#removeEach(chunks: readonly (readonly string[])[], revision: Revision): Generator<void> {
    for (const texts of chunks) {
      for (const text of texts) {
        this.#removed(text, this.rowOf(text), revision);
        yield;
      }
    }
  }

  #removed(text: string, row: Row, revision: Revision): void {
    const hash = this.#hasher.hashRemoval(this.#rows.hash(row), revision);
    const event = this.#history.events.replaced(this.#rows, row, revision, hash);
    this.#history.setGone(text, event);
    this.#forget(text, row);
  }

  #forget(text: string, row: Row): void {
    this.#rowOf.delete(text);
    this.#leases.detach(this.#rows.lease(row), text);
    this.digest.subtract(this.#rows.hash(row));
    this.#rows.release(row);
  }

  /** Rolls back all changes made since the savepoint, newest first. Yields after each undone change. */
  *takeBack({ next, total }: Savepoint): Generator<void> {
    const { events } = this.#history;
    while (events.next > next) {
      this.#undo(events.next - 1);
      events.takeBack();
      yield;
    }
    events.total.set(total);
  }

  #undo(event: EventNumber): void {
    const { events } = this.#history;
    const text = events.text(event);
    const previous = events.previous(event);
    const row = this.#rowOf.find(text);
    if (events.isCreation(event)) {
      const created = this.rowOf(text);
      this.#order.remove(text);
      this.#rows.releaseValue(created);
      this.#forget(text, created);
      if (previous !== 0) this.#history.setGone(text, previous);
      return;
    }
    const lease = row === undefined ? NO_LEASE : this.#rows.lease(row);
    if (row === undefined) this.#history.takeGone(text);
    else {
      this.digest.subtract(this.#rows.hash(row));
      this.#rows.releaseValue(row);
    }
    const restored = row ?? this.#allocate(text);
    events.putBack(this.#rows, restored);
    this.digest.add(this.#rows.hash(restored));
    this.#moveLease(text, lease, this.#rows.lease(restored));
  }
}

/** Returns the keys in sorted order. A small set is sorted at once; for a large set the generator yields per key. */
function* inOrder(texts: ReadonlySet<string>): Generator<void, Iterable<string>> {
  if (texts.size <= SORTED_AT_ONCE) return [...texts].toSorted();
  const ordered = new OrderedKeys();
  for (const text of texts) {
    ordered.insert(text);
    yield;
  }
  return ordered.each({ start: '', end: null });
}
