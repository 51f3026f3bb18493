/**
 * The memory layout of history events. An event records one change of a key, and a page holds 4,096 events:
 *
 *   byte  0  revision         float64, the revision of the change
 *         8  previous event   uint32, distance back to the key's previous event; 0 if none is known
 *        12  skip pointer     uint32, distance back to a much earlier event of the key (event-ring.ts)
 *        16  digest           4 × int32, the running hash of all events up to and including this one
 *        32  held bytes       float64, the running total of the bytes that the events before this one hold
 *        40  keeps value      uint8, 1 if the change kept the value of its key
 *
 * A second buffer holds the record that each event replaced or deleted (64 bytes, record-layout.ts). There, a
 * modRevision of 0 means that the key did not exist. That buffer is allocated on demand, because events that
 * create a key do not need it.
 */
import { mappedBytes } from '../../base/mapped-bytes.ts';
import { MOD_REVISION_OFFSET, ROW_BYTES } from '../rows/record-layout.ts';
import { emptyTexts } from '../tables/key-text.ts';

export interface EventPage {
  readonly fields: DataView;
  readonly texts: string[];
  /** The records that this page's events replaced or deleted; null if all its events created a key. */
  before: PreviousRecords | null;
}

/**
 * The record that each event of a page replaced or deleted. `rows` holds the records without their values.
 * `blocks` holds, for each record, the number of the block that stores the value (rows/value-blocks.ts).
 */
export interface PreviousRecords {
  readonly rows: DataView;
  readonly blocks: Uint32Array;
}

export const PAGE_BITS = 12;
export const EVENTS_PER_PAGE: number = 1 << PAGE_BITS;
export const REVISION_OFFSET = 0;
export const PREVIOUS_OFFSET = 8;
export const SKIP_POINTER_OFFSET = 12;
export const DIGEST_OFFSET = 16;
export const RETAINED_BYTES_OFFSET = 32;
export const RETAINS_VALUE_OFFSET = 40;
export const EVENT_BYTES = 44;
/**
 * An event points to an earlier event by storing how many events back it lies. This is the largest distance
 * that fits in the 32-bit field. The history never holds nearly that many events.
 */
const MAX_EVENT_DISTANCE = 2 ** 32 - 1;

/**
 * Returns the distance from event `number` back to event `earlier`. Returns 0 if `earlier` is 0 (no event),
 * or if the distance does not fit in 32 bits.
 */
export function distanceToEarlierEvent(number: number, earlier: number): number {
  return earlier === 0 || number - earlier > MAX_EVENT_DISTANCE ? 0 : number - earlier;
}

export function emptyPage(
  fields: DataView = new DataView(new ArrayBuffer(EVENTS_PER_PAGE * EVENT_BYTES)),
): EventPage {
  return { fields, texts: emptyTexts(EVENTS_PER_PAGE), before: null };
}

export function emptyPreviousRecords(spareRows: DataView | null): PreviousRecords {
  if (spareRows !== null) new Uint8Array(spareRows.buffer).fill(0);
  return {
    rows: spareRows ?? new DataView(new ArrayBuffer(EVENTS_PER_PAGE * ROW_BYTES)),
    blocks: new Uint32Array(EVENTS_PER_PAGE),
  };
}

/** Returns a page that replaces the given one, with copies of its two buffers in mapped memory. */
export function toMappedPage({ fields, texts, before }: EventPage): EventPage {
  return {
    fields: mappedCopy(fields),
    texts,
    before: before && { rows: mappedCopy(before.rows), blocks: before.blocks },
  };
}

function mappedCopy({ buffer }: DataView): DataView {
  const copy = mappedBytes(buffer.byteLength);
  copy.set(new Uint8Array(buffer));
  return new DataView(copy.buffer, 0, copy.length);
}

export function hasNoPreviousRecord({ rows }: PreviousRecords, slot: number): boolean {
  return rows.getFloat64(slot * ROW_BYTES + MOD_REVISION_OFFSET, true) === 0;
}
