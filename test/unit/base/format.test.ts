import { expect, test } from 'vitest';

import { formatDuration, formatList, formatSize } from '../../../src/base/format.ts';

test.each([
  [-5, '0 ms'],
  [999.9, '999 ms'],
  [1_000, '1 s'],
  [2_599, '2.5 s'],
  [59_999, '59 s'],
  [60_000, '1 min'],
  [252_000, '4 min 12 s'],
  [7_200_000, '2 h'],
  [90_000_000, '1 d 1 h'],
])('%d ms are formatted as %s', (ms, text) => {
  expect(formatDuration(ms)).toBe(text);
});

test.each([
  [0, '0 B'],
  [1_023, '1023 B'],
  [1_536, '1.5 KiB'],
  [2 ** 31 - 1, '1.9 GiB'],
  [80.9 * 2 ** 30, '80 GiB'],
  [2 ** 50, '1024 TiB'],
])('%d bytes are formatted as %s', (bytes, text) => {
  expect(formatSize(bytes)).toBe(text);
});

test('a required size can be rounded up', () => {
  expect(formatSize(1.09 * 2 ** 30, Math.ceil)).toBe('1.1 GiB');
});

test('names are joined as in a sentence', () => {
  expect([[], ['a'], ['a', 'b'], ['a', 'b', 'c']].map(formatList)).toEqual([
    '',
    'a',
    'a and b',
    'a, b and c',
  ]);
});
