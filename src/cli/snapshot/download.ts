/** Stores the response of `GET /v1/snapshot` in a file. */
import type { FileHandle } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { QuorateError } from '../../server/cli-exports.ts';
import { sendHttpRequest, readErrorResponse } from '../cluster/http-request.ts';
import type { ConnectionSettings } from '../cluster/http-request.ts';
import { writeAllAndSync } from './atomic-save.ts';

/**
 * Minimum idle timeout of the download. While a node prepares the snapshot, it sends only one keep-alive byte per
 * second. A shorter timeout could expire between two of those bytes.
 */
const MIN_IDLE_TIMEOUT_MS = 3_000;

const OLD_VERSION_HINT = 'the node may run an older version that does not serve snapshots';

export interface DownloadOptions {
  readonly connection: ConnectionSettings;
  /** Idle timeout of the download. Values below `MIN_IDLE_TIMEOUT_MS` are raised to it. */
  readonly timeoutMs: number;
  readonly interrupt: AbortSignal;
}

/**
 * Downloads a snapshot from the node at `client` into the empty file `target`. Rejects with the node's error, with
 * UNAVAILABLE if the connection breaks, or with IO_FAILED.
 */
export async function downloadSnapshot(
  client: string,
  target: FileHandle,
  { connection, timeoutMs, interrupt }: DownloadOptions,
): Promise<void> {
  try {
    const response = await requestSnapshot(connection, client, timeoutMs, interrupt);
    if (response.statusCode !== 200) throw await readErrorResponse(response, { hint: OLD_VERSION_HINT });
    await writeAllAndSync(target, response);
  } catch (cause) {
    if (QuorateError.is(cause) || interrupt.aborted) throw cause;
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new QuorateError('UNAVAILABLE', `the download from ${client} failed: ${why}`, { cause });
  }
}

function requestSnapshot(
  connection: ConnectionSettings,
  client: string,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const request = sendHttpRequest(
      connection,
      client,
      `/v1/snapshot?timeoutMs=${timeoutMs}`,
      signal,
      resolve,
    );
    request.on('error', reject);
    const idleTimeoutMs = Math.max(timeoutMs, MIN_IDLE_TIMEOUT_MS);
    request.setTimeout(idleTimeoutMs, () =>
      request.destroy(new Error(`no data received for ${idleTimeoutMs} ms`)),
    );
  });
}
