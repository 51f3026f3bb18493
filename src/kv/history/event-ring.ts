/**
 * History as an undo log: for each change of a key, the record before it. A ring of packed rows (event-page.ts) in the
 * order of (revision, ordinal). Old events are removed at the front, and those of a failed transaction at the back.
 *
 * History does not slow down current operations: a put only appends here. A past record is found by walking back along
 * the events of its key. Skip pointers shorten the walk, as in a skip list: one event in 64, chosen by a hash of its
 * number, also points to the previous such event of its key, one in 64 of those to the previous one of that level, and
 * so on. So even for a key that changed a million times, the oldest revision is a few hundred hops away.
 *
 * Events are numbered from 1. A number is reused only after its event was undone. A pointer to a number below `front`
 * refers to an event that was already freed.
 */
import { invariant } from '../contract/assert.ts';
import {
  ago,
  DIGEST,
  emptyPage,
  EVENT_BYTES,
  FAR,
  isNothing,
  nothingBefore,
  type Page,
  PAGE_BITS,
  PAGE_EVENTS,
  PREVIOUS,
  REVISION,
} from './event-page.ts';
import { type Lanes, readLanes, writeLanes } from '../digest/murmur128.ts';
import type { Bytes, KvRecord, Revision } from '../contract/operation.ts';
import {
  MOD_REVISION,
  moveValue,
  readRecord,
  readValue,
  ROW_BYTES,
  VALUE_LENGTH,
} from '../rows/record-layout.ts';
import type { RecordRows, Row } from '../rows/record-rows.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { type BlockNumber, NO_BLOCK, type ValueBlocks, type ValueWanted } from '../rows/value-blocks.ts';
import type { ValueOwners } from '../rows/value-packing.ts';

export type EventNumber = number;

/** Notified when an event is appended or undone. `previous` is the key's previous event, which may be freed by now. */
export interface EventListener {
  appended(event: EventNumber, previous: EventNumber): void;
  takenBack(previous: EventNumber): void;
}

const GOLDEN_RATIO = 0x9e3779b1;
const FAR_BITS = 6;

export class EventRing implements ValueOwners {
  /** Digest of all events ever appended. Subtracting an earlier value gives the digest of the events since then. */
  readonly total = new SetDigest();
  /** Notified of new and undone events while a snapshot is being made; otherwise null. */
  listener: EventListener | null = null;
  readonly #values: ValueBlocks;
  readonly #pages: Page[] = [];
  /** The event number of the first slot of the first page. */
  #base: EventNumber = 1;
  #front: EventNumber = 1;
  #next: EventNumber = 1;
  /** The page that was freed last. It is kept for reuse, which is cheaper than allocating a new page. */
  #spare: Page | null = null;
  #lastRevision: Revision = 0;
  #ordinal = 0;

  constructor(values: ValueBlocks) {
    this.#values = values;
  }

  /** The first event that still exists; `next` if there is none. */
  get front(): EventNumber {
    return this.#front;
  }

  get next(): EventNumber {
    return this.#next;
  }

  /** Adds an event for the creation of a key. `previous` is the event that last deleted the key; 0 if unknown. */
  created(text: string, revision: Revision, previous: EventNumber, hash: Lanes): EventNumber {
    const { before, texts } = this.#append(revision, previous, hash);
    const slot = this.#slot(this.#next - 1);
    before?.rows.setFloat64(slot * ROW_BYTES + MOD_REVISION, 0, true);
    texts[slot] = text;
    return this.#next - 1;
  }

  /** Adds an event that saves the record in `row`. Call it before that record is replaced or deleted. */
  replaced(rows: RecordRows, row: Row, revision: Revision, hash: Lanes): EventNumber {
    const page = this.#append(revision, rows.lastEvent(row), hash);
    const slot = this.#slot(this.#next - 1);
    page.before ??= nothingBefore();
    page.before.blocks[slot] = rows.copy(row, page.before.rows, slot * ROW_BYTES);
    page.texts[slot] = rows.text(row);
    return this.#next - 1;
  }

