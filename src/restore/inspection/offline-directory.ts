/**
 * Examines the data directory of a stopped node, without modifying it: reads the node's identity, and checks
 * whether the node could start.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import path from 'node:path';

import { systemClock } from '../../base/system-clock.ts';
import { rejectForeignDataDirectory } from '../../input/file-kinds.ts';
import type { Membership } from '../../raft/contract/membership.ts';
import { genesisMembership } from '../../server/cluster/members/genesis-members.ts';
import { type EarlierLog, earlierLogOf } from '../../storage/contract/earlier-formats.ts';
import { assertNoPendingRestore, findClusterEvidence } from '../../storage/directory/directory-inspection.ts';
import { assertKnownFormats } from '../../storage/directory/format-check.ts';
import { decodeIdentity, IDENTITY_FILE } from '../../storage/directory/identity.ts';
import { readLostDirectories } from '../../storage/directory/lost-directories.ts';
import {
  assertFeatureLevel,
  type IdentityRecord,
  isDataLoss,
  openDataDirectory,
} from '../../storage/index.ts';
import { decodeWatermarkFile, WATERMARK_FILE } from '../../storage/log/watermark-slots.ts';
import { OfflineDirectory } from '../../storage/offline/offline-directory.ts';
import { errorWithHint, QuorateError } from '../../wire/errors.ts';
import { FEATURE_LEVELS } from '../../wire/versions.ts';

export type { IdentityRecord };

/**
 * Whether a node could start from the directory, as decided by the checks in recovery-checks.ts and
 * log-opening.ts.
 */
export type StartCheck =
  | { readonly verdict: 'intact' }
  /**
   * The node would start, after repairing the corruption that `how` describes, such as a corrupt snapshot.
   */
  | { readonly verdict: 'repaired'; readonly how: readonly string[] }
  | { readonly verdict: 'rejected'; readonly error: QuorateError };

/**
 * Rejects with DATA_LOCKED while a node uses the directory, DATA_DIR_UNUSABLE if it is not a data directory,
 * or FORMAT_UNSUPPORTED.
 */
export async function openOfflineDirectory(dir: string): Promise<OfflineDirectory> {
  if ((await stat(dir).catch(() => null))?.isDirectory() === false) throw notADataDirectoryError(dir);
  const offline = await OfflineDirectory.open(dir);
  try {
    await assertReadable(offline, dir);
    return offline;
  } catch (error) {
    await offline[Symbol.asyncDispose]();
    throw error;
  }
}

async function assertReadable(offline: OfflineDirectory, dir: string): Promise<void> {
  const names = (await offline.list()) ?? [];
  assertNoPendingRestore(dir, names);
  // A corrupt directory may lack some files, so any one of them is enough to identify it.
  if (
    !names.some((name) => name.startsWith('quorate.') || name === 'log') &&
    findClusterEvidence(names) === undefined
  ) {
    rejectForeignDataDirectory(dir, existsSync);
    throw notADataDirectoryError(dir);
  }
  await assertKnownFormats(offline, names);
  // Checks the feature level. The other files can be examined even if the identity is corrupt.
  await readIdentity(offline).catch(nullIfDataLoss);
}

/** Returns null for missing or corrupt data, and rethrows any other error, such as an I/O error. */
export function nullIfDataLoss(error: unknown): null {
  if (isDataLoss(error)) return null;
  throw error;
}

export const NOT_A_DATA_DIRECTORY_HINT = 'Specify the data directory of a node (--data).';

function notADataDirectoryError(dir: string): QuorateError {
  const message = `${dir} is not a Quorate data directory`;
  return errorWithHint('DATA_DIR_UNUSABLE', message, NOT_A_DATA_DIRECTORY_HINT);
}

/**
 * Opens the data directory of a stopped node, like `openOfflineDirectory`. A node that finds its data
 * unusable moves the data aside and rejoins its cluster (storage/directory/data-loss.ts). If the node has not
 * rejoined yet, this function opens the moved data instead, because that may be the last copy in the cluster.
 */
export async function openLatestData(dir: string): Promise<OfflineDirectory> {
  const offline = await openOfflineDirectory(dir);
  const identity = await readIdentity(offline).catch(() => null);
  if ((identity?.replaces ?? null) === null) return offline;
  const dirs = await readLostDirectories(offline, await offline.list().catch(() => null));
  // An unreadable identity must not cause a silent fallback to older data.
  const newest = dirs.findLast(({ former }) => former === null || former.genesis !== null) ?? dirs.at(-1);
  if (newest === undefined) return offline;
  await offline[Symbol.asyncDispose]();
  return await openOfflineDirectory(path.join(dir, newest.name));
}

/** Reads the identity file of the directory. Rejects with CORRUPT or FORMAT_UNSUPPORTED. */
export async function readIdentity({ files, path: dir }: OfflineDirectory): Promise<IdentityRecord> {
  const record = await files.read(IDENTITY_FILE);
  if (record !== null) {
    const identity = decodeIdentity(record, dir);
    assertFeatureLevel(identity.membership?.membership ?? {}, FEATURE_LEVELS, dir);
    return identity;
  }
  throw new QuorateError('CORRUPT', `${dir} is missing the file ${IDENTITY_FILE}`);
}

/** Returns which entries of the log are from an earlier format. `identity` is null if that file is lost. */
export async function readEarlierLog(
  { files }: OfflineDirectory,
  identity: IdentityRecord | null,
): Promise<EarlierLog | undefined> {
  if (identity !== null) return identity.earlierLog;
  const file = await files.read(WATERMARK_FILE);
  return earlierLogOf('directory', (file && decodeWatermarkFile(file).newest?.earlierFormat) ?? null);
}

/**
 * Returns a REPAIRING error if the node has lost its data and has not rejoined its cluster yet; otherwise
 * null. The log of such a node is empty.
 */
export function dataLossError({ nodeId, replaces }: IdentityRecord): QuorateError | null {
  if (replaces === null) return null;
  return new QuorateError(
    'REPAIRING',
    `${nodeId} has no data: it is waiting to rejoin its cluster, because ${replaces.reason}`,
  );
}

/** The empty membership, used to open the log of a directory whose cluster was never bootstrapped. */
export const EMPTY_MEMBERSHIP: Membership = { voters: [], outgoing: [], learners: [] };

/** Runs the checks of a real start on the directory, and returns whether the node would start. */
export async function checkNodeCanStart(offline: OfflineDirectory): Promise<StartCheck> {
  try {
    const identity = await readIdentity(offline);
    const loss = dataLossError(identity);
    if (loss !== null) throw loss;
    const { nodeId, genesis } = identity;
    const directory = await openDataDirectory({
      path: offline.path,
      nodeId,
      randomBytes,
      schedule: systemClock.schedule,
      disk: { at: () => offline },
    });
    try {
      await directory.openLog(genesis === null ? EMPTY_MEMBERSHIP : genesisMembership(genesis).membership);
    } finally {
      await directory.close();
    }
    const how = directory.warnings;
    return how.length === 0 ? { verdict: 'intact' } : { verdict: 'repaired', how };
  } catch (error) {
    if (QuorateError.is(error)) return { verdict: 'rejected', error };
    throw error;
  }
}
