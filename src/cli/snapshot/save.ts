/** `snapshot save`: downloads a snapshot from one of the nodes. */
import { QuorateError } from '../../server/cli-exports.ts';
import { askCluster } from '../cluster/status.ts';
import type { ClusterReport } from '../../health/report.ts';
import type { Output } from '../terminal/output.ts';
import type { Reach } from '../cluster/http-request.ts';
import { download } from './download.ts';
import { create, saveAs } from './new-file.ts';

export interface SaveOptions {
  readonly file: string;
  readonly reach: Reach;
  /** Timeout for each node's status, and idle timeout of the download. */
  readonly timeoutMs: number;
  readonly interrupt: AbortSignal;
}

export async function saveSnapshot(out: Output, options: SaveOptions): Promise<void> {
  const { file, reach, timeoutMs } = options;
  await saveAs(out, file, async (beside) => {
    await fromAnyNode(await askCluster(reach, timeoutMs), beside, options);
  });
}

/**
 * Downloads a snapshot to `target`, trying one node after another. Followers are tried first, to keep load off the
 * leader.
 */
async function fromAnyNode({ nodes }: ClusterReport, target: string, options: SaveOptions): Promise<void> {
  const up = nodes.filter(({ status }) => status !== null);
  const followers = up.filter(({ status }) => status?.role !== 'leader');
  let refusal: unknown = null;
  for (const { client } of new Set([...followers, ...up])) {
    const file = await create(target);
    try {
      return await download(client, file, options);
    } catch (error) {
      if (options.interrupt.aborted || (QuorateError.is(error) && error.code === 'IO_FAILED')) throw error;
      refusal = error;
    } finally {
      await file.close();
    }
  }
  throw refusal;
}
