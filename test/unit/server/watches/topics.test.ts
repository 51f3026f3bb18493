import { expect, test } from 'vitest';
import { textRange } from '../../../../src/kv/tables/key-text.ts';
import { topicName } from '../../../../src/server/watches/topics.ts';

/** V8 hashes longer strings by their length alone (String::kMaxHashCalcLength). */
const HASHED_LENGTH_MAX = 16_383;
/** The highest value that `keyBytesMax` can have. */
const KEY_BYTES_MAX = 4_096;

test('the name of a watched range is short enough for V8 to hash all of it, even with the longest keys', () => {
  for (const byte of [0x01, 0x22, 0x61, 0xff]) {
    const key = Buffer.alloc(KEY_BYTES_MAX, byte);
    const name = topicName(textRange({ start: key, end: key }), 'deletes', false);
    expect(name.length).toBeLessThanOrEqual(HASHED_LENGTH_MAX);
  }
});

test('different ranges have different names', () => {
  const ends = ['', 'a', 'ab', 'b', '1', '1a'].map((end) => Buffer.from(end));
  const ranges = ends.flatMap((start) => [null, ...ends].map((end) => textRange({ start, end })));
  const names = ranges.flatMap((range) => [true, false].map((previous) => topicName(range, 'all', previous)));
  const different = new Set(ranges.map(({ start, end }) => JSON.stringify([start, end])));
  expect(new Set(names).size).toBe(2 * different.size);
});
