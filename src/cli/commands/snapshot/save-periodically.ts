/**
 * `snapshot save --every`: saves snapshots in a directory at an interval, and with `--log` the log, until
 * interrupted.
 */
import path from 'node:path';
import type { Logger } from 'pino';

import { exponentialBackoffMs } from '../../../base/backoff.ts';
import { systemClock } from '../../../base/system-clock.ts';
import { sleepUnlessAborted } from '../../../base/wait.ts';
import {
  archiveFileName,
  archiveFileTime,
  filterFilesByKind,
} from '../../../restore/archive/archive-directory.ts';
import { lineagesOf, readCatalog, type SnapshotInfo } from '../../../restore/archive/catalog.ts';
import { LocalArchiveDirectory } from '../../../restore/archive/local-directory.ts';
import { RestorabilityCheck } from '../../../restore/archive/restorability-check.ts';
import { deleteOldFiles } from '../../../restore/archive/retention.ts';
import type { SnapshotManifest } from '../../../restore/backups/new-cluster.ts';
import { PACKAGE_VERSION } from '../../../server/host/package-files.ts';
import { errorWithHint, QuorateError } from '../../../wire/errors.ts';
import { withKeepAlive } from '../../cluster/connection.ts';
import { ClusterReportPoller } from '../../cluster/follow-cluster.ts';
import { withHint } from '../../terminal/format-error.ts';
import type { Output } from '../../terminal/output.ts';
import { throwIfHungUp, throwIfStdoutClosed } from '../../terminal/stop-signals.ts';
import { archiveLog, createLogArchiver } from './archive-log.ts';
import { FailureReporter, toJobError } from './background-job.ts';
import type { DownloadOptions } from './download.ts';
import { saveSnapshot } from './save.ts';
import { manifestFields } from './verify-restore.ts';
import { CHECK_INTERVAL_MS, watchCluster } from './watch-cluster.ts';

export interface BackupSchedule {
  readonly everyMs: number;
  /** How many snapshots are kept, at least 1. */
  readonly keep: number;
  readonly archivesLog: boolean;
}

/**
 * Initial delay before a failed save is retried. Each attempt may transfer all data, so the delay doubles
 * after each failure, up to the regular interval between saves.
 */
const RETRY_MS = 30_000;

/**
 * Saves snapshots until it is interrupted. Rejects only if the directory cannot be used at the start. Later
 * failures are retried, and reported once for each error code.
 */
export async function savePeriodically(
  out: Output,
  log: Logger,
  directoryPath: string,
  given: DownloadOptions,
  schedule: BackupSchedule,
): Promise<void> {
  log.info({ version: PACKAGE_VERSION, dir: path.resolve(directoryPath), ...schedule }, 'starting');
  const dir = new LocalArchiveDirectory(directoryPath);
  const names = await dir.list().catch(throwUnusableDirectory(directoryPath));
  await rejectOtherFormats(dir);
  if (schedule.archivesLog) await dir.createLockFile().catch(throwUnusableDirectory(directoryPath));
  await using _ = await dir.lock();
  const catalog = await readCatalog(dir, { check: 'summaries', names: filterFilesByKind(names, 'snapshot') });
  const follower = new ClusterReportPoller(withKeepAlive(given.connection), lineagesOf(catalog));
  const options = { ...given, follower, archivesLog: schedule.archivesLog };
  const newReporter = (): FailureReporter => new FailureReporter(log);
  const newest = catalog.snapshots.findLast(({ last }) => !follower.isReplaced(last.clusterId));
  const snapshots = new ScheduledSnapshots({ out, failures: newReporter(), dir, options, schedule }, newest);
  const job = { dir, maxSnapshotPauseMs: schedule.everyMs, saveSnapshot: () => snapshots.saveNow() };
  const archiver = schedule.archivesLog ? createLogArchiver(newReporter(), options, job) : null;
  // If this fails, as on a full disk, the first step repeats it and reports the failure.
  await archiver?.open().catch(() => {});
  await Promise.all([
    ...(archiver === null ? [] : [archiveLog(archiver, options.interrupt)]),
    snapshots.run(() => archiver?.requestNewFile()),
    watchCluster(options, newReporter(), () => [...snapshots.failures, archiver?.failure ?? null], archiver),
  ]);
  throwIfHungUp();
  throwIfStdoutClosed();
}

/** If the job added its files to those of another format, neither version could verify the directory. */
async function rejectOtherFormats(dir: LocalArchiveDirectory): Promise<void> {
  const { corruption } = await readCatalog(dir, { check: 'summaries' });
  const other = corruption.find(({ error }) => error.code === 'FORMAT_UNSUPPORTED');
  if (other === undefined) return;
  throw withHint(other.error, 'use an empty directory, or run the Quorate version that created this archive');
}

function throwUnusableDirectory(dir: string): (cause: Error) => never {
  return (cause) => {
    const hint = 'with --every, specify an existing, writable directory';
    const message = `cannot save snapshots in ${dir}: ${cause.message}`;
    throw errorWithHint('INVALID_ARGUMENT', message, hint, { cause });
  };
}

interface ScheduledSnapshotsParts {
  readonly out: Output;
  readonly failures: FailureReporter;
  readonly dir: LocalArchiveDirectory;
  readonly options: DownloadOptions;
  readonly schedule: BackupSchedule;
}

