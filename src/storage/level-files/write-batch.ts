/**
 * Parses a write batch, which is one record of LevelDB's write-ahead log (db/write_batch.cc). It holds the first
 * sequence number (8 bytes), the number of operations (4 bytes), and the operations. A put is the byte 1, a key and a
 * value. A deletion is the byte 0 and a key.
 */
import { ByteCursor, DamagedBytes } from './byte-cursor.ts';
import type { Version } from './table-file.ts';

const PUT = 1;
const DELETION = 0;

/** Returns the puts and deletions of a LevelDB write batch. Throws `DamagedBytes`. */
export function readWriteBatch(record: Uint8Array): readonly Version[] {
  const cursor = new ByteCursor(record);
  const first = cursor.fixed(8);
  const count = cursor.fixed(4);
  const versions: Version[] = [];
  while (!cursor.isAtEnd) {
    const kind = cursor.byte();
    if (kind !== PUT && kind !== DELETION) throw new DamagedBytes(`unknown kind of change: ${kind}`);
    const key = cursor.string();
    versions.push({ key, sequence: first + versions.length, value: kind === PUT ? cursor.string() : null });
  }
  if (versions.length !== count)
    throw new DamagedBytes('the number of changes in a batch differs from its header');
  return versions;
}
