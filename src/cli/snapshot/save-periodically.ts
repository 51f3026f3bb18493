/** `snapshot save --every`: saves snapshots in a folder at an interval, until it is interrupted. */
import path from 'node:path';
import type { Writable } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { QuorateError } from '../../server/cli-exports.ts';
import { formatError, toQuorateError, withHint } from '../terminal/format-error.ts';
import type { Output } from '../terminal/output.ts';
import { saveSnapshot } from './save.ts';
import type { DownloadOptions } from './download.ts';
import { deleteOldSnapshots, newestSnapshotTime, periodicSnapshotName } from './periodic-snapshot-files.ts';

export interface BackupSchedule {
  readonly everyMs: number;
  /** How many files are kept, at least 1. */
  readonly keep: number;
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
  folder: string,
  options: DownloadOptions,
  { everyMs, keep }: BackupSchedule,
): Promise<void> {
  const { interrupt } = options;
  // Schedule the first save one interval after the newest existing snapshot. If that snapshot's date is in the future,
  // a clock was wrong, so save immediately.
  const ageMs = Date.now() - (await newestSnapshotTime(folder));
  let waitMs = ageMs >= 0 && ageMs < everyMs ? everyMs - ageMs : 0;
  let retryMs = RETRY_MS;
  const reported = new Set<string>();
  const report = (error: unknown, hint: string): void => {
    const failure = toIoError(error);
    if (reported.has(failure.code)) return;
    reported.add(failure.code);
    stderr.write(formatError(withHint(failure, hint), out.format === 'json'));
  };
  while (await sleepUnlessAborted(waitMs, interrupt)) {
    const begunAt = Date.now();
    const name = periodicSnapshotName(begunAt);
    const started = performance.now();
    try {
      await saveSnapshot(out, path.join(folder, name), options);
    } catch (error) {
      if (interrupt.aborted) return;
      waitMs = Math.min(retryMs, everyMs);
      retryMs *= 2;
      report(error, `no snapshot is saved until this is fixed; the next attempt is in ${waitMs / 1_000} s`);
      continue;
    }
    retryMs = RETRY_MS;
    waitMs = Math.max(0, everyMs - (performance.now() - started));
    try {
      await deleteOldSnapshots(folder, name, keep, begunAt - everyMs);
      reported.clear();
    } catch (error) {
      report(error, 'snapshots are saved, but older ones are not deleted: make room in the folder');
    }
  }
}

/** Waits for `ms` milliseconds. Returns false if the signal has aborted. */
async function sleepUnlessAborted(ms: number, signal: AbortSignal): Promise<boolean> {
  await pause(ms, undefined, { signal }).catch(() => {});
  return !signal.aborted;
}

/**
 * Converts a system error, such as ENOENT, to IO_FAILED. Otherwise it would be reported as a bug, with a stack trace.
 */
function toIoError(error: unknown): QuorateError {
  const isOfSystem = error instanceof Error && 'syscall' in error;
  return isOfSystem ? new QuorateError('IO_FAILED', error.message, { cause: error }) : toQuorateError(error);
}
