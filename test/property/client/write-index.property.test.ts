import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import {
  type IndexedWrite,
  previousWrites,
  WriteIndex,
} from '../../../src/client/engine/state/write-index.ts';
import { type ScopePart, union } from '../../../src/wire/operations/write-scope.ts';

/** Each letter is followed by the next possible key, so that these keys stand for all. */
const KEYS = 'abcdef'.split('').flatMap((letter) => [letter, `${letter}\0`]);
const BOUNDS = [...KEYS, 'g'];

const anyKey = fc.constantFrom(...KEYS.filter(({ length }) => length === 1));
const anyPart = fc.oneof(
  anyKey.map((start) => ({ start, end: `${start}\0`, isKey: true })),
  fc.record({ start: anyKey, end: fc.constantFrom(...BOUNDS) }),
);
const scopes = fc.array(anyPart, { minLength: 1, maxLength: 3 });
const steps = fc.array(
  fc.oneof(scopes, scopes, fc.record({ remove: fc.nat() }), fc.record({ check: fc.nat() })),
  { maxLength: 60, size: 'max' },
);

function covers(parts: readonly ScopePart[], key: string): boolean {
  return parts.some(({ start, end }) => start <= key && key < end);
}

// Guarantees: WRITE-5
test('the previous writes are the newest earlier pending write of each key, whichever writes are removed', async () => {
  await fc.assert(
    fc.property(steps, (run) => {
      const index = new WriteIndex<number>();
      const pending: { id: number; parts: readonly ScopePart[]; entry: IndexedWrite<number> }[] = [];
      const check = (at: number): void => {
        const write = pending[at];
        if (write === undefined) return;
        const expected = KEYS.filter((key) => covers(write.parts, key)).flatMap(
          (key) => pending.slice(0, at).findLast(({ parts }) => covers(parts, key))?.id ?? [],
        );
        expect(previousWrites(write.entry)).toEqual([...new Set(expected)]);
      };
      for (const [id, step] of run.entries()) {
        if ('check' in step) {
          check(step.check % pending.length);
        } else if ('remove' in step) {
          for (const { entry } of pending.splice(step.remove % pending.length, 1)) index.remove(entry);
        } else {
          pending.push({ id, parts: step, entry: index.add(id, union(step)) });
        }
      }
      for (const at of pending.keys()) check(at);
    }),
  );
});

const WRITES = 10_000;
const key = (at: number): string => String(at).padStart(6, '0');

test.for<readonly [string, (at: number) => readonly [number, number]]>([
  ['equal ranges', () => [0, 1]],
  ['growing ranges', (at) => [0, at + 1]],
  ['shrinking ranges', (at) => [at, 2 * WRITES - at]],
  ['sliding ranges', (at) => [at, at + WRITES]],
  ['keys, and then ranges over all of them', (at) => (at < WRITES / 2 ? [at, at + 1] : [0, WRITES])],
  ['ranges, and then keys in all of them', (at) => (at < WRITES / 2 ? [0, WRITES] : [at, at + 1])],
])('a backlog of %s has a linear number of predecessors', ([, rangeOf]) => {
  const index = new WriteIndex<number>();
  const entries = Array.from({ length: WRITES }, (_, at) => {
    const [start, end] = rangeOf(at);
    return index.add(at, [{ start: key(start), end: key(end) }]);
  });
  expect(entries.flatMap((entry) => previousWrites(entry)).length).toBeLessThan(WRITES);
});

test('removing nested ranges, newest first, leaves no fragments', () => {
  const index = new WriteIndex<number>();
  const entries = Array.from({ length: 100 }, (_, at) =>
    index.add(at, [{ start: key(at), end: key(200 - at) }]),
  );
  for (const entry of entries.slice(1).toReversed()) index.remove(entry);
  expect(entries[0]?.owned.size).toBe(3);
});
