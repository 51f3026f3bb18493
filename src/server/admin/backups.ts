/** Where a backup begins, over HTTP or etcd's API, and where its client reports that it is stored. */
import { Transform } from 'node:stream';

import { invalidArgumentError, isErrorCode, QuorateError } from '../../wire/errors.ts';
import { backupLength, encodeBackup } from '../recovery/backup-file.ts';
import type { AdminRequest, RouteHandler } from './handler.ts';

/**
 * The minimum download rate of a backup: 4 MiB in two minutes. Slower clients are disconnected, because only
 * a few snapshots can be open concurrently. The interval is long because progress is visible only in bursts:
 * the kernel buffers several megabytes at once, and accepts more only when the client has read most of them.
 */
const MIN_DOWNLOAD_RATE: MinRate = { bytes: 4 * 1024 * 1024, everyMs: 120_000 };

/** Only the client knows whether a backup has reached its disk, and whether it is still there. */
export const handleBackupReport: RouteHandler<'reportBackup'> = async (params, { admin }) => {
  const { outcome, everyMs = null, archivesLog, archivedIndex } = params;
  if (outcome === 'saved') await admin.recordBackupTime(everyMs, archivesLog);
  else if (outcome === 'archiving') admin.node.runtime()?.pinLog(archivedIndex);
  else if (outcome === 'usable') admin.backupJobs.recordFailure(null, admin.status().uptimeMs);
  else if (isErrorCode(outcome)) admin.backupJobs.recordFailure(outcome, admin.status().uptimeMs);
  else throw invalidArgumentError('"outcome" must be saved, archiving, usable or an error code');
  return {};
};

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
 * Takes a snapshot and passes it to `save` in the format of a backup file. When `save` has succeeded, records
 * the time of the backup.
 */
export async function saveBackup(
  { admin, caller }: Pick<AdminRequest, 'admin' | 'caller'>,
  { timeoutMs, everyMs, confirms = false }: BackupRequest,
  save: (backup: BackupStream) => Promise<void>,
): Promise<void> {
  await admin.runAudited(caller, 'snapshot', 'all keys', async () => {
    const snapshot = await admin.takeSnapshot(caller, timeoutMs);
    try {
      const { wallClock, originalClusters, leaderlessMs } = admin.status();
      // A node without a leader has had the same state since it lost the last one.
      const stateAtMs = wallClock === null ? undefined : Math.ceil(wallClock.nowMs - leaderlessMs);
      const manifest = {
        ...snapshot.manifest,
        originalClusters,
        restoredFrom: admin.restoredFrom,
        stateAtMs,
      };
      const pieces = encodeBackup(manifest, async (chunk) => {
        admin.require(caller, { permission: 'snapshot' }, 'snapshot');
        return await snapshot.read(chunk);
      });
      await save({ id: manifest.id, bytes: backupLength(manifest), pieces });
    } finally {
      snapshot.release();
    }
    // A local snapshot may be of any age, so it must not silence the alert for overdue backups.
    if (timeoutMs !== 'local' && !confirms) await admin.recordBackupTime(everyMs);
  });
}

export interface MinRate {
  readonly bytes: number;
  readonly everyMs: number;
}

/** Returns a pass-through stream that fails if its reader consumes fewer than `bytes` bytes per `everyMs`. */
export function enforceMinRate({ bytes, everyMs }: MinRate = MIN_DOWNLOAD_RATE): Transform {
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
