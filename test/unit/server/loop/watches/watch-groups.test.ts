import { expect, test } from 'vitest';

import { toLatin1Range } from '../../../../../src/kv/tables/key-text.ts';
import { groupKey } from '../../../../../src/server/loop/watches/watch-groups.ts';

/** V8 hashes longer strings by their length alone (String::kMaxHashCalcLength). */
const MAX_HASHED_LENGTH = 16_383;
const LONG_KEY_BYTES = 4_096;

test('the name of a watched range is short enough for V8 to hash all of it, even with the longest keys', () => {
  for (const byte of [0x01, 0x22, 0x61, 0xff]) {
    const key = Buffer.alloc(LONG_KEY_BYTES, byte);
    const name = groupKey(toLatin1Range({ start: key, end: key }), 'deletes', false);
    expect(name.length).toBeLessThanOrEqual(MAX_HASHED_LENGTH);
  }
});

test('different ranges have different names', () => {
  const ends = ['', 'a', 'ab', 'b', '1', '1a'].map((end) => Buffer.from(end));
  const ranges = ends.flatMap((start) => [null, ...ends].map((end) => toLatin1Range({ start, end })));
  const names = ranges.flatMap((range) => [true, false].map((previous) => groupKey(range, 'all', previous)));
  const different = new Set(ranges.map(({ start, end }) => JSON.stringify([start, end])));
  expect(new Set(names).size).toBe(2 * different.size);
});