class ScheduledSnapshots {
  readonly #parts: ScheduledSnapshotsParts;
  /** When the next snapshot is due, by `performance.now()`. */
  #dueAt: number;
  #saving: Promise<SnapshotManifest> | null = null;
  #newest: { readonly clusterId: string; readonly check: RestorabilityCheck } | null = null;
  #saveFailure: QuorateError | null = null;
  /** Why the newest state cannot be restored; null if it can. */
  #loss: QuorateError | null = null;
  /**
   * The pause between a loss and the snapshot that repairs it. It doubles until a snapshot lasts for a whole
   * interval.
   */
  #repairDelayMs = 0;

  constructor(parts: ScheduledSnapshotsParts, newest: SnapshotInfo | undefined) {
    const { everyMs } = parts.schedule;
    this.#parts = parts;
    // The age is NaN without a snapshot, and negative if a clock was wrong.
    const ageMs = Date.now() - archiveFileTime(newest?.name ?? '');
    this.#dueAt = performance.now() + (ageMs >= 0 && ageMs < everyMs ? everyMs - ageMs : 0);
    if (newest !== undefined) {
      this.#newest = {
        clusterId: newest.last.clusterId,
        check: new RestorabilityCheck(parts.dir, newest.name),
      };
    }
  }

  get failures(): readonly (QuorateError | null)[] {
    return [this.#saveFailure, this.#loss];
  }

  /** Calls `onLoss` before it saves a snapshot in place of lost files. */
  async run(onLoss: () => void): Promise<void> {
    const { failures, options, schedule } = this.#parts;
    let retries = 0;
    while (
      await sleepUnlessAborted(
        systemClock,
        Math.min(CHECK_INTERVAL_MS, this.#dueAt - performance.now()),
        options.interrupt,
      )
    ) {
      await this.#checkNewest();
      if (performance.now() < this.#dueAt) continue;
      if (this.#loss === null) this.#repairDelayMs = 0;
      else onLoss();
      try {
        await this.saveNow();
        retries = 0;
      } catch (error) {
        if (options.interrupt.aborted) return;
        const waitMs = exponentialBackoffMs(RETRY_MS, retries, schedule.everyMs);
        retries += 1;
        this.#dueAt = performance.now() + waitMs;
        const hint = `backups will fail until this is fixed; retrying in ${waitMs / 1_000} s`;
        failures.report(error, hint);
      }
    }
  }

  /** Brings the next snapshot forward if the newest one cannot be restored, or is of a replaced cluster. */
  async #checkNewest(): Promise<void> {
    const { failures, options, schedule } = this.#parts;
    const newest = this.#newest;
    if (newest === null) return;
    const loss = await newest.check.run(options.interrupt).then(() => null, toJobError);
    // A save in the meantime may have deleted the files.
    if (newest !== this.#newest || options.interrupt.aborted) return;
    // With a log, the archiver asks for the first snapshot of a recovered cluster.
    const isReplaced = !schedule.archivesLog && options.follower?.isReplaced(newest.clusterId) === true;
    if (loss === null && !isReplaced) return;
    this.#newest = null;
    this.#loss =
      loss ?? new QuorateError('WRONG_CLUSTER', `a recovery superseded cluster ${newest.clusterId}`);
    this.#dueAt = Math.min(this.#dueAt, performance.now() + this.#repairDelayMs);
    this.#repairDelayMs = Math.max(CHECK_INTERVAL_MS, 2 * this.#repairDelayMs);
    failures.report(
      this.#loss,
      'saving a new snapshot; list the restorable ranges with quorate snapshot verify',
    );
  }

  /** Saves a snapshot and deletes the older ones, or waits for the save that is in progress. */
  saveNow(): Promise<SnapshotManifest> {
    this.#saving ??= this.#save().finally(() => {
      this.#saving = null;
    });
    return this.#saving;
  }

  async #save(): Promise<SnapshotManifest> {
    const { out, failures, dir, options, schedule } = this.#parts;
    const { everyMs, keep } = schedule;
    const begunAt = performance.now();
    const timeOfDayMs = Date.now();
    const newest = archiveFileName('snapshot', timeOfDayMs);
    const file = path.join(dir.path, newest);
    // Supervisors merge standard output into the log, so only --output json prints a result.
    const manifest = await saveSnapshot(
      out.format === 'json' ? out : null,
      { file },
      {
        ...options,
        everyMs,
      },
    ).catch((error: unknown) => {
      this.#saveFailure = toJobError(error);
      throw error;
    });
    failures.log.info({ file, ...manifestFields(manifest) }, 'snapshot saved');
    this.#newest = { clusterId: manifest.clusterId, check: new RestorabilityCheck(dir, newest) };
    this.#saveFailure = null;
    this.#loss = null;
    this.#dueAt = begunAt + everyMs;
    try {
      await deleteOldFiles(dir, { newest, keep, unfinishedBeforeMs: timeOfDayMs - everyMs });
      failures.forget();
    } catch (error) {
      failures.report(error, 'snapshots are saved, but older ones are not deleted: free up disk space');
    }
    return manifest;
  }
}
