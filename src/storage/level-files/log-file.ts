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
const WHOLE = 1;
const FIRST = 2;
const LAST = 4;

export type LogFileItem =
  | { readonly kind: 'record'; readonly offset: number; readonly data: Uint8Array }
  /**
   * A corrupt record. After a bad checksum or length the rest of its 32 KiB block is skipped, as LevelDB
   * does.
   */
  | { readonly kind: 'corrupt'; readonly offset: number; readonly what: string }
  /**
   * The file ends within a record. Either the process crashed while writing it, or a length field is corrupt.
   */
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
    yield { kind: 'record', offset: begun.offset, data: Buffer.concat(begun.fragments) };
    begun = null;
  }
  if (begun !== null) yield { kind: 'torn', offset: begun.offset };
}

type Fragment =
  | { readonly kind: 'fragment'; readonly offset: number; readonly type: number; readonly data: Uint8Array }
  /** A zeroed header. LevelDB skips the rest of the block, and drops the record that it interrupts. */
  | { readonly kind: 'zeroed' }
  | Exclude<LogFileItem, { kind: 'record' }>;

function* readFragments(file: Uint8Array): Generator<Fragment> {
  for (let start = 0; start < file.length; start += BLOCK_BYTES) {
    const block = file.subarray(start, start + BLOCK_BYTES);
    let at = 0;
    while (at + HEADER_BYTES <= block.length) {
      const fragment = readFragmentAt(block, at, start, start + BLOCK_BYTES >= file.length);
      yield fragment;
      if (fragment.kind !== 'fragment') break;
      at += HEADER_BYTES + fragment.data.length;
    }
  }
}

function readFragmentAt(block: Uint8Array, at: number, start: number, isLast: boolean): Fragment {
  const header = new ByteCursor(block, at);
  const crc = header.littleEndianUint(4);
  const length = header.littleEndianUint(2);
  const type = header.byte();
  const offset = start + at;
  if (type === 0 && length === 0) return { kind: 'zeroed' };
  const end = at + HEADER_BYTES + length;
  if (end > block.length) {
    return isLast ? { kind: 'torn', offset } : { kind: 'corrupt', offset, what: 'a record is too long' };
  }
  if (maskedCrc(block.subarray(at + HEADER_BYTES - 1, end)) !== crc) {
    return { kind: 'corrupt', offset, what: 'a record has a checksum mismatch' };
  }
  return { kind: 'fragment', offset, type, data: block.subarray(at + HEADER_BYTES, end) };
}
