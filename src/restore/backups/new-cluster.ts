/**
 * Creates the data directories of a new cluster from a backup:
 *
 *   1  check every chunk and the digest of the backup, and load the state
 *   2  change the state into that of a new cluster (kv/state/new-cluster.ts), and write a snapshot of it
 *   3  create a directory for each member, with a random directory id, the genesis record (cluster id and first
 *      voters), the snapshot, and a log that begins after the snapshot
 */
import { randomBytes } from 'node:crypto';
import path from 'node:path';

import { systemClock } from '../../base/system-clock.ts';
import type { AccessRules } from '../../kv/access/rules.ts';
import { recordRestoreOrigin } from '../../server/event-log/restore-origin.ts';
import { SnapshotDecoder, type StateOptions } from '../../server/maintenance/snapshots/chunks.ts';
import type { BackupManifest } from '../../server/recovery/backup-file.ts';
import {
  type RestoredCluster,
  type RestoreOptions,
  restoreIntoDirectories,
} from '../../server/recovery/restored-directories.ts';
import { type DataDirectory, openDataDirectory, type SnapshotManifest } from '../../storage/index.ts';
import type { PeerEndpoint } from '../../transport/index.ts';
import { withScratchFile } from '../inspection/offline-state.ts';
import { type BackupFile, openBackup } from './read-backup.ts';
import { StagingDirectory } from './staging-directory.ts';

export type { SnapshotManifest };

/** A state from which a new cluster can be made. The caller must close the state machine. */
export interface LoadedBackup extends Pick<RestoreOptions, 'machine' | 'issuedRevision'> {
  readonly manifest: RestoreOptions['manifest'] & Pick<BackupManifest, 'clusterId' | 'originalClusters'>;
}

export interface LoadedSnapshot extends LoadedBackup {
  readonly manifest: BackupManifest;
}

/** Loads a backup from something else than a single file. */
export type BackupSource<T = LoadedBackup> = (options: StateOptions) => Promise<T>;

export interface NewClusterOptions extends Pick<RestoreOptions, 'preserveTtls' | 'progress'> {
  /** The path of a backup file, or another source. */
  readonly backup: string | BackupSource;
  /** The directory of member `n1` will be `<output>/n1`. */
  readonly output: string;
  readonly clusterName: string;
  /**
   * The members of the new cluster: at least one, with distinct names. Their addresses are stored in the
   * membership, so the nodes find each other even if their settings list fewer peers.
   */
  readonly members: readonly PeerEndpoint[];
  /** The new cluster begins at least this many revisions above the backup, whatever the time of day is. */
  readonly bumpRevision?: number | undefined;
  /** Aborting this signal stops the restore and deletes everything that it has created. */
  readonly interrupt?: AbortSignal;
}

export interface NewCluster extends RestoredCluster {
  /** The paths of the new data directories, in the order of `members`. */
  readonly directories: readonly string[];
  /** The access rules of the restored state. */
  readonly access: AccessRules;
  /**
   * What the backup holds. The new cluster begins at a higher revision. `stateAtMs` is the Unix time at which
   * the original cluster had this state; undefined if it is unknown.
   */
  readonly restored: {
    readonly revision: number;
    readonly keyCount: number;
    readonly stateAtMs: number | undefined;
  };
}

/**
 * Restores a backup into new data directories. Never overwrites existing files. Rejects with CORRUPT,
 * FORMAT_UNSUPPORTED, INVALID_ARGUMENT, DATA_DIR_UNUSABLE or IO_FAILED, and then leaves nothing behind.
 */
export async function restoreNewCluster(options: NewClusterOptions): Promise<NewCluster> {
  const { output, members } = options;
  const ids = members.map(({ id }) => id);
  await StagingDirectory.assertMissingOrEmpty(output, ids);
  return await withScratchFile(output, (state) => restoreWithStateOptions(options, state, ids));
}

/** Creates the directory of each member in `output`, under the corresponding name in `names`. */
export async function restoreWithStateOptions(
  options: NewClusterOptions,
  stateOptions: StateOptions,
  names: readonly string[],
): Promise<NewCluster> {
  const { backup, output, progress, interrupt } = options;
  const state = { ...stateOptions, progress };
  await using staging = await StagingDirectory.create(output);
  const loaded = await (typeof backup === 'string'
    ? loadBackupState(backup, state, interrupt)
    : backup(state));
  try {
    const { revision, keyCount } = loaded.machine;
    const { clusterId, originalClusters = [] } = loaded.manifest;
    recordRestoreOrigin(loaded.machine, [clusterId, ...originalClusters]);
    const restore = { ...options, ...loaded, randomBytes, timeOfDayMs: Date.now() };
    const made = await restoreDataDirectories(staging.dir, names, restore);
    interrupt?.throwIfAborted();
    await staging.publish(names);
    return {
      ...made,
      restored: { revision, keyCount, stateAtMs: loaded.manifest.stateAtMs },
      access: loaded.machine.access.rules,
      directories: names.map((name) => path.join(output, name)),
    };
  } finally {
    loaded.machine.close();
  }
}

/**
 * Loads the state from a backup file. Rejects with CORRUPT if a chunk is corrupt, or if the digest of the
 * state differs from the one in the manifest.
 */
export async function loadBackupState(
  file: string,
  options: StateOptions,
  interrupt?: AbortSignal,
): Promise<LoadedSnapshot> {
  await using backup = await openBackup(file);
  return await decodeBackup(backup, options, interrupt);
}

/** Like `loadBackupState`, for a backup that is open. */
export async function decodeBackup(
  backup: Pick<BackupFile, 'manifest' | 'check'>,
  options: StateOptions,
  interrupt?: AbortSignal,
): Promise<LoadedSnapshot> {
  const { manifest } = backup;
  const state = new SnapshotDecoder(manifest, options);
  try {
    await backup.check((chunk) => {
      interrupt?.throwIfAborted();
      state.add(chunk);
    });
  } catch (error) {
    state.abandon();
    throw error;
  }
  return { machine: state.finish(), manifest };
}

async function restoreDataDirectories(
  dir: string,
  names: readonly string[],
  restore: RestoreOptions,
): Promise<RestoredCluster> {
  const directories: DataDirectory[] = [];
  try {
    for (const [index, { id: nodeId }] of restore.members.entries()) {
      const options = {
        path: path.join(dir, names[index] ?? nodeId),
        nodeId,
        randomBytes,
        schedule: systemClock.schedule,
      };
      directories.push(await openDataDirectory(options));
    }
    return await restoreIntoDirectories(directories, restore);
  } finally {
    await Promise.all(directories.map((directory) => directory.close()));
  }
}
