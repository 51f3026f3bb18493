/**
 * `snapshot save --data`: creates a snapshot from the data directory of a stopped node. This works even if
 * the cluster has lost its quorum.
 */
import { realpath } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Writable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';

import type { ProgressListener } from '../../../base/progress-step.ts';
import { encodeStateAsBackup } from '../../../restore/backups/backup-of-state.ts';
import { openLatestData } from '../../../restore/inspection/offline-directory.ts';
import { offlineStateOptions, withScratchFile } from '../../../restore/inspection/offline-state.ts';
import { type SalvagedState, salvageState } from '../../../restore/inspection/salvage.ts';
import type { StateOptions } from '../../../server/maintenance/snapshots/chunks.ts';
import type { Output } from '../../terminal/output.ts';
import { progressOf } from '../../terminal/progress.ts';
import { LOG_DELAY_MS, LoggedSteps } from '../../terminal/progress-steps.ts';
import { invalidOutputError } from '../../terminal/replace-file.ts';
import { type SnapshotTarget, saveAtomically } from './atomic-save.ts';
import { describeDataLoss, requireNoDataLoss, toSalvageError } from './salvage-report.ts';
import { logWithElapsedTime } from './save-progress.ts';
import { writeSnapshotFile } from './snapshot-file.ts';
import type { SnapshotOutput } from './standard-streams.ts';

export interface OfflineSaveOptions {
  /** The data directory. */
  readonly data: string;
  /** Whether to save a state that may lack acknowledged writes. */
  readonly acceptLoss: boolean;
  readonly interrupt: AbortSignal;
}

export async function saveFromDataDirectory(
  out: Output,
  stderr: Writable,
  target: SnapshotTarget,
  source: OfflineSaveOptions,
): Promise<void> {
  const { data, interrupt } = source;
  if (await isInsideDirectory(data, await realpath(target.file).catch(() => target.file))) {
    throw invalidOutputError(target.file, `the path is inside the source data directory ${data}`);
  }
  let description = '';
  await saveAtomically(out, target, async (destination) => {
    return await withScratchFile(path.dirname(destination.path), async (options) => {
      const copy = await salvageDataDirectory(source, options, stderr);
      try {
        description = describeContents(copy);
        return await writeSnapshotFile(destination, encodeInterruptibly(copy, stderr, interrupt), stderr);
      } finally {
        copy.machine.close();
      }
    });
  });
  stderr.write(description);
}

export async function saveDataDirectoryToStandardOutput(
  output: SnapshotOutput,
  stderr: Writable,
  source: OfflineSaveOptions,
): Promise<void> {
  const copy = await salvageDataDirectory(source, offlineStateOptions(tmpdir()), stderr);
  try {
    await output.write(encodeInterruptibly(copy, stderr, source.interrupt));
    stderr.write(describeContents(copy));
  } finally {
    copy.machine.close();
  }
}

async function salvageDataDirectory(
  { data, acceptLoss, interrupt }: OfflineSaveOptions,
  options: StateOptions,
  stderr: Writable,
): Promise<SalvagedState> {
  using steps = new LoggedSteps(stderr, LOG_DELAY_MS);
  using _ = logWithElapsedTime(steps, () => `reading ${data}`);
  const progress: ProgressListener = (_line, step) => steps.show(step);
  try {
    await using directory = await openLatestData(data);
    const salvaged = await salvageState(directory, { ...options, progress }, interrupt, steps.show);
    steps.finish();
    if (!acceptLoss) requireNoDataLoss(salvaged, 'rerun the command with --accept-loss');
    return salvaged;
  } catch (error) {
    throw toSalvageError(data, error);
  }
}

/**
 * Returns a text for the operator about what the snapshot contains and what may be missing. The snapshot file
 * itself does not record this.
 */
function describeContents(salvaged: SalvagedState): string {
  const { machine, forkedAt, origin, committedIndex, losses } = salvaged;
  const nodeId = salvaged.nodeId ?? 'this node';
  const { last, membership } = origin;
  const lines = describeDataLoss(salvaged);
  lines.push(
    `saved ${losses.length === 0 ? 'all' : 'the salvageable'} data of ${nodeId}: up to revision ${machine.revision}, index ${last.index} of term ${last.term}`,
  );
  if (forkedAt !== null) {
    lines.push(
      `from index ${forkedAt} on, the log diverges from the other nodes: see docs/operate/troubleshoot.md#the-history-has-forked`,
    );
  } else if (membership.voters.length > 1) {
    if (last.index > committedIndex) {
      lines.push(
        `after index ${committedIndex}, the commit status on ${nodeId} is unknown: the file may contain writes that were never acknowledged`,
      );
    }
    lines.push(
      `any writes committed without ${nodeId} are missing. If other data directories remain, save them too and ` +
        'restore the one with the highest term, then the highest index',
    );
  }
  return lines.map((line) => `${line}\n`).join('');
}

async function* encodeInterruptibly(
  { machine, origin }: SalvagedState,
  stderr: Writable,
  interrupt: AbortSignal,
): AsyncGenerator<Uint8Array> {
  using task = progressOf(stderr).start({ label: 'computing checksums', unit: 'bytes' });
  const pieces = encodeStateAsBackup(machine, origin, async (bytes) => {
    task.update(bytes);
    // This pass has no I/O, so signals would have to wait for its end.
    await setImmediate();
    interrupt.throwIfAborted();
  });
  for await (const piece of pieces) {
    task.finish();
    interrupt.throwIfAborted();
    yield piece;
  }
}

async function isInsideDirectory(dir: string, file: string): Promise<boolean> {
  // Resolve symbolic links. If a path does not exist, use it unresolved; opening it later reports the error.
  const [outer, inner] = await Promise.all(
    [dir, path.dirname(file)].map((each) => realpath(each).catch(() => path.resolve(each))),
  );
  const [first] = path.relative(outer ?? '', inner ?? '').split(path.sep);
  return first !== '..';
}
