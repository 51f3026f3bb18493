import { expect, test } from 'vitest';

import { RangeIndex } from '../../../../../src/server/loop/watches/range-index.ts';

const RANGES = 10_000;
const text = (place: number): string => `job/${String(place).padStart(8, '0')}`;

test.each([
  ['adjacent ranges', (item: number) => text(item * 100 + 95), text(123_456), [1_234]],
  ['ranges without an end, all but one starting after the key', () => null, text(8), [0]],
  ['under prefixes of many lengths', (item: number) => `${text(item * 100 + 7)}${'a'.repeat(item)}`, 'k', []],
])(
  'a key is compared with only a few of the ranges that do not contain it: %s',
  (_how, endOf, key, found) => {
    const index = new RangeIndex<number>();
    let looks = 0;
    for (let item = 0; item < RANGES; item += 1) {
      const range = {
        get start() {
          looks += 1;
          return text(item * 100 + 7);
        },
        end: endOf(item),
      };
      index.add(range, item);
    }
    looks = 0;
    expect(index.find(key)).toEqual(found);
    expect(looks).toBeLessThan(50);
  },
);
