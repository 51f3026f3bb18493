import type { Millis } from './clock.ts';

/** Keeps the factor finite, because 0 times infinity is NaN. */
const MAX_DOUBLINGS = 64;

/** Returns `baseMs` for attempt 0, and twice as much for each further attempt, up to `maxMs`. */
export function exponentialBackoffMs(baseMs: Millis, attempt: number, maxMs: Millis): Millis {
  return Math.min(maxMs, baseMs * 2 ** Math.min(attempt, MAX_DOUBLINGS));
}

/**
 * Returns 50 to 100 % of `delayMs`, so that peers that failed together do not retry together. `random` is
 * uniformly distributed in [0, 1).
 */
export function withEqualJitter(delayMs: Millis, random: number): Millis {
  return delayMs * (0.5 + random / 2);
}
