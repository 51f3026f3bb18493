import { describe, expect, test } from 'vitest';

import { formatCounter, parseCounter } from '../../../src/kv/records/counter.ts';
import { bytes, increment, put, Store, text } from './store.ts';

const MAX = 2n ** 63n - 1n;
const MIN = -(2n ** 63n);

test('a missing key counts as 0, and the sum is stored as decimal digits', () => {
  const store = new Store();
  const responses = store.run(increment('hits', 5n), increment('hits', -7n), increment('hits', 2n));
  expect(responses).toEqual([
    { type: 'increment', revision: 2, value: 5n },
    { type: 'increment', revision: 3, value: -2n },
    { type: 'increment', revision: 4, value: 0n },
  ]);
  expect(text(store.get('hits')?.value ?? bytes('nothing'))).toBe('0');
});

test('an increment by 0 creates a missing counter and leaves an existing counter unchanged', () => {
  const store = new Store();
  expect(store.response(increment('n', 0n))).toEqual({ type: 'increment', revision: 2, value: 0n });
  const before = store.get('n');
  expect(store.response(increment('n', 0n))).toEqual({ type: 'increment', revision: 2, value: 0n });
  expect(store.get('n')).toEqual(before);
});

test('a put of decimal digits creates a counter', () => {
  const store = new Store();
  store.run(put('n', MIN.toString()));
  expect(store.response(increment('n', MAX))).toMatchObject({ value: -1n });
});

test.each([
  [MAX, 1n],
  [MIN, -1n],
  [1n, MAX],
  [-1n, MIN],
])(
  'the sum of %s and %s exceeds 64 bits: nothing is written, and the response contains the current value',
  (value, by) => {
    const store = new Store();
    store.run(put('n', value.toString()));
    const before = store.get('n');
    const failure = { code: 'COUNTER_OVERFLOW', value };
    expect(store.response(increment('n', by))).toEqual({ type: 'failure', revision: 2, failure });
    expect(store.get('n')).toEqual(before);
  },
);

test('counters use the whole 64-bit range', () => {
  const store = new Store();
  expect(store.run(increment('up', MAX), increment('down', MIN))).toMatchObject([
    { value: MAX },
    { value: MIN },
  ]);
});

describe('each number has only one valid representation', () => {
  const others = [
    '',
    '-',
    '+1',
    '01',
    '-0',
    '00',
    '-01',
    '1 ',
    ' 1',
    '1\n',
    '1.0',
    '1e3',
    '0x1',
    'abc',
    '１',
  ];
  const tooLarge = ['9223372036854775808', '-9223372036854775809', '99999999999999999999', '1'.repeat(500)];

  test.each([...others, ...tooLarge])('%j is not a counter, and an increment does not change it', (value) => {
    const store = new Store();
    store.run(put('n', value));
    expect(store.response(increment('n', 1n))).toEqual({
      type: 'failure',
      revision: 2,
      failure: { code: 'NOT_A_COUNTER' },
    });
    expect(store.get('n')).toMatchObject({ value: bytes(value), version: 1 });
  });

  test.each([0n, 1n, -1n, 10n, MAX, MIN])('%s is unchanged by printing and parsing', (counter) => {
    expect(parseCounter(formatCounter(counter))).toBe(counter);
  });
});
