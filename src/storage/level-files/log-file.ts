/**
 * Reads LevelDB's write-ahead logs and its MANIFEST, which have the same format. A file consists of 32 KiB
 * blocks, and a record that crosses a block boundary is split into fragments. Each fragment has:
 *
 *   4 bytes   CRC-32C of the type and the data
 *   2 bytes   length of the data
 *   1 byte    type: 1 whole record, 2 first fragment, 3 middle fragment, 4 last fragment
 *   the data
 */
import { ByteCursor } from './byte-cursor.ts';
import { maskedCrc } from './masked-crc.ts';

const BLOCK_BYTES = 32_768;
const HEADER_BYTES = 7;
/** The smallest unit that a disk writes atomically. */
const SECTOR_BYTES = 512;
const WHOLE = 1;
const FIRST = 2;
const LAST = 4;

export type LogFileItem =
  /** `end` is the offset after the record's last fragment. */
  | { readonly kind: 'record'; readonly offset: number; readonly end: number; readonly data: Uint8Array }
  /**
   * A corrupt record. After a bad checksum or length the rest of its 32 KiB block is skipped, as LevelDB
   * does.
   */
  | { readonly kind: 'corrupt'; readonly offset: number; readonly what: string }
  /** The last record is incomplete. Either a crash interrupted its write, or a length field is corrupt. */
  | { readonly kind: 'torn'; readonly offset: number };

export function* readLogFile(file: Uint8Array): Generator<LogFileItem> {
  let begun: { readonly offset: number; readonly fragments: Uint8Array[] } | null = null;
  for (const fragment of readFragments(file)) {
    if (fragment.kind !== 'fragment') {
      begun = null;
      if (fragment.kind !== 'zeroed') yield fragment;
      continue;
    }
    const { offset, type, data } = fragment;
    if (type === WHOLE || type === FIRST) begun = { offset, fragments: [] };
    if (begun === null) {
      yield { kind: 'corrupt', offset, what: 'the beginning of a record is missing' };
      continue;
    }
    begun.fragments.push(data);
    if (type !== WHOLE && type !== LAST) continue;
    const end = offset + HEADER_BYTES + data.length;
    yield { kind: 'record', offset: begun.offset, end, data: Buffer.concat(begun.fragments) };
    begun = null;
  }
  if (begun !== null) yield { kind: 'torn', offset: begun.offset };
}

/**
 * Like `readLogFile`, for a file that may have been filled with zeros in advance (wal-preallocator.ts). An
 * interrupted write does not make such a file end within a record. It leaves zeros in that record instead.
 */
export function* readWalFile(file: Uint8Array): Generator<LogFileItem> {
  let intactEnd = 0;
  let faults: LogFileItem[] = [];
  for (const item of readLogFile(file)) {
    if (item.kind === 'record') {
      yield* faults;
      yield item;
      faults = [];
      intactEnd = item.end;
    } else {
      faults.push(item);
    }
  }
  const start = blockEndOf(intactEnd) - intactEnd < HEADER_BYTES ? blockEndOf(intactEnd) : intactEnd;
  if (faults.length > 0 && isInterruptedWrite(file, start)) yield { kind: 'torn', offset: start };
  else yield* faults;
}

/**
 * Returns true if the bytes from `start` on are one record, and zeros explain each of its faults. A killed
 * process leaves out the end of a record, and a power cut any of its sectors. Only one write is in progress at
 * a time, so data after the record's end means that the record was complete.
 */
function isInterruptedWrite(file: Uint8Array, start: number): boolean {
  const writtenEnd = file.findLastIndex((byte) => byte !== 0) + 1;
  for (let offset = start; offset < writtenEnd; offset = blockEndOf(offset)) {
    const headerEnd = offset + HEADER_BYTES;
    // Without its header, the length of a fragment is unknown. The next one would begin the next block.
    if (headerEnd > writtenEnd || hasUnwrittenSector(file, offset, headerEnd)) continue;
    const { crc, type, end } = readHeader(file, offset);
    if (end > blockEndOf(offset)) return false;
    const isIncomplete = end > writtenEnd || hasUnwrittenSector(file, offset, end);
    if (!isIncomplete && fragmentCrc(file, offset, end) !== crc) return false;
    if (type === WHOLE || type === LAST) return end >= writtenEnd;
  }
  return true;
}

/** Whether a sector that overlaps [from, to) has only zeros, apart from its bytes before `from`. */
function hasUnwrittenSector(file: Uint8Array, from: number, to: number): boolean {
  for (let sector = from - (from % SECTOR_BYTES); sector < to; sector += SECTOR_BYTES) {
    if (file.subarray(Math.max(sector, from), sector + SECTOR_BYTES).every((byte) => byte === 0)) return true;
  }
  return false;
}

function blockEndOf(offset: number): number {
  return offset - (offset % BLOCK_BYTES) + BLOCK_BYTES;
}

type Fragment =
  | { readonly kind: 'fragment'; readonly offset: number; readonly type: number; readonly data: Uint8Array }
  /** A zeroed header. LevelDB skips the rest of the block, and drops the record that it interrupts. */
  | { readonly kind: 'zeroed' }
  | Exclude<LogFileItem, { kind: 'record' }>;

function* readFragments(file: Uint8Array): Generator<Fragment> {
  for (let start = 0; start < file.length; start += BLOCK_BYTES) {
    const blockEnd = Math.min(start + BLOCK_BYTES, file.length);
    let offset = start;
    while (offset + HEADER_BYTES <= blockEnd) {
      const fragment = readFragmentAt(file, offset, blockEnd);
      yield fragment;
      if (fragment.kind !== 'fragment') break;
      offset += HEADER_BYTES + fragment.data.length;
    }
  }
}

function readFragmentAt(file: Uint8Array, offset: number, blockEnd: number): Fragment {
  const { crc, type, end } = readHeader(file, offset);
  if (type === 0 && end === offset + HEADER_BYTES) return { kind: 'zeroed' };
  if (end > blockEnd) {
    const isLastBlock = blockEnd === file.length;
    return isLastBlock ? { kind: 'torn', offset } : { kind: 'corrupt', offset, what: 'a record is too long' };
  }
  if (fragmentCrc(file, offset, end) !== crc) {
    return { kind: 'corrupt', offset, what: 'a record has a checksum mismatch' };
  }
  return { kind: 'fragment', offset, type, data: file.subarray(offset + HEADER_BYTES, end) };
}

/** `end` is the offset after the fragment's data. */
function readHeader(
  file: Uint8Array,
  offset: number,
): { readonly crc: number; readonly type: number; readonly end: number } {
  const header = new ByteCursor(file, offset);
  const crc = header.littleEndianUint(4);
  const end = offset + HEADER_BYTES + header.littleEndianUint(2);
  return { crc, type: header.byte(), end };
}

function fragmentCrc(file: Uint8Array, offset: number, end: number): number {
  return maskedCrc(file.subarray(offset + HEADER_BYTES - 1, end));
}
