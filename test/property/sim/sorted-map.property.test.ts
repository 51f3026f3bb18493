import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { SortedMap } from '../../simulator/model/sorted-map.ts';
import { runs } from '../../support/runs.ts';

const anyKey = fc.nat({ max: 40 }).map(String);
const anyBound = fc.option(anyKey);

test('a sorted map holds what a Map holds, in the order of the keys, and later changes leave it as it was', async () => {
  const changes = fc.array(fc.tuple(anyKey, fc.option(fc.nat())), { maxLength: 60, size: 'max' });
  await fc.assert(
    fc.property(changes, anyBound, anyBound, (steps, start, end) => {
      const plain = new Map<string, number>();
      let map = new SortedMap<string, number>();
      const versions = steps.map(([key, value]) => {
        if (value === null) plain.delete(key);
        else plain.set(key, value);
        map = value === null ? map.without(key) : map.with(key, value);
        const within = [...plain.keys()].filter(
          (each) => each >= (start ?? '') && (end === null || each < end),
        );
        return { map, expected: [plain.size, within.toSorted().map((each) => plain.get(each))] };
      });
      expect(versions.map((each) => [each.map.size, each.map.values(start, end)])).toEqual(
        versions.map(({ expected }) => expected),
      );
    }),
    { numRuns: runs(100) },
  );
});

test('consecutive keys do not make the tree so deep that the stack overflows', () => {
  let map = new SortedMap<bigint, true>();
  for (let index = 0n; index < 30_000n; index += 1n) map = map.with(index << 20n, true);
  expect(map.values()).toHaveLength(30_000);
});
