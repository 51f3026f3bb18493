import type { ReadLevel, WantedLevel } from './client-protocol.ts';
import { QuorateError } from '../errors.ts';

/** Upper limit for `maxStalenessMs`, because the protocol sends it as a signed 32-bit number. */
const STALENESS_MS_MAX = 2 ** 31 - 1;

/** Returns the name of the requested consistency level. */
export function levelOf(wanted: WantedLevel): ReadLevel {
  return typeof wanted === 'string' ? wanted : 'bounded';
}

/** Whether the read must see every write that was acknowledged before it began, and so needs the leader. */
export function isLinearizable(wanted: WantedLevel | ReadLevel): boolean {
  return wanted === 'linearizable';
}

export const READ_LEVELS = ['linearizable', 'bounded', 'local'] as const satisfies readonly ReadLevel[];

/** Validates a user's consistency level and staleness bound, and combines them into one value. @throws QuorateError */
export function wantedLevel(level: unknown = 'linearizable', maxStalenessMs?: number): WantedLevel {
  const known = READ_LEVELS.find((each) => each === level);
  if (known === undefined) {
    throw invalid(`level must be one of ${READ_LEVELS.join(', ')}, not ${String(level)}`);
  }
  if (known !== 'bounded') {
    if (maxStalenessMs === undefined) return known;
    throw invalid(`maxStalenessMs needs level bounded, not ${known}`);
  }
  if (maxStalenessMs === undefined) throw invalid('level bounded needs maxStalenessMs');
  if (Number.isSafeInteger(maxStalenessMs) && maxStalenessMs >= 1 && maxStalenessMs <= STALENESS_MS_MAX) {
    return { maxStalenessMs };
  }
  throw invalid(
    `maxStalenessMs must be an integer from 1 to ${STALENESS_MS_MAX}, not ${String(maxStalenessMs)}`,
  );
}

function invalid(message: string): QuorateError {
  return new QuorateError('INVALID_ARGUMENT', message);
}
