/** `snapshot save --every`: saves snapshots in a folder at an interval, and with `--log` the log, until interrupted. */
import path from 'node:path';
import type { Writable } from 'node:stream';
import { archiveFileName, filesOfKind, timeOfFile } from '../../server/archive/archive-folder.ts';
import { LocalArchiveFolder } from '../../server/archive/local-folder.ts';
import { deleteOldFiles } from '../../server/archive/retention.ts';
import type { SnapshotManifest } from '../../server/backups/new-cluster.ts';
import { QuorateError } from '../../server/cli-exports.ts';
import type { Output } from '../terminal/output.ts';
import { archiveLog, createLogArchiver } from './archive-log.ts';
import type { DownloadOptions } from './download.ts';
import { FailureReporter, sleepUnlessAborted } from './background-job.ts';
import { saveSnapshot } from './save.ts';

export interface BackupSchedule {
  readonly everyMs: number;
  /** How many snapshots are kept, at least 1. */
  readonly keep: number;
  readonly archivesLog: boolean;
}

/**
 * Initial delay before a failed save is retried. Each attempt may transfer all data, so the delay doubles after each
 * failure, up to the regular interval between saves.
 */
const RETRY_MS = 30_000;

/**
 * Saves snapshots until it is interrupted. Rejects only if the folder cannot be used at the start. Later failures are
 * retried, and reported once for each error code.
 */
export async function savePeriodically(
  out: Output,
  stderr: Writable,
  folderPath: string,
  options: DownloadOptions,
  schedule: BackupSchedule,
): Promise<void> {
  const folder = new LocalArchiveFolder(folderPath);
  const names = await folder.list().catch(throwUnusableFolder(folderPath));
  if (schedule.archivesLog) await folder.createLockFile().catch(throwUnusableFolder(folderPath));
  await using _ = await folder.lock();
  const ageMs = Date.now() - timeOfFile(filesOfKind(names, 'snapshot').at(-1) ?? '');
  const failures = new FailureReporter(stderr, out.format);
  const snapshots = new ScheduledSnapshots({ out, failures, folder, options, schedule }, ageMs);
  if (!schedule.archivesLog) return await snapshots.run();
  const archiver = createLogArchiver(new FailureReporter(stderr, out.format), options, {
    folder,
    maxSnapshotPauseMs: schedule.everyMs,
    saveSnapshot: () => snapshots.saveNow(),
  });
  // If this fails, as on a full disk, the first step repeats it and reports the failure.
  await archiver.open().catch(() => {});
  await Promise.all([archiveLog(archiver, options.interrupt), snapshots.run()]);
}

function throwUnusableFolder(folder: string): (cause: Error) => never {
  return (cause) => {
    const details = { hint: 'with --every, name a folder that exists, and that this user may write' };
    const message = `no snapshots can be saved in ${folder}: ${cause.message}`;
    throw new QuorateError('INVALID_ARGUMENT', message, { cause, details });
  };
}

interface ScheduledSnapshotsParts {
  readonly out: Output;
  readonly failures: FailureReporter;
  readonly folder: LocalArchiveFolder;
  readonly options: DownloadOptions;
  readonly schedule: BackupSchedule;
}

class ScheduledSnapshots {
  readonly #parts: ScheduledSnapshotsParts;
  /** When the next snapshot is due, by `performance.now()`. */
  #dueAt: number;
  #saving: Promise<SnapshotManifest> | null = null;

  /** `ageMs` is that of the newest snapshot; NaN if there is none. If it is negative, a clock was wrong. */
  constructor(parts: ScheduledSnapshotsParts, ageMs: number) {
    const { everyMs } = parts.schedule;
    this.#parts = parts;
    this.#dueAt = performance.now() + (ageMs >= 0 && ageMs < everyMs ? everyMs - ageMs : 0);
  }

  async run(): Promise<void> {
    const { failures, options, schedule } = this.#parts;
    let retryMs = RETRY_MS;
    for (let dueAt = this.#dueAt; await sleepUnlessAborted(dueAt - performance.now(), options.interrupt); ) {
      try {
        // A snapshot that was saved for the log in the meantime has moved the schedule.
        if (dueAt === this.#dueAt) await this.saveNow();
        retryMs = RETRY_MS;
      } catch (error) {
        if (options.interrupt.aborted) return;
        const waitMs = Math.min(retryMs, schedule.everyMs);
        retryMs *= 2;
        this.#dueAt = performance.now() + waitMs;
        const hint = `no snapshot is saved until this is fixed; the next attempt is in ${waitMs / 1_000} s`;
        failures.report(error, hint);
      }
      dueAt = this.#dueAt;
    }
  }

  /** Saves a snapshot and deletes the older ones, or waits for the save that is in progress. */
  saveNow(): Promise<SnapshotManifest> {
    this.#saving ??= this.#save().finally(() => {
      this.#saving = null;
    });
    return this.#saving;
  }

  async #save(): Promise<SnapshotManifest> {
    const { out, failures, folder, options, schedule } = this.#parts;
    const { everyMs, keep } = schedule;
    const [begunAt, timeOfDayMs] = [performance.now(), Date.now()];
    const newest = archiveFileName('snapshot', timeOfDayMs);
    const manifest = await saveSnapshot(out, path.join(folder.path, newest), { ...options, everyMs });
    this.#dueAt = begunAt + everyMs;
    try {
      await deleteOldFiles(folder, { newest, keep, unfinishedBeforeMs: timeOfDayMs - everyMs });
      failures.forget();
    } catch (error) {
      failures.report(error, 'snapshots are saved, but older ones are not deleted: make room in the folder');
    }
    return manifest;
  }
}
