/**
 * `snapshot save --data`: creates a snapshot from the data directory of a stopped node. This works even if the cluster
 * has lost its quorum.
 */
import { realpath } from 'node:fs/promises';
import path from 'node:path';
import type { Writable } from 'node:stream';
import { backupOfState } from '../../server/backups/backup-of-state.ts';
import { enterLastData } from '../../server/inspection/data-at-rest.ts';
import { readLastCopy } from '../../server/inspection/last-copy.ts';
import type { LastCopy } from '../../server/inspection/last-copy.ts';
import { besideOffline } from '../../server/inspection/offline-state.ts';
import { QuorateError } from '../../server/cli-exports.ts';
import type { ErrorCode } from '../../server/cli-exports.ts';
import { withHint } from '../terminal/failure.ts';
import type { Output } from '../terminal/output.ts';
import { create, refused, saveAs, writeAll } from './new-file.ts';
import type { StateOptions } from '../../server/snapshots/chunks.ts';

export interface SaveStoppedOptions {
  readonly file: string;
  /** The data directory. */
  readonly data: string;
  readonly interrupt: AbortSignal;
}

export async function saveStopped(
  out: Output,
  stderr: Writable,
  { file, data, interrupt }: SaveStoppedOptions,
): Promise<void> {
  let told = '';
  await saveAs(out, file, async (beside) => {
    if (await isWithin(data, beside))
      throw refused(file, `it is in ${data}, which this command must not change`);
    told = await besideOffline(path.dirname(beside), async (options) => {
      const copy = await read(data, options, interrupt);
      try {
        await using target = await create(beside);
        await writeAll(target, interruptible(backupOfState(copy.machine, copy.origin), interrupt));
        return whatIsInIt(copy);
      } finally {
        copy.machine.close();
      }
    });
  });
  stderr.write(told);
}

async function read(data: string, options: StateOptions, interrupt: AbortSignal): Promise<LastCopy> {
  try {
    await using place = await enterLastData(data);
    return await readLastCopy(place, options, interrupt);
  } catch (error) {
    const hint = QuorateError.is(error) ? hintFor(error.code, data) : null;
    throw QuorateError.is(error) && hint !== null ? withHint(error, hint) : error;
  }
}

function hintFor(code: ErrorCode, data: string): string | null {
  if (code === 'DATA_LOCKED') {
    return 'stop the node that uses this directory; to back up a running cluster, use --endpoints instead';
  }
  if (code !== 'CORRUPT' && code !== 'RECOVERING') return null;
  return (
    `nothing was saved or changed. Save the directory of another node in the same way, or an older copy ` +
    `of this one; or restore the last snapshot file. quorate inspect log ${data} shows what is damaged`
  );
}

/**
 * Returns a text for the operator about what the snapshot contains and what may be missing. The snapshot file itself
 * does not record this.
 */
function whatIsInIt({ nodeId, machine, forkedAt, origin, committedIndex, passedOver }: LastCopy): string {
  const { last, membership } = origin;
  const lines = passedOver.map((damage) => `skipped damaged data: ${damage}`);
  lines.push(
    `saved all data of ${nodeId}: up to revision ${machine.revision}, index ${last.index} of term ${last.term}`,
  );
  if (forkedAt !== null) {
    lines.push(
      `from index ${forkedAt} on, this is another history than that of the other nodes: see docs/operations.md#the-history-has-forked`,
    );
  } else if (membership.voters.length > 1) {
    if (last.index > committedIndex) {
      lines.push(
        `after index ${committedIndex}, ${nodeId} did not know what was committed: the file may have writes that were never acknowledged`,
      );
    }
    lines.push(
      `any writes committed without ${nodeId} are missing. If other data directories remain, save them too and ` +
        'restore the one with the highest term, then the highest index',
    );
  }
  return lines.map((line) => `${line}\n`).join('');
}

async function* interruptible(
  pieces: AsyncIterable<Uint8Array>,
  interrupt: AbortSignal,
): AsyncGenerator<Uint8Array> {
  for await (const piece of pieces) {
    interrupt.throwIfAborted();
    yield piece;
  }
}

async function isWithin(folder: string, file: string): Promise<boolean> {
  // Resolve symbolic links. If a path does not exist, use it unresolved; opening it later reports the error.
  const [outer, inner] = await Promise.all(
    [folder, path.dirname(file)].map((each) => realpath(each).catch(() => path.resolve(each))),
  );
  const [first] = path.relative(outer ?? '', inner ?? '').split(path.sep);
  return first !== '..';
}