  #append(revision: Revision, previous: EventNumber, hash: Lanes): Page {
    const number = this.#next;
    if (number - this.#base === this.#pages.length * PAGE_EVENTS) this.#addPage();
    this.#next += 1;
    this.#ordinal = revision === this.#lastRevision ? this.#ordinal + 1 : 0;
    this.#lastRevision = revision;
    this.total.addWeighted(hash, this.#ordinal);
    const page = this.#page(number);
    const at = this.#slot(number) * EVENT_BYTES;
    page.fields.setFloat64(at + REVISION, revision, true);
    page.fields.setUint32(at + PREVIOUS, ago(number, previous), true);
    page.fields.setUint32(at + FAR, ago(number, this.#lastAsFar(levelOf(number), previous)), true);
    writeLanes(page.fields, at + DIGEST, this.total);
    this.listener?.appended(number, previous);
    return page;
  }

  #addPage(): void {
    this.#pages.push(this.#spare ?? emptyPage());
    this.#spare = null;
  }

  /**
   * Returns the target of a new event's skip pointer: the key's latest event of at least `level`, searching back from
   * `previous`. Returns 0 if there is none, or for level 0, which needs no skip pointer.
   */
  #lastAsFar(level: number, previous: EventNumber): EventNumber {
    if (level === 0) return 0;
    let number = previous;
    while (number >= this.#front && levelOf(number) < level) {
      number = levelOf(number) === 0 ? this.previous(number) : this.#earlier(number, FAR);
    }
    return number >= this.#front ? number : 0;
  }

  revision(number: EventNumber): Revision {
    return this.#page(number).fields.getFloat64(this.#slot(number) * EVENT_BYTES + REVISION, true);
  }

  /** Returns the previous event of the same key. 0, or a number below the front, if it is unknown. */
  previous(number: EventNumber): EventNumber {
    return this.#earlier(number, PREVIOUS);
  }

  text(number: EventNumber): string {
    return this.#page(number).texts[this.#slot(number)] ?? '';
  }

  /** Whether the key was absent before the event. */
  isCreation(number: EventNumber): boolean {
    const { before } = this.#page(number);
    return before === null || isNothing(before, this.#slot(number));
  }

  /** Returns the record before the event; null if there was none. */
  before(number: EventNumber, key: Bytes, wanted: ValueWanted = 'value'): KvRecord | null {
    const { before } = this.#page(number);
    const slot = this.#slot(number);
    if (before === null || isNothing(before, slot)) return null;
    const at = slot * ROW_BYTES;
    const block = before.blocks[slot] ?? NO_BLOCK;
    return readRecord(before.rows, at, key, readValue(before.rows, at, this.#values, block, wanted));
  }

  /** Returns the block of the value in the record before the event. */
  blockOf(number: EventNumber): BlockNumber {
    return this.#page(number).before?.blocks[this.#slot(number)] ?? NO_BLOCK;
  }

  /** Moves the value of the old record that this event saved to the newest value block. */
  moveValue(number: EventNumber): void {
    const { before } = this.#page(number);
    const slot = this.#slot(number);
    invariant(before !== null, 'only what stood there before an event has a value');
    before.blocks[slot] = moveValue(before.rows, slot * ROW_BYTES, this.#values, this.blockOf(number));
  }

  /** Returns the digest of all events up to and including the event `number`. */
  digest(number: EventNumber): Lanes {
    return readLanes(this.#page(number).fields, this.#slot(number) * EVENT_BYTES + DIGEST);
  }

  /** Returns the first event after the revision; `next` if there is none. */
  firstAfter(revision: Revision): EventNumber {
    let low = this.#front;
    let high = this.#next;
    while (low < high) {
      const middle = low + Math.floor((high - low) / 2);
      if (this.revision(middle) <= revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the earliest event of a key from `boundary` on, searching back from `last`. */
  earliest(last: EventNumber, boundary: EventNumber): EventNumber {
    let number = last;
    for (;;) {
      const far = this.#earlier(number, FAR);
      const back = far >= boundary ? far : this.previous(number);
      if (back < boundary) return number;
      number = back;
    }
  }

  dropFront(): void {
    invariant(this.#front < this.#next, 'only what is there is dropped');
    const { before } = this.#page(this.#front);
    const slot = this.#slot(this.#front);
    const block = before?.blocks[slot] ?? NO_BLOCK;
    if (before !== null && block !== NO_BLOCK) {
      this.#values.release(block, before.rows.getUint32(slot * ROW_BYTES + VALUE_LENGTH, true));
    }
    this.#front += 1;
    if (this.#front - this.#base < PAGE_EVENTS) return;
    const page = this.#pages.shift();
    this.#base += PAGE_EVENTS;
    page?.before?.blocks.fill(NO_BLOCK);
    page?.texts.fill('');
    this.#spare = page ?? null;
  }

  /** Restores the record that the last event has replaced or removed. */
  putBack(rows: RecordRows, row: Row): void {
    const { before } = this.#page(this.#next - 1);
    const slot = this.#slot(this.#next - 1);
    invariant(before !== null, 'something stood before what replaced or removed it');
    rows.paste(row, before.rows, slot * ROW_BYTES, before.blocks[slot] ?? NO_BLOCK);
  }

  /**
   * Removes the last event after its effect was undone; the record's row owns the saved value again. Does not update
   * the digest `total`: the caller resets it after undoing the whole revision.
   */
  takeBack(): void {
    invariant(this.#front < this.#next, 'only what is there is taken back');
    this.#next -= 1;
    this.listener?.takenBack(this.previous(this.#next));
    this.#lastRevision = 0;
    const { before } = this.#page(this.#next);
    if (before !== null) before.blocks[this.#slot(this.#next)] = NO_BLOCK;
  }

  #earlier(number: EventNumber, field: number): EventNumber {
    const events = this.#page(number).fields.getUint32(this.#slot(number) * EVENT_BYTES + field, true);
    return events === 0 ? 0 : number - events;
  }

  #slot(number: EventNumber): number {
    return (number - this.#base) & (PAGE_EVENTS - 1);
  }

  #page(number: EventNumber): Page {
    const page = this.#pages[(number - this.#base) >>> PAGE_BITS];
    invariant(page !== undefined, 'an event that history knows is on a page');
    return page;
  }
}

/** Returns an event's skip-list level: 0 for most events. Each level has one in 64 of the events of the level below. */
function levelOf(number: EventNumber): number {
  return Math.floor(Math.clz32(Math.imul(number, GOLDEN_RATIO)) / FAR_BITS);
}
