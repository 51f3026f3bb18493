/**
 * Examines a data directory without changing it. A folder that is neither empty nor a data directory is refused.
 *
 *   quorate.identity    node and incarnation. It is written last, so a directory without it has promised nothing
 *   quorate.watermark   how far the log is durable
 *   quorate.remembered  how many writes the other nodes had
 *   log/                LevelDB; its lock is the lock of the directory
 *   lost/               an earlier directory whose data is of no use, until the node has a place again (replacement.ts)
 *   snapshots/          the state from which the log continues; created with the first snapshot
 *   quorate.scratch     has no name while it is open (scratch-file.ts); empty if a crash left it
 */
import { QuorateError } from '../../wire/errors.ts';
import { IDENTITY_FILE } from './identity.ts';
import type { Place } from '../contract/interfaces.ts';
import { corrupt, ioFailed, unusable } from '../contract/refusals.ts';
import { REMEMBERED_FILE } from './remembered-writes.ts';
import { snapshotOf } from '../snapshots/manifest.ts';
import { readSlots, WATERMARK_FILE } from '../log/watermark-slots.ts';

export const LOG_FOLDER = 'log';
export const LOST_FOLDER = 'lost';

/** Files that may exist when creating the directory was interrupted. */
const MAKINGS: ReadonlySet<string> = new Set([
  LOG_FOLDER,
  WATERMARK_FILE,
  unfinishedName(WATERMARK_FILE),
  unfinishedName(IDENTITY_FILE),
]);

export type FolderKind =
  | 'absent'
  /** Empty, or its creation was interrupted. No vote or acknowledgement can depend on it. */
  | 'fresh'
  /** Old data was moved to `lost/`, and the new directory is not complete yet. */
  | 'unfinished renewal'
  | 'ours';

/** Classifies a folder by its file `names`, as `Place.list` returns them. Throws if the folder cannot be used. */
export function inspectFolder(folder: string, names: readonly string[] | null): FolderKind {
  if (names === null) return 'absent';
  if (names.includes(IDENTITY_FILE)) return 'ours';
  if (names.includes(LOST_FOLDER)) return 'unfinished renewal';
  if (hasSnapshots(names)) throw corrupt(`${folder} has snapshots but its file ${IDENTITY_FILE} is missing`);
  if (names.includes(REMEMBERED_FILE)) throw corrupt(`${folder} has lost its file ${IDENTITY_FILE}`);
  const foreign = names.find((name) => !MAKINGS.has(name));
  if (foreign !== undefined) throw notOurs(folder, foreign);
  return 'fresh';
}

export function hasSnapshots(names: readonly string[] | null): boolean {
  return names?.some((name) => snapshotOf(name) !== null) ?? false;
}

/**
 * Throws unless the log of a directory without an identity file was never written to, so that recreating it is safe.
 */
export async function assertNothingPromised(place: Place): Promise<void> {
  const log = await place.inspectLog();
  if (log.kind === 'foreign') throw notOurs(place.path, `${LOG_FOLDER}/${log.name}`);
  const slots = await place.files.read(WATERMARK_FILE);
  const started = slots !== null && readSlots(slots).newest?.writes !== 0;
  if (started || log.kind === 'records') {
    throw corrupt(`${place.path} has a log but its file ${IDENTITY_FILE} is missing`);
  }
}

/** Converts a failure to access `folder` into an error with a hint for the operator. */
export function folderError(folder: string, error: unknown): Error {
  const told = diskError(folder, error);
  if (QuorateError.is(told)) return told;
  const code = codeOf(error);
  const hint = 'Name a directory that this user may create and write (--data).';
  return unusable(folder, `cannot be used as a data directory (${code ?? String(error)})`, hint, error);
}

/** Adds the name of the directory to an error of its disk. Returns other errors unchanged. */
export function diskError(folder: string, error: unknown): unknown {
  const code = codeOf(error);
  if (!(error instanceof Error) || (code !== 'ENOSPC' && code !== 'EDQUOT' && code !== 'EIO')) return error;
  return ioFailed(`${folder} could not be read or written`, error);
}

/** Returns the operating system's name of an error, such as ENOENT. */
export function codeOf(error: unknown): string | undefined {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}

function notOurs(folder: string, name: string): QuorateError {
  const hint = 'Name an empty directory, or one that Quorate made (--data).';
  return unusable(folder, `is not empty and not a Quorate data directory (it holds ${name})`, hint);
}

/**
 * Returns the name of the temporary file that `replace` writes. A crash may leave that file behind; it is never read.
 */
export function unfinishedName(name: string): string {
  return `${name}.new`;
}
