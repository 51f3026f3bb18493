/**
 * Creates the data directories of a new cluster from a backup:
 *
 *   1  check every chunk and the digest of the backup, and load the state
 *   2  change the state into that of a new cluster (kv/state/new-cluster.ts)
 *   3  create a directory for each member, with a random directory id, the genesis record (cluster id and first
 *      voters), a snapshot of the state, and a log that begins after the snapshot
 *
 * If possible (`shouldCopy`), that snapshot is a copy of the backup's chunks, written during step 1, and a last
 * row that makes a node repeat step 2. The restore then stores no values, and encodes no records.
 */
import { randomBytes } from 'node:crypto';
import path from 'node:path';

import { systemClock } from '../../base/system-clock.ts';
import type { AccessRules } from '../../kv/access/rules.ts';
import { recordRestoreOrigin } from '../../server/event-log/restore-origin.ts';
import { SnapshotDecoder, type StateOptions } from '../../server/maintenance/snapshots/chunks.ts';
import type { BackupManifest } from '../../server/recovery/backup-file.ts';
import { InitialSnapshot } from '../../server/recovery/initial-snapshot.ts';
import {
  type RestoredCluster,
  type RestoreOptions,
  restoreIntoDirectories,
} from '../../server/recovery/restored-directories.ts';
import { type DataDirectory, openDataDirectory, type SnapshotManifest } from '../../storage/index.ts';
import type { PeerEndpoint } from '../../transport/index.ts';
import { INITIAL_FEATURE_LEVEL, LEVEL_0_4 } from '../../wire/versions.ts';
import { WITHOUT_VALUES, withScratchFile } from '../inspection/offline-state.ts';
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
  const { output, interrupt } = options;
  await using staging = await StagingDirectory.create(output);
  const made = await fillDirectories(staging.dir, names, options, stateOptions);
  interrupt?.throwIfAborted();
  await staging.publish(names);
  return { ...made, directories: names.map((name) => path.join(output, name)) };
}

async function fillDirectories(
  dir: string,
  names: readonly string[],
  options: NewClusterOptions,
  stateOptions: StateOptions,
): Promise<Omit<NewCluster, 'directories'>> {
  const { backup, members, progress, interrupt } = options;
  await using resources = new AsyncDisposableStack();
  const source = typeof backup === 'string' ? resources.use(await openBackup(backup)) : backup;
  const directories: DataDirectory[] = [];
  for (const [index, { id: nodeId }] of members.entries()) {
    const place = { path: path.join(dir, names[index] ?? nodeId), nodeId };
    const directory = await openDataDirectory({ ...place, randomBytes, schedule: systemClock.schedule });
    directories.push(resources.adopt(directory, () => directory.close()));
  }
  let loaded: LoadedBackup;
  let copy: InitialSnapshot | undefined;
  if (typeof source === 'function') {
    loaded = await source({ ...stateOptions, progress });
  } else {
    const stores = directories.map(({ snapshots }) => snapshots);
    if (shouldCopy(source.manifest)) {
      copy = resources.use(new InitialSnapshot(stores, source.manifest.last.index, { randomBytes }));
    }
    const state = copy === undefined ? stateOptions : WITHOUT_VALUES;
    loaded = await decodeBackup(source, { ...state, progress }, interrupt, copy);
  }
  const { machine, manifest } = loaded;
  resources.defer(() => machine.close());
  const restored = { revision: machine.revision, keyCount: machine.keyCount, stateAtMs: manifest.stateAtMs };
  recordRestoreOrigin(machine, [manifest.clusterId, ...(manifest.originalClusters ?? [])]);
  const restore = { ...options, ...loaded, copy, randomBytes, timeOfDayMs: Date.now() };
  return { ...(await restoreIntoDirectories(directories, restore)), restored, access: machine.access.rules };
}

/**
 * Whether the new cluster should begin with a copy of the backup's chunks. Its feature level must allow that.
 * And a node loads the history in a copy only to discard it, so at least half of it must be current records.
 */
function shouldCopy({ membership, recordBytes = 0, bytes }: BackupManifest): boolean {
  return (membership.level ?? INITIAL_FEATURE_LEVEL) >= LEVEL_0_4 && 2 * recordBytes >= bytes;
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

/** Like `loadBackupState`, for a backup that is open. Also appends its chunks to `copy`. */
export async function decodeBackup(
  backup: Pick<BackupFile, 'manifest' | 'check'>,
  options: StateOptions,
  interrupt?: AbortSignal,
  copy?: InitialSnapshot,
): Promise<LoadedSnapshot> {
  const { manifest } = backup;
  const state = new SnapshotDecoder(manifest, options);
  try {
    await backup.check(async (chunk) => {
      interrupt?.throwIfAborted();
      state.add(chunk);
      await copy?.append(chunk);
    });
  } catch (error) {
    state.abandon();
    throw error;
  }
  return { machine: state.finish(), manifest };
}
