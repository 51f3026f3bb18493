/** `snapshot save`: downloads a snapshot from one of the nodes. */
import { QuorateError } from '../../server/cli-exports.ts';
import { fetchClusterReport } from '../cluster/fetch-status.ts';
import type { ClusterReport } from '../../health/report.ts';
import type { Output } from '../terminal/output.ts';
import type { ConnectionSettings } from '../cluster/http-request.ts';
import { downloadSnapshot } from './download.ts';
import { createSnapshotFile, saveAtomically } from './atomic-save.ts';

export interface SaveOptions {
  readonly file: string;
  readonly connection: ConnectionSettings;
  /** Timeout for each node's status, and idle timeout of the download. */
  readonly timeoutMs: number;
  readonly interrupt: AbortSignal;
}

export async function saveSnapshot(out: Output, options: SaveOptions): Promise<void> {
  const { file, connection, timeoutMs } = options;
  await saveAtomically(out, file, async (tempPath) => {
    await downloadFromAnyNode(await fetchClusterReport(connection, timeoutMs), tempPath, options);
  });
}

/**
 * Downloads a snapshot to `target`, trying one node after another. Followers are tried first, to keep load off the
 * leader.
 */
async function downloadFromAnyNode(
  { nodes }: ClusterReport,
  target: string,
  options: SaveOptions,
): Promise<void> {
  const up = nodes.filter(({ status }) => status !== null);
  const followers = up.filter(({ status }) => status?.role !== 'leader');
  let rejection: unknown = null;
  for (const { client } of new Set([...followers, ...up])) {
    const file = await createSnapshotFile(target);
    try {
      return await downloadSnapshot(client, file, options);
    } catch (error) {
      if (options.interrupt.aborted || (QuorateError.is(error) && error.code === 'IO_FAILED')) throw error;
      rejection = error;
    } finally {
      await file.close();
    }
  }
  throw rejection;
}
