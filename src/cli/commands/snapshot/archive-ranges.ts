/** `snapshot verify` and `snapshot restore` for the directory of `snapshot save --every`. */
import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import path from 'node:path';
import type { Writable } from 'node:stream';

import { rejectForeignDataDirectory } from '../../../input/file-kinds.ts';
import { filterFilesByKind } from '../../../restore/archive/archive-directory.ts';
import {
  type ArchiveRange,
  corruptionError,
  findRanges,
  readCatalog,
} from '../../../restore/archive/catalog.ts';
import { LocalArchiveDirectory } from '../../../restore/archive/local-directory.ts';
import { loadRestorePoint, type RestoreTarget } from '../../../restore/archive/restore-point.ts';
import type { BackupSource } from '../../../restore/backups/new-cluster.ts';
import { invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import type { Output, OutputRow } from '../../terminal/output.ts';
import { type LoggedSteps, ProgressSteps } from '../../terminal/progress-steps.ts';

/** A restored state that is older than its target by more than this gets a warning. */
const USUAL_LAG_MS = 5_000;

/**
 * Prints the ranges that can be restored, and warns of gaps. Then rejects if a file is corrupt or missing.
 */
export async function verifyArchive(
  out: Output,
  stderr: Writable,
  dir: string,
  interrupt: AbortSignal,
): Promise<void> {
  using steps = new ProgressSteps(out.progress);
  const catalog = await readCatalog(new LocalArchiveDirectory(dir), {
    check: 'every byte',
    interrupt,
    onStep: steps.show,
  });
  const ranges = findRanges(catalog);
  const columns = ['FROM REVISION', 'TO REVISION', 'FROM TIME', 'TO TIME', 'CLUSTER', 'SNAPSHOTS'];
  await out.printMany(columns, ranges.map(toRow), Number.POSITIVE_INFINITY);
  for (const gap of describeGaps(ranges)) stderr.write(`warning: ${gap}\n`);
  const hint =
    ranges.length === 0 ? 'the archive has no restorable ranges' : 'the printed ranges can still be restored';
  const corruption = corruptionError(catalog.corruption, hint);
  if (corruption !== null) throw corruption;
  if (ranges.length > 0) return;
  rejectForeignDataDirectory(dir, existsSync);
  const message = `${dir} has no snapshot`;
  throw invalidArgumentError(
    message,
    'specify a directory written by quorate snapshot save --every, or a snapshot file',
  );
}

/**
 * Describes the revisions that are missing between two ranges of the same cluster. `ranges` is ordered oldest
 * first.
 */
function* describeGaps(ranges: readonly ArchiveRange[]): Generator<string> {
  for (const [at, { first, logs, times }] of ranges.entries()) {
    const { clusterId } = first.last;
    const earlier = ranges.slice(0, at).filter((each) => each.first.last.clusterId === clusterId);
    const previous = earlier.at(-1);
    if (previous === undefined || previous.lastRevision + 1 >= first.revision) continue;
    // Without --log, each snapshot is a range of its own, and nobody expects the revisions between them.
    if (logs.length === 0 && earlier.every((each) => each.logs.length === 0)) continue;
    const period =
      previous.times === null || times === null
        ? ''
        : `, between ${formatTime(previous.times.toMs)} and ${formatTime(times.fromMs)}`;
    yield `the log archive has a gap: revisions ${previous.lastRevision + 1} to ${first.revision - 1} of cluster ${clusterId} cannot be restored${period}`;
  }
}

function toRow({ first, snapshots, logs, lastRevision, times }: ArchiveRange): OutputRow {
  const { clusterId } = first.last;
  const [fromTime = null, toTime = null] = times === null ? [] : [times.fromMs, times.toMs].map(formatTime);
  const bounds = { fromRevision: first.revision, toRevision: lastRevision, fromTime, toTime };
  const cells = [...Object.values(bounds), clusterId, snapshots.length].map((value) => String(value ?? '-'));
  const json = { ...bounds, clusterId, snapshots: snapshots.map(({ name }) => name), logFiles: logs.length };
  return { json, raw: cells.join(' '), cells };
}

export interface ArchiveLocation {
  readonly path: string;
  /** A snapshot file is restored with the log files beside it. */
  readonly kind: 'directory' | 'snapshot file';
  /** The id of the cluster to restore. */
  readonly history: string | undefined;
}

export function archiveSource(
  steps: LoggedSteps,
  location: ArchiveLocation,
  target: RestoreTarget,
  interrupt: AbortSignal,
): BackupSource {
  const isDirectory = location.kind === 'directory';
  const dir = new LocalArchiveDirectory(isDirectory ? location.path : path.dirname(location.path));
  const snapshot = isDirectory ? undefined : path.basename(location.path);
  const warn = (message: string): void => steps.notice(`warning: ${message}`);
  return async (state) => {
    const point = await loadRestorePoint(dir, {
      target,
      history: location.history,
      state,
      snapshot,
      interrupt,
      warn,
    }).catch(async (error: unknown) => {
      const isRejected = QuorateError.is(error) && error.code === 'INVALID_ARGUMENT';
      if (isRejected && filterFilesByKind(await dir.list(), 'snapshot').length === 0) {
        rejectForeignDataDirectory(location.path, existsSync);
      }
      throw error;
    });
    const { machine, clusterId, receivedAtMs } = point;
    const when = receivedAtMs === null ? '' : `, as received at ${formatTime(receivedAtMs)}`;
    steps.notice(
      `loaded revision ${machine.revision} of cluster ${clusterId}${when}, from ${point.snapshot}`,
    );
    const lagMs = target.type === 'time' && receivedAtMs !== null ? target.timeMs - receivedAtMs : 0;
    if (lagMs > USUAL_LAG_MS) {
      warn(
        `archiving was lagging for the ${Math.round(lagMs / 1_000)} s before this time, so writes from that period ` +
          'are not restored. Use --revision to include them',
      );
    }
    return point;
  };
}

/** Warns if the log files beside a snapshot file continue it. */
export async function warnOfNewerWrites(
  stderr: Writable,
  file: string,
  interrupt: AbortSignal,
): Promise<void> {
  // A named pipe can be read only once.
  if ((await stat(file).catch(() => null))?.isFile() !== true) return;
  const dir = new LocalArchiveDirectory(path.dirname(file));
  const options = { check: 'summaries', snapshot: path.basename(file), interrupt } as const;
  // The restore needs only the file, so a directory that cannot be read must not stop it.
  const [range] = await readCatalog(dir, options).then(findRanges, () => []);
  if (range === undefined || range.lastRevision <= range.first.revision) return;
  stderr.write(
    `warning: the log archived with this file has newer writes, up to revision ${range.lastRevision}, which are not restored. ` +
      `To include them, specify the directory ${dir.path} instead of the file\n`,
  );
}

function formatTime(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
