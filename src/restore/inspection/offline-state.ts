/**
 * State machine options for offline commands, which read the data of a stopped node. As in a running node,
 * all keys stay in memory, and values that exceed a memory budget are written to a temporary file.
 */
import { randomBytes } from 'node:crypto';
import { accessSync, constants } from 'node:fs';
import path from 'node:path';

import { ALL_IN_MEMORY, type MemoryOptions } from '../../kv/index.ts';
import type { StateOptions } from '../../server/maintenance/snapshots/chunks.ts';
import { isDiskFull } from '../../storage/contract/errors.ts';
import { ScratchFile } from '../../storage/index.ts';

const VALUES_BYTES = 8 * 1024 * 1024;

/**
 * Returns state machine options that put values beyond the memory budget into a temporary file in `dir`. If
 * `dir` is not writable, all values stay in memory.
 */
export function offlineStateOptions(dir: string): StateOptions {
  return { stateLimits: undefined, newMemory: () => memoryWithScratchFile(dir) };
}

function memoryWithScratchFile(dir: string): MemoryOptions {
  try {
    accessSync(dir, constants.W_OK);
  } catch {
    return ALL_IN_MEMORY;
  }
  const name = `quorate.${randomBytes(4).toString('hex')}.scratch`;
  const cold = new ScratchFile(path.join(dir, name));
  return { ...ALL_IN_MEMORY, spill: { budgetBytes: VALUES_BYTES, cold } };
}

const IN_MEMORY: StateOptions = { stateLimits: undefined, newMemory: () => ALL_IN_MEMORY };

/**
 * Runs `work` with state machine options that spill values to a temporary file in `dir`. If the disk fills
 * up, runs `work` again with all values in memory, because the temporary file may have been the cause. `work`
 * must write its result to `dir` and close its state machine.
 */
export async function withScratchFile<T>(
  dir: string,
  work: (options: StateOptions) => Promise<T>,
): Promise<T> {
  try {
    return await work(offlineStateOptions(dir));
  } catch (error) {
    if (!isDiskFullError(error)) throw error;
    return await work(IN_MEMORY);
  }
}

function isDiskFullError(error: unknown): boolean {
  return isDiskFull(error) || (Error.isError(error) && isDiskFullError(error.cause));
}

/** State machine options that discard all values, for commands that only check or count. */
export const WITHOUT_VALUES: StateOptions = {
  stateLimits: undefined,
  newMemory: () => ({ ...ALL_IN_MEMORY, discardsValues: true }),
};
