/**
 * Stores history as an undo log. Each event records one change of a key, and saves the record as it was
 * before that change. Events are packed into pages (event-page.ts) in the order in which they happened.
 * Compacted events are removed at the front, and the events of a failed transaction at the back.
 *
 * A write only appends one event, so a long history does not slow it down. A past record is found by walking
 * back along the events of its key. Skip pointers shorten the walk, as in a skip list. One event in 64,
 * chosen by a hash of its number, has level 1; one in 64 of those has level 2; and so on. Such an event also
 * points to its key's previous event of at least the same level. So even for a key that changed a million
 * times, the oldest revision is a few hundred hops away.
 *
 * Events are numbered from 1. A number is reused only after its event was undone. A pointer to a number below
 * `front` refers to an event that was already freed.
 */
import { invariant } from '../../base/assert.ts';
import type { Bytes, KvRecord, Revision } from '../contract/operation-and-query-types.ts';
import { COST_US, type WorkMeter } from '../cost/meter.ts';
import { type Hash128, readHash128, writeHash128 } from '../digest/murmur128.ts';
import { SetDigest } from '../digest/set-digest.ts';
import {
  MOD_REVISION_OFFSET,
  moveValue,
  ROW_BYTES,
  readRecord,
  readValue,
  VALUE_LENGTH_OFFSET,
} from '../rows/record-layout.ts';
import type { RecordRows, RowNumber } from '../rows/record-rows.ts';
import { type BlockNumber, NO_BLOCK, type ValueBlocks, type ValueReadMode } from '../rows/value-blocks.ts';
import type { ValueOwnerTable } from '../rows/value-defragmenter.ts';
import {
  DIGEST_OFFSET,
  distanceToEarlierEvent,
  EVENT_BYTES,
  EVENTS_PER_PAGE,
  type EventPage,
  emptyPage,
  emptyPreviousRecords,
  hasNoPreviousRecord,
  PAGE_BITS,
  PREVIOUS_OFFSET,
  RETAINED_BYTES_OFFSET,
  RETAINS_VALUE_OFFSET,
  REVISION_OFFSET,
  SKIP_POINTER_OFFSET,
  toMappedPage,
} from './event-page.ts';

export type EventNumber = number;

/**
 * Notified when a history event is appended or undone. `previous` is the number of the same key's previous
 * event, which may already have been freed.
 */
export interface HistoryEventListener {
  onAppend(event: EventNumber, previous: EventNumber): void;
  onRollBack(previous: EventNumber): void;
}

const GOLDEN_RATIO = 0x9e3779b1;
const SKIP_LEVEL_BITS = 6;
/**
 * The number of newest pages that stay in ordinary buffers; older ones move to mapped memory
 * (mapped-bytes.ts). Writes and rollbacks must avoid mapped pages, because code that has read one accesses
 * all buffers several times as slowly.
 */
const UNMAPPED_PAGES = 4;

export class EventRing implements ValueOwnerTable {
  /**
   * Running hash of all history events ever appended. Subtracting an earlier value of this hash gives the
   * hash of the events appended in between.
   */
  readonly total = new SetDigest();
  /** Notified of appended and undone events while a snapshot is being written; null at other times. */
  listener: HistoryEventListener | null = null;
  readonly #meter: WorkMeter;
  readonly #values: ValueBlocks;
  readonly #pages: EventPage[] = [];
  /** The event number of the first slot of the first page. */
  #base: EventNumber = 1;
  #front: EventNumber = 1;
  #next: EventNumber = 1;
  /** The row buffer of the page that last moved to mapped memory. Reusing it saves garbage collections. */
  #spareRows: DataView | null = null;
  #lastRevision: Revision = 0;
  #ordinal = 0;
  #appendedBytes = 0;

  constructor(meter: WorkMeter, values: ValueBlocks) {
    this.#meter = meter;
    this.#values = values;
  }

