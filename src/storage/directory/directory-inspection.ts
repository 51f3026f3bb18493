/**
 * Examines a data directory without changing it. A directory that is neither empty nor a data directory is
 * rejected.
 *
 *   quorate.identity    the node's name and the directory's random id. Created last, before any vote or acknowledgement
 *   quorate.access      the newest access rules that the node has applied; stays when the data is replaced
 *   quorate.watermark   how many writes to the log were durable; reveals writes that LevelDB has lost
 *   quorate.remembered  how many durable writes each peer has reported; reveals a peer whose disk was rolled back
 *   quorate.runs        when the node was last restarted, and whether it had crashed; only for `quorate doctor`
 *   log/                the LevelDB database; its lock protects the whole directory
 *   lost/, lost.2/, …   data that the node has given up, kept until its cluster is known to have it (lost-directories.ts)
 *   snapshots/          snapshots of the state machine; created with the first snapshot
 *   quorate.replay/     temporary files of a start (wal-replay.ts)
 *   quorate.scratch     values that exceed the memory budget; unlinked as soon as it is open (scratch-file.ts)
 */

import { errorCodeOf } from '../../base/thrown.ts';
import { QuorateError } from '../../wire/errors.ts';
import { corruptError, ioError, unusableDirectoryError } from '../contract/errors.ts';
import type { DirectoryHandle } from '../contract/interfaces.ts';
import { decodeWatermarkFile, WATERMARK_FILE } from '../log/watermark-slots.ts';
import { SNAPSHOT_DIRECTORY, snapshotIdFromFileName } from '../snapshots/manifest.ts';
import { ACCESS_FILE } from './access-file.ts';
import { IDENTITY_FILE } from './identity.ts';
import { PEER_WRITE_COUNTS_FILE } from './peer-write-counts.ts';

export const LOG_DIRECTORY = 'log';
export const RUNS_FILE = 'quorate.runs';
export const REPLAY_DIRECTORY = 'quorate.replay';
export const LOST_DIRECTORY = 'lost';
/** Collects the files that are given up. It gets the name of a lost directory when it has all of them. */
export const UNFINISHED_LOST_DIRECTORY = 'lost.partial';
/**
 * The name of a lost directory while it is deleted, so that a crash leaves no part that looks like corrupt
 * data.
 */
export const DELETED_DIRECTORY = 'quorate.deleted';
/**
 * Holds the new files of an in-place restore until all are installed (restore/backups/in-place.ts).
 */
export const PENDING_RESTORE_DIRECTORY = 'restore.pending';

/** Returns the lost directories among `names`, the oldest first. */
export function filterLostDirectories(names: readonly string[]): readonly string[] {
  return names
    .filter((name) => /^lost(?:\.[1-9]\d{0,5})?$/u.test(name))
    .toSorted((a, b) => numberOf(a) - numberOf(b));
}

/**
 * Returns the name for a further lost directory. Existing directories keep their names, which an operator may
 * have noted.
 */
export function nextLostDirectory(names: readonly string[]): string {
  const newest = filterLostDirectories(names).at(-1);
  return newest === undefined ? LOST_DIRECTORY : `${LOST_DIRECTORY}.${numberOf(newest) + 1}`;
}

function numberOf(lostDirectory: string): number {
  return Number(lostDirectory.split('.')[1] ?? 1);
}

/** The files that may be left behind if a crash interrupts the creation of a data directory. */
const PARTIAL_CREATION_FILES: ReadonlySet<string> = new Set([
  ACCESS_FILE,
  temporaryName(ACCESS_FILE),
  LOG_DIRECTORY,
  RUNS_FILE,
  WATERMARK_FILE,
  temporaryName(WATERMARK_FILE),
  temporaryName(IDENTITY_FILE),
]);

export type DirectoryKind =
  | 'absent'
  /**
   * The directory is empty or only partly created. The node has never voted or acknowledged anything with it.
   */
  | 'fresh'
  /** Only a part of the unusable data has been moved aside. */
  | 'unfinished quarantine'
  /**
   * Unusable data was moved to the subdirectory `lost/`, and the replacement directory is not complete yet.
   */
  | 'unfinished renewal'
  | 'ours';

/**
 * Classifies a directory by its file `names`, as `DirectoryHandle.list` returns them. Throws if the directory
 * cannot be used.
 */
