import { expect, test } from 'vitest';
import {
  listKeysUrlPath,
  keysView,
  parseKeyPage,
  readValueUrlPath,
  valueView,
} from '../../../src/dashboard/views/key-browser-view.ts';
import { textContentOf } from '../../../src/dashboard/views/virtual-dom.ts';

test('the key list is a local read without values, and keys with any bytes are escaped in URLs', () => {
  expect(listKeysUrlPath('a/../b&c')).toBe('v1/kv/?level=local&keysOnly&limit=50&prefix=a%2F..%2Fb%26c');
  const { keys } = parseKeyPage({ records: [{ key: '..' }, { key: { b64: '/wE=' } }] });
  expect(keys.map(({ name, escaped }) => [name, readValueUrlPath(escaped)])).toEqual([
    ['..', 'v1/kv/?level=local&limit=1&prefix=..'],
    ['ff 01', 'v1/kv/?level=local&limit=1&prefix=%ff%01'],
  ]);
});

function shown(value: unknown): string {
  const records = [{ key: 'k', value, modRevision: 7, version: 2 }];
  return valueView({ records }, 'n2', 'k').map(textContentOf).join('\n');
}

test('a value is shown as text, a long one only with its beginning, and binary data as bytes', () => {
  expect(shown('<b>')).toBe('k\n<b>\nRead from n2: revision 7, version 2');
  expect(shown('x'.repeat(9_000))).toContain('truncated (8 KiB in total)');
  expect(shown({ b64: btoa('x'.repeat(9_000)) })).toContain('truncated (8 KiB in total)');
  expect(shown({ b64: '/w==' })).toContain('ff');
  for (const records of [[], [{ key: 'k2', value: 'of the next key' }]])
    expect(valueView({ records }, 'n2', 'k').map(textContentOf)).toEqual([
      'The key does not exist any more.',
    ]);
});

test('the key list says so if no key matches, or if more than 50 do', () => {
  expect(keysView({ keys: [], hasMore: false }, 'n1').map(textContentOf)).toEqual(['n1 has no such key.']);
  const [, more] = keysView({ keys: parseKeyPage({ records: [{ key: 'a' }] }).keys, hasMore: true }, 'n1');
  expect(more === undefined ? '' : textContentOf(more)).toContain('more than 50');
});
