import { expect, test } from 'vitest';

import { bytesToJson, fromBase64Json } from '../../../src/wire/bytes/json-bytes.ts';

test('text stays a string, with its byte order mark, and other bytes become base64', () => {
  expect(bytesToJson(Buffer.from('\uFEFFé'))).toBe('\uFEFFé');
  expect(bytesToJson(Uint8Array.of(1, 0xff, 2).subarray(1, 2))).toEqual({ b64: '/w==' });
});

test.each(['/w==', '/w==\n', '/w\r\n=='])('the base64 text %j is one byte', (b64) => {
  expect(fromBase64Json({ b64 })).toEqual(Uint8Array.of(0xff));
});

test.for([
  { b64: '/w' },
  { b64: '/x==' },
  { b64: '_w==' },
  { b64: 5 },
  { b64: '/w==', more: 1 },
  {},
  null,
  '/w==',
])('%j is rejected', (json) => {
  expect(fromBase64Json(json)).toBeNull();
});
