import { describe, expect, test } from 'vitest';

import { field, message, optional, repeated } from '../../../src/etcd/protobuf/message.ts';
import {
  bool,
  bytes,
  enumOf,
  id64,
  int64,
  string,
  uint32,
  uint64,
} from '../../../src/etcd/protobuf/types.ts';
import {
  MAX_FIELDS,
  MAX_TXN_FIELDS,
  MalformedMessage,
  TooManyFields,
} from '../../../src/etcd/protobuf/wire.ts';
import { MAX_TXN_ITEMS } from '../../../src/wire/operations/txn-decode-budget.ts';

const Inner = message({ id: field(1, id64) });
const Sample = message({
  number: field(1, int64),
  id: field(2, id64),
  unsigned: field(3, uint64),
  small: field(4, uint32),
  flag: field(5, bool),
  data: field(6, bytes),
  text: field(7, string),
  color: field(8, enumOf(['RED', 'GREEN', 'BLUE'])),
  inner: optional(9, Inner),
  choice: optional(10, int64),
  numbers: repeated(11, int64),
  inners: repeated(12, Inner),
  far_away: field(64, bool),
});

const hex = (data: Uint8Array): string => Buffer.from(data).toString('hex');
const data = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');

/** Written by hand after https://protobuf.dev/programming-guides/encoding. */
const ENCODED: readonly (readonly [
  what: string,
  draft: Parameters<typeof Sample.encode>[0],
  expected: string,
])[] = [
  ['an empty message', {}, ''],
  ['values of zero', { number: 0, flag: false, text: '', color: 'RED', numbers: [], inners: [] }, ''],
  ['a number of two bytes', { number: 150 }, '08 9601'],
  ['the largest exact number', { number: 2 ** 53 - 1 }, '08 ffffffffffffff0f'],
  ['a negative number, which has ten bytes', { number: -2 }, '08 feffffffffffffffff01'],
  ['a negative id', { id: -1n }, '10 ffffffffffffffffff01'],
  ['the smallest id', { id: -(2n ** 63n) }, '10 80808080808080808001'],
  ['the largest unsigned number', { unsigned: 2n ** 64n - 1n }, '18 ffffffffffffffffff01'],
  ['a text in UTF-8', { text: 'é€' }, '3a 05 c3a9e282ac'],
  ['a name', { color: 'BLUE' }, '40 02'],
  ['an empty message within another', { inner: {} }, '4a 00'],
  ['a choice of zero', { choice: 0 }, '50 00'],
  ['messages in a list', { inners: [{ id: 1n }, {}] }, '62 02 0801 62 00'],
  ['a field with a large number', { far_away: true }, '8004 01'],
];

