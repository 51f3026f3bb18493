/** The consistency levels of the clients' reads, in plans that include reads with bounded staleness. */
import type { WantedLevel } from '../../../wire/messages/client-protocol.ts';
import type { RandomStream } from '../../kernel/random.ts';
import type { Asked } from './operations.ts';

/** The staleness bounds of reads. They range from shorter than a request to longer than most faults. */
const BOUNDS_MS = [5, 60, 400, 3_000] as const;
export const BOUNDED: readonly WantedLevel[] = BOUNDS_MS.map((maxStalenessMs) => ({ maxStalenessMs }));

/**
 * Gives three in four reads a random level from `levels`. Writes, and all reads if `levels` is empty, are unchanged.
 */
export function atSomeLevel(asked: Asked, levels: readonly WantedLevel[], draws: RandomStream): Asked {
  if (asked.type !== 'read' || levels.length === 0 || draws.chance(25)) return asked;
  return { ...asked, level: draws.pick(levels) };
}
