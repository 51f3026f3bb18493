/** Downloads the body of a response from a node, such as that of `GET /v1/snapshot`. */
import type { IncomingMessage } from 'node:http';
import { QuorateError } from '../../wire/errors.ts';
import type { ClusterFollower } from '../cluster/follow-cluster.ts';
import { sendHttpRequest, readErrorResponse } from '../cluster/connection.ts';
import type { ConnectionSettings } from '../cluster/connection.ts';

/**
 * Minimum idle timeout of a snapshot's download. While a node prepares the snapshot, it sends only one interim response
 * per second. A shorter timeout could expire between two of them.
 */
const MIN_IDLE_TIMEOUT_MS = 3_000;

const OLD_VERSION_HINT = 'the node may run an older version that does not serve this path';

export interface DownloadOptions {
  readonly connection: ConnectionSettings;
  /** How long the node may send nothing. The time in which the caller does not read is not counted. */
  readonly timeoutMs: number;
  readonly interrupt: AbortSignal;
  /** Takes what a node has applied, without asking a majority. */
  readonly isLocal?: boolean;
  /** The interval of a backup job. The cluster raises an alert when the job misses a few runs. */
  readonly everyMs?: number;
  /** What a backup job remembers of its cluster. */
  readonly follower?: ClusterFollower;
}

/** Yields a snapshot of the node at `client` in pieces. Timeouts below `MIN_IDLE_TIMEOUT_MS` are raised to it. */
export function downloadSnapshot(client: string, options: DownloadOptions): AsyncGenerator<Uint8Array> {
  const timeoutMs = Math.max(options.timeoutMs, MIN_IDLE_TIMEOUT_MS);
  const query = options.isLocal === true ? 'local' : `timeoutMs=${options.timeoutMs}`;
  return download(client, `/v1/snapshot?${query}&confirms`, { ...options, timeoutMs });
}

/** Yields a response's body in pieces. Rejects with the node's error, or with UNAVAILABLE if the connection breaks. */
export async function* download(
  client: string,
  path: string,
  { connection, timeoutMs, interrupt }: DownloadOptions,
): AsyncGenerator<Uint8Array> {
  const hangUp = new AbortController();
  const onInterrupt = (): void => hangUp.abort();
  let isWaiting = true;
  const idleTimer = setTimeout(() => isWaiting && hangUp.abort(), timeoutMs);
  interrupt.addEventListener('abort', onInterrupt);
  try {
    interrupt.throwIfAborted();
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      sendHttpRequest(connection, client, path, hangUp.signal, resolve)
        .on('error', reject)
        .on('information', () => idleTimer.refresh());
    });
    if (response.statusCode !== 200) throw await readErrorResponse(response, { hint: OLD_VERSION_HINT });
    for await (const piece of response) {
      isWaiting = false;
      if (piece instanceof Uint8Array) yield piece;
      isWaiting = true;
      idleTimer.refresh();
    }
  } catch (cause) {
    if (QuorateError.is(cause) || interrupt.aborted) throw cause;
    const reason = cause instanceof Error ? cause.message : String(cause);
    const why = hangUp.signal.aborted ? `no data received for ${timeoutMs} ms` : reason;
    throw new QuorateError('UNAVAILABLE', `the download from ${client} failed: ${why}`, { cause });
  } finally {
    clearTimeout(idleTimer);
    interrupt.removeEventListener('abort', onInterrupt);
  }
}
