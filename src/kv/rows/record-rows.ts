/**
 * Stores the current records as 64-byte rows (record-layout.ts) in large buffers, called pages. A page never
 * moves, and is freed when it is empty. Records are not JavaScript objects, because millions of objects make
 * a full garbage collection slow.
 *
 * Each page has two side arrays: the block number of each row's value (value-blocks.ts), and each row's key.
 * The key strings are shared with `OrderedKeys`, so no key is in memory twice.
 *
 * Measured against one object and one Uint8Array per record (scripts/bench/kv.ts, 16 B keys, 256 B values):
 * a key takes 94 B of heap instead of 298 B, and 430 B of memory instead of 570 B. A full collection with two
 * million keys takes 200 ms instead of over 500 ms. Puts and gets are equally fast.
 */
import { invariant } from '../../base/assert.ts';
import type { Bytes, KvRecord, Revision } from '../contract/operation-and-query-types.ts';
import { type Hash128, readHash128 } from '../digest/murmur128.ts';
import { emptyTexts } from '../tables/key-text.ts';
import {
  CREATE_REVISION_OFFSET,
  copyRow,
  HASH_OFFSET,
  LAST_EVENT_OFFSET,
  moveValue,
  ROW_BYTES,
  readDeadline,
  readLease,
  readRecord,
  readValue,
  readVersion,
  VALUE_LENGTH_OFFSET,
  VALUE_START_OFFSET,
  writeRecord,
} from './record-layout.ts';
import { type BlockNumber, NO_BLOCK, type ValueBlocks, type ValueReadMode } from './value-blocks.ts';
import type { ValueOwnerTable } from './value-defragmenter.ts';

/** The number of a row. It may be used again after the row was released. */
export type RowNumber = number;

interface RecordRowPage {
  readonly fields: DataView;
  readonly blocks: Uint32Array;
  readonly texts: string[];
  /** Number of slots in this page that were ever allocated, including freed slots (listed in `released`). */
  allocatedSlots: number;
  readonly released: number[];
}

const PAGE_BITS = 12;
const PAGE_ROWS = 1 << PAGE_BITS;

export class RecordRows implements ValueOwnerTable {
  readonly #values: ValueBlocks;
  /**
   * The pages, indexed by page number. A freed page leaves null here, and its number goes into
   * `#freePageNumbers` for reuse.
   */
  readonly #pages: (RecordRowPage | null)[] = [];
  readonly #freePageNumbers: number[] = [];
  /** Numbers of the pages with a free row. */
  readonly #open: number[] = [];
  /**
   * The page that was freed last, kept for reuse. Without it, repeatedly creating and deleting one key could
   * allocate and free a whole page each time.
   */
  #spare: RecordRowPage | null = null;

  constructor(values: ValueBlocks) {
    this.#values = values;
  }

  /** Number of pages in memory. */
  get pageCount(): number {
    return this.#pages.length - this.#freePageNumbers.length + (this.#spare === null ? 0 : 1);
  }

  /** The lowest row number. All rows are numbered from `front` up to, but not including, `next`. */
  readonly front: RowNumber = 0;

  get next(): RowNumber {
    return this.#pages.length * PAGE_ROWS;
  }

  /** Allocates a row for the record of the key `keyTextOf`. */
  allocate(keyTextOf: string): RowNumber {
    const number = this.#open.at(-1) ?? this.#addPage();
    const row = number * PAGE_ROWS;
    const page = this.#pageOf(row);
    const freeSlot = page.released.pop() ?? page.allocatedSlots;
    if (freeSlot === page.allocatedSlots) page.allocatedSlots += 1;
    if (isFull(page)) this.#open.pop();
    page.texts[freeSlot] = keyTextOf;
    return row + freeSlot;
  }

