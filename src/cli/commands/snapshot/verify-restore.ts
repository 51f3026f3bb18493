/** `snapshot verify` and `snapshot restore`, which use only files and need no cluster. */
import { stat } from 'node:fs/promises';

import { formatDuration } from '../../../base/format.ts';
import { shellQuote } from '../../../base/printable.ts';
import type { RestoreTarget } from '../../../restore/archive/restore-point.ts';
import { findOldFiles } from '../../../restore/backups/in-place.ts';
import type {
  BackupSource,
  LoadedSnapshot,
  NewCluster,
  SnapshotManifest,
} from '../../../restore/backups/new-cluster.ts';
import { loadBackupState, restoreNewCluster } from '../../../restore/backups/new-cluster.ts';
import { openBackup } from '../../../restore/backups/read-backup.ts';
import { WITHOUT_VALUES } from '../../../restore/inspection/offline-state.ts';
import { name, peers } from '../../../server/config/setting-kinds.ts';
import { newCertificatesHint } from '../../../server/config/start-hints.ts';
import { errorWithHint, invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import { parseFlagValue } from '../../arguments/commander-setup.ts';
import type { Io } from '../../terminal/io.ts';
import { type NamedValues, printNamedValues } from '../../terminal/named-values.ts';
import type { Output, OutputFormat } from '../../terminal/output.ts';
import { LOG_DELAY_MS, LoggedSteps, ProgressSteps } from '../../terminal/progress-steps.ts';
import { archiveSource, verifyArchive, warnOfNewerWrites } from './archive-ranges.ts';
import { restoreDataDirectory } from './restore-in-place.ts';
import { standardInputSource } from './standard-streams.ts';

async function isDirectory(file: string): Promise<boolean> {
  return file !== '-' && (await stat(file).catch(() => null))?.isDirectory() === true;
}

async function restoreSourceOf(
  io: Io,
  steps: LoggedSteps,
  file: string,
  flags: RestoreFlags,
  interrupt: AbortSignal,
): Promise<string | BackupSource> {
  const target = targetOf(flags);
  const { history } = flags;
  if (await isDirectory(file)) {
    return archiveSource(steps, { path: file, kind: 'directory', history }, target, interrupt);
  }
  if (target.type === 'end' && history === undefined) {
    if (file === '-') return standardInputSource(io, interrupt);
    await warnOfNewerWrites(io.stderr, file, interrupt);
    return file;
  }
  if (file === '-') {
    throw invalidArgumentError('--revision, --time and --history require a log archive directory');
  }
  // Reports a file that is missing or is no snapshot.
  await using _ = await openBackup(file);
  return archiveSource(steps, { path: file, kind: 'snapshot file', history }, target, interrupt);
}

function targetOf({ revision, time }: RestoreFlags): RestoreTarget {
  if (revision !== undefined) return { type: 'revision', revision };
  return time === undefined ? { type: 'end' } : { type: 'time', timeMs: time };
}

function sourceOf(io: Io, file: string, interrupt: AbortSignal): BackupSource<LoadedSnapshot> {
  if (file === '-') return standardInputSource(io, interrupt);
  return (options) => loadBackupState(file, options, interrupt);
}

export async function verifySnapshot(
  out: Output,
  io: Io,
  file: string,
  interrupt: AbortSignal,
): Promise<void> {
  if (await isDirectory(file)) return await verifyArchive(out, io.stderr, file, interrupt);
  using steps = new ProgressSteps(out.progress);
  const { machine, manifest } = await sourceOf(
    io,
    file,
    interrupt,
  )({ ...WITHOUT_VALUES, progress: steps.progress });
  const { keyCount, leaseCount } = machine;
  await printNamedValues(out, { file, ...manifestFields(manifest), keys: keyCount, leases: leaseCount });
}

export function manifestFields({ last, membership, ...manifest }: SnapshotManifest): NamedValues {
  const { clusterId, revision, compactRevision, digest, bytes, chunks } = manifest;
  const { index, term } = last;
  const voters = membership.voters.map(nodeNameOf);
  return { clusterId, index, term, revision, compactRevision, digest, voters, bytes, chunks: chunks.length };
}

export async function restoreSnapshot(
  out: Output,
  io: Io,
  file: string | undefined,
  flags: RestoreFlags,
  interrupt: AbortSignal,
): Promise<void> {
  const { peers: members, data, dir: output = data, cluster, bumpRevision, preserveTtls } = flags;
  if (output === undefined) throw invalidArgumentError('--dir or --data is required');
  const clusterName = parseFlagValue('--cluster', name, cluster);
  const parsedMembers = parseFlagValue('--peers', peers, members);
  const ids = parsedMembers.map(({ id }) => id);
  using steps = new LoggedSteps(io.stderr, LOG_DELAY_MS);
  const backup = file === undefined ? null : await restoreSourceOf(io, steps, file, flags, interrupt);
  const options = {
    output,
    clusterName,
    members: parsedMembers,
    bumpRevision,
    preserveTtls,
    interrupt,
    progress: steps.progress,
  };
  const restoring =
    data === undefined && backup !== null
      ? restoreNewCluster({ ...options, backup }).catch(rethrowWithOutputHint)
      : restoreDataDirectory(io.stderr, {
          ...options,
          backup: typeof backup === 'string' ? sourceOf(io, backup, interrupt) : backup,
          onStep: steps.show,
          acceptLoss: flags.acceptLoss === true,
        });
  const made = await restoring;
  steps.finish();
  if (made === null) return;
  const { genesis, start, directories, restored } = made;
  await out.printMany(
    ['NODE', 'DIRECTORY', 'CLUSTER', 'REVISION'],
    ids.map((id, index) => {
      const directory = directories[index] ?? '';
      const { clusterId } = genesis;
      const { revision } = start;
      return {
        json: { id, directory, cluster: clusterName, clusterId, revision },
        raw: directory,
        cells: [id, directory, clusterId, String(revision)],
      };
    }),
  );
  io.stderr.write(
    `Restored the data of revision ${restored.revision} (keys: ${restored.keyCount - made.due.keys}) under a higher revision. Later writes are not included.\n`,
  );
  io.stderr.write(describeAge(made, flags));
  // Printed last, as part of the closing advice: restore.sh, which has the original certificates, omits that.
  const withoutCertificates = made.access.usesTls ? `${newCertificatesHint(ids[0] ?? '', members)}\n` : '';
  if (data !== undefined) {
    const lost = await findOldFiles(data);
    if (lost === undefined) io.stderr.write(describeRestoredAccess(made));
    else io.stderr.write(`The old files are in ${data}/${lost}; delete them after checking the data.\n`);
    io.stderr.write('Start the node, and restart its clients.\n');
    if (lost === undefined) io.stderr.write(withoutCertificates);
    return;
  }
  io.stderr.write(describeRestoredAccess(made));
  io.stderr.write(
    `Copy each directory to its host, and start it there: quorate start --id ${ids[0]} --data DIRECTORY ` +
      `--cluster ${clusterName} --peers ${shellQuote(members)} …\n`,
  );
  if (ids.length === 1) {
    io.stderr.write(`For standalone mode, use --standalone instead of --peers ${shellQuote(members)}.\n`);
  } else {
    io.stderr.write('Do not repeat the restore on the other hosts: each run creates a different cluster.\n');
  }
  io.stderr.write(withoutCertificates);
}

function describeAge({ ageMs, due, restored }: NewCluster, { preserveTtls }: RestoreFlags): string {
  const age =
    ageMs === undefined
      ? 'The backup age is unknown'
      : `The restored time is ${new Date(restored.stateAtMs ?? 0).toISOString()}. The backup is ${formatDuration(ageMs)} old`;
  if (ageMs === undefined || preserveTtls === true) {
    return `${age}. Remaining TTLs and job delays are preserved.\n`;
  }
  return (
    `${age}. Remaining TTLs and job delays are reduced by this age (keys expired: ${due.keys}, jobs due: ${due.jobs}).` +
    `${due.keys + due.jobs === 0 ? '' : ' To preserve them, restore again with --preserve-ttls.'}\n`
  );
}

function describeRestoredAccess({ access }: NewCluster): string {
  const { users, tokens, revokedSerials, usesTls } = access;
  if (!usesTls && users.size === 0 && revokedSerials.size === 0) return '';
  return (
    `Access rules were restored from the backup (users: ${users.size}, tokens: ${tokens.size}, revoked certificates: ${revokedSerials.size}). ` +
    'Certificates, tokens and passwords that were revoked or changed after the backup was taken are valid again: reapply those changes with quorate access.\n' +
    (usesTls ? 'The cluster used TLS, so its nodes need --tls.\n' : '')
  );
}

/**
 * Rethrows `error`. A disk error gets a new hint that suggests another `--dir`, because its original hint is
 * meant for a running node.
 */
function rethrowWithOutputHint(error: unknown): never {
  if (!QuorateError.is(error) || (error.code !== 'IO_FAILED' && error.code !== 'NO_SPACE')) throw error;
  const hint = 'use a --dir on a disk with more space; the incomplete output was removed';
  throw errorWithHint(error.code, error.message, hint, { outcome: 'not-applied', cause: error });
}

export interface RestoreFlags {
  readonly peers: string;
  readonly dir?: string;
  readonly data?: string;
  readonly acceptLoss?: boolean;
  readonly cluster: string;
  readonly bumpRevision?: number;
  readonly revision?: number;
  readonly history?: string;
  readonly preserveTtls?: boolean;
  /** Milliseconds since 1970. */
  readonly time?: number;
  readonly output?: OutputFormat;
}
