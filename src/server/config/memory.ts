/**
 * The default limits for memory. They follow from the memory of the machine or container:
 *
 *   with 1 GiB   with 4 GiB   limit for
 *       64 MiB      1 GiB     values
 *      204 MiB    768 MiB     clients: two thirds for unread answers and incomplete requests, one third for watches
 */
import { DEFAULT_LIMITS } from '../../wire/defaults.ts';
import { sharesOf } from './memory-shares.ts';
import * as kinds from './kinds.ts';
import type { Setting } from './rows.ts';
import type { NodeLimits } from './settings.ts';

const MIB = 1_024 * 1_024;
const GIB = 1_024 * MIB;

export const MEMORY_BUDGET_BYTES: Setting<number> = {
  key: 'memoryBudgetBytes',
  kind: kinds.integer('bytes', 0, 1_024 * GIB),
  group: 'limits',
  about:
    'Memory for current and earlier values. Above it, the oldest ones move to a scratch file under data. Keys stay ' +
    'in memory, about 250 bytes each. 0: all values stay in memory.',
  fallback: {
    type: 'derived',
    from: 'half of the memory of this machine or container above 896 MiB, from 64 MiB to 1 GiB; less below 352 MiB',
  },
};

/**
 * Returns the default memory budget for values: half of the memory above 896 MiB, and at most 1 GiB. The other half is
 * for keys and the page cache. The 896 MiB are overhead: in a 1 GiB container, a node that was busy with large values
 * used up to 900 MiB besides the values, mostly memory that V8 and LevelDB had not released yet (docs/limits.md).
 */
export function memoryBudgetFor(memoryBytes: number): number {
  return Math.min(GIB, Math.max(sharesOf(memoryBytes).valuesMin, Math.floor((memoryBytes - 896 * MIB) / 2)));
}

export const CLIENT_MEMORY_BYTES: Setting<number> = {
  key: 'clientMemoryBytes',
  kind: kinds.integer('bytes', MIB, 1_024 * GIB),
  group: 'limits',
  about:
    'Memory for the data of clients: answers that they have not read, incomplete requests, and ' +
    'watches. Above it, the slowest clients are disconnected and new watches are refused.',
  fallback: {
    type: 'derived',
    from: 'a fifth of the memory of this machine or container, up to 768 MiB; less below 480 MiB',
  },
};

export function clientMemoryFor(memoryBytes: number): number {
  return Math.min(DEFAULT_LIMITS.clientMemoryBytes, sharesOf(memoryBytes).clients);
}

export function untakenBytesMax({ clientMemoryBytes }: Pick<NodeLimits, 'clientMemoryBytes'>): number {
  return Math.floor((clientMemoryBytes * 2) / 3);
}

export function watchBytesMax({ clientMemoryBytes }: Pick<NodeLimits, 'clientMemoryBytes'>): number {
  return Math.floor(clientMemoryBytes / 3);
}
