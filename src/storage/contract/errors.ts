/**
 * The errors for a data directory that cannot be opened or used. Each has a code, a message and usually a
 * hint.
 */

import { errorCodeOf } from '../../base/thrown.ts';
import type { Membership } from '../../raft/contract/membership.ts';
import { errorWithHint, QuorateError } from '../../wire/errors.ts';
import {
  describeRequiredRelease,
  INITIAL_FEATURE_LEVEL,
  releaseForFeatureLevel,
  type VersionRange,
} from '../../wire/versions.ts';
import { exportStepsFor, type StoredData } from './export-only-formats.ts';

/**
 * The advice shown to the operator when data is lost or corrupt. It assumes a single-node cluster, because a
 * node with peers fetches its data again automatically (data-loss.ts).
 */
const DATA_LOSS_HINT =
  'No other node has this data; do not delete or overwrite the directory. Use quorate snapshot restore --data to salvage it or restore a backup.';

export function corruptError(message: string, cause?: unknown): QuorateError {
  return new QuorateError('CORRUPT', message, { details: { hint: DATA_LOSS_HINT }, cause });
}

export function dataLossError(message: string): QuorateError {
  return errorWithHint('REPAIRING', `${message}: this node may have lost acknowledged data`, DATA_LOSS_HINT);
}

/** `versionOf` is given if `version` identifies the format of a whole directory, backup or archive. */
export function unsupportedFormatError(
  what: string,
  version: number,
  known: number,
  versionOf?: StoredData,
): QuorateError {
  const steps = versionOf === undefined ? null : exportStepsFor(versionOf, version);
  return errorWithHint(
    'FORMAT_UNSUPPORTED',
    `${what} has format ${version}, which this version of Quorate does not read`,
    steps ??
      `Use the ${version < known ? 'older' : 'newer'} version of Quorate that wrote it; nothing was changed.`,
  );
}

/** Throws FORMAT_UNSUPPORTED if the cluster uses features that this version does not have. */
export function assertFeatureLevel(
  { level = INITIAL_FEATURE_LEVEL }: Pick<Membership, 'level'>,
  levels: VersionRange,
  what: string,
): void {
  const needed = describeRequiredRelease(level, levels);
  if (needed === null) return;
  throw errorWithHint(
    'FORMAT_UNSUPPORTED',
    `${what} has feature level ${releaseForFeatureLevel(level)}, which this version does not support`,
    `Start ${needed}; nothing was changed.`,
  );
}

export function directoryLockedError(path: string, cause?: unknown): QuorateError {
  return new QuorateError('DATA_LOCKED', `${path} is locked by another process`, {
    details: { hint: 'Stop that process, or use a separate data directory for this node.' },
    cause,
  });
}

/** Returns the error for a file or directory of an open data directory that is no longer at its path. */
export function pathDeletedError(path: string, cause?: unknown): QuorateError {
  const hint =
    'If it was moved, move it back. Otherwise restart only this node to resync it from the remaining quorum. ' +
    'If the other nodes also lost their data, first export the keys from a running node.';
  return unusableDirectoryError(
    path,
    'was deleted, moved or replaced while the node was running',
    hint,
    cause,
  );
}

export function unusableDirectoryError(
  path: string,
  why: string,
  hint: string,
  cause?: unknown,
): QuorateError {
  return new QuorateError('DATA_DIR_UNUSABLE', `${path} ${why}`, { details: { hint }, cause });
}

export function wrongNodeError(path: string, owner: string, requested: string): QuorateError {
  return errorWithHint(
    'WRONG_NODE',
    `${path} belongs to node ${owner}, not to ${requested}`,
    `Start it with ID ${owner}, or specify the data directory for ${requested}.`,
  );
}

/**
 * Returns the error for a failed write of a nonessential file, such as a new snapshot. If the disk is full,
 * the code is NO_SPACE: existing data is intact, and the caller may retry. Otherwise the code is IO_FAILED.
 */
export function noncriticalWriteError(what: string, cause: Error): QuorateError {
  if (!isDiskFull(cause)) return ioError(what, cause);
  return new QuorateError('NO_SPACE', `${what}: the disk is full`, { cause });
}

/**
 * Wraps a disk error as IO_FAILED. The node must stop after a failed write. If it continued, LevelDB could
 * report later writes as durable and still lose them (docs/internals/storage.md).
 */
export function ioError(what: string, cause: Error): QuorateError {
  if (QuorateError.is(cause)) return cause;
  return new QuorateError('IO_FAILED', `${what}: ${cause.message}`, {
    details: { hint: 'Check the disk (space, health, mount), then restart the node.' },
    cause,
  });
}

export function isDiskFull(error: unknown): boolean {
  const code = errorCodeOf(error);
  return code === 'ENOSPC' || code === 'EDQUOT';
}
