/** Downloads a snapshot from a node. */
import { MAX_TIMEOUT_MS } from '../../../admin/params.ts';
import type { ConnectionSettings } from '../../cluster/connection.ts';
import type { ClusterReportPoller } from '../../cluster/follow-cluster.ts';
import { nodeClient } from '../../cluster/node-client.ts';

/**
 * Minimum idle timeout of a snapshot's download. While a node prepares the snapshot, it sends only one
 * interim response per second. A shorter timeout could expire between two of them.
 */
export const MIN_IDLE_TIMEOUT_MS = 3_000;

export interface DownloadOptions {
  readonly connection: ConnectionSettings;
  /** How long the node may send nothing. The time in which the caller does not read is not counted. */
  readonly timeoutMs: number;
  readonly interrupt: AbortSignal;
  /** Takes what a node has applied, without asking a majority. */
  readonly isLocal?: boolean;
  /** The interval of a backup job. The cluster raises an alert when the job misses a few runs. */
  readonly everyMs?: number;
  /** The job also archives the log. The cluster warns when that stops. */
  readonly archivesLog?: boolean;
  /** What a backup job remembers of its cluster. */
  readonly follower?: ClusterReportPoller;
}

/**
 * Yields a snapshot of the node at `client` in pieces. Timeouts below `MIN_IDLE_TIMEOUT_MS` are raised to it.
 */
export function downloadSnapshot(client: string, options: DownloadOptions): AsyncGenerator<Uint8Array> {
  const timeoutMs = Math.max(options.timeoutMs, MIN_IDLE_TIMEOUT_MS);
  const params = {
    local: options.isLocal,
    confirms: true,
    timeoutMs: Math.min(options.timeoutMs, MAX_TIMEOUT_MS),
  };
  return nodeClient(options.connection).download('snapshot', params, {
    node: client,
    timeoutMs,
    signal: options.interrupt,
  });
}
