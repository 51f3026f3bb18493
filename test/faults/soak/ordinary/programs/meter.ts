/**
 * Increments counters in bursts, which fills the history at little cost. Each result shows a lost or repeated
 * write.
 */
import { QuorateError } from 'quorate-kv';

import { RETAINED_REVISIONS } from '../resources.ts';
import { check, done, failed, Program } from './program.ts';

const COUNTERS = 5_000;
const USUAL_BURST = 150;
/**
 * A run of 20 minutes or more fills the history in its first quarter. A shorter one would need too high a
 * rate.
 */
const MIN_FILL_MS = 300_000;

const program = new Program();
await using db = await program.connect();
/** A counter has at least its last result, and at most the number of increments that were not rejected. */
const counters = Array.from({ length: COUNTERS }, (_, at) => ({ key: `meter/${at}`, min: 0, max: 0 }));
const fillMs = program.settings.durationMs / 4;
const startedAtMs = performance.now();
let acknowledged = 0;

await program.repeat(500, async () => {
  const dueShare = fillMs < MIN_FILL_MS ? 0 : Math.min(1, (performance.now() - startedAtMs) / fillMs);
  const burst = counters.splice(0, Math.max(USUAL_BURST, dueShare * RETAINED_REVISIONS - acknowledged));
  counters.push(...burst);
  const results = await Promise.allSettled(burst.map(increment));
  const failures = results.filter((result) => result.status === 'rejected');
  acknowledged += burst.length - failures.length;
  done('increments', burst.length - failures.length);
  for (const { reason } of failures) failed(reason);
});

async function increment(counter: (typeof counters)[number]): Promise<void> {
  counter.max += 1;
  try {
    const value = Number((await db.increment(counter.key)).value);
    const { key, min, max } = counter;
    check(min < value && value <= max, `${key} became ${value}, and not ${min + 1} to ${max}`);
    counter.min = value;
    counter.max = Math.max(max, value);
  } catch (error) {
    if (QuorateError.is(error) && error.outcome === 'not-applied') counter.max -= 1;
    throw error;
  }
}
