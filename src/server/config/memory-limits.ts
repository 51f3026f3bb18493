/**
 * The default limits for memory. They follow from the memory of the host or container:
 *
 *   with 1 GiB   with 4 GiB   limit for
 *       64 MiB      1 GiB     values
 *      204 MiB    768 MiB     clients: two thirds for unread responses and incomplete requests, one third for watches
 */

import { DEFAULT_HISTORY, DEFAULT_LIMITS } from '../../wire/node-defaults.ts';
import { BASELINE_MEMORY_BYTES, computeMemoryAllocation } from './memory-allocation.ts';
import type { NodeLimits } from './settings.ts';

const MIB = 1_024 * 1_024;
const GIB = 1_024 * MIB;

/**
 * Returns the default memory budget for values:
 *
 *   memory of the host or container   256 MiB   1 GiB    2 GiB     3 GiB or more
 *   budget                               40 MiB    64 MiB   576 MiB   1 GiB
 *
 * The first 896 MiB are set aside for overhead. In a 1 GiB container, a node that is busy with large values
 * uses up to 900 MiB besides the values, mostly memory that V8 and LevelDB have not released yet.
 * Values get half of the rest; the other half is for keys and the page cache.
 */
export function memoryBudgetFor(memoryBytes: number): number {
  return Math.min(
    GIB,
    Math.max(computeMemoryAllocation(memoryBytes).minValues, Math.floor((memoryBytes - 896 * MIB) / 2)),
  );
}

/**
 * Returns the default limit for history: 40 MiB with 256 MiB of memory, and 232 MiB with 1 GiB. Any rate of
 * writes reaches it in the end, and a history of small values is all in memory.
 */
export function historyBytesFor(memoryBytes: number): number {
  return Math.min(
    DEFAULT_HISTORY.retainedBytes,
    Math.max(MIB, Math.floor((memoryBytes - BASELINE_MEMORY_BYTES) / 4)),
  );
}

/** Watches and open calls live on the heap, so a heap that was made small lowers the default too. */
export function clientMemoryFor(memoryBytes: number, heapBytes: number = Infinity): number {
  return Math.min(DEFAULT_LIMITS.clientMemoryBytes, computeMemoryAllocation(memoryBytes).clients, heapBytes);
}

export function maxUnsentBytes({ clientMemoryBytes }: Pick<NodeLimits, 'clientMemoryBytes'>): number {
  return Math.floor((clientMemoryBytes * 2) / 3);
}

export function maxWatchBytes({ clientMemoryBytes }: Pick<NodeLimits, 'clientMemoryBytes'>): number {
  return Math.floor(clientMemoryBytes / 3);
}
