/**
 * Remembers the last restarts of a node, and which of them followed a crash. Only diagnosis depends on the
 * file, so it is not synced, and a node ignores every failure to read or write it.
 */
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import * as v from 'valibot';

import { RUNS_FILE } from '../directory/directory-inspection.ts';

const MAX_RESTARTS = 100;

const runsSchema = v.object({
  isRunning: v.boolean(),
  /** `atMs` is in milliseconds since 1970. */
  restarts: v.array(v.object({ atMs: v.number(), isAfterCrash: v.boolean() })),
});

type Runs = v.InferOutput<typeof runsSchema>;

export interface NodeRun {
  /** The oldest first. They include the start of this run, unless it is the first one. */
  readonly restarts: Readonly<Runs['restarts']>;
  /** Records that the node has stopped in order. */
  end(): Promise<void>;
}

/** Records a start. The caller must hold the lock of the data directory until it has ended the run. */
export async function recordNodeStart(dir: string, atMs: number): Promise<NodeRun> {
  const file = path.resolve(dir, RUNS_FILE);
  const before = await readFile(file, 'utf8')
    .then((text) => v.parse(runsSchema, JSON.parse(text)))
    .catch(() => null);
  const restarts =
    before === null
      ? []
      : [...before.restarts, { atMs, isAfterCrash: before.isRunning }].slice(-MAX_RESTARTS);
  const save = (runs: Runs): Promise<void> =>
    writeFile(file, JSON.stringify(runs), { mode: 0o600 }).catch(() => {});
  await save({ isRunning: true, restarts });
  return { restarts, end: () => save({ isRunning: false, restarts }) };
}
