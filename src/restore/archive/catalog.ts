/**
 * Finds out what an archive directory contains. A *range* is a snapshot with the log files that continue it.
 * Files are joined by the positions in them, so neither wrong clocks nor files of other clusters can join
 * what does not belong:
 *
 *   snapshots   A           B                 C
 *   log files   ├──┼──┼──┼──┼──┼──┤    gap    ├──┼──┼─
 *   ranges      └─────────────────┘           └───────┘
 */

import type { ProgressStep } from '../../base/progress-step.ts';
import type { Revision } from '../../kv/index.ts';
import type { TermRun } from '../../raft/contract/types.ts';
import { type ArchivePosition, isSamePosition, snapshotEndPosition } from '../../server/recovery/log-page.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Lineage } from '../../wire/names/lineage.ts';
import { type ArchiveDirectory, filterFilesByKind } from './archive-directory.ts';
import {
  type ArchiveCheckpoint,
  containsPosition,
  finalizedLogFileName,
  type LogSummary,
  readFooter,
  readLogFile,
} from './log-file.ts';

export interface SnapshotInfo {
  readonly name: string;
  readonly last: ArchivePosition;
  readonly revision: Revision;
  readonly originalClusters: readonly string[];
  readonly terms: readonly TermRun[];
}

export interface LogFileInfo extends LogSummary {
  readonly name: string;
}

export interface ArchiveCorruption {
  readonly name: string;
  readonly error: QuorateError;
}

export interface ArchiveCatalog {
  /** The readable snapshots, and the log files with at least one intact page; both oldest first. */
  readonly snapshots: readonly SnapshotInfo[];
  readonly logs: readonly LogFileInfo[];
  readonly corruption: readonly ArchiveCorruption[];
}

export interface ArchiveRange {
  /** The snapshot with which the range begins. */
  readonly first: SnapshotInfo;
  /** All snapshots in the range, by index. */
  readonly snapshots: readonly SnapshotInfo[];
  readonly logs: readonly LogFileInfo[];
  readonly last: ArchivePosition;
  /** The highest revision that the range is known to reach. */
  readonly lastRevision: Revision;
  /** null if the job was never current in this range. */
  readonly times: { readonly fromMs: number; readonly toMs: number } | null;
}

export interface CatalogOptions {
  /** `summaries` trusts the manifests of snapshots and the footers of closed log files. */
  readonly check: 'summaries' | 'every byte';
  /** The name of the only snapshot to use. By default, all with the name of a scheduled one. */
  readonly snapshot?: string | undefined;
  /** The only files to read. By default, all in the directory. */
  readonly names?: readonly string[];
  readonly interrupt?: AbortSignal | undefined;
  /** Called with the number of files that are read. */
  readonly onStep?: (step: ProgressStep) => void;
}

export async function readCatalog(dir: ArchiveDirectory, options: CatalogOptions): Promise<ArchiveCatalog> {
  const { check, snapshot, interrupt } = options;
  const names = options.names ?? (await dir.list());
  const snapshots: SnapshotInfo[] = [];
  const logs: LogFileInfo[] = [];
  const corruption: ArchiveCorruption[] = [];
  const noteFailure = async (name: string, error: unknown): Promise<void> => {
    if (!QuorateError.is(error)) throw error;
    // The job may have deleted the file since the directory was listed.
    if ((await dir.list()).includes(name)) corruption.push({ name, error });
  };
  const snapshotNames = snapshot === undefined ? filterFilesByKind(names, 'snapshot') : [snapshot];
  const logNames = filterFilesByKind(names, 'log', 'log.open');
  const total = snapshotNames.length + logNames.length;
  const report = (done: number): void => options.onStep?.({ label: 'checking', unit: 'files', done, total });
  for (const [at, name] of snapshotNames.entries()) {
    report(at);
    try {
      await using backup = await dir.openSnapshot(name);
      if (check === 'every byte') await backup.check(() => interrupt?.throwIfAborted());
      const { revision, originalClusters = [], terms } = backup.manifest;
      snapshots.push({ name, last: snapshotEndPosition(backup.manifest), revision, originalClusters, terms });
    } catch (error) {
      await noteFailure(name, error);
    }
  }
  const closed = new Set(filterFilesByKind(names, 'log'));
  for (const [at, name] of logNames.entries()) {
    report(snapshotNames.length + at);
    interrupt?.throwIfAborted();
    // A copy of the directory may have a file under both of its names.
    if (!closed.has(name) && closed.has(finalizedLogFileName(name))) continue;
    try {
      const footer = check === 'summaries' ? await readFooter(dir, name) : null;
      const content = footer === null ? await readLogFile(dir, name) : { summary: footer, corruption: null };
      if (content === null) continue;
      if (content.summary !== null) logs.push({ name, ...content.summary });
      if (content.corruption !== null) corruption.push(corruptFile(name, content.corruption));
    } catch (error) {
      await noteFailure(name, error);
    }
  }
  report(total);
  // The job deletes a snapshot before its log files. So those are not missed if it did that during this call.
  const left = new Set(await dir.list());
  const found = { snapshots: snapshots.filter(({ name }) => left.has(name)), logs, corruption };
  return { ...found, corruption: [...corruption, ...findMissingFiles(found)] };
}

