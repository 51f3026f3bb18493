import { invalidArgumentError } from '../errors.ts';
import type { ReadLevel, RequestedReadLevel } from './client-protocol.ts';

/** Upper limit for `maxStalenessMs`, because the protocol sends it as a signed 32-bit number. */
const MAX_STALENESS_MS = 2 ** 31 - 1;

/** Returns the name of the requested consistency level. */
export function readLevelName(requested: RequestedReadLevel): ReadLevel {
  return typeof requested === 'string' ? requested : 'bounded';
}

/** Whether the read must see every write that was acknowledged before it began, and so needs the leader. */
export function isLinearizable(requested: RequestedReadLevel | ReadLevel): boolean {
  return requested === 'linearizable';
}

export const READ_LEVELS = ['linearizable', 'bounded', 'local'] as const satisfies readonly ReadLevel[];

/**
 * Validates a user's consistency level and staleness bound, and combines them into one value.
 * @throws QuorateError
 */
export function parseReadLevel(level: unknown = 'linearizable', maxStalenessMs?: number): RequestedReadLevel {
  const known = READ_LEVELS.find((each) => each === level);
  if (known === undefined) {
    throw invalidArgumentError(`level must be one of ${READ_LEVELS.join(', ')}, not ${String(level)}`);
  }
  if (known !== 'bounded') {
    if (maxStalenessMs === undefined) return known;
    throw invalidArgumentError(`maxStalenessMs requires level bounded, not ${known}`);
  }
  if (maxStalenessMs === undefined) throw invalidArgumentError('level bounded requires maxStalenessMs');
  if (typeof maxStalenessMs === 'number' && maxStalenessMs >= 1 && maxStalenessMs <= MAX_STALENESS_MS) {
    // Round down, so that the read is never staler than the caller allows.
    return { maxStalenessMs: Math.floor(maxStalenessMs) };
  }
  throw invalidArgumentError(
    `maxStalenessMs must be a number from 1 to ${MAX_STALENESS_MS}, not ${String(maxStalenessMs)}`,
  );
}
