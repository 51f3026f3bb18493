/**
 * The loop of a backup job that looks for a recovered cluster, and tells the nodes the state of its
 * directory.
 */
import { systemClock } from '../../../base/system-clock.ts';
import { sleepUnlessAborted } from '../../../base/wait.ts';
import type { LogArchiver } from '../../../restore/archive/log-archiver.ts';
import type { ErrorCode, QuorateError } from '../../../wire/errors.ts';
import { type FailureReporter, toJobError } from './background-job.ts';
import type { DownloadOptions } from './download.ts';
import { findSnapshotSources, reportOutcome } from './save.ts';

/** The pause between two checks of the cluster, and between two of the directory. */
export const CHECK_INTERVAL_MS = 2_000;

/** The failures of the directory. `doctor` sees those of the cluster without the job. */
const DIRECTORY_CODES: ReadonlySet<ErrorCode> = new Set(['IO_FAILED', 'CORRUPT', 'INVALID_ARGUMENT']);

/** Runs until it is interrupted. Each search for nodes updates the follower in `options`. */
export async function watchCluster(
  options: DownloadOptions,
  reporter: FailureReporter,
  failures: () => readonly (QuorateError | null)[],
  archiver: Pick<LogArchiver, 'archivedIndex'> | null,
): Promise<void> {
  // A healthy job says so only once, or it would hide the failure of another job.
  let isReportedUsable = false;
  while (await sleepUnlessAborted(systemClock, CHECK_INTERVAL_MS, options.interrupt)) {
    const brief = { ...options, timeoutMs: Math.min(options.timeoutMs, CHECK_INTERVAL_MS) };
    const nodes = await findSnapshotSources(brief).catch((error: unknown) => {
      if (toJobError(error).code === 'WRONG_CLUSTER') {
        reporter.report(
          error,
          'to resume backups, stop the nodes of one cluster or remove them from --endpoints',
        );
      }
      return [];
    });
    if (nodes.length === 0) continue;
    reporter.forget();
    // Pin the log on every node, because the archiver may fail over to any of them.
    if (archiver !== null) {
      await Promise.all(nodes.map((node) => reportOutcome(node, 'archiving', brief, archiver.archivedIndex)));
    }
    const outcome =
      failures().find((each) => each !== null && DIRECTORY_CODES.has(each.code))?.code ?? 'usable';
    if (outcome === 'usable' && isReportedUsable) continue;
    const sent = await Promise.all(nodes.map((node) => reportOutcome(node, outcome, brief)));
    isReportedUsable = outcome === 'usable' && sent.includes(true);
  }
}
