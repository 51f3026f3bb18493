/** `snapshot verify` and `snapshot restore`, which use only files and need no cluster. */
import type { Output, OutputFormat } from '../terminal/output.ts';
import type { Io } from '../terminal/io.ts';
import { restoreNewCluster, loadBackupState } from '../../server/backups/new-cluster.ts';
import type { BackupSource, SnapshotManifest } from '../../server/backups/new-cluster.ts';
import { WITHOUT_VALUES } from '../../server/inspection/offline-state.ts';
import { name, peers } from '../../server/config/setting-kinds.ts';
import { nodeNameOf, QuorateError } from '../../server/cli-exports.ts';
import { type NamedValues, printNamedValues } from '../terminal/named-values.ts';
import { parseFlagValue } from '../command/commander-setup.ts';
import { standardInputSource } from './standard-streams.ts';

function sourceOf(io: Io, file: string, interrupt: AbortSignal): BackupSource {
  if (file === '-') return standardInputSource(io, interrupt);
  return (options) => loadBackupState(file, options, interrupt);
}

export async function verifySnapshot(
  out: Output,
  io: Io,
  file: string,
  interrupt: AbortSignal,
): Promise<void> {
  const { machine, manifest } = await sourceOf(io, file, interrupt)(WITHOUT_VALUES);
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
  file: string,
  { peers: members, output, cluster, bumpRevision }: RestoreFlags,
  interrupt: AbortSignal,
): Promise<void> {
  const clusterName = parseFlagValue('--cluster', name, cluster);
  const parsedMembers = parseFlagValue('--peers', peers, members);
  const ids = parsedMembers.map(({ id }) => id);
  const backup = sourceOf(io, file, interrupt);
  const options = { backup, output, clusterName, members: parsedMembers, bumpRevision, interrupt };
  const made = await restoreNewCluster(options).catch(rethrowWithOutputHint);
  const { genesis, start, directories } = made;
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
    `Copy each directory to its machine, and start it there: quorate start --id ${ids[0]} --data DIRECTORY ` +
      `--cluster ${clusterName} --peers ${members} …\n`,
  );
}

/**
 * Rethrows `error`. A disk error gets a new hint that suggests another `--output`, because its original hint is meant
 * for a running node.
 */
function rethrowWithOutputHint(error: unknown): never {
  if (!QuorateError.is(error) || (error.code !== 'IO_FAILED' && error.code !== 'NO_SPACE')) throw error;
  const details = { hint: 'use an --output on a disk with more space; the incomplete output was removed' };
  throw new QuorateError(error.code, error.message, { outcome: 'not-applied', details, cause: error });
}

export interface RestoreFlags {
  readonly peers: string;
  readonly output: string;
  readonly cluster: string;
  readonly bumpRevision?: number;
  readonly o?: OutputFormat;
}
