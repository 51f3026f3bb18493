/** `snapshot save`: downloads a snapshot from one of the nodes. */
import type { SnapshotManifest } from '../../../restore/backups/new-cluster.ts';
import { type ErrorCode, QuorateError } from '../../../wire/errors.ts';
import { fetchClusterReport } from '../../cluster/fetch-status.ts';
import { nodeClient } from '../../cluster/node-client.ts';
import { withHint } from '../../terminal/format-error.ts';
import type { OutputStream } from '../../terminal/io.ts';
import type { Output } from '../../terminal/output.ts';
import { type SnapshotTarget, saveAtomically } from './atomic-save.ts';
import { type DownloadOptions, downloadSnapshot } from './download.ts';
import { writeSnapshotFile } from './snapshot-file.ts';
import type { SnapshotOutput } from './standard-streams.ts';

export async function saveSnapshot(
  out: Output | null,
  target: SnapshotTarget,
  options: DownloadOptions,
  stderr?: OutputStream,
): Promise<SnapshotManifest> {
  let source = '';
  const manifest = await saveAtomically(out, target, async (destination) => {
    const { client, saved } = await downloadFromAnyNode(
      options,
      (pieces) => writeSnapshotFile(destination, pieces, stderr),
      () => true,
    );
    source = client;
    return saved;
  });
  await confirmBackup(source, options);
  return manifest;
}

/**
 * Makes the backup count for `doctor` and the alerts. A local snapshot may be of any age, and does not count.
 */
async function confirmBackup(client: string, options: DownloadOptions): Promise<void> {
  if (options.isLocal !== true) await reportOutcome(client, 'saved', options);
}

/** Tells a node the outcome. Returns false if that fails, which does not affect the backup itself. */
export async function reportOutcome(
  client: string,
  outcome: 'saved' | 'archiving' | 'usable' | ErrorCode,
  options: DownloadOptions,
  archivedIndex?: number,
): Promise<boolean> {
  const { connection, timeoutMs, everyMs, archivesLog } = options;
  const params = {
    outcome,
    archivesLog,
    archivedIndex,
    everyMs: everyMs === undefined ? undefined : Math.ceil(everyMs),
  };
  const [sent] = await Promise.allSettled([
    nodeClient(connection).call('reportBackup', params, { node: client, timeoutMs }),
  ]);
  return sent.status === 'fulfilled';
}

/** Another node is tried only while nothing was written, because a pipe cannot be rewound. */
export async function saveToStandardOutput(output: SnapshotOutput, options: DownloadOptions): Promise<void> {
  const { client: source } = await downloadFromAnyNode(
    options,
    (pieces) => output.write(pieces),
    () => output.isEmpty,
  );
  await confirmBackup(source, options);
}

/**
 * Returns the client addresses of the reachable nodes. Followers come first, to keep load off the leader. For
 * a local snapshot, the node that has applied most comes first.
 */
export async function findSnapshotSources({
  connection,
  timeoutMs,
  isLocal,
  follower,
}: DownloadOptions): Promise<readonly string[]> {
  const { nodes } = await (follower?.report(timeoutMs) ?? fetchClusterReport(connection, timeoutMs));
  const up = nodes.filter(({ status }) => status !== null);
  if (isLocal === true) {
    const newestFirst = up.toSorted((a, b) => (b.status?.appliedIndex ?? 0) - (a.status?.appliedIndex ?? 0));
    return newestFirst.map(({ client }) => client);
  }
  const followers = up.filter(({ status }) => status?.role !== 'leader');
  return [...new Set([...followers, ...up])].map(({ client }) => client);
}

/**
 * Passes the download from one node after another to `save`, until it succeeds. `client` is that node's
 * address.
 */
async function downloadFromAnyNode<Saved>(
  options: DownloadOptions,
  save: (pieces: AsyncIterable<Uint8Array>) => Promise<Saved>,
  mayRepeat: () => boolean,
): Promise<{ readonly client: string; readonly saved: Saved }> {
  options.interrupt.throwIfAborted();
  let rejection: unknown = null;
  for (const client of await findSnapshotSources(options)) {
    try {
      return { client, saved: await save(downloadSnapshot(client, options)) };
    } catch (error) {
      const isLocal =
        QuorateError.is(error) && (error.code === 'IO_FAILED' || error.code === 'INVALID_ARGUMENT');
      if (options.interrupt.aborted || isLocal || !mayRepeat()) throw error;
      rejection = error;
    }
  }
  const hint = 'use snapshot save --local to save the local state of a node without quorum';
  throw QuorateError.is(rejection) && rejection.code === 'NO_QUORUM' && options.isLocal !== true
    ? withHint(rejection, hint)
    : rejection;
}
