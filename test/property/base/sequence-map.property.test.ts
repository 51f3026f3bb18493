import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { SequenceMap } from '../../../src/base/sequence-map.ts';
import { runs } from '../../support/runs.ts';

interface Item {
  readonly step: number;
}

/**
 * Mostly the next number or a recent one, like the ids of requests; sometimes an arbitrary number, which a
 * client may choose.
 */
const step = fc.record({
  does: fc.oneof(
    { weight: 40, arbitrary: fc.constantFrom('set', 'set', 'delete', 'get') },
    { weight: 1, arbitrary: fc.constantFrom('shrink', 'deleteMost') },
  ),
  back: fc.oneof({ weight: 8, arbitrary: fc.nat(40) }, { weight: 1, arbitrary: fc.nat(3_000) }),
  chosen: fc.option(fc.maxSafeNat(), { freq: 12 }),
});

test('a SequenceMap returns the same as a Map after any operations, and iterates in numerical order', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 2_000, size: 'max' }), (steps) => {
      const map = new SequenceMap<Item>();
      const model = new Map<number, Item>();
      let next = 0;
      for (const [at, { does, back, chosen }] of steps.entries()) {
        const number = chosen ?? Math.max(0, next - back);
        if (does === 'set') {
          map.set(number, { step: at });
          model.set(number, { step: at });
          next += 1;
        } else if (does === 'delete') {
          expect(map.delete(number)).toBe(model.delete(number));
        } else if (does === 'shrink') {
          map.shrink();
        } else if (does === 'deleteMost') {
          for (const each of [...model.keys()].slice(3)) expect(map.delete(each)).toBe(model.delete(each));
        }
        expect(map.get(number)).toEqual(model.get(number));
        expect(map.size).toBe(model.size);
      }
      expectSame(map, model);
      for (const number of model.keys()) map.delete(number);
      expectSame(map, new Map());
    }),
    { numRuns: runs(100) },
  );
});

test('a SequenceMap can be used normally after it was cleared', () => {
  const map = new SequenceMap<Item>();
  for (let number = 0; number < 100; number += 1) map.set(8 * number, { step: number });
  map.clear();
  expectSame(map, new Map());
  map.set(8, { step: 1 });
  expectSame(map, new Map([[8, { step: 1 }]]));
});

function expectSame(map: SequenceMap<Item>, model: ReadonlyMap<number, Item>): void {
  expect(map.size).toBe(model.size);
  expect(map.entries()).toEqual([...model].toSorted(([left], [right]) => left - right));
  expect(map.values()).toHaveLength(model.size);
}
