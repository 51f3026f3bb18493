/** Deletes the old files of an archive. */
import { type ArchiveFolder, timeOfFile } from './archive-folder.ts';
import { readCatalog } from './catalog.ts';
import { closedName } from './log-file.ts';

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
 * Deletes old snapshots until `keep` are left, and then the log files that end before all of those. Only readable files
 * of the same cluster as `newest` are counted or deleted.
 */
export async function deleteOldFiles(
  folder: ArchiveFolder,
  { newest, keep, unfinishedBeforeMs }: ArchiveRetention,
): Promise<void> {
  const { snapshots, logs } = await readCatalog(folder, { check: 'summaries' });
  const clusterId = snapshots.find(({ name }) => name === newest)?.last.clusterId;
  if (clusterId === undefined) return;
  const own = snapshots.filter(({ last }) => last.clusterId === clusterId);
  const surplus = own.filter(({ name }) => name <= newest).slice(0, -keep);
  const firstNeeded = Math.min(
    ...own.filter((each) => !surplus.includes(each)).map(({ last }) => last.index),
  );
  const unneeded = logs.filter(
    ({ name, last }) => name === closedName(name) && last.clusterId === clusterId && last.index < firstNeeded,
  );
  const unfinished = (await folder.list()).filter(
    (name) => UNFINISHED.test(name) && timeOfFile(name) < unfinishedBeforeMs,
  );
  await folder.remove([...surplus.map(({ name }) => name), ...unfinished]);
  await folder.remove(unneeded.map(({ name }) => name));
}
