/** Stores the answer of `GET /v1/snapshot` in a file. */
import type { FileHandle } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { QuorateError } from '../../server/cli-exports.ts';
import { askAt, refusalOf } from '../cluster/http-request.ts';
import type { Reach } from '../cluster/http-request.ts';
import { writeAll } from './new-file.ts';

/**
 * Minimum idle timeout of the download. While a node prepares the snapshot, it sends only one keep-alive byte per
 * second. A shorter timeout could expire between two of those bytes.
 */
const SILENCE_MS_MIN = 3_000;

const OLDER = 'the node may run an older version that does not serve snapshots';

export interface DownloadOptions {
  readonly reach: Reach;
  /** Idle timeout of the download. Values below `SILENCE_MS_MIN` are raised to it. */
  readonly timeoutMs: number;
  readonly interrupt: AbortSignal;
}

/**
 * Downloads a snapshot from the node at `client` into the empty file `target`. Rejects with the node's error, with
 * UNAVAILABLE if the connection breaks, or with IO_FAILED.
 */
export async function download(
  client: string,
  target: FileHandle,
  { reach, timeoutMs, interrupt }: DownloadOptions,
): Promise<void> {
  try {
    const response = await ask(reach, client, timeoutMs, interrupt);
    if (response.statusCode !== 200) throw await refusalOf(response, { hint: OLDER });
    await writeAll(target, response);
  } catch (cause) {
    if (QuorateError.is(cause) || interrupt.aborted) throw cause;
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new QuorateError('UNAVAILABLE', `the download from ${client} failed: ${why}`, { cause });
  }
}

function ask(reach: Reach, client: string, timeoutMs: number, signal: AbortSignal): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const request = askAt(reach, client, `/v1/snapshot?timeoutMs=${timeoutMs}`, signal, resolve);
    request.on('error', reject);
    const silenceMs = Math.max(timeoutMs, SILENCE_MS_MIN);
    request.setTimeout(silenceMs, () => request.destroy(new Error(`no data received for ${silenceMs} ms`)));
  });
}