export function classifyDataDirectory(dir: string, names: readonly string[] | null): DirectoryKind {
  if (names === null) return 'absent';
  assertNoPendingRestore(dir, names);
  if (names.includes(IDENTITY_FILE)) return 'ours';
  if (names.includes(UNFINISHED_LOST_DIRECTORY)) return 'unfinished quarantine';
  if (hasSnapshots(names)) {
    throw corruptError(`${dir} has snapshots but its ${IDENTITY_FILE} file is missing`);
  }
  if (names.includes(PEER_WRITE_COUNTS_FILE)) {
    throw corruptError(`${dir} is missing its ${IDENTITY_FILE} file`);
  }
  if (filterLostDirectories(names).length > 0) return 'unfinished renewal';
  const unknownFile = names.find((name) => !PARTIAL_CREATION_FILES.has(name));
  if (unknownFile !== undefined) throw notDataDirectoryError(dir, unknownFile);
  return 'fresh';
}

/** Throws DATA_DIR_UNUSABLE if the directory may hold a mix of old and restored files. */
export function assertNoPendingRestore(dir: string, names: readonly string[]): void {
  if (!names.includes(PENDING_RESTORE_DIRECTORY)) return;
  const details = {
    hint: 'Rerun quorate snapshot restore --data to complete it.',
    reason: 'pendingRestore',
  };
  throw new QuorateError('DATA_DIR_UNUSABLE', `${dir} has an unfinished restore`, { details });
}

/**
 * Returns one of `names` that an interrupted first start cannot leave behind, and so proves an earlier
 * cluster.
 */
export function findClusterEvidence(names: readonly string[]): string | undefined {
  const evidence = [
    ...[ACCESS_FILE, PEER_WRITE_COUNTS_FILE].flatMap((name) => [name, temporaryName(name)]),
    SNAPSHOT_DIRECTORY,
    DELETED_DIRECTORY,
    UNFINISHED_LOST_DIRECTORY,
    ...filterLostDirectories(names),
    // A node creates these after its identity file, but possibly before it bootstraps.
    ...(names.includes(IDENTITY_FILE) ? [] : [RUNS_FILE, REPLAY_DIRECTORY]),
  ];
  return evidence.find((name) => names.includes(name));
}

export function hasSnapshots(names: readonly string[] | null): boolean {
  return names?.some((name) => snapshotIdFromFileName(name) !== null) ?? false;
}

/**
 * Checks that a directory without an identity file can safely be initialized. Throws if its log was ever
 * written to, because the node may then have voted or acknowledged entries.
 */
export async function assertLogNeverWritten(directory: DirectoryHandle): Promise<void> {
  const log = await directory.inspectLog();
  if (log.kind === 'unknownFile') throw notDataDirectoryError(directory.path, `${LOG_DIRECTORY}/${log.name}`);
  const slots = await directory.files.read(WATERMARK_FILE);
  const started = slots !== null && decodeWatermarkFile(slots).newest?.writes !== 0;
  if (started || log.kind === 'records') {
    throw corruptError(`${directory.path} has a log but its ${IDENTITY_FILE} file is missing`);
  }
}

/** Converts a failure to access `dir` into an error with a hint for the operator. */
export function toUnusableDirectoryError(dir: string, error: unknown): Error {
  const wrapped = wrapIfDiskFailure(dir, error);
  if (QuorateError.is(wrapped)) return wrapped;
  const code = errorCodeOf(error);
  const hint =
    'Check ownership and permissions: the current user must be able to create, read and write the data directory (--data).';
  return unusableDirectoryError(
    dir,
    `cannot be used as a data directory (${code ?? String(error)})`,
    hint,
    error,
  );
}

const IO_ERROR_CODES: ReadonlySet<string | undefined> = new Set([
  'EIO',
  'ENOSPC',
  'EDQUOT',
  'EMFILE',
  'ENFILE',
]);

/**
 * Wraps a disk error or a lack of file descriptors as IO_FAILED that names `dir`. Returns other errors
 * unchanged.
 */
export function wrapIfDiskFailure(dir: string, error: unknown): unknown {
  if (!Error.isError(error) || !IO_ERROR_CODES.has(errorCodeOf(error))) return error;
  return ioError(`${dir} could not be read or written`, error);
}

function notDataDirectoryError(dir: string, name: string): QuorateError {
  const ifEtcd = name === 'member' ? ' Then run quorate import etcd to copy the etcd data.' : '';
  const hint = `Specify an empty directory or an existing Quorate data directory (--data).${ifEtcd}`;
  return unusableDirectoryError(
    dir,
    `is not empty and not a Quorate data directory (it contains ${name})`,
    hint,
  );
}

/**
 * Returns the name of the temporary file that `FileEngine.replace` writes and then renames to `name`. A crash
 * may leave the temporary file behind; it is never read.
 */
export function temporaryName(name: string): string {
  return `${name}.new`;
}
