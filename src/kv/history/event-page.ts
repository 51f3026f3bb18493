/**
 * The layout of events of history, 4,096 on a page:
 *
 *   byte  0  revision             float64, of the change
 *         8  the event before      uint32, distance back to the key's previous event; 0 if none is known
 *        12  a far earlier event   uint32, distance back to the target of the skip pointer (event-ring.ts)
 *        16  digest                4 × int32, of all events through this one
 *
 *   beside it  the record before   64 bytes, see record-layout.ts; modRevision 0: there was none. Allocated when an
 *                                  event of the page needs it, which events of new keys never do.
 */
import { MOD_REVISION, ROW_BYTES } from '../rows/record-layout.ts';

export interface Page {
  readonly fields: DataView;
  readonly texts: string[];
  /** The records that this page's events replaced or deleted; null if all its events created a key. */
  before: Before | null;
}

/** The old records that the events of a page replaced or deleted, and the blocks that hold their values. */
export interface Before {
  readonly rows: DataView;
  readonly blocks: Uint32Array;
}

export const PAGE_BITS = 12;
export const PAGE_EVENTS: number = 1 << PAGE_BITS;
export const REVISION = 0;
export const PREVIOUS = 8;
export const FAR = 12;
export const DIGEST = 16;
export const EVENT_BYTES = 32;
/** The largest distance between two events that can be stored; far more events than history ever holds. */
const AGO_MAX = 2 ** 32 - 1;

/** Returns how many events `earlier` lies before `number`; 0 if there is no earlier event or it is too far back. */
export function ago(number: number, earlier: number): number {
  return earlier === 0 || number - earlier > AGO_MAX ? 0 : number - earlier;
}

export function emptyPage(): Page {
  return {
    fields: new DataView(new ArrayBuffer(PAGE_EVENTS * EVENT_BYTES)),
    texts: Array.from<string>({ length: PAGE_EVENTS }).fill(''),
    before: null,
  };
}

export function nothingBefore(): Before {
  return {
    rows: new DataView(new ArrayBuffer(PAGE_EVENTS * ROW_BYTES)),
    blocks: new Uint32Array(PAGE_EVENTS),
  };
}

export function isNothing({ rows }: Before, slot: number): boolean {
  return rows.getFloat64(slot * ROW_BYTES + MOD_REVISION, true) === 0;
}
