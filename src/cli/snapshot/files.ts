/** `snapshot verify` and `snapshot restore`, which use only files and need no cluster. */
import type { Output, OutputFormat } from '../terminal/output.ts';
import type { Writable } from 'node:stream';
import { makeNewCluster, readState } from '../../server/backups/new-cluster.ts';
import type { SnapshotManifest } from '../../server/backups/new-cluster.ts';
import { WITHOUT_VALUES } from '../../server/inspection/offline-state.ts';
import { name, peers } from '../../server/config/kinds.ts';
import { nameOf, QuorateError } from '../../server/cli-exports.ts';
import { type Facts, showFacts } from '../terminal/facts.ts';
import { parsed } from '../command/parsing.ts';

export async function verifySnapshot(out: Output, file: string): Promise<void> {
  const { machine, manifest } = await readState(file, WITHOUT_VALUES);
  const { keyCount, leaseCount } = machine;
  await showFacts(out, { file, ...factsOf(manifest), keys: keyCount, leases: leaseCount });
}

export function factsOf({ last, membership, ...manifest }: SnapshotManifest): Facts {
  const { clusterId, revision, floor, digest, bytes, chunks } = manifest;
  const { index, term } = last;
  const voters = membership.voters.map(nameOf);
  return { clusterId, index, term, revision, floor, digest, voters, bytes, chunks: chunks.length };
}

export async function restoreSnapshot(
  out: Output,
  stderr: Writable,
  file: string,
  { peers: members, output, cluster, bumpRevision }: RestoreFlags,
  interrupt: AbortSignal,
): Promise<void> {
  const clusterName = parsed('--cluster', name, cluster);
  const places = parsed('--peers', peers, members);
  const ids = places.map(({ id }) => id);
  const options = { backup: file, output, clusterName, members: places, bumpRevision, interrupt };
  const made = await makeNewCluster(options).catch(notMade);
  const { genesis, start, directories } = made;
  await out.many(
    ['NODE', 'DIRECTORY', 'CLUSTER', 'REVISION'],
    ids.map((id, place) => {
      const directory = directories[place] ?? '';
      const { clusterId } = genesis;
      const { revision } = start;
      return {
        json: { id, directory, cluster: clusterName, clusterId, revision },
        raw: directory,
        cells: [id, directory, clusterId, String(revision)],
      };
    }),
  );
  stderr.write(
    `Copy each directory to its machine, and start it there: quorate start --id ${ids[0]} --data DIRECTORY ` +
      `--cluster ${clusterName} --peers ${members} …\n`,
  );
}

/**
 * Rethrows `error`. A disk error gets a new hint that suggests another `--output`, because its original hint is meant
 * for a running node.
 */
function notMade(error: unknown): never {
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
