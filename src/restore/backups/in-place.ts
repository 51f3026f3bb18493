/**
 * Replaces the corrupt data of a single-node cluster. All files stay inside the data directory, which may be
 * a mount point.
 *
 *   1  build the new data in a staging directory, and rename it to `restore.pending/`: the commit point
 *   2  move the old data to `lost/`
 *   3  move the new files into place, the identity first, and remove `restore.pending/`
 *
 * No node starts while `restore.pending/` exists. Repeating the restore resumes at step 2 or 3.
 */
import { rename, rmdir } from 'node:fs/promises';
import path from 'node:path';

import { hasOtherVoters } from '../../storage/directory/data-loss.ts';
import {
  filterLostDirectories,
  PENDING_RESTORE_DIRECTORY,
} from '../../storage/directory/directory-inspection.ts';
import { IDENTITY_FILE } from '../../storage/directory/identity.ts';
import { listDirectory } from '../../storage/disk/local-disk.ts';
import { type IdentityRecord, isDataLoss, LOCAL_DISK } from '../../storage/index.ts';
import { OfflineDirectory } from '../../storage/offline/offline-directory.ts';
import { errorWithHint, invalidArgumentError } from '../../wire/errors.ts';
import {
  checkNodeCanStart,
  nullIfDataLoss,
  openOfflineDirectory,
  readIdentity,
} from '../inspection/offline-directory.ts';
import { withScratchFile } from '../inspection/offline-state.ts';
import { replayDirectory } from '../inspection/replay.ts';
import {
  type BackupSource,
  type NewCluster,
  type NewClusterOptions,
  restoreWithStateOptions,
} from './new-cluster.ts';
import { STAGING_PREFIX, syncDirectory } from './staging-directory.ts';

/**
 * Restores into the data directory `options.output`, for one member. Returns `intact` and changes nothing if
 * a node can start from it, and `resumed` after completing an interrupted restore instead. Rejects as
 * `restoreNewCluster` does, with DATA_LOCKED while a node runs, and with INVALID_ARGUMENT if the directory's
 * cluster has other voters.
 */
export async function restoreInPlace(
  options: Omit<NewClusterOptions, 'backup'> & { readonly backup: BackupSource | null },
  sourceOf: (directory: OfflineDirectory, identity: IdentityRecord | null) => BackupSource,
): Promise<NewCluster | 'intact' | 'resumed'> {
  const { output } = options;
  const names = (await listDirectory(output)) ?? [];
  if (options.backup === null && names.length === 0) {
    const hint = 'check --data and that the volume is mounted, or specify a backup to restore';
    throw errorWithHint('DATA_DIR_UNUSABLE', `${output} is missing or empty`, hint);
  }
  let result: NewCluster | 'resumed' = 'resumed';
  if (!names.includes(PENDING_RESTORE_DIRECTORY)) {
    const isEmpty = names.every((name) => name.startsWith(STAGING_PREFIX));
    await using directory = await (isEmpty ? OfflineDirectory.open(output) : openOfflineDirectory(output));
    const identity = await readIdentity(directory).catch(nullIfDataLoss);
    if (identity !== null) {
      if (await isIntact(directory, identity)) return 'intact';
      assertSameNames(identity, options);
    }
    // An empty directory has no access rules or identity to compare with the backup.
    const backup = isEmpty && options.backup !== null ? options.backup : sourceOf(directory, identity);
    result = await withScratchFile(output, (state) =>
      restoreWithStateOptions({ ...options, backup }, state, [PENDING_RESTORE_DIRECTORY]),
    );
  }
  await installPendingRestore(output);
  return result;
}

/** Returns the name of the subdirectory to which a restore moved the old files, if there were any. */
export async function findOldFiles(dataDir: string): Promise<string | undefined> {
  return filterLostDirectories((await listDirectory(dataDir)) ?? []).at(-1);
}

async function isIntact(directory: OfflineDirectory, identity: IdentityRecord): Promise<boolean> {
  if (hasOtherVoters(identity, identity.replaces !== null)) {
    const hint =
      'start the node, which repairs itself from its peers. To restore the whole cluster, use --dir';
    const message = `${directory.path} belongs to a cluster with other voters`;
    throw invalidArgumentError(message, hint);
  }
  const check = await checkNodeCanStart(directory);
  if (check.verdict === 'rejected' && !isDataLoss(check.error)) throw check.error;
  if (check.verdict === 'rejected' || identity.genesis === null) return false;
  // The start check does not read the contents of snapshots.
  const replayed = await replayDirectory(directory, false).catch(nullIfDataLoss);
  replayed?.machine.close();
  return replayed !== null;
}

async function installPendingRestore(dir: string): Promise<void> {
  const pending = path.join(dir, PENDING_RESTORE_DIRECTORY);
  const install = async (name: string): Promise<void> => {
    await rename(path.join(pending, name), path.join(dir, name));
    await syncDirectory(dir);
    await syncDirectory(pending);
  };
  const names = (await listDirectory(pending)) ?? [];
  if (names.includes(IDENTITY_FILE)) {
    await LOCAL_DISK.at(dir).quarantineData();
    await install(IDENTITY_FILE);
  }
  for (const name of names) if (name !== IDENTITY_FILE) await install(name);
  await rmdir(pending);
  await syncDirectory(dir);
}

/** Rejects a mistyped name, with which the node's usual start command would fail after the restore. */
function assertSameNames(
  { nodeId, genesis }: IdentityRecord,
  { output, members, clusterName }: Omit<NewClusterOptions, 'backup'>,
): void {
  if (genesis === null || (genesis.clusterName === clusterName && members[0]?.id === nodeId)) return;
  const message = `${output} belongs to node ${nodeId} of cluster ${genesis.clusterName}`;
  throw invalidArgumentError(message, 'use these names in --peers and --cluster');
}
