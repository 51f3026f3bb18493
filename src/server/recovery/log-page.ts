/**
 * A page is a run of committed log entries. `GET /v1/log` returns one, and a log file is a sequence of them.
 * Numbers are big-endian.
 *
 *   offset 0   CRC-32 of the header, and version   5 bytes (storage/contract/checksum-header.ts)
 *          5   cluster id                          16
 *         21   index, term and term id of the entry before the page   8, 8, 4
 *         41   1 if the page is current, else 0    1
 *         42   revision, if it is current          8
 *         50   time of receipt                     8
 *         58   length and CRC-32 of the entries    4, 4
 *         66   entries (wire/log/entry-codec.ts)
 *
 * The header has a checksum of its own, so that a corrupt length is not taken for a page that is still being
 * written. That checksum must cover the same bytes in every version, or another format would look like
 * corruption.
 */
import { crc32 } from 'node:zlib';

import type { Revision } from '../../kv/index.ts';
import type { Entry } from '../../raft/contract/entry.ts';
import type { LogPosition, TermId } from '../../raft/contract/types.ts';
import { intactVersionOf, writeChecksumHeader } from '../../storage/contract/checksum-header.ts';
import { EARLIER_FORMATS, earlierLogOf, nameRules } from '../../storage/contract/earlier-formats.ts';
import { unsupportedFormatError } from '../../storage/contract/errors.ts';
import type { SnapshotManifest } from '../../storage/index.ts';
import { getUint53, setUint53 } from '../../wire/bytes/uint53.ts';
import { decodeEntries, encodedEntriesBytes, encodeEntriesInto } from '../../wire/log/entry-codec.ts';

/** The format of pages, and of the summary of a log file. */
export const ARCHIVE_VERSION = 7;
export const READABLE_ARCHIVE_VERSIONS: readonly number[] = [
  ARCHIVE_VERSION,
  ...EARLIER_FORMATS.map(({ archive }) => archive),
];
const HEADER_BYTES = 66;

/** Identifies a log entry among all clusters and their histories. */
export interface ArchivePosition extends LogPosition {
  readonly clusterId: string;
  readonly termId: TermId;
}

export interface LogPage {
  /** The entry before the first one of the page. */
  readonly after: ArchivePosition;
  readonly entries: readonly Entry[];
  /**
   * A page is current if the log up to its end has every write that was acknowledged before the page was
   * requested. The log then reaches at least this revision. null if the page was full before that.
   */
  readonly currentRevision: Revision | null;
  /** When the job received the page, in milliseconds since 1970. A node sends 0. */
  readonly receivedAtMs: number;
}

export type DecodedPage =
  | { readonly type: 'page'; readonly page: LogPage; readonly bytes: number }
  | { readonly type: 'truncated' | 'corrupt' };

export function encodeLogPage({ after, entries, currentRevision, receivedAtMs }: LogPage): Uint8Array {
  const bytes = Buffer.alloc(HEADER_BYTES + encodedEntriesBytes(entries));
  const view = new DataView(bytes.buffer, bytes.byteOffset, HEADER_BYTES);
  encodeEntriesInto(bytes, HEADER_BYTES, entries);
  bytes.write(after.clusterId, 5, 16, 'hex');
  setUint53(view, 21, after.index);
  setUint53(view, 29, after.term);
  view.setUint32(37, after.termId);
  view.setUint8(41, currentRevision === null ? 0 : 1);
  setUint53(view, 42, currentRevision ?? 0);
  setUint53(view, 50, receivedAtMs);
  view.setUint32(58, bytes.length - HEADER_BYTES);
  view.setUint32(62, crc32(bytes.subarray(HEADER_BYTES)));
  writeChecksumHeader(bytes.subarray(0, HEADER_BYTES), ARCHIVE_VERSION);
  return bytes;
}

/** Decodes the page at the start of `bytes`. Its entries may be views of `bytes`. Throws FORMAT_UNSUPPORTED. */
export function decodeLogPage(bytes: Uint8Array, name = 'a log page'): DecodedPage {
  if (bytes.length < HEADER_BYTES) return { type: 'truncated' };
  const version = intactVersionOf(bytes.subarray(0, HEADER_BYTES));
  if (version === null) return { type: 'corrupt' };
  if (!READABLE_ARCHIVE_VERSIONS.includes(version)) {
    throw unsupportedFormatError(name, version, ARCHIVE_VERSION, 'archive');
  }
  const view = new DataView(bytes.buffer, bytes.byteOffset, HEADER_BYTES);
  const end = HEADER_BYTES + view.getUint32(58);
  if (bytes.length < end) return { type: 'truncated' };
  const body = bytes.subarray(HEADER_BYTES, end);
  const earlierLog = earlierLogOf('archive', version);
  const stored = crc32(body) === view.getUint32(62) ? decodeEntries(body) : null;
  const entries = stored?.map((entry) => nameRules(entry, earlierLog)) ?? null;
  const after = {
    clusterId: Buffer.from(bytes.subarray(5, 21)).toString('hex'),
    index: getUint53(view, 21),
    term: getUint53(view, 29),
    termId: view.getUint32(37),
  };
  if (entries === null || (entries[0]?.index ?? after.index + 1) !== after.index + 1) {
    return { type: 'corrupt' };
  }
  const currentRevision = view.getUint8(41) === 1 ? getUint53(view, 42) : null;
  const page = { after, entries, currentRevision, receivedAtMs: getUint53(view, 50) };
  return { type: 'page', page, bytes: end };
}

/** Returns the position of `entry`, which follows the entry at `previous`. */
export function nextPosition(previous: ArchivePosition, entry: Entry): ArchivePosition {
  const { clusterId, term, termId } = previous;
  const ofNewTerm = entry.kind === 'noop' ? entry.termId : 0;
  return {
    clusterId,
    index: entry.index,
    term: entry.term,
    termId: entry.term === term ? termId : ofNewTerm,
  };
}

export function pageEndPosition({ after, entries }: Pick<LogPage, 'after' | 'entries'>): ArchivePosition {
  return entries.reduce(nextPosition, after);
}

export function snapshotEndPosition({ clusterId, last, terms }: SnapshotManifest): ArchivePosition {
  return { clusterId, ...last, termId: terms.at(-1)?.id ?? 0 };
}

/**
 * Whether both positions are the same entry of the same history. A term id of 0 is unknown, and matches any.
 */
export function isSamePosition(one: ArchivePosition, other: ArchivePosition): boolean {
  const isSameLeader = one.termId === other.termId || one.termId === 0 || other.termId === 0;
  return (
    one.clusterId === other.clusterId && one.index === other.index && one.term === other.term && isSameLeader
  );
}
