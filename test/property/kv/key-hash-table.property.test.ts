import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { WorkMeter } from '../../../src/kv/cost/meter.ts';
import { KeyHashTable, MAX_ITEM_NUMBER } from '../../../src/kv/tables/key-hash-table.ts';
import { runs } from '../../support/runs.ts';

/** About twenty for each part of the directory, so that hashes collide, and parts grow and shrink. */
const KEYS = 5_000;

const keyOf = (item: number): string => `key ${item}`;
/** Uses numbers from both ends of the allowed range. */
const itemOf = (number: number): number => (number % 2 === 0 ? number : MAX_ITEM_NUMBER - number);

test('a key directory returns the same as a Map after any insertions and deletions', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 0, max: 2 ** 32 - 1 }),
      fc.array(fc.nat(KEYS - 1).map(itemOf), { minLength: 3 * KEYS, maxLength: 5 * KEYS, size: 'max' }),
      (seed, toggled) => {
        const directory = new KeyHashTable(new WorkMeter(), seed, keyOf);
        const there = new Set<number>();
        const toggle = (item: number): void => {
          if (there.delete(item)) {
            directory.delete(keyOf(item));
          } else {
            there.add(item);
            directory.add(keyOf(item), item);
          }
        };
        for (const item of toggled) toggle(item);
        expectSame(directory, there);
        for (const item of there) if (item % 50 !== 0) toggle(item);
        expectSame(directory, there);
      },
    ),
    { numRuns: runs(20) },
  );
});

function expectSame(directory: KeyHashTable, there: ReadonlySet<number>): void {
  for (let number = 0; number < KEYS; number += 1) {
    const item = itemOf(number);
    const found = directory.find(keyOf(item));
    if (found !== (there.has(item) ? item : undefined)) expect.fail(`${keyOf(item)} is found as ${found}`);
  }
}

test('deleting a missing key throws', () => {
  const directory = new KeyHashTable(new WorkMeter(), 1, keyOf);
  directory.add(keyOf(0), 0);
  expect(() => directory.delete(keyOf(1))).toThrow('cannot delete key: not found in the hash table');
});
