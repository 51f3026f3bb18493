/**
 * Encodes the state record, which every batch stores after its entries: the term, the vote, and the bounds of
 * the log. LevelDB can lose a batch without an error (docs/internals/storage.md). At the next start, `writes`
 * (the number of batches) and `end` reveal such a loss.
 *
 *   offset 0   CRC-32, version   5 bytes
 *          5   writes            8 bytes
 *         13   term              8 bytes
 *         21   commit hint       8 bytes
 *         29   base              32 bytes: index, term and hash of the last compacted entry
 *         61   end               32 bytes: index, term and hash of the last entry
 *         93   origin            16 bytes: a hash that identifies the data directory
 *        109   voted for         the rest, UTF-8; empty if there was no vote
 */
import type { HardState, LogIndex } from '../../raft/contract/types.ts';
import { getUint53, setUint53 } from '../../wire/bytes/uint53.ts';
import { asMemberId } from '../../wire/names/member-id.ts';
import {
  CHECKSUM_HEADER_BYTES,
  verifyChecksumHeader,
  writeChecksumHeader,
} from '../contract/checksum-header.ts';
import {
  CHAIN_POINT_BYTES,
  type ChainPoint,
  HASH_BYTES,
  readChainPoint,
  writeChainPoint,
} from '../contract/hash-chain.ts';
import { BLOCK_VERSION } from './block-codec.ts';

/**
 * The format version of state records (term, vote and log bounds). It deliberately equals the format version
 * of entry blocks. Otherwise a block that a fault has put under a state record's key would be reported as an
 * unsupported format, although it is corruption.
 */
export const STATE_VERSION = BLOCK_VERSION;

const BASE_AT = CHECKSUM_HEADER_BYTES + 24;
const END_AT = BASE_AT + CHAIN_POINT_BYTES;
const ORIGIN_AT = END_AT + CHAIN_POINT_BYTES;
const VOTE_AT = ORIGIN_AT + HASH_BYTES;

export interface StateRecord {
  /** The number of batches since the directory was created. */
  readonly writes: number;
  readonly hardState: HardState;
  readonly commitHint: LogIndex;
  /** The log begins after this point; everything up to it was compacted. */
  readonly base: ChainPoint;
  /** The end of the log when this record was written. */
  readonly end: ChainPoint;
  /**
   * The first hash of the log's hash chain, which identifies the data directory. It is stored separately,
   * because compaction removes the start of the chain.
   */
  readonly origin: Uint8Array;
}

export type DecodedState =
  | { readonly kind: 'valid'; readonly state: StateRecord }
  /** There is no state record. */
  | { readonly kind: 'absent' }
  | { readonly kind: 'corrupt' }
  | { readonly kind: 'unsupported'; readonly version: number };

export function encodeState(state: StateRecord): Uint8Array {
  const vote = state.hardState.votedFor ?? '';
  const record = Buffer.allocUnsafe(VOTE_AT + Buffer.byteLength(vote));
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength);
  setUint53(view, CHECKSUM_HEADER_BYTES, state.writes);
  setUint53(view, CHECKSUM_HEADER_BYTES + 8, state.hardState.term);
  setUint53(view, CHECKSUM_HEADER_BYTES + 16, state.commitHint);
  writeChainPoint(record, BASE_AT, state.base);
  writeChainPoint(record, END_AT, state.end);
  record.set(state.origin, ORIGIN_AT);
  record.write(vote, VOTE_AT);
  writeChecksumHeader(record, STATE_VERSION);
  return record;
}

export function decodeState(record: Uint8Array): DecodedState {
  const header = verifyChecksumHeader(record, STATE_VERSION);
  if (header.kind !== 'valid') return header;
  const state = decodeBody(record);
  return state === null ? { kind: 'corrupt' } : { kind: 'valid', state };
}

function decodeBody(record: Uint8Array): StateRecord | null {
  if (record.length < VOTE_AT) return null;
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength);
  const writes = getUint53(view, CHECKSUM_HEADER_BYTES);
  const term = getUint53(view, CHECKSUM_HEADER_BYTES + 8);
  const commitHint = getUint53(view, CHECKSUM_HEADER_BYTES + 16);
  const base = readChainPoint(record, BASE_AT);
  const end = readChainPoint(record, END_AT);
  if (writes < 0 || term < 0 || commitHint < 0 || base === null || end === null) return null;
  const origin = record.slice(ORIGIN_AT, VOTE_AT);
  const vote = Buffer.from(record.subarray(VOTE_AT)).toString('utf8');
  return {
    writes,
    hardState: { term, votedFor: vote === '' ? null : asMemberId(vote) },
    commitHint,
    base,
    end,
    origin,
  };
}
