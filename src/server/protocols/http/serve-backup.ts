/**
 * `GET /v1/snapshot`: sends a point-in-time snapshot that contains every write that was acknowledged before the
 * request. The node first writes the snapshot to its disk, in steps between other work, and then sends it as fast as
 * the client reads.
 */
import type { ServerResponse } from 'node:http';
import { Readable, Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { ERROR_CODES, QuorateError } from '../../../wire/errors.ts';
import { booleanParam, checkParamNames, integerParam, invalidArgumentError, timeoutOf } from './params.ts';
import type { HttpTarget } from './request-target.ts';
import { backupLength, encodeBackup } from '../../restore/backups/backup-file.ts';
import { sendJson } from './responses.ts';
import type { HttpNode } from '../../admin/http-node.ts';

/**
 * While the node writes the snapshot, it sends an interim response (102 Processing, RFC 2518) at this interval, to show
 * the client that the request is still in progress.
 */
const KEEP_ALIVE_MS = 1_000;

/**
 * The minimum download rate of a backup: 4 MiB in two minutes. Slower clients are disconnected, because only a few
 * snapshots can be open at once. The interval is long because progress is visible only in bursts: the kernel buffers
 * several megabytes at once, and accepts more only when the client has read most of them.
 */
const MIN_DOWNLOAD_RATE: MinRate = { bytes: 4 * 1024 * 1024, everyMs: 120_000 };

export async function serveBackup(response: ServerResponse, url: HttpTarget, node: HttpNode): Promise<void> {
  checkParamNames('snapshot', url);
  const timeoutMs = booleanParam(url, 'local') ? 'local' : timeoutOf(url);
  const everyMs = integerParam(url, 'everyMs', 1);
  const confirms = booleanParam(url, 'confirms');
  const keepAlive = setInterval(() => response.writeProcessing(), KEEP_ALIVE_MS);
  const save = saveBackup(node, { timeoutMs, everyMs, confirms }, async ({ id, bytes, pieces }) => {
    clearInterval(keepAlive);
    response.writeHead(200, {
      'content-type': 'application/octet-stream',
      'content-length': bytes,
      'content-disposition': `attachment; filename="${id}.snapshot"`,
      'cache-control': 'no-store',
      'x-content-type-options': 'nosniff',
    });
    await pipeline(Readable.from(pieces), enforceMinDownloadRate(), response);
  });
  await save.finally(() => clearInterval(keepAlive));
}

/** `POST /v1/backup`: only the client knows whether a backup has reached its disk, and whether it is still there. */
export async function serveBackupOutcome(
  response: ServerResponse,
  url: HttpTarget,
  node: HttpNode,
): Promise<void> {
  checkParamNames('backup', url);
  const outcome = url.searchParams.get('outcome') ?? '';
  if (outcome === 'saved') await node.recordBackupTime(integerParam(url, 'everyMs', 1));
  else if (outcome === 'usable') node.recordBackupFailure(null);
  else if (Object.hasOwn(ERROR_CODES, outcome)) node.recordBackupFailure(outcome);
  else throw invalidArgumentError('"outcome" must be saved, usable or an error code');
  sendJson(response, 200, {});
}

interface BackupRequest {
  readonly timeoutMs: number | 'local';
  readonly everyMs: number | null;
  /** The client will report when it has stored the backup, so the download alone does not count. */
  readonly confirms?: boolean;
}

export interface BackupStream {
  readonly id: string;
  /** The size of the backup file in bytes. */
  readonly bytes: number;
  readonly pieces: AsyncIterable<Uint8Array>;
}

/**
 * Takes a snapshot and passes it to `save` in the format of a backup file. When `save` has succeeded, records the time
 * of the backup.
 */
export async function saveBackup(
  node: Pick<HttpNode, 'takeSnapshot' | 'recordBackupTime' | 'require' | 'status'>,
  { timeoutMs, everyMs, confirms = false }: BackupRequest,
  save: (backup: BackupStream) => Promise<void>,
): Promise<void> {
  const snapshot = await node.takeSnapshot(timeoutMs);
  try {
    const { wallClock, predecessors, leaderlessMs } = node.status();
    // A node without a leader has had the same state since it lost the last one.
    const stateAtMs = wallClock === null ? undefined : Math.ceil(wallClock.nowMs - leaderlessMs);
    const manifest = { ...snapshot.manifest, predecessors, stateAtMs };
    const pieces = encodeBackup(manifest, async (chunk) => {
      node.require({ right: 'snapshot' }, 'snapshot');
      return await snapshot.read(chunk);
    });
    await save({ id: manifest.id, bytes: backupLength(manifest), pieces });
  } finally {
    snapshot.release();
  }
  // A local snapshot may be of any age, so it must not silence the alert for overdue backups.
  if (timeoutMs !== 'local' && !confirms) await node.recordBackupTime(everyMs);
}

export function enforceMinDownloadRate(): Transform {
  return enforceMinRate(MIN_DOWNLOAD_RATE);
}

export interface MinRate {
  readonly bytes: number;
  readonly everyMs: number;
}

/** Returns a pass-through stream that fails if its reader consumes fewer than `bytes` bytes per `everyMs`. */
export function enforceMinRate({ bytes, everyMs }: MinRate): Transform {
  let readBytes = 0;
  const timer = setInterval(() => {
    if (readBytes >= bytes) readBytes = 0;
    else stream.destroy(new QuorateError('TIMEOUT', `less than ${bytes} bytes were read in ${everyMs} ms`));
  }, everyMs);
  const stream = new Transform({
    transform: (piece: Uint8Array, _encoding, done) => {
      readBytes += piece.length;
      done(null, piece);
    },
    destroy: (error, done) => {
      clearInterval(timer);
      done(error);
    },
  });
  return stream;
}