/** Returns each cluster that has a snapshot, oldest first. */
export function lineagesOf({ snapshots }: ArchiveCatalog): readonly Lineage[] {
  const byId = new Map(snapshots.map(({ last, originalClusters }) => [last.clusterId, originalClusters]));
  return [...byId].map(([clusterId, originalClusters]) => ({ clusterId, originalClusters }));
}

export function corruptFile(name: string, what: string): ArchiveCorruption {
  return { name, error: new QuorateError('CORRUPT', `${name} ${what}`) };
}

/** Whether the snapshot's history may contain the entry at `position`. */
export function mayInclude({ last, terms }: SnapshotInfo, position: ArchivePosition): boolean {
  if (position.clusterId !== last.clusterId || position.index > last.index) return false;
  const run = terms.findLast(({ from }) => from <= position.index);
  return run === undefined || isSamePosition(position, { ...position, term: run.term, termId: run.id });
}

/**
 * The job begins each log file at the end of a snapshot or of another log file. If there is neither, a file
 * is lost. The exception is the oldest file of a history, whose original cluster was deleted with an old
 * snapshot.
 */
function findMissingFiles(catalog: ArchiveCatalog): readonly ArchiveCorruption[] {
  const { snapshots, logs, corruption } = catalog;
  const ranges = findRanges(catalog);
  const ends = new Set(snapshots.map(({ last }) => keyOf(last)));
  const missing: ArchiveCorruption[] = [];
  let previous = '';
  for (const { name, after, last } of logs) {
    const isNeededBy = (each: SnapshotInfo): boolean =>
      each.name < name && each.last.clusterId === after.clusterId && each.last.index < after.index;
    const leadsHere = (range: ArchiveRange): boolean =>
      range.snapshots.some(isNeededBy) &&
      snapshots.every((each) => !mayInclude(each, after) || mayInclude(each, range.last));
    const isReported = corruption.some((each) => each.name >= previous && each.name < name);
    if (!ends.has(keyOf(after)) && !isReported && ranges.some(leadsHere)) {
      missing.push(corruptFile(name, `follows a missing file that ends at index ${after.index}`));
    }
    ends.add(keyOf(last));
    previous = name;
  }
  return missing;
}

function keyOf({ clusterId, index, term }: ArchivePosition): string {
  return `${clusterId} ${index} ${term}`;
}

/** Returns the ranges that can be restored, oldest first. */
export function findRanges({ snapshots, logs }: ArchiveCatalog): readonly ArchiveRange[] {
  const ranges: ArchiveRange[] = [];
  let rest = snapshots.toSorted((a, b) => a.last.index - b.last.index);
  for (let first = rest[0]; first !== undefined; first = rest[0]) {
    const range = followLog(first, rest, logs);
    ranges.push(range);
    rest = rest.filter((snapshot) => !range.snapshots.includes(snapshot));
  }
  return ranges.toSorted((a, b) => (a.first.name < b.first.name ? -1 : 1));
}

function followLog(
  first: SnapshotInfo,
  candidates: readonly SnapshotInfo[],
  files: readonly LogFileInfo[],
): ArchiveRange {
  const logs: LogFileInfo[] = [];
  let { last } = first;
  for (const file of files) {
    if (!containsPosition(file, last)) continue;
    logs.push(file);
    ({ last } = file);
  }
  const snapshots = candidates.filter(
    (each) => isSamePosition(each.last, first.last) || logs.some((file) => containsPosition(file, each.last)),
  );
  const marks = logs.flatMap((file) => file.marks).filter(({ index }) => index >= first.last.index);
  const lastRevision = Math.max(marks.at(-1)?.revision ?? 0, ...snapshots.map(({ revision }) => revision));
  return { first, snapshots, logs, last, lastRevision, times: timesOf(marks) };
}

function timesOf(marks: readonly ArchiveCheckpoint[]): ArchiveRange['times'] {
  const from = marks[0];
  const to = marks.at(-1);
  return from === undefined || to === undefined ? null : { fromMs: from.timeMs, toMs: to.timeMs };
}

const MAX_LISTED = 10;

/** Returns one error for all corruption, or null if there is none. It has the code of the first. */
export function corruptionError(corruption: readonly ArchiveCorruption[], hint: string): QuorateError | null {
  const [first] = corruption;
  if (first === undefined) return null;
  const listed = corruption.slice(0, MAX_LISTED).map(({ error }) => error.message);
  if (corruption.length > MAX_LISTED) listed.push(`and ${corruption.length - MAX_LISTED} more`);
  // A file of another format is not lost, and its own hint says how to read it.
  const details = first.error.code === 'FORMAT_UNSUPPORTED' ? first.error.details : { hint };
  return new QuorateError(first.error.code, listed.join('; '), { outcome: 'not-applied', details });
}
