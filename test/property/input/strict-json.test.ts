import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { JsonError, parseStrictJson } from '../../../src/input/strict-json.ts';
import { runs } from '../../support/runs.ts';

/** What `JSON.parse` accepts, but misreads. */
const STRICTER = /appears twice|too many digits/u;

function attempt(parse: (text: string) => unknown, text: string): { value?: unknown; error?: unknown } {
  try {
    return { value: parse(text) };
  } catch (error) {
    return { error };
  }
}

test('valid and edited JSON is read or rejected as by JSON.parse', async () => {
  const insertion = fc.constantFrom('', ...'{}[]",:\\ \n0.-e'.split(''));
  await fc.assert(
    fc.property(fc.jsonValue(), fc.nat(), fc.nat(2), insertion, (json, position, removed, inserted) => {
      const valid = JSON.stringify(json, null, position % 2);
      const at = position % valid.length;
      const text = valid.slice(0, at) + inserted + valid.slice(at + removed);
      const expected = attempt(JSON.parse, text);
      const { value, error } = attempt(parseStrictJson, text);
      if ('error' in expected) expect(error).toBeInstanceOf(JsonError);
      else if (error === undefined) expect(value).toEqual(expected.value);
      else expect(error).toHaveProperty('message', expect.stringMatching(STRICTER));
    }),
    { numRuns: runs(2_000) },
  );
});

test.each([
  ['9007199254740991', 9_007_199_254_740_991],
  ['1.0', 1],
  ['1.5e+06', 1_500_000],
  ['0.30000000000000004', 0.1 + 0.2],
])('the number %s is exact', (text, value) => {
  expect(parseStrictJson(text)).toBe(value);
});

test.each(['9007199254740992', '1e400', '1e-400', '4503599627370496.5'])(
  'the number %s is not exact',
  (text) => {
    expect(() => parseStrictJson(text)).toThrow('too many digits');
  },
);
