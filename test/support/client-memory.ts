import { systemClock } from '../../src/base/system-clock.ts';
import { maxUnsentBytes } from '../../src/server/config/memory-limits.ts';
import type { ResponseMemory } from '../../src/server/contract/loop-types.ts';
import { ClientMemory } from '../../src/server/loop/clients/client-memory.ts';
import { DEFAULT_LIMITS } from '../../src/wire/node-defaults.ts';

/** Memory that is never full. */
export const NEVER_FULL: ResponseMemory = { hasBudgetFor: () => true, reserve: () => {} };

/** Returns the memory accounting of a node that has no reads waiting for it. */
export function clientMemory(maxBytes: number = maxUnsentBytes(DEFAULT_LIMITS)): ClientMemory {
  const { now, schedule } = systemClock;
  return new ClientMemory({ maxBytes, clock: { now, schedule }, onMemoryFreed: () => {} });
}