  #addPage(): number {
    const number = this.#freePageNumbers.pop() ?? this.#pages.length;
    this.#pages[number] = this.#spare ?? emptyPage();
    this.#spare = null;
    this.#open.push(number);
    return number;
  }

  /**
   * Frees the row but not its value. The value must already have been released, or taken over by a history
   * event.
   */
  release(row: RowNumber): void {
    const page = this.#pageOf(row);
    if (isFull(page)) this.#open.push(row >>> PAGE_BITS);
    page.blocks[slotInPage(row)] = NO_BLOCK;
    page.texts[slotInPage(row)] = '';
    page.released.push(slotInPage(row));
    if (page.released.length === page.allocatedSlots) this.#dropPage(row >>> PAGE_BITS, page);
  }

  #dropPage(number: number, page: RecordRowPage): void {
    this.#pages[number] = null;
    this.#freePageNumbers.push(number);
    this.#open.splice(this.#open.indexOf(number), 1);
    page.allocatedSlots = 0;
    page.released.length = 0;
    this.#spare = page;
  }

  /**
   * Writes a record into the row. This does not free the row's old value: that value must already have been
   * released, or taken over by a history event.
   */
  write(row: RowNumber, record: KvRecord, hash: Hash128, lastEvent: number): void {
    const { fields, blocks } = this.#pageOf(row);
    const at = slotInPage(row) * ROW_BYTES;
    const { block, offset } = this.#values.add(record.value);
    blocks[slotInPage(row)] = block;
    fields.setUint32(at + VALUE_START_OFFSET, offset, true);
    fields.setUint32(at + VALUE_LENGTH_OFFSET, record.value.length, true);
    this.writeKeepingValue(row, record, hash, lastEvent);
  }

  /** Like `write`, but ignores `record.value`. */
  writeKeepingValue(row: RowNumber, record: KvRecord, hash: Hash128, lastEvent: number): void {
    const { fields } = this.#pageOf(row);
    const at = slotInPage(row) * ROW_BYTES;
    writeRecord(fields, at, record, hash);
    fields.setFloat64(at + LAST_EVENT_OFFSET, lastEvent, true);
  }

  /** Lets the row remain an owner of its value after the next `copy`. */
  shareValue(row: RowNumber): void {
    const { fields, blocks } = this.#pageOf(row);
    const offset = fields.getUint32(slotInPage(row) * ROW_BYTES + VALUE_START_OFFSET, true);
    blocks[slotInPage(row)] = this.#values.share(this.blockOf(row), offset);
  }

  releaseValue(row: RowNumber): void {
    this.#values.release(this.blockOf(row), this.valueBytes(row));
  }

  /** Moves the row's value to the newest value block, which is in memory. */
  moveValue(row: RowNumber, value?: Bytes): void {
    const { fields, blocks } = this.#pageOf(row);
    blocks[slotInPage(row)] = moveValue(
      fields,
      slotInPage(row) * ROW_BYTES,
      this.#values,
      this.blockOf(row),
      value,
    );
  }

  /**
   * Returns the row's value for a single-key read. Some reads from disk also move the value back into memory,
   * so frequently read values end up in memory.
   */
  readValueAndMaybeCache(row: RowNumber): Bytes {
    const value = this.value(row);
    if (this.#values.shouldMoveToMemory(this.blockOf(row))) this.moveValue(row, value);
    return value;
  }

  /** Returns the row as a record. The caller passes `key`, because rows store their key only as a string. */
  read(row: RowNumber, key: Bytes, value: Bytes = this.value(row)): KvRecord {
    return readRecord(this.#pageOf(row).fields, slotInPage(row) * ROW_BYTES, key, value);
  }

  /**
   * Copies the row into the buffer `target`, and returns the number of the block that holds its value. The
   * owner of `target` becomes responsible for releasing that value.
   */
  copy(row: RowNumber, target: DataView, targetAt: number): BlockNumber {
    copyRow(this.#pageOf(row).fields, slotInPage(row) * ROW_BYTES, target, targetAt);
    return this.blockOf(row);
  }

  /**
   * Reverses `copy`: writes a saved record back into the row, which takes over the ownership of its value
   * again.
   */
  restoreFrom(row: RowNumber, source: DataView, sourceAt: number, block: BlockNumber): void {
    const { fields, blocks } = this.#pageOf(row);
    copyRow(source, sourceAt, fields, slotInPage(row) * ROW_BYTES);
    blocks[slotInPage(row)] = block;
  }

  /** Yields the keys of the allocated rows, page by page. */
  *keyPages(): Generator<readonly string[]> {
    for (const page of this.#pages) {
      if (page === null) continue;
      const released = new Set(page.released);
      const texts = page.texts.slice(0, page.allocatedSlots);
      yield released.size === 0 ? texts : texts.filter((_, slot) => !released.has(slot));
    }
  }

  keyTextOf(row: RowNumber): string {
    return this.#pageOf(row).texts[slotInPage(row)] ?? '';
  }

  value(row: RowNumber, wanted: ValueReadMode = 'value'): Bytes {
    return readValue(
      this.#pageOf(row).fields,
      slotInPage(row) * ROW_BYTES,
      this.#values,
      this.blockOf(row),
      wanted,
    );
  }

  valueBytes(row: RowNumber): number {
    return this.#pageOf(row).fields.getUint32(slotInPage(row) * ROW_BYTES + VALUE_LENGTH_OFFSET, true);
  }

  createRevision(row: RowNumber): Revision {
    return this.#pageOf(row).fields.getFloat64(slotInPage(row) * ROW_BYTES + CREATE_REVISION_OFFSET, true);
  }

  version(row: RowNumber): number {
    return readVersion(this.#pageOf(row).fields, slotInPage(row) * ROW_BYTES);
  }

  lease(row: RowNumber): bigint {
    return readLease(this.#pageOf(row).fields, slotInPage(row) * ROW_BYTES);
  }

  deadlineMs(row: RowNumber): number | undefined {
    return readDeadline(this.#pageOf(row).fields, slotInPage(row) * ROW_BYTES);
  }

  lastEvent(row: RowNumber): number {
    return this.#pageOf(row).fields.getFloat64(slotInPage(row) * ROW_BYTES + LAST_EVENT_OFFSET, true);
  }

  hash(row: RowNumber): Hash128 {
    return readHash128(this.#pageOf(row).fields, slotInPage(row) * ROW_BYTES + HASH_OFFSET);
  }

  blockOf(row: RowNumber): BlockNumber {
    return this.#pages[row >>> PAGE_BITS]?.blocks[slotInPage(row)] ?? NO_BLOCK;
  }

  #pageOf(row: RowNumber): RecordRowPage {
    const page = this.#pages[row >>> PAGE_BITS];
    invariant(page !== undefined && page !== null, 'a record row must be on an allocated page');
    return page;
  }
}

function slotInPage(row: RowNumber): number {
  return row & (PAGE_ROWS - 1);
}

function isFull({ allocatedSlots, released }: RecordRowPage): boolean {
  return allocatedSlots === PAGE_ROWS && released.length === 0;
}

function emptyPage(): RecordRowPage {
  return {
    fields: new DataView(new ArrayBuffer(PAGE_ROWS * ROW_BYTES)),
    blocks: new Uint32Array(PAGE_ROWS),
    texts: emptyTexts(PAGE_ROWS),
    allocatedSlots: 0,
    released: [],
  };
}
