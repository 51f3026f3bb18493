/**
 * The format of a log file. The footer lets a reader learn what a closed file contains without reading its
 * pages, and reveals a file that was truncated between two pages.
 *
 *   pages            one or more, each continuing the one before (log-page.ts)
 *   summary          `LogSummary` as JSON with a checksum; only in a closed file
 *   summary length   4 bytes, big-endian
 */
import * as v from 'valibot';

import type { Revision } from '../../kv/index.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import {
  ARCHIVE_VERSION,
  type ArchivePosition,
  decodeLogPage,
  isSamePosition,
  type LogPage,
  nextPosition,
  READABLE_ARCHIVE_VERSIONS,
} from '../../server/recovery/log-page.ts';
import { verifyChecksumHeader } from '../../storage/contract/checksum-header.ts';
import { encodeChecksummedJson, parseChecksummedJson } from '../../storage/contract/checksummed-json.ts';
import { unsupportedFormatError } from '../../storage/contract/errors.ts';
import { hexId, integer } from '../../storage/contract/schemas.ts';
import { type ArchiveDirectory, archiveFileName, archiveFileTime } from './archive-directory.ts';

const LENGTH_BYTES = 4;
/** A summary has this many bytes at most, unless the file has the entries of very many leaders. */
const USUAL_FOOTER_BYTES = 4_096;

/** The end of a current page: at `timeMs` the job had the log up to `index`, which reaches `revision`. */
export interface ArchiveCheckpoint {
  readonly index: LogIndex;
  readonly revision: Revision;
  readonly timeMs: number;
}

export interface LogSummary {
  /** The entry before the first one of the file. */
  readonly after: ArchivePosition;
  /** The first entry of each term that begins in the file. */
  readonly termStarts: readonly ArchivePosition[];
  readonly last: ArchivePosition;
  /** The first and the last mark; empty if no page is current. */
  readonly marks: readonly ArchiveCheckpoint[];
}

const positionSchema = v.object({ clusterId: hexId, index: integer, term: integer, termId: integer });
const summarySchema: v.GenericSchema<LogSummary> = v.object({
  after: positionSchema,
  termStarts: v.array(positionSchema),
  last: positionSchema,
  marks: v.array(v.object({ index: integer, revision: integer, timeMs: integer })),
});

export interface LogFileContent {
  /** The pages before the first corruption. */
  readonly pages: readonly LogPage[];
  readonly pageBytes: Uint8Array;
  /** Describes `pages`; null if there are none. */
  readonly summary: LogSummary | null;
  readonly corruption: string | null;
}

/** Returns the summary of a file after `page` was appended. `summary` is null for the first page. */
export function addPageToSummary(summary: LogSummary | null, page: LogPage): LogSummary {
  const termStarts = [...(summary?.termStarts ?? [])];
  let last = page.after;
  for (const entry of page.entries) {
    const isNewTerm = entry.term !== last.term;
    last = nextPosition(last, entry);
    if (isNewTerm) termStarts.push(last);
  }
  const earlier = summary?.marks ?? [];
  const mark = pageCheckpoint(page);
  const marks = mark === null ? earlier : [earlier[0] ?? mark, mark];
  return { after: summary?.after ?? page.after, termStarts, last, marks };
}

export function pageCheckpoint({
  after,
  entries,
  currentRevision,
  receivedAtMs,
}: LogPage): ArchiveCheckpoint | null {
  if (currentRevision === null) return null;
  return { index: after.index + entries.length, revision: currentRevision, timeMs: receivedAtMs };
}

/** Whether the file has the entry at `position`, or begins right after it. */
export function containsPosition(
  { after, termStarts, last }: LogSummary,
  position: ArchivePosition,
): boolean {
  const { index } = position;
  if (index < after.index || index > last.index) return false;
  const run = termStarts.findLast((start) => start.index <= index) ?? after;
  return isSamePosition({ ...run, index }, position);
}

export function encodeFooter(summary: LogSummary, version = ARCHIVE_VERSION): Uint8Array {
  const record = encodeChecksummedJson(summary, version);
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt32BE(record.length);
  return Buffer.concat([record, length]);
}

/** Returns the name that a log file has once it is closed. */
export function finalizedLogFileName(name: string): string {
  return archiveFileName('log', archiveFileTime(name));
}

/** Reads and checks a whole log file. Returns null if it does not exist. */
export async function readLogFile(dir: ArchiveDirectory, name: string): Promise<LogFileContent | null> {
  const bytes = await dir.read(name);
  const isClosed = name === finalizedLogFileName(name);
  if (bytes !== null) return parseLogFile(bytes, name);
  // The job may have closed the file since the directory was listed.
  return isClosed ? null : await readLogFile(dir, finalizedLogFileName(name));
}

/** Reads only the summary of a closed file. Returns null if that is not enough to know it. */
export async function readFooter(dir: ArchiveDirectory, name: string): Promise<LogSummary | null> {
  const end = name === finalizedLogFileName(name) ? await dir.read(name, USUAL_FOOTER_BYTES) : null;
  return end === null ? null : decodeFooter(end);
}

function parseLogFile(file: Uint8Array, name: string): LogFileContent {
  const isClosed = name === finalizedLogFileName(name);
  const pages: LogPage[] = [];
  let summary: LogSummary | null = null;
  let at = 0;
  let next = decodeLogPage(file, name);
  while (next.type === 'page' && isSamePosition(next.page.after, summary?.last ?? next.page.after)) {
    pages.push(next.page);
    summary = addPageToSummary(summary, next.page);
    at += next.bytes;
    next = decodeLogPage(file.subarray(at), name);
  }
  const rest = file.subarray(at);
  const stored = verifyChecksumHeader(rest.subarray(0, -LENGTH_BYTES), ...READABLE_ARCHIVE_VERSIONS);
  if (stored.kind === 'unsupported') {
    throw unsupportedFormatError(name, stored.version, ARCHIVE_VERSION, 'archive');
  }
  const footers = READABLE_ARCHIVE_VERSIONS.map((version) =>
    summary === null ? new Uint8Array(0) : encodeFooter(summary, version),
  );
  const footer = footers.find((each) => Buffer.compare(each.subarray(0, rest.length), rest) === 0);
  const beginsFooter = footer !== undefined;
  const isWhole = summary !== null && rest.length === footer?.length;
  // An open file may end in the middle of a page or of its footer, because the job is writing it or was
  // killed.
  const isTruncated = beginsFooter || next.type === 'truncated';
  const what = isTruncated ? 'is truncated' : 'failed verification';
  const corruption = isWhole || (isTruncated && !isClosed) ? null : `${what} (at byte ${at})`;
  return { pages, pageBytes: file.subarray(0, at), summary, corruption };
}

function decodeFooter(end: Uint8Array): LogSummary | null {
  if (end.length < LENGTH_BYTES) return null;
  const view = new DataView(end.buffer, end.byteOffset, end.byteLength);
  const bytes = view.getUint32(end.length - LENGTH_BYTES) + LENGTH_BYTES;
  if (bytes > end.length) return null;
  const record = end.subarray(end.length - bytes, end.length - LENGTH_BYTES);
  const summary =
    verifyChecksumHeader(record, ...READABLE_ARCHIVE_VERSIONS).kind === 'valid'
      ? parseChecksummedJson(record)
      : null;
  return v.is(summarySchema, summary) ? summary : null;
}
