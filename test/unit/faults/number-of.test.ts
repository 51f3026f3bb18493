import { expect, test } from 'vitest';

import { numberOf } from '../../support/number-of.ts';

test('a numeric option accepts plain non-negative numbers, and rejects other text with an error that names it', () => {
  expect(['50', '0', '0.5'].map((text) => numberOf('--cuts', text))).toEqual([50, 0, 0.5]);
  for (const text of ['x', '', '-1', '5O', '1e9']) {
    expect(() => numberOf('--cuts', text)).toThrow(`--cuts is a number, not "${text}"`);
  }
});
