/** Deletes the old files of an archive. */
import { type ArchiveDirectory, archiveFileTime } from './archive-directory.ts';
import { type ArchiveCatalog, findRanges, mayInclude, readCatalog, type SnapshotInfo } from './catalog.ts';
import { finalizedLogFileName } from './log-file.ts';

/** Matches the temporary file that remains when the process is killed during a save. */
const UNFINISHED = /^quorate-.+\.snapshot\.[0-9a-f]{8}\.new$/;

export interface ArchiveRetention {
  /** The name of the snapshot that was just saved and verified. */
  readonly newest: string;
  /** How many snapshots are kept, at least 1. */
  readonly keep: number;
  /** Temporary files of saves that began before this time are deleted, too. */
  readonly unfinishedBeforeMs: number;
}

/**
 * Deletes old snapshots until `keep` are left, and then the log files that end before all of those. Only
 * readable files of the same cluster as `newest` are counted or deleted, and none of a history that it does
 * not continue.
 */
export async function deleteOldFiles(
  dir: ArchiveDirectory,
  { newest, keep, unfinishedBeforeMs }: ArchiveRetention,
): Promise<void> {
  const catalog = await readCatalog(dir, { check: 'summaries' });
  const saved = catalog.snapshots.find(({ name }) => name === newest);
  if (saved === undefined) return;
  const { clusterId } = saved.last;
  const { snapshots, logs } = withoutForkedHistories(catalog, saved);
  const own = snapshots.filter(({ last }) => last.clusterId === clusterId);
  const surplus = own.filter(({ name }) => name <= newest).slice(0, -keep);
  const firstNeeded = Math.min(
    ...own.filter((each) => !surplus.includes(each)).map(({ last }) => last.index),
  );
  const unneeded = logs.filter(
    ({ name, last }) =>
      name === finalizedLogFileName(name) && last.clusterId === clusterId && last.index < firstNeeded,
  );
  const unfinished = (await dir.list()).filter(
    (name) => UNFINISHED.test(name) && archiveFileTime(name) < unfinishedBeforeMs,
  );
  await dir.remove([...surplus.map(({ name }) => name), ...unfinished]);
  await dir.remove(unneeded.map(({ name }) => name));
}

/**
 * After a cluster has got an older copy of its data, the archive may have the only copy of the writes since.
 */
function withoutForkedHistories(
  catalog: ArchiveCatalog,
  newest: SnapshotInfo,
): Pick<ArchiveCatalog, 'snapshots' | 'logs'> {
  const forked = new Set(
    findRanges(catalog)
      .filter((range) => !range.snapshots.includes(newest) && !mayInclude(newest, range.last))
      .flatMap(({ snapshots, logs }) => [...snapshots, ...logs].map(({ name }) => name)),
  );
  return {
    snapshots: catalog.snapshots.filter(({ name }) => !forked.has(name)),
    logs: catalog.logs.filter(({ name }) => !forked.has(name)),
  };
}
