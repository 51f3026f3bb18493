/**
 * The format of the watermark file, which records how far the log is durable. The file is outside LevelDB, so
 * that it can reveal writes that LevelDB has lost. Updates alternate between two slots of 4 KiB, so that a
 * torn write leaves the other slot intact. Each slot contains:
 *
 *   offset 0   CRC-32, version   5 bytes
 *          5   sequence          8 bytes; even in slot 0, odd in slot 1
 *         13   writes            8 bytes: the number of durable batches
 *         21   end               32 bytes: index, term and hash of the last durable entry
 *         53   zeros to 4096
 */
import { getUint53, setUint53 } from '../../wire/bytes/uint53.ts';
import { CHECKSUM_HEADER_BYTES, intactVersionOf, writeChecksumHeader } from '../contract/checksum-header.ts';
import { EARLIER_FORMATS, type EarlierFormat, earlierLogOf } from '../contract/earlier-formats.ts';
import { type ChainPoint, readChainPoint, writeChainPoint } from '../contract/hash-chain.ts';

export const WATERMARK_FILE = 'quorate.watermark';
export const WATERMARK_VERSION = 6;
export const SLOT_BYTES = 4_096;

const END_AT = CHECKSUM_HEADER_BYTES + 16;

export interface Watermark {
  /**
   * Counts the updates of the file, from 0. Of the file's two slots, the slot with the higher number is
   * newer.
   */
  readonly sequence: number;
  /** The number of log batches that were durable when this record was written. */
  readonly writes: number;
  readonly end: ChainPoint;
  /**
   * Set if the log began in an earlier format. The file then keeps that format's version, which tells a salvage
   * the rules of the entries if the identity is lost.
   */
  readonly earlierFormat?: EarlierFormat | undefined;
}

export interface WatermarkSlots {
  /** The content of the newer of the file's two slots, ignoring a corrupt slot; null if both are corrupt. */
  readonly newest: Watermark | null;
  readonly unreadable: number;
  /** The format version of a slot that is intact but has an unknown format; null if there is no such slot. */
  readonly unsupported: number | null;
}

export function slotOffset(watermark: Watermark): number {
  return (watermark.sequence % 2) * SLOT_BYTES;
}

export function encodeSlot(watermark: Watermark): Uint8Array {
  const slot = new Uint8Array(SLOT_BYTES);
  const view = new DataView(slot.buffer);
  setUint53(view, CHECKSUM_HEADER_BYTES, watermark.sequence);
  setUint53(view, CHECKSUM_HEADER_BYTES + 8, watermark.writes);
  writeChainPoint(slot, END_AT, watermark.end);
  const earlier = EARLIER_FORMATS.find(({ directory }) => directory === watermark.earlierFormat);
  writeChecksumHeader(slot, earlier?.watermark ?? WATERMARK_VERSION);
  return slot;
}

/** Returns the initial content of the watermark file (the count of durable writes), for an empty log. */
export function initialWatermarkFile(start: ChainPoint): Uint8Array {
  return Buffer.concat([0, 1].map((sequence) => encodeSlot({ sequence, writes: 0, end: start })));
}

export function decodeWatermarkFile(file: Uint8Array): WatermarkSlots {
  let newest: Watermark | null = null;
  let unreadable = 0;
  let unsupported: number | null = null;
  for (const number of [0, 1]) {
    const slot = file.subarray(number * SLOT_BYTES, (number + 1) * SLOT_BYTES);
    const version = intactVersionOf(slot);
    const earlierFormat = earlierLogOf('watermark', version)?.format;
    const isReadable = version === WATERMARK_VERSION || earlierFormat !== undefined;
    if (!isReadable) unsupported = version ?? unsupported;
    const watermark = isReadable ? decodeSlot(slot, number) : null;
    if (watermark === null) {
      unreadable += 1;
    } else if (newest === null || watermark.sequence > newest.sequence) {
      newest = { ...watermark, earlierFormat };
    }
  }
  return { newest, unreadable, unsupported };
}

function decodeSlot(slot: Uint8Array, number: number): Watermark | null {
  if (slot.length !== SLOT_BYTES) return null;
  const view = new DataView(slot.buffer, slot.byteOffset, slot.byteLength);
  const sequence = getUint53(view, CHECKSUM_HEADER_BYTES);
  const writes = getUint53(view, CHECKSUM_HEADER_BYTES + 8);
  const end = readChainPoint(slot, END_AT);
  if (sequence < 0 || sequence % 2 !== number || writes < 0 || end === null) return null;
  return { sequence, writes, end };
}
