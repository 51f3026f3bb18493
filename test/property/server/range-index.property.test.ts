import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { inRange, type TextRange } from '../../../src/kv/tables/key-text.ts';
import { RangeIndex } from '../../../src/server/loop/watches/range-index.ts';

const anyText = fc
  .array(fc.constantFrom('\0', 'a', 'b', 'c', '\xfe', '\xff'), { maxLength: 4 })
  .map((letters) => letters.join(''));
const anyEnd = fc.oneof(anyText, fc.constant(null));
const anyRange: fc.Arbitrary<TextRange> = fc.oneof(
  fc.record({ start: anyText, end: anyEnd }),
  anyText.map((start) => ({ start, end: `${start}\0` })),
);

/** Finds one item after the other. */
function pagesOf(index: RangeIndex<number>, key: string, rangeOf: (item: number) => TextRange | null) {
  const found: number[] = [];
  for (let page = index.find(key, null, 1); page.length > 0;) {
    found.push(...page);
    page = index.find(key, rangeOf(page.at(-1) ?? 0), 1);
  }
  return found;
}

test('a range index finds exactly the ranges that contain a key, after any insertions and deletions', async () => {
  const ranges = fc.array(fc.record({ range: anyRange, stays: fc.boolean() }), { maxLength: 30 });
  await fc.assert(
    fc.property(ranges, fc.array(anyText, { minLength: 20, maxLength: 20 }), (all, keys) => {
      const index = new RangeIndex<number>();
      for (const [item, { range }] of all.entries()) index.add(range, item);
      for (const [item, { range, stays }] of all.entries()) if (!stays) index.remove(range, item);
      for (const key of keys) {
        const holding = [...all.entries()].filter(([, { range, stays }]) => stays && inRange(key, range));
        const found = [
          ...index.exactMatches(key),
          ...pagesOf(index, key, (item) => all[item]?.range ?? null),
        ];
        expect(found.toSorted((a, b) => a - b)).toEqual(holding.map(([item]) => item));
        expect(index.has(key)).toBe(holding.length > 0);
      }
    }),
  );
});
