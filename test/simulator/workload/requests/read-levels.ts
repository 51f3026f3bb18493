/** Chooses consistency levels for the clients' reads, in runs that test reads with bounded staleness. */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type { RequestedReadLevel } from '../../../../src/wire/messages/client-protocol.ts';
import type { WorkloadRequest } from './operations.ts';

/**
 * The staleness bounds for reads. They range from less than a request's latency to more than most faults
 * last.
 */
const BOUNDS_MS = [5, 60, 400, 3_000] as const;
export const BOUNDED_READ_LEVELS: readonly RequestedReadLevel[] = BOUNDS_MS.map((maxStalenessMs) => ({
  maxStalenessMs,
}));

/**
 * Sets a read's consistency level to a random element of `levels`, with a probability of 75 %. Returns the
 * request unchanged if it is a write, or if `levels` is empty.
 */
export function withRandomReadLevel(
  request: WorkloadRequest,
  levels: readonly RequestedReadLevel[],
  draws: RandomStream,
): WorkloadRequest {
  if (request.type !== 'read' || levels.length === 0 || draws.chance(25)) return request;
  return { ...request, level: draws.pick(levels) };
}
