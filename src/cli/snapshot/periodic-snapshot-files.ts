/**
 * The files of `snapshot save --every`, named after the time at which each was begun:
 *
 *   quorate-2026-12-22T10-36-46-123Z.snapshot
 *
 * Names without colons can be copied with scp and to Windows.
 */
import { readdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { openBackup } from '../../server/backups/read-backup.ts';
import { QuorateError } from '../../server/cli-exports.ts';

const NAME = /^quorate-(\d{4}-\d\d-\d\dT)(\d\d)-(\d\d)-(\d\d)-(\d{3}Z)\.snapshot$/;
/** Matches the temporary file that remains when the process is killed during a save. */
const UNFINISHED = /^(quorate-.+\.snapshot)\.[0-9a-f]{8}\.new$/;

/** Returns the file name for a snapshot that begins at `date`, in milliseconds since 1970. */
export function periodicSnapshotName(date: number): string {
  return `quorate-${new Date(date).toISOString().replaceAll(/[:.]/g, '-')}.snapshot`;
}

/** Returns the time in a scheduled file's name, in milliseconds since 1970; NaN for any other name. */
export function parseTimeFromFileName(name: string): number {
  const [, day = '', hour = '', minute = '', second = '', rest = ''] = NAME.exec(name) ?? [];
  return Date.parse(`${day}${hour}:${minute}:${second}.${rest}`);
}

/** Returns the date of the newest complete file, or NaN. Rejects with INVALID_ARGUMENT if there is no such folder. */
export async function newestSnapshotTime(folder: string): Promise<number> {
  const names = await readdir(folder).catch((cause: unknown) => {
    const why = cause instanceof Error ? cause.message : String(cause);
    const details = { hint: 'with --every, name a folder that exists' };
    throw new QuorateError('INVALID_ARGUMENT', `no snapshots can be saved in ${folder}: ${why}`, {
      cause,
      details,
    });
  });
  return parseTimeFromFileName(names.filter(isPeriodicSnapshotName).toSorted().at(-1) ?? '');
}

/**
 * Deletes old snapshots until `keep` are left. Only readable snapshots of the same cluster as the file `newest` are
 * counted or deleted. Also deletes temporary files of saves that began before the time `unfinishedBefore`.
 */
export async function deleteOldSnapshots(
  folder: string,
  newest: string,
  keep: number,
  unfinishedBefore: number,
): Promise<void> {
  const names = await readdir(folder);
  const cluster = await readClusterId(path.join(folder, newest));
  if (cluster === null) return;
  const older: string[] = [];
  for (const name of names.filter(isPeriodicSnapshotName).toSorted()) {
    if (name < newest && (await readClusterId(path.join(folder, name))) === cluster) older.push(name);
  }
  const surplus = older.slice(0, Math.max(0, older.length + 1 - keep));
  const left = names.filter(
    (name) => parseTimeFromFileName(UNFINISHED.exec(name)?.[1] ?? '') < unfinishedBefore,
  );
  for (const name of [...surplus, ...left]) await rm(path.join(folder, name), { force: true });
}

function isPeriodicSnapshotName(name: string): boolean {
  return !Number.isNaN(parseTimeFromFileName(name));
}

/** Returns the cluster id in a snapshot file; null if the file is damaged or has an unknown format. */
async function readClusterId(file: string): Promise<string | null> {
  try {
    await using backup = await openBackup(file);
    return backup.manifest.clusterId;
  } catch (error) {
    if (QuorateError.is(error)) return null;
    throw error;
  }
}
