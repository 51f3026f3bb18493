import { describe, expect, it } from 'vitest';

import { RandomSource } from '../../../../src/base/seeded-random.ts';
import type { TimedCall } from '../../../simulator/linearizability/index.ts';
import type { VisitedCache } from '../../../simulator/linearizability/visited.ts';
import { ExactVisitedCache, HashedVisitedCache } from '../../../simulator/linearizability/visited.ts';

const CALLS = 12;

/** All operations overlap, so any of them can be placed next. Every third one has no response. */
const calls = Array.from({ length: CALLS }, (_, call): TimedCall<null, null> => {
  const isHeard = call % 3 !== 0;
  return {
    callMs: call,
    returnMs: isHeard ? 100 : Infinity,
    input: null,
    response: isHeard ? { output: null } : null,
  };
});

/** In every table of moderate size, two of them begin at the same slot. */
const STATES = [0, 1, 2 ** 20];

/** Only this of the three hashes distinguishes calls. Their words are requested one call after the other. */
function onlyHash(part: number): (word: number) => number {
  return (word) => ((word - 1) % 3 === part ? 1 << Math.trunc((word - 1) / 3) : 0);
}

describe.each<[string, () => VisitedCache]>([
  ['with hashes', () => new HashedVisitedCache(CALLS)],
  ['with the first hash alone', () => new HashedVisitedCache(CALLS, onlyHash(0))],
  ['with the second hash alone', () => new HashedVisitedCache(CALLS, onlyHash(1))],
  ['with the third hash alone', () => new HashedVisitedCache(CALLS, onlyHash(2))],
  ['with sets', () => new ExactVisitedCache(calls)],
])('the set of visited search states, %s', (_, create) => {
  it('reports a state as new exactly if its combination of ordered calls and model state was not seen before', () => {
    const draws = new RandomSource(1).stream('steps');
    const visited = create();
    const placed = new Set<number>();
    const met = new Set<string>();
    for (let step = 0; step < 5_000; step += 1) {
      const call = draws.below(CALLS);
      if (!placed.delete(call)) placed.add(call);
      visited.toggle(call);
      const state = draws.pick(STATES);
      const key = `${[...placed].toSorted((a, b) => a - b).join(' ')}, ${state}`;
      expect(visited.add(state), key).toBe(!met.has(key));
      met.add(key);
    }
    expect(met.size).toBeLessThan(4_900);
  });
});
