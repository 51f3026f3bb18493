/** `snapshot save`: downloads a snapshot from one of the nodes. */
import type { SnapshotManifest } from '../../server/backups/new-cluster.ts';
import { QuorateError } from '../../server/cli-exports.ts';
import { fetchClusterReport } from '../cluster/fetch-status.ts';
import { withHint } from '../terminal/format-error.ts';
import type { Output } from '../terminal/output.ts';
import { type DownloadOptions, downloadSnapshot } from './download.ts';
import { createSnapshotFile, saveAtomically, writeAllAndSync } from './atomic-save.ts';
import type { SnapshotOutput } from './standard-streams.ts';

export async function saveSnapshot(
  out: Output,
  file: string,
  options: DownloadOptions,
): Promise<SnapshotManifest> {
  return await saveAtomically(out, file, async (tempPath) => {
    const save = async (pieces: AsyncIterable<Uint8Array>): Promise<void> => {
      await using target = await createSnapshotFile(tempPath);
      await writeAllAndSync(target, pieces);
    };
    await downloadFromAnyNode(options, save, () => true);
  });
}

/** Another node is tried only while nothing was written, because a pipe cannot be rewound. */
export async function saveToStandardOutput(output: SnapshotOutput, options: DownloadOptions): Promise<void> {
  await downloadFromAnyNode(
    options,
    (pieces) => output.write(pieces),
    () => output.isEmpty,
  );
}

/**
 * Returns the client addresses of the nodes that answer. Followers come first, to keep load off the leader. For a local
 * snapshot, the node that has applied most comes first.
 */
export async function findSources({
  connection,
  timeoutMs,
  isLocal,
}: DownloadOptions): Promise<readonly string[]> {
  const { nodes } = await fetchClusterReport(connection, timeoutMs);
  const up = nodes.filter(({ status }) => status !== null);
  if (isLocal === true) {
    const newestFirst = up.toSorted((a, b) => (b.status?.appliedIndex ?? 0) - (a.status?.appliedIndex ?? 0));
    return newestFirst.map(({ client }) => client);
  }
  const followers = up.filter(({ status }) => status?.role !== 'leader');
  return [...new Set([...followers, ...up])].map(({ client }) => client);
}

/** Passes the download from one node after another to `save`, until it succeeds. */
async function downloadFromAnyNode(
  options: DownloadOptions,
  save: (pieces: AsyncIterable<Uint8Array>) => Promise<void>,
  mayRepeat: () => boolean,
): Promise<void> {
  options.interrupt.throwIfAborted();
  let rejection: unknown = null;
  for (const client of await findSources(options)) {
    try {
      return await save(downloadSnapshot(client, options));
    } catch (error) {
      const isLocal = QuorateError.is(error) && error.code === 'IO_FAILED';
      if (options.interrupt.aborted || isLocal || !mayRepeat()) throw error;
      rejection = error;
    }
  }
  const hint = 'snapshot save --local saves what a node has applied, and needs no majority';
  throw QuorateError.is(rejection) && rejection.code === 'NO_QUORUM' && options.isLocal !== true
    ? withHint(rejection, hint)
    : rejection;
}