describe('a message', () => {
  test.each(ENCODED)('with %s has the bytes of the specification', (_what, draft, expected) => {
    expect(hex(Sample.encode(draft))).toBe(expected.replaceAll(' ', ''));
    const decoded = Sample.decode(data(expected));
    expect(hex(Sample.encode(decoded))).toBe(expected.replaceAll(' ', ''));
    expect(decoded).toMatchObject(draft);
  });

  test('can be encoded after given prefix bytes', () => {
    expect(hex(Sample.encode({ number: 1 }, data('ffee')))).toBe('ffee0801');
  });

  test('is decoded with default values for absent fields', () => {
    expect(Sample.decode(data(''))).toEqual({
      number: 0,
      id: 0n,
      unsigned: 0n,
      small: 0,
      flag: false,
      data: new Uint8Array(0),
      text: '',
      color: 'RED',
      inner: undefined,
      choice: undefined,
      numbers: [],
      inners: [],
      far_away: false,
    });
  });

  test.each([
    ['packed', '5a 04 01 9601 03'],
    ['one by one', '58 01 58 9601 58 03'],
    ['in both ways', '58 01 5a 03 9601 03'],
  ])('is decoded if its repeated numbers are encoded %s', (_how, encoded) => {
    expect(Sample.decode(data(encoded)).numbers).toEqual([1, 150, 3]);
  });

  test('does not share its decoded lists with messages that are decoded later', () => {
    expect(Sample.decode(data('58 01 58 02')).numbers).toEqual([1, 2]);
    expect(Sample.decode(data('')).numbers).toEqual([]);
  });

  test('takes the last of several values, and ignores fields that it does not know', () => {
    const unknown = '9802 01 9902 0102030405060708 9a02 02 ffff 9d02 01020304';
    expect(Sample.decode(data(`08 01 ${unknown} 08 02`)).number).toBe(2);
  });

  test('with a large value is unchanged by encoding and decoding', () => {
    const large = Buffer.alloc(100_000, 7);
    const decoded = Sample.decode(Sample.encode({ number: 1, data: large, text: 'behind' }));
    expect(Buffer.compare(decoded.data, large)).toBe(0);
    expect(decoded).toMatchObject({ number: 1, text: 'behind' });
  });

  test.each([
    ['ends within a number', '08 96'],
    ['ends within its bytes', '32 05 01'],
    ['has a number of eleven bytes', '08 ffffffffffffffffffff01'],
    ['has bytes that are longer than a message can be', '32 ffffffffffffffff7f'],
    ['has a text where a number belongs', '0a 01 61'],
    ['has a number where a message belongs', '48 01'],
    ['has an unknown wire type', '0b'],
    ['has an unknown field that is cut short', '9902 01'],
    ['has a broken message within it', '4a 02 0896'],
    ['has a packed list that is cut short', '5a 02 0196'],
  ])('is rejected if it %s', (_what, encoded) => {
    expect(() => Sample.decode(data(encoded))).toThrow(MalformedMessage);
  });

  test.each([
    ['messages in a list', '6200'],
    ['unknown fields', '980201'],
    ['packed numbers', '5a0101'],
  ])('is rejected if it has too many %s', (_what, one) => {
    expect(() => Sample.decode(data(one.repeat(MAX_FIELDS / 2)))).not.toThrow();
    expect(() => Sample.decode(data(one.repeat(MAX_FIELDS + 1)))).toThrow(TooManyFields);
  });

  test('may have as many list items as the largest transaction, and no more', () => {
    expect(() => Sample.decode(data('6200'.repeat(MAX_TXN_ITEMS)), MAX_TXN_FIELDS)).not.toThrow();
    expect(() => Sample.decode(data('6200'.repeat(MAX_TXN_ITEMS + 1)), MAX_TXN_FIELDS)).toThrow(
      TooManyFields,
    );
  });
});

describe('in JSON', () => {
  test('numbers of 64 bits are texts, bytes are base64, and zeros are left out', () => {
    const draft = {
      number: -5,
      id: -(2n ** 63n),
      unsigned: 2n ** 64n - 1n,
      small: 7,
      flag: true,
      data: Buffer.from([0xfb, 0xff]),
      color: 'GREEN',
      inner: {},
      choice: 0,
      inners: [{ id: 1n }],
    } as const;
    const json = {
      number: '-5',
      id: '-9223372036854775808',
      unsigned: '18446744073709551615',
      small: 7,
      flag: true,
      data: '+/8=',
      color: 'GREEN',
      inner: {},
      choice: '0',
      inners: [{ id: '1' }],
    };
    expect(Sample.toJson({ ...draft, text: '', numbers: [] })).toEqual(json);
    expect(hex(Sample.encode(Sample.fromJson(json)))).toBe(hex(Sample.encode(draft)));
  });

  test('names may be in camel case, numbers may be numbers, and unknown names are ignored', () => {
    const json = { farAway: true, number: 5, color: 2, unknown: [{}], text: null };
    expect(Sample.fromJson(json)).toMatchObject({ far_away: true, number: 5, color: 'BLUE', text: '' });
  });

  test.each([
    [{ number: 'x' }],
    [{ number: 1.5 }],
    [{ id: true }],
    [{ flag: 'true' }],
    [{ data: 'a*==' }],
    [{ data: 5 }],
    [{ text: 5 }],
    [{ color: 'green' }],
    [{ inner: 5 }],
    [{ inners: {} }],
    [[]],
    [null],
    ['text'],
  ] as Parameters<(typeof Sample)['fromJson']>[])('%j is rejected', (json) => {
    expect(() => Sample.fromJson(json)).toThrow(MalformedMessage);
  });
});
