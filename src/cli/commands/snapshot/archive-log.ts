/** `snapshot save --log`: connects the log archiver to the nodes, the clocks and the logger. */
import { buffer } from 'node:stream/consumers';

import { MAX_TIMEOUT_MS } from '../../../admin/params.ts';
import { systemClock } from '../../../base/system-clock.ts';
import { sleepUnlessAborted } from '../../../base/wait.ts';
import {
  type ArchiverEvent,
  LogArchiver,
  type LogArchiverOptions,
} from '../../../restore/archive/log-archiver.ts';
import { LOG_FILE_LIMITS } from '../../../restore/archive/log-writer.ts';
import { withKeepAlive } from '../../cluster/connection.ts';
import { nodeClient } from '../../cluster/node-client.ts';
import { type FailureReporter, toJobError } from './background-job.ts';
import { type DownloadOptions } from './download.ts';
import { findSnapshotSources } from './save.ts';

/** How long an interrupted job may go on, to archive what was acknowledged before the interruption. */
const LAST_STEP_MS = 2_000;

export function createLogArchiver(
  reporter: FailureReporter,
  options: DownloadOptions,
  job: Pick<LogArchiverOptions, 'dir' | 'maxSnapshotPauseMs' | 'saveSnapshot'>,
): LogArchiver {
  const admin = nodeClient(withKeepAlive(options.connection));
  const interrupt = delayed(options.interrupt, LAST_STEP_MS);
  return new LogArchiver({
    ...job,
    fileLimits: LOG_FILE_LIMITS,
    maxTimeoutMs: options.timeoutMs,
    saveSnapshot: () => job.saveSnapshot().catch(throwJobError),
    findNodes: async (timeoutMs) =>
      options.interrupt.aborted
        ? []
        : await findSnapshotSources({ ...options, timeoutMs }).catch(throwJobError),
    isReplaced: (clusterId) => options.follower?.isReplaced(clusterId) === true,
    fetchPage: (node, after, timeoutMs) => {
      const params = { after, timeoutMs: Math.min(timeoutMs, MAX_TIMEOUT_MS) };
      return buffer(admin.download('log', params, { node, timeoutMs, signal: interrupt })).catch(
        throwJobError,
      );
    },
    now: () => performance.now(),
    timeOfDayMs: () => Date.now(),
    report: (event) => {
      if (!options.interrupt.aborted || event.type === 'gap') report(reporter, event);
    },
  });
}

function delayed(signal: AbortSignal, ms: number): AbortSignal {
  const later = new AbortController();
  signal.addEventListener('abort', () => setTimeout(() => later.abort(), ms).unref());
  return later.signal;
}

function throwJobError(error: unknown): never {
  throw toJobError(error);
}

/** Runs until it is interrupted, and then fetches one more page. */
export async function archiveLog(archiver: LogArchiver, interrupt: AbortSignal): Promise<void> {
  while (!interrupt.aborted) await sleepUnlessAborted(systemClock, await archiver.step(), interrupt);
  await archiver.step();
  await archiver.close();
}

function report(reporter: FailureReporter, event: ArchiverEvent): void {
  switch (event.type) {
    case 'current':
      reporter.forget();
      return reporter.log.info(`the log archive is up to date at revision ${event.revision}`);
    case 'failed':
      return reporter.report(event.error, 'archiving is stalled until this is fixed; the job keeps retrying');
    case 'gap':
      reporter.forget();
      return reporter.report(
        event.reason,
        `the log archive has a gap, and continues with a snapshot at revision ${event.snapshot.revision}; ` +
          'list the restorable ranges with quorate snapshot verify',
      );
    case 'repaired':
      return reporter.log.warn(`${event.message}; refetching entries from that point`);
  }
}
