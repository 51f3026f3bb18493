/**
 * The hash chain of the log. The log is stored in blocks of entries. Each block records the index, term and
 * hash (the "chain point") at which the previous block ended, and that hash covers all earlier blocks. The
 * chain detects two LevelDB faults that checksums miss: a lost write, and an outdated value for a key
 * (docs/internals/storage.md).
 *
 * Only the header of a block is hashed, because it contains the CRC of the rest. Cost of a block on one core:
 *
 *   bytes    sha256 of all   crc32 of all   sha256 of the header
 *     300          1.1 µs         0.2 µs          1.1 µs
 *   3,000          3.0            0.8             1.1
 *  30,000         20.2            7.0             1.1
 *
 * So a block costs one CRC plus a constant 1.1 µs for the hash.
 */
import { hash } from 'node:crypto';

import type { LogIndex, Term } from '../../raft/contract/types.ts';
import { getUint53, setUint53 } from '../../wire/bytes/uint53.ts';
import type { SnapshotManifest } from '../../wire/messages/peer-protocol.ts';

export const HASH_BYTES = 16;
export const CHAIN_POINT_BYTES = 16 + HASH_BYTES;

/**
 * A point in the log's hash chain: the position of a block's last entry, and the hash of the log up to there.
 */
export interface ChainPoint {
  readonly index: LogIndex;
  readonly term: Term;
  readonly hash: Uint8Array;
}

/**
 * Returns the start of the log's hash chain. The first hash is derived from `incarnation`, the random id of
 * the data directory, so that a log copied from another directory fails verification.
 */
export function chainStart(incarnation: string): ChainPoint {
  return { index: 0, term: 0, hash: truncatedSha256(Buffer.from(incarnation, 'utf8')) };
}

/** Returns the start of the hash chain for a log that was reset to begin after the given snapshot. */
export function chainStartAfterSnapshot({ id, last }: SnapshotManifest, incarnation: string): ChainPoint {
  return { ...last, hash: truncatedSha256(Buffer.from(`${incarnation} ${id}`, 'utf8')) };
}

export function isSameChainPoint(a: ChainPoint, b: ChainPoint): boolean {
  return a.index === b.index && a.term === b.term && Buffer.compare(a.hash, b.hash) === 0;
}

/**
 * Encodes a point of the log's hash chain into `target` at offset `at`:
 *
 *   offset 0   index  8 bytes
 *          8   term   8 bytes
 *         16   hash   16 bytes
 */
export function writeChainPoint(target: Uint8Array, at: number, point: ChainPoint): void {
  const view = new DataView(target.buffer, target.byteOffset, target.byteLength);
  setUint53(view, at, point.index);
  setUint53(view, at + 8, point.term);
  target.set(point.hash, at + 16);
}

/**
 * Decodes a point of the log's hash chain. Returns null if its index or term is not a safe integer. The
 * caller must ensure that `source` is long enough.
 */
export function readChainPoint(source: Uint8Array, at: number): ChainPoint | null {
  const view = new DataView(source.buffer, source.byteOffset, source.byteLength);
  const index = getUint53(view, at);
  const term = getUint53(view, at + 8);
  if (index < 0 || term < 0) return null;
  return { index, term, hash: source.slice(at + 16, at + CHAIN_POINT_BYTES) };
}

export function truncatedSha256(bytes: Uint8Array): Uint8Array {
  return hash('sha256', bytes, 'buffer').subarray(0, HASH_BYTES);
}
