/** Saves a snapshot file, which replaces only an earlier backup of the same data. */

import { openBackup } from '../../../restore/backups/read-backup.ts';
import { UNKNOWN_CLUSTER_ID } from '../../../restore/inspection/salvage.ts';
import type { BackupManifest } from '../../../server/recovery/backup-file.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { printNamedValues } from '../../terminal/named-values.ts';
import type { Output } from '../../terminal/output.ts';
import { type OutputFile, replaceFileWith, requireReplaceable } from '../../terminal/replace-file.ts';
import type { SnapshotDestination } from './snapshot-file.ts';
import { manifestFields } from './verify-restore.ts';

export interface SnapshotTarget {
  readonly file: string;
  readonly overwrite?: boolean | undefined;
}

/** `write` must call `writeSnapshotFile` with the destination that it is given. */
export async function saveAtomically(
  out: Output | null,
  { file: name, overwrite = false }: SnapshotTarget,
  write: (destination: SnapshotDestination) => Promise<BackupManifest>,
): Promise<BackupManifest> {
  let next: BackupManifest | null = null;
  const output: OutputFile = { name, ifExists: overwrite ? 'overwrite' : (old) => reasonToKeep(old, next) };
  const onManifest = async (manifest: BackupManifest): Promise<void> => {
    next = manifest;
    await requireReplaceable(output);
  };
  const { file, result } = await replaceFileWith(output, (path) => write({ path, onManifest }));
  if (out !== null) await printNamedValues(out, { file, ...manifestFields(result) });
  return result;
}

/** `next` describes the new backup; null while that is unknown. */
async function reasonToKeep(file: string, next: BackupManifest | null): Promise<string | null> {
  try {
    await using old = await openBackup(file);
    const { clusterId } = old.manifest;
    if (next === null) return null;
    const lineage = [next.clusterId, ...(next.originalClusters ?? []), ...(next.restoredFrom ?? [])];
    if (clusterId !== UNKNOWN_CLUSTER_ID && lineage.includes(clusterId)) return null;
    return `it is a backup of cluster ${clusterId}, and cluster ${next.clusterId} has no record of a restore or recovery from it`;
  } catch (error) {
    if (!QuorateError.is(error) || error.code === 'INVALID_ARGUMENT') throw error;
    return 'it is not a backup that this version of Quorate can read';
  }
}
