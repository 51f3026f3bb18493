/**
 * Encodes and decodes blocks. A block holds consecutive log entries under one LevelDB key. It has a checksum
 * (checksum-header.ts) and the hash of the previous block (hash-chain.ts). Blocks save time: LevelDB needs 7
 * to 10 µs for an entry with its own key, but only 1.5 to 3 µs per entry for a block of 100.
 *
 *   offset 0   CRC-32, version   5 bytes
 *          5   length            4 bytes, of the whole block
 *          9   previous          32 bytes: last index, last term and hash of the previous block
 *         41   first term        8 bytes
 *         49   last index        8 bytes
 *         57   last term         8 bytes
 *         65   entries           wire/log/entry-codec.ts
 */
import type { Entry } from '../../raft/contract/entry.ts';
import { getUint53, setUint53 } from '../../wire/bytes/uint53.ts';
import {
  decodeEntries,
  encodedEntriesBytes,
  encodedEntryBytes,
  encodeEntriesInto,
} from '../../wire/log/entry-codec.ts';
import {
  CHECKSUM_HEADER_BYTES,
  verifyChecksumHeader,
  writeChecksumHeader,
} from '../contract/checksum-header.ts';
import {
  CHAIN_POINT_BYTES,
  type ChainPoint,
  readChainPoint,
  truncatedSha256,
  writeChainPoint,
} from '../contract/hash-chain.ts';

export const BLOCK_VERSION = 3;

const PREVIOUS_AT = CHECKSUM_HEADER_BYTES + 4;
const FIRST_TERM_AT = PREVIOUS_AT + CHAIN_POINT_BYTES;
const LAST_INDEX_AT = FIRST_TERM_AT + 8;
const LAST_TERM_AT = LAST_INDEX_AT + 8;
const HEADER_BYTES = LAST_TERM_AT + 8;

export interface LogBlock {
  readonly previous: ChainPoint;
  /** The block's entries; never empty. */
  readonly entries: readonly Entry[];
  /**
   * The last entry's index and term, and the hash of the log up to there. The next block stores it as
   * `previous`.
   */
  readonly end: ChainPoint;
  /** The encoded block, which is stored as one LevelDB value. */
  readonly value: Uint8Array;
}

export type DecodedBlock =
  | { readonly kind: 'valid'; readonly block: LogBlock }
  | { readonly kind: 'corrupt' }
  | { readonly kind: 'unsupported'; readonly version: number };

/**
 * Encodes `entries` as one block. `entries` must not be empty, and must start at index `previous.index + 1`.
 */
export function encodeBlock(previous: ChainPoint, entries: readonly Entry[]): LogBlock {
  const first = entries[0];
  const last = entries.at(-1);
  if (first === undefined || last === undefined) throw new Error('a log block must have at least one entry');
  const value = Buffer.allocUnsafe(HEADER_BYTES + encodedEntriesBytes(entries));
  const view = new DataView(value.buffer, value.byteOffset, value.byteLength);
  view.setUint32(CHECKSUM_HEADER_BYTES, value.length);
  writeChainPoint(value, PREVIOUS_AT, previous);
  setUint53(view, FIRST_TERM_AT, first.term);
  setUint53(view, LAST_INDEX_AT, last.index);
  setUint53(view, LAST_TERM_AT, last.term);
  encodeEntriesInto(value, HEADER_BYTES, entries);
  writeChecksumHeader(value, BLOCK_VERSION);
  return { previous, entries, end: chainPointAfterBlock(value, last), value };
}

/** Packs entries into blocks of up to `maxBytes`. A larger entry gets a block of its own. */
export function packBlocks(
  previous: ChainPoint,
  entries: readonly Entry[],
  maxBytes: number,
): readonly LogBlock[] {
  const blocks: LogBlock[] = [];
  let start = 0;
  let bytes = 0;
  for (let at = 0; at <= entries.length; at++) {
    const entry = entries[at];
    const size = entry === undefined ? 0 : encodedEntryBytes(entry);
    const full = entry === undefined || bytes + size > maxBytes;
    if (full && at > start) {
      blocks.push(encodeBlock(blocks.at(-1)?.end ?? previous, entries.slice(start, at)));
      start = at;
      bytes = 0;
    }
    bytes += size;
  }
  return blocks;
}

export function decodeBlock(value: Uint8Array): DecodedBlock {
  const state = verifyChecksumHeader(value, BLOCK_VERSION);
  if (state.kind !== 'valid') return state;
  const block = decodeBody(value);
  return block === null ? { kind: 'corrupt' } : { kind: 'valid', block };
}

function decodeBody(value: Uint8Array): LogBlock | null {
  if (value.length < HEADER_BYTES) return null;
  const view = new DataView(value.buffer, value.byteOffset, value.byteLength);
  const previous = readChainPoint(value, PREVIOUS_AT);
  const entries = decodeEntries(value.subarray(HEADER_BYTES));
  const first = entries?.[0];
  const last = entries?.at(-1);
  if (view.getUint32(CHECKSUM_HEADER_BYTES) !== value.length || previous === null) return null;
  if (entries === null || first === undefined || last === undefined) return null;
  const fits =
    first.index === previous.index + 1 &&
    first.term >= previous.term &&
    first.term === getUint53(view, FIRST_TERM_AT) &&
    last.index === getUint53(view, LAST_INDEX_AT) &&
    last.term === getUint53(view, LAST_TERM_AT);
  return fits ? { previous, entries, end: chainPointAfterBlock(value, last), value } : null;
}

function chainPointAfterBlock(value: Uint8Array, last: Entry): ChainPoint {
  return { index: last.index, term: last.term, hash: truncatedSha256(value.subarray(0, HEADER_BYTES)) };
}
