/** Values from another JavaScript realm, such as a `vm` context or the outside of Jest's sandbox. */
import { runInNewContext, runInThisContext } from 'node:vm';
import { Packr } from 'msgpackr';
import { expect, test } from 'vitest';

import { messageOf } from '../../../src/base/thrown.ts';
import { connect, QuorateError } from '../../../src/client/index.ts';
import { msgpack } from '../../../src/client/msgpack/index.ts';
import { StoreNode } from './store-node.ts';

test('bytes from another realm are keys, ends of ranges and values, and an imitation is rejected', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const bytes: Uint8Array = runInNewContext('Uint8Array.of(0, 97, 98).subarray(1)');
  await db.put(bytes, bytes);
  await db.namespace(bytes).txn({ do: [{ put: bytes, value: bytes }] });
  expect((await db.getMany([bytes, 'abab'])).map((entry) => entry?.text())).toEqual(['ab', 'ab']);
  expect(await db.count({ prefix: bytes })).toBe(2);
  const imitation: Uint8Array = runInNewContext(`({ [Symbol.toStringTag]: 'Uint8Array', length: 1 })`);
  await expect(db.put('a', imitation)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
});

test.each([
  'new Date(1234)',
  'new Set([new Date(5), 2n])',
  'Uint8Array.of(1, 2, 3).subarray(1)',
  'Float64Array.of(0.5, 2).subarray(1)',
  'Uint8Array.of(1, 2).buffer',
  'new DataView(Uint8Array.of(1, 2).buffer, 1)',
  '/a/giu',
  `new RangeError('a', { cause: new Date(1) })`,
  `new AggregateError([new Error('a')], 'b')`,
  '({ list: [{ at: new Date(0), none: undefined }], nan: NaN })',
  'new (class { at = new Date(0) })()',
  'new (class { toJSON() { return new Set([1]) } })()',
])('msgpack encodes %s from another realm as it does its own', (code) => {
  const codec = msgpack();
  const own: unknown = runInThisContext(code);
  const expected = new Packr({ useRecords: false, variableMapSize: true, moreTypes: true }).pack(own);
  expect(codec.encode(own)).toEqual(expected);
  expect(codec.encode(runInNewContext(code))).toEqual(expected);
});

test('an error from another realm is recognized', () => {
  const error: unknown = runInNewContext(`new TypeError('no')`);
  expect([Error.isError(error), messageOf(error), Error.isError({ message: 'no' }), messageOf(5)]).toEqual([
    true,
    'no',
    false,
    '5',
  ]);
});

test('an error of another copy of the package is a QuorateError, but no instance of a subclass', () => {
  const copy: unknown = runInNewContext(
    `Object.assign(new Error(), { [Symbol.for('quorate.error')]: true })`,
  );
  class Special extends QuorateError {}
  expect([QuorateError.is(copy), copy instanceof QuorateError, copy instanceof Special]).toEqual([
    true,
    true,
    false,
  ]);
  expect([new Special('INTERNAL', '') instanceof Special, new Error() instanceof QuorateError]).toEqual([
    true,
    false,
  ]);
});
