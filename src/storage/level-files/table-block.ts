/**
 * Parses one block of a LevelDB table. A block consists of:
 *
 *   the records, in key order
 *   4 bytes each   offsets of the restart points, which are the records that store their whole key
 *   4 bytes        number of restart points
 *   1 byte         compression of everything above: 0 none, 1 Snappy
 *   4 bytes        CRC-32C
 *
 * A record has three varints: the length of the prefix shared with the previous key, the length of the rest
 * of the key, and the length of the value. The rest of the key and the value follow.
 */
import { snappyUncompressor } from 'hysnappy';

import { ByteCursor, MalformedBytesError } from './byte-cursor.ts';
import { maskedCrc } from './masked-crc.ts';

const SNAPPY = 1;
/** Limit for the size of a decompressed block. LevelDB's blocks have about 4 KiB, or one large value. */
const MAX_BLOCK_BYTES = 64 * 1024 * 1024;

let uncompress: ReturnType<typeof snappyUncompressor> | undefined;

/** The offset and length of a block in its table file, without the trailing compression byte and checksum. */
export interface BlockHandle {
  readonly offset: number;
  readonly bytes: number;
}

export interface TableBlock {
  /** The block's records, up to the first corrupt record. */
  readonly records: readonly (readonly [key: Uint8Array, value: Uint8Array])[];
  readonly corruption: string | null;
}

/** Reads the offset and length of a block. Throws `MalformedBytesError`. */
export function readHandle(cursor: ByteCursor): BlockHandle {
  return { offset: cursor.varint(), bytes: cursor.varint() };
}

/** Whether the block's checksum matches. Throws `MalformedBytesError` if the file ends within the block. */
export function hasValidChecksum(file: Uint8Array, { offset, bytes }: BlockHandle): boolean {
  const end = offset + bytes + 1;
  return new ByteCursor(file, end).littleEndianUint(4) === maskedCrc(file.subarray(offset, end));
}

export function readBlock(file: Uint8Array, handle: BlockHandle): TableBlock {
  const { offset, bytes } = handle;
  const isValid = tryParse(() => hasValidChecksum(file, handle));
  if (isValid === null) return { records: [], corruption: 'extends past the end of the file' };
  const stored = file.subarray(offset, offset + bytes);
  const content = tryParse(() => (file[offset + bytes] === SNAPPY ? decompressSnappy(stored) : stored));
  const records: TableBlock['records'][number][] = [];
  const isParsed = content !== null && tryParse(() => parseRecords(content, records)) !== null;
  if (!isValid) return { records, corruption: 'has a checksum mismatch' };
  return { records, corruption: isParsed ? null : 'is invalid' };
}

/** Throws `MalformedBytesError` for invalid input. */
function decompressSnappy(compressed: Uint8Array): Uint8Array {
  const length = new ByteCursor(compressed).varint();
  if (length > MAX_BLOCK_BYTES) throw new MalformedBytesError('a compressed block is too large');
  uncompress ??= snappyUncompressor();
  try {
    return uncompress(compressed, length);
  } catch (cause) {
    throw new MalformedBytesError('a compressed block is invalid', { cause });
  }
}

/**
 * Parses a block's content into `records` and returns their number. Throws `MalformedBytesError` at a corrupt
 * record.
 */
function parseRecords(content: Uint8Array, records: TableBlock['records'][number][]): number {
  const restartCount = new ByteCursor(content, Math.max(0, content.length - 4)).littleEndianUint(4);
  const end = content.length - 4 * (restartCount + 1);
  if (end < 0) throw new MalformedBytesError('invalid restart point count in block');
  const cursor = new ByteCursor(content.subarray(0, end));
  let key: Uint8Array = new Uint8Array(0);
  while (!cursor.isAtEnd) {
    const shared = cursor.varint();
    const rest = cursor.varint();
    const valueBytes = cursor.varint();
    if (shared > key.length) {
      throw new MalformedBytesError('shared key prefix is longer than the previous key');
    }
    key = Buffer.concat([key.subarray(0, shared), cursor.bytes(rest)]);
    records.push([key, cursor.bytes(valueBytes)]);
  }
  return records.length;
}

/** Returns the result of `read`, or null if it throws `MalformedBytesError`. */
export function tryParse<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof MalformedBytesError) return null;
    throw error;
  }
}