  /** The number of the oldest event that was not freed yet; equal to `next` if the ring is empty. */
  get front(): EventNumber {
    return this.#front;
  }

  get next(): EventNumber {
    return this.#next;
  }

  /**
   * The bytes that all events hold or have held. An event holds its own fields, its key, and the value that
   * it has replaced or deleted.
   */
  get appendedBytes(): number {
    return this.#appendedBytes;
  }

  /** Returns the bytes that the event `number` and all later ones hold. */
  bytesFrom(number: EventNumber): number {
    if (number === this.#next) return 0;
    const at = this.#slotInPage(number) * EVENT_BYTES + RETAINED_BYTES_OFFSET;
    return this.#appendedBytes - this.#pageOf(number).fields.getFloat64(at, true);
  }

  /**
   * Adds an event for the creation of a key. `previous` is the event that last deleted the key; 0 if unknown.
   */
  appendCreation(keyTextOf: string, revision: Revision, previous: EventNumber, hash: Hash128): EventNumber {
    const { before } = this.#append(keyTextOf, revision, previous, hash);
    const slot = this.#slotInPage(this.#next - 1);
    before?.rows.setFloat64(slot * ROW_BYTES + MOD_REVISION_OFFSET, 0, true);
    return this.#next - 1;
  }

  /** Adds an event that saves the record in `row`. Call it before that record is replaced or deleted. */
  appendReplacement(rows: RecordRows, row: RowNumber, revision: Revision, hash: Hash128): EventNumber {
    const number = this.#appendWithRecord(rows, row, revision, hash);
    this.#appendedBytes += rows.valueBytes(row);
    return number;
  }

  /** Like `appendReplacement`, for a change that keeps the value. The event shares the value with the row. */
  appendKeepingValue(rows: RecordRows, row: RowNumber, revision: Revision, hash: Hash128): EventNumber {
    rows.shareValue(row);
    const number = this.#appendWithRecord(rows, row, revision, hash);
    this.#pageOf(number).fields.setUint8(this.#slotInPage(number) * EVENT_BYTES + RETAINS_VALUE_OFFSET, 1);
    return number;
  }

  keepsValue(number: EventNumber): boolean {
    return (
      this.#pageOf(number).fields.getUint8(this.#slotInPage(number) * EVENT_BYTES + RETAINS_VALUE_OFFSET) ===
      1
    );
  }

  #appendWithRecord(rows: RecordRows, row: RowNumber, revision: Revision, hash: Hash128): EventNumber {
    const page = this.#append(rows.keyTextOf(row), revision, rows.lastEvent(row), hash);
    const slot = this.#slotInPage(this.#next - 1);
    if (page.before === null) {
      page.before = emptyPreviousRecords(this.#spareRows);
      this.#spareRows = null;
    }
    page.before.blocks[slot] = rows.copy(row, page.before.rows, slot * ROW_BYTES);
    return this.#next - 1;
  }

  #append(text: string, revision: Revision, previous: EventNumber, hash: Hash128): EventPage {
    const number = this.#next;
    if (number - this.#base === this.#pages.length * EVENTS_PER_PAGE) this.#addPage();
    this.#next += 1;
    this.#ordinal = revision === this.#lastRevision ? this.#ordinal + 1 : 0;
    this.#lastRevision = revision;
    this.total.addWeighted(hash, this.#ordinal);
    const page = this.#pageOf(number);
    const at = this.#slotInPage(number) * EVENT_BYTES;
    page.fields.setFloat64(at + REVISION_OFFSET, revision, true);
    page.fields.setUint32(at + PREVIOUS_OFFSET, distanceToEarlierEvent(number, previous), true);
    page.fields.setUint32(
      at + SKIP_POINTER_OFFSET,
      distanceToEarlierEvent(number, this.#findSkipTarget(skipLevelOf(number), previous)),
      true,
    );
    writeHash128(page.fields, at + DIGEST_OFFSET, this.total);
    page.fields.setFloat64(at + RETAINED_BYTES_OFFSET, this.#appendedBytes, true);
    page.fields.setUint8(at + RETAINS_VALUE_OFFSET, 0);
    page.texts[this.#slotInPage(number)] = text;
    this.#appendedBytes += EVENT_BYTES + ROW_BYTES + text.length;
    this.#meter.countWrite();
    this.listener?.onAppend(number, previous);
    return page;
  }

  #addPage(): void {
    const aged = this.#pages.at(-UNMAPPED_PAGES);
    if (aged !== undefined) this.#pages[this.#pages.length - UNMAPPED_PAGES] = toMappedPage(aged);
    this.#pages.push(emptyPage(aged?.fields));
    this.#spareRows = aged?.before?.rows ?? null;
  }

  /**
   * Returns the event that a new event's skip-list pointer should point to. That is the key's latest event
   * with a skip-list level of at least `level`; the search walks back from the event `previous`. Returns 0 if
   * there is no such event, or if `level` is 0.
   */
  #findSkipTarget(level: number, previous: EventNumber): EventNumber {
    if (level === 0) return 0;
    let number = previous;
    while (number >= this.#front && skipLevelOf(number) < level) {
      number =
        skipLevelOf(number) === 0 ? this.previous(number) : this.#followPointer(number, SKIP_POINTER_OFFSET);
    }
    return number >= this.#front ? number : 0;
  }

  revision(number: EventNumber): Revision {
    return this.#pageOf(number).fields.getFloat64(
      this.#slotInPage(number) * EVENT_BYTES + REVISION_OFFSET,
      true,
    );
  }

  /**
   * Returns the number of the same key's previous event. If history has no such event, the result is 0 or the
   * number of a freed event; both are below `front`.
   */
  previous(number: EventNumber): EventNumber {
    return this.#followPointer(number, PREVIOUS_OFFSET);
  }

  keyTextOf(number: EventNumber): string {
    return this.#pageOf(number).texts[this.#slotInPage(number)] ?? '';
  }

  /** Whether the key was absent before the event. */
  isCreation(number: EventNumber): boolean {
    const { before } = this.#pageOf(number);
    return before === null || hasNoPreviousRecord(before, this.#slotInPage(number));
  }

  /** Returns the record that this event replaced or deleted; null if the event created the key. */
  recordBefore(number: EventNumber, key: Bytes, wanted: ValueReadMode = 'value'): KvRecord | null {
    this.#meter.charge(COST_US.keyByte * key.length);
    const { before } = this.#pageOf(number);
    const slot = this.#slotInPage(number);
    if (before === null || hasNoPreviousRecord(before, slot)) return null;
    const at = slot * ROW_BYTES;
    const block = before.blocks[slot] ?? NO_BLOCK;
    return readRecord(before.rows, at, key, readValue(before.rows, at, this.#values, block, wanted));
  }

  /** Returns the number of the memory block that holds the value which this event replaced or deleted. */
  blockOf(number: EventNumber): BlockNumber {
    return this.#pageOf(number).before?.blocks[this.#slotInPage(number)] ?? NO_BLOCK;
  }

  /**
   * Moves the value that this event replaced or deleted to the newest value block, so that its old block can
   * be freed.
   */
  moveValue(number: EventNumber): void {
    const { before } = this.#pageOf(number);
    const slot = this.#slotInPage(number);
    invariant(before !== null, 'cannot move event value: previous record is missing');
    before.blocks[slot] = moveValue(before.rows, slot * ROW_BYTES, this.#values, this.blockOf(number));
  }

  /** Returns the digest of all events up to and including the event `number`. */
  digest(number: EventNumber): Hash128 {
    return readHash128(this.#pageOf(number).fields, this.#slotInPage(number) * EVENT_BYTES + DIGEST_OFFSET);
  }

  /** Returns the first event whose revision is greater than `revision`; `next` if there is no such event. */
  firstEventAfterRevision(revision: Revision): EventNumber {
    return this.firstEventWhere((number) => this.revision(number) > revision);
  }

  /**
   * Returns the first event for which `holds` is true, or else `next`. It must be true for all later events
   * too.
   */
  firstEventWhere(holds: (number: EventNumber) => boolean): EventNumber {
    let low = this.#front;
    let high = this.#next;
    while (low < high) {
      const middle = low + Math.floor((high - low) / 2);
      if (holds(middle)) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /**
   * Walks backwards through the events of one key, starting at the event `last`. Returns the key's earliest
   * event whose number is at least `boundary`.
   */
  earliestKeyEventFrom(last: EventNumber, boundary: EventNumber): EventNumber {
    let number = last;
    for (;;) {
      this.#meter.charge(COST_US.element);
      const far = this.#followPointer(number, SKIP_POINTER_OFFSET);
      const back = far >= boundary ? far : this.previous(number);
      if (back < boundary) return number;
      number = back;
    }
  }

  dropFront(): void {
    invariant(this.#front < this.#next, 'cannot drop an event from an empty history');
    const { before, texts } = this.#pageOf(this.#front);
    const slot = this.#slotInPage(this.#front);
    texts[slot] = '';
    const block = before?.blocks[slot] ?? NO_BLOCK;
    if (before !== null && block !== NO_BLOCK) {
      this.#values.release(block, before.rows.getUint32(slot * ROW_BYTES + VALUE_LENGTH_OFFSET, true));
    }
    this.#front += 1;
    if (this.#front - this.#base < EVENTS_PER_PAGE) return;
    this.#pages.shift();
    this.#base += EVENTS_PER_PAGE;
  }

  /** Writes the record that the newest event replaced or deleted back into `row`, to undo that event. */
  restorePreviousRecord(rows: RecordRows, row: RowNumber): void {
    const { before } = this.#pageOf(this.#next - 1);
    const slot = this.#slotInPage(this.#next - 1);
    invariant(before !== null, 'cannot roll back event: previous record is missing');
    rows.restoreFrom(row, before.rows, slot * ROW_BYTES, before.blocks[slot] ?? NO_BLOCK);
  }

  /**
   * Removes the newest event during a rollback. The caller must undo the event's change first, and must reset
   * the running hash `total` after the rollback. The old value that the event saved stays allocated, because
   * the restored record owns it again.
   */
  removeLast(): void {
    invariant(this.#front < this.#next, 'cannot roll back event: history is empty');
    this.#appendedBytes -= this.bytesFrom(this.#next - 1);
    this.#next -= 1;
    this.listener?.onRollBack(this.previous(this.#next));
    this.#lastRevision = 0;
    const { before, texts } = this.#pageOf(this.#next);
    texts[this.#slotInPage(this.#next)] = '';
    if (before !== null) before.blocks[this.#slotInPage(this.#next)] = NO_BLOCK;
  }

  #followPointer(number: EventNumber, field: number): EventNumber {
    const events = this.#pageOf(number).fields.getUint32(
      this.#slotInPage(number) * EVENT_BYTES + field,
      true,
    );
    return events === 0 ? 0 : number - events;
  }

  #slotInPage(number: EventNumber): number {
    return (number - this.#base) & (EVENTS_PER_PAGE - 1);
  }

  #pageOf(number: EventNumber): EventPage {
    const page = this.#pages[(number - this.#base) >>> PAGE_BITS];
    invariant(page !== undefined, 'the history event must be on an allocated page');
    return page;
  }
}

/**
 * Returns an event's skip-list level, derived from a hash of its number. One event in 64 reaches level 1, one
 * in 64 of those reaches level 2, and so on.
 */
function skipLevelOf(number: EventNumber): number {
  return Math.floor(Math.clz32(Math.imul(number, GOLDEN_RATIO)) / SKIP_LEVEL_BITS);
}
