/**
 * Reads LevelDB's table files. A table consists of these parts, in order:
 *
 *   data blocks       the records (table-block.ts)
 *   filter block      Bloom filters
 *   metaindex block   the location of the filter block
 *   index block       the location of each data block
 *   footer            48 bytes: the locations of the metaindex and index blocks, zero padding, and a magic number
 *
 * A record's key is the user's key plus 8 bytes: one type byte (1 put, 0 deletion) and a 7-byte sequence
 * number.
 */
import { ByteCursor } from './byte-cursor.ts';
import { type BlockHandle, hasValidChecksum, readBlock, readHandle, tryParse } from './table-block.ts';

const FOOTER_BYTES = 48;
const MAGIC = Uint8Array.of(0x57, 0xfb, 0x80, 0x8b, 0x24, 0x75, 0x47, 0xdb);
const SUFFIX_BYTES = 8;
/** The type byte of a put. A deletion has type 0, and higher types are invalid. */
const PUT = 1;
/**
 * The message for corrupt Bloom filters. This is the only harmless corruption in a table: Quorate never reads
 * filters.
 */
export const FILTERS_CORRUPT = 'its filters are corrupt';

/** One put or deletion of a key. The version with the highest `sequence` number is the current one. */
export interface KeyVersion {
  readonly key: Uint8Array;
  readonly sequence: number;
  /** Null for a deletion. */
  readonly value: Uint8Array | null;
}

export interface TableCorruption {
  readonly kind: 'corrupt';
  readonly offset: number;
  readonly what: string;
}

export type TablePart =
  { readonly kind: 'versions'; readonly versions: readonly KeyVersion[] } | TableCorruption;

/**
 * Yields all readable key versions in a table, and a report for each corrupt part. Continues past corruption.
 */
export function* readTable(file: Uint8Array): Generator<TablePart> {
  for (const part of readBlockHandles(file)) {
    if (part.kind === 'corrupt') yield part;
    else yield* readBlockKeyVersions(file, part.handle);
  }
}

/**
 * Verifies a table's checksums without parsing its records. Returns the first corruption found, or null. The
 * Bloom filters are checked last, so that their harmless corruption does not hide serious corruption.
 */
export function findTableCorruption(file: Uint8Array): TableCorruption | null {
  for (const part of readBlockHandles(file)) {
    if (part.kind === 'corrupt') return part;
    if (tryParse(() => hasValidChecksum(file, part.handle)) !== true) {
      return tableCorruption(part.handle.offset, 'a block has a checksum mismatch');
    }
  }
  return null;
}

/**
 * Yields the location of each data block without reading it, and any corruption of the footer, index or
 * filters.
 */
function* readBlockHandles(
  file: Uint8Array,
): Generator<TableCorruption | { readonly kind: 'block'; readonly handle: BlockHandle }> {
  const offset = Math.max(0, file.length - FOOTER_BYTES);
  const footer = readFooter(file.subarray(offset));
  if (footer === null) return yield tableCorruption(offset, 'its footer is missing or corrupt');
  const { records, corruption } = readBlock(file, footer.index);
  if (corruption !== null) yield tableCorruption(footer.index.offset, `its index ${corruption}`);
  for (const [, value] of records) {
    const handle = tryParse(() => readHandle(new ByteCursor(value)));
    if (handle !== null) yield { kind: 'block', handle };
  }
  if (!footer.isClean || !hasValidFilters(file, footer.filters)) {
    yield tableCorruption(footer.filters.offset, FILTERS_CORRUPT);
  }
}

function tableCorruption(offset: number, what: string): TableCorruption {
  return { kind: 'corrupt', offset, what };
}

interface TableFooter {
  readonly filters: BlockHandle;
  readonly index: BlockHandle;
  /** Whether the padding before the magic number is all zeros. */
  readonly isClean: boolean;
}

function readFooter(footer: Uint8Array): TableFooter | null {
  if (Buffer.compare(footer.subarray(-MAGIC.length), MAGIC) !== 0) return null;
  return tryParse(() => {
    const cursor = new ByteCursor(footer.subarray(0, -MAGIC.length));
    const filters = readHandle(cursor);
    const index = readHandle(cursor);
    let isClean = true;
    while (!cursor.isAtEnd) isClean = cursor.byte() === 0 && isClean;
    return { filters, index, isClean };
  });
}

function hasValidFilters(file: Uint8Array, list: BlockHandle): boolean {
  const { records, corruption } = readBlock(file, list);
  const areValid = records.map(([, value]) =>
    tryParse(() => hasValidChecksum(file, readHandle(new ByteCursor(value)))),
  );
  return corruption === null && areValid.every((isValid) => isValid === true);
}

function* readBlockKeyVersions(file: Uint8Array, handle: BlockHandle): Generator<TablePart> {
  const { records, corruption } = readBlock(file, handle);
  const versions = records.map(([key, value]) => parseKeyVersion(key, value));
  if (corruption !== null || versions.includes(null)) {
    yield tableCorruption(handle.offset, `a block ${corruption ?? 'is invalid'}`);
  }
  yield { kind: 'versions', versions: versions.filter((version) => version !== null) };
}

/**
 * Splits LevelDB's internal key into user key, type and sequence number. Returns null if the key is
 * malformed.
 */
function parseKeyVersion(internalKey: Uint8Array, value: Uint8Array): KeyVersion | null {
  const end = internalKey.length - SUFFIX_BYTES;
  if (end < 0) return null;
  const suffix = new ByteCursor(internalKey, end);
  const type = suffix.byte();
  if (type > PUT) return null;
  return {
    key: internalKey.subarray(0, end),
    sequence: suffix.littleEndianUint(7),
    value: type === PUT ? value : null,
  };
}
