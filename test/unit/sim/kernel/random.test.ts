import { describe, expect, test } from 'vitest';

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import { RandomSource } from '../../../../src/base/seeded-random.ts';
import { TraceHash } from '../../../simulator/kernel/trace-hash.ts';

function draws(stream: RandomStream, count = 100): readonly number[] {
  return Array.from({ length: count }, () => stream.uint32());
}

describe('random streams', () => {
  test('are equal for the same seed and name, and different for all others', () => {
    const reference = draws(new RandomSource(7).stream('a'));
    expect(draws(new RandomSource(7).stream('a'))).toEqual(reference);
    expect(draws(new RandomSource(7).stream('b'))).not.toEqual(reference);
    expect(draws(new RandomSource(8).stream('a'))).not.toEqual(reference);
  });

  test('are independent: draws from one do not affect the others', () => {
    const alone = new RandomSource(7);
    const reference = draws(alone.stream('network n1 → n2'));
    const busy = new RandomSource(7);
    const other = busy.stream('faults');
    const stream = busy.stream('network n1 → n2');
    const interleaved = reference.map((_, i) => {
      draws(other, i % 5);
      return stream.uint32();
    });
    expect(interleaved).toEqual(reference);
  });

  test('of the same or of neighboring seeds are not shifted copies of each other', () => {
    const seen = new Set<number>();
    const streams = [1, 2, 3].flatMap((seed) =>
      ['a', 'b', 'c'].map((name) => new RandomSource(seed).stream(name)),
    );
    for (const stream of streams) for (const draw of draws(stream, 1_000)) seen.add(draw);
    // About 0.01 of 9,000 draws are equal by chance.
    expect(seen.size).toBeGreaterThan(8_995);
  });

  test('are the same on every host and must never change, because recorded seeds depend on them', () => {
    expect(draws(new RandomSource(1).stream('shape'), 3)).toMatchInlineSnapshot(`
      [
        2879022998,
        602975467,
        3493868576,
      ]
    `);
  });
});

test('draws stay within their limits, and reach them', () => {
  const stream = new RandomSource(3).stream('bounds');
  const within = new Set(Array.from({ length: 500 }, () => stream.between(-2, 2)));
  expect([...within].toSorted((a, b) => a - b)).toEqual([-2, -1, 0, 1, 2]);
  expect(Array.from({ length: 200 }, () => stream.chance(0))).not.toContain(true);
  expect(Array.from({ length: 200 }, () => stream.chance(100))).not.toContain(false);
  const often = Array.from({ length: 10_000 }, () => stream.chance(30)).filter(Boolean).length;
  expect(Math.abs(often - 3_000)).toBeLessThan(250);
  expect(() => stream.pick([])).toThrow(RangeError);
  expect(() => stream.below(0)).toThrow(RangeError);
});

test('a trace hash distinguishes orders, lengths and fractions', () => {
  const hashes = [
    hashOf(),
    hashOf(0),
    hashOf(0, 0),
    hashOf(1, 2),
    hashOf(2, 1),
    hashOf(1.5),
    hashOf(2 ** 40),
  ];
  expect(new Set(hashes).size).toBe(hashes.length);
  expect(hashOf(1, 2)).toBe(hashOf(1, 2));
});

function hashOf(...numbers: readonly number[]): string {
  const hash = new TraceHash();
  for (const each of numbers) hash.number(each);
  return hash.hex();
}
