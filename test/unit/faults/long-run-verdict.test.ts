import { expect, test } from 'vitest';

import { evaluate, type Resource } from '../../faults/soak/ordinary/resources.ts';

const MINUTE_MS = 60_000;

/** Judges two hours with one sample a minute. */
function verdictOf(
  resource: Resource,
  valueAt: (minute: number) => number,
  {
    bound,
    fullAtMinute = 30,
    samples = 120,
  }: { bound?: number; fullAtMinute?: number; samples?: number } = {},
) {
  const points = Array.from({ length: samples }, (_, at) => ({
    atMs: at * MINUTE_MS,
    value: valueAt(at),
    bound,
  }));
  return evaluate({ process: 'n1', resource, points }, 120 * MINUTE_MS, fullAtMinute * MINUTE_MS).verdict;
}

test('growth that ends with the history, and the cycles of a disk, are level', () => {
  expect(verdictOf('heap', (minute) => 4 * Math.min(minute, 30))).toBe('level');
  expect(verdictOf('disk', (minute) => 10 * (minute % 60))).toBe('level');
});

test('a descriptor or a MiB of heap that is lost with each fault is growth', () => {
  expect(verdictOf('descriptors', (minute) => 20 + minute / 3)).toBe('grows');
  expect(verdictOf('heap', (minute) => 10 + minute / 3)).toBe('grows');
});

test('growth passes only within the documented bound', () => {
  expect(verdictOf('memory', (minute) => 5 * minute, { bound: 600 })).toBe('within the bound');
  expect(verdictOf('memory', (minute) => 5 * minute, { bound: 500 })).toBe('grows');
});

test('missing samples, and growth beside a growing history, decide nothing', () => {
  expect(verdictOf('heap', () => 10, { samples: 70 })).toBe('undecided');
  expect(verdictOf('heap', (minute) => minute, { fullAtMinute: 100 })).toBe('undecided');
});
