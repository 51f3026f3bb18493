/** Where a backup begins, over HTTP or etcd's API, and where its client reports that it is stored. */
import { Transform } from 'node:stream';

import { invalidArgumentError, isErrorCode, QuorateError } from '../../wire/errors.ts';
import { errorFromFailure } from '../../wire/messages/failure-to-error.ts';
import type { PinnedSnapshot } from '../maintenance/snapshots/on-demand.ts';
import { backupLength, encodeBackup } from '../recovery/backup-file.ts';
import type { AdminRequest, RouteHandler } from './handler.ts';
import type { AdminCaller, NodeAdmin } from './node-admin.ts';

/**
 * The minimum download rate of a backup: 4 MiB in two minutes. Slower clients are disconnected, because only
 * a few snapshots can be open concurrently. The interval is long because progress is visible only in bursts:
 * the kernel buffers several megabytes at once, and accepts more only when the client has read most of them.
 */
const MIN_DOWNLOAD_RATE: MinRate = { bytes: 4 * 1024 * 1024, everyMs: 120_000 };

/** Only the client knows whether a backup has reached its disk, and whether it is still there. */
export const handleBackupReport: RouteHandler<'reportBackup'> = async (params, { admin }) => {
  const { outcome, everyMs = null, archivesLog, archivedIndex } = params;
  if (outcome === 'saved') await admin.backups.recordSaved(everyMs, archivesLog);
  else if (outcome === 'archiving') admin.node.current.serving?.snapshots.pinLog(archivedIndex);
  else if (outcome === 'usable') admin.backups.jobs.recordFailure(null, admin.status().uptimeMs);
  else if (isErrorCode(outcome)) admin.backups.jobs.recordFailure(outcome, admin.status().uptimeMs);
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
    const snapshot = await takeSnapshot(admin, caller, timeoutMs);
    try {
      const { wallClock, originalClusters, leaderlessMs } = admin.status();
      // A node without a leader has had the same state since it lost the last one.
      const stateAtMs = wallClock === null ? undefined : Math.ceil(wallClock.nowMs - leaderlessMs);
      const manifest = {
        ...snapshot.manifest,
        originalClusters,
        restoredFrom: admin.backups.restoredFrom,
        recordBytes: admin.node.current.serving?.machine.recordBytes,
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
    if (timeoutMs !== 'local' && !confirms) await admin.backups.recordSaved(everyMs);
  });
}

/**
 * Takes a snapshot that contains every write that was acknowledged before the call. To ensure that, it
 * first performs a linearizable read; `timeoutMs` applies only to that read. The snapshot must be released.
 * With `local` it takes what this node has applied, which needs no majority.
 */
async function takeSnapshot(
  admin: NodeAdmin,
  caller: AdminCaller,
  timeoutMs: number | 'local',
): Promise<PinnedSnapshot> {
  const { id, lowDiskMembers } = admin.status();
  if (lowDiskMembers.includes(id)) {
    throw new QuorateError(
      'NO_SPACE',
      `${id} is low on disk space and cannot create a snapshot; use another node`,
    );
  }
  if (timeoutMs === 'local') admin.requireServingRuntime();
  else await admin.catchUp(timeoutMs);
  if ((admin.node.current.serving?.loop.access ?? null) === null) {
    throw new QuorateError(
      'UNAVAILABLE',
      `${id} is replaying its log or fetching its data; use another node`,
    );
  }
  if (admin.status().isImporting) throw errorFromFailure({ code: 'IMPORTING' });
  // The node may have been behind when it first checked the permission.
  admin.require(caller, { permission: 'snapshot' }, 'snapshot');
  const { snapshots, machine } = admin.requireRuntime();
  return await snapshots.take(machine.appliedIndex, caller.principal);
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
