/**
 * Checks that the files of an open data directory could be opened again. A running node does not notice most
 * of these faults, because it keeps its descriptors. Nothing here may open LevelDB's file LOCK: closing it
 * would release the lock.
 */
import { constants } from 'node:fs';
import { access } from 'node:fs/promises';
import path from 'node:path';

import { errorCodeOf } from '../../base/thrown.ts';
import { corruptError, dataLossError, unusableDirectoryError } from '../contract/errors.ts';
import type { DirectoryHandle } from '../contract/interfaces.ts';
import { LOG_DIRECTORY } from '../directory/directory-inspection.ts';
import { findCorruptionWhileOpen } from '../level-files/read-database.ts';
import { decodeWatermarkFile, WATERMARK_FILE } from '../log/watermark-slots.ts';
import type { SnapshotStore } from '../snapshots/interfaces.ts';
import { SNAPSHOT_DIRECTORY } from '../snapshots/manifest.ts';
import { listDirectory } from './local-disk.ts';
import { logDatabaseFiles, throwOrWarnOnCorruption } from './log-files.ts';

const { R_OK, W_OK, X_OK } = constants;
/** The files and directories that a node must be able to write. It only reads or replaces the others. */
const WRITABLE: ReadonlyMap<string, number> = new Map([
  [LOG_DIRECTORY, R_OK | W_OK | X_OK],
  [SNAPSHOT_DIRECTORY, R_OK | W_OK | X_OK],
  [`${LOG_DIRECTORY}/LOCK`, R_OK | W_OK],
  [WATERMARK_FILE, R_OK | W_OK],
]);
const OWN_FILE = /^(?:quorate\.[a-z]+|log|snapshots|(?:log|snapshots)\/.*)$/u;

/** Rejects with DATA_DIR_UNUSABLE if this user lacks a permission, or if the file system is read-only. */
export async function checkPermissions(handle: DirectoryHandle): Promise<void> {
  const names = (await handle.list()) ?? [];
  const ofLog = (await listLog(handle)).map((name) => `${LOG_DIRECTORY}/${name}`);
  const own = [...names, ...ofLog].filter((name) => OWN_FILE.test(name));
  const results = await Promise.allSettled(
    own.map((name) => access(path.join(handle.path, name), WRITABLE.get(name) ?? R_OK)),
  );
  for (const [place, result] of results.entries()) {
    if (result.status === 'fulfilled' || errorCodeOf(result.reason) === 'ENOENT') continue;
    throw unusableDirectoryError(
      path.join(handle.path, own[place] ?? ''),
      `is not accessible to the current user (${errorCodeOf(result.reason)})`,
      'Restore its owner, mode and attributes.',
    );
  }
}

/** Rejects with CORRUPT or REPAIRING. It reads a few megabytes, and leaves the rest to the scrubber. */
export async function checkContents(handle: DirectoryHandle, snapshots: SnapshotStore): Promise<void> {
  const corruption = await findCorruptionWhileOpen(logDatabaseFiles(await listLog(handle), handle.files));
  if (corruption !== null) throwOrWarnOnCorruption(handle.path, corruption, () => {});
  const slots = await handle.files.read(WATERMARK_FILE);
  const watermark = slots === null ? null : decodeWatermarkFile(slots).newest;
  if (watermark === null) throw dataLossError(`${handle.path}/${WATERMARK_FILE} is missing or corrupt`);
  if (watermark.writes > 0 && (await handle.inspectLog()).kind === 'empty') {
    throw dataLossError(`the log in ${handle.path} is unexpectedly empty`);
  }
  for (const manifest of snapshots.manifests) {
    if (!(await snapshots.isManifestIntact(manifest))) {
      throw corruptError(`snapshot ${manifest.id} in ${handle.path} is missing or corrupt`);
    }
    for (const chunk of new Set([0, manifest.chunks.length - 1])) await snapshots.read(manifest.id, chunk);
  }
}

async function listLog(handle: DirectoryHandle): Promise<readonly string[]> {
  return (await listDirectory(path.join(handle.path, LOG_DIRECTORY))) ?? [];
}
