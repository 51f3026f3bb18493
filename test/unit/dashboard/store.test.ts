import { expect, test } from 'vitest';
import { linkTo, parseAddress } from '../../../src/dashboard/store/address.ts';
import { bytesOf, draftOf, showValue } from '../../../src/dashboard/store/values.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test.each(['a/../b', 'a&key=b#c?', '100% +', 'é😀\n', '\uDCFF'])('the key %j survives its address', (key) => {
  const { hash } = new URL(linkTo('keys', { key }), 'http://node');
  expect(parseAddress(hash)).toEqual({ page: 'keys', params: { key } });
});

test('formatting JSON changes only white space', () => {
  expect(showValue(bytes(String.raw`{"2":1e400,"1":"\",{","1":[]}`)).text).toBe(
    '{\n  "2": 1e400,\n  "1": "\\",{",\n  "1": []\n}',
  );
});

test('a value that a text area would change is edited in Base64', () => {
  for (const value of [bytes('a\r\nb'), Uint8Array.of(0xff)]) {
    expect(draftOf(value).format).toBe('base64');
    expect(bytesOf(draftOf(value))).toEqual(value);
  }
});
