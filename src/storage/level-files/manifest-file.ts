/**
 * Parses LevelDB's MANIFEST to find the files that are in use (db/version_edit.cc). The MANIFEST is a log of
 * changes, each a list of tagged fields. Obsolete tables may still exist on disk, and must be ignored: they
 * can hold deleted keys.
 */
import { ByteCursor, MalformedBytesError } from './byte-cursor.ts';
import { readLogFile } from './log-file.ts';

export interface LiveFiles {
  readonly tables: ReadonlySet<number>;
  /**
   * LevelDB still needs the write-ahead logs numbered `firstLog` or higher, and number `previousLog` unless
   * it is 0.
   */
  readonly firstLog: number;
  readonly previousLog: number;
}

export type ManifestResult =
  | { readonly kind: 'valid'; readonly live: LiveFiles }
  /** The manifest is corrupt, so LevelDB would fail to open the database. */
  | { readonly kind: 'corrupt'; readonly offset: number; readonly what: string };

interface ManifestState {
  readonly tables: Set<number>;
  /** The tags of the fields that were seen in the manifest. */
  readonly tags: Set<number>;
  firstLog: number;
  previousLog: number;
}

export function readManifest(file: Uint8Array): ManifestResult {
  const found: ManifestState = { tables: new Set(), tags: new Set(), firstLog: 0, previousLog: 0 };
  for (const part of readLogFile(file)) {
    if (part.kind === 'torn') break;
    if (part.kind === 'corrupt') return part;
    try {
      applyVersionEdit(new ByteCursor(part.data), found);
    } catch (error) {
      if (!(error instanceof MalformedBytesError)) throw error;
      return { kind: 'corrupt', offset: part.offset, what: 'a record is invalid' };
    }
  }
  if (NEEDED_TAGS.every((tag) => found.tags.has(tag))) return { kind: 'valid', live: found };
  return { kind: 'corrupt', offset: file.length, what: 'it is truncated' };
}

/**
 * Tags of the fields that every manifest must have: the first log file, the next file number, the last
 * sequence.
 */
const NEEDED_TAGS = [2, 3, 4];

function applyVersionEdit(cursor: ByteCursor, found: ManifestState): void {
  while (!cursor.isAtEnd) {
    const tag = cursor.varint();
    found.tags.add(tag);
    applyEditField(tag, cursor, found);
  }
}

function applyEditField(tag: number, cursor: ByteCursor, found: ManifestState): void {
  switch (tag) {
    // Skip the name of LevelDB's comparator (tag 1).
    case 1:
      cursor.string();
      break;
    case 2:
      found.firstLog = cursor.varint();
      break;
    // Skip the next file number (tag 3) and the last sequence number (tag 4).
    case 3:
    case 4:
      cursor.varint();
      break;
    // Skip the compaction pointer: a level, and the key at which its next compaction begins.
    case 5:
      cursor.varint();
      cursor.string();
      break;
    case 6:
      cursor.varint();
      found.tables.delete(cursor.varint());
      break;
    case 7:
      cursor.varint();
      found.tables.add(cursor.varint());
      // Skip the new table's size, smallest key and largest key.
      cursor.varint();
      cursor.string();
      cursor.string();
      break;
    case 9:
      found.previousLog = cursor.varint();
      break;
    default:
      throw new MalformedBytesError(`unknown field: ${tag}`);
  }
}
