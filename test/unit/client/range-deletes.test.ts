/** A bound that is missing by mistake must never widen a range delete. */
import { describe, expect, test } from 'vitest';

import { connect, type Db, type DeleteRange, json, type Namespace } from '../../../src/client/index.ts';
import { StoreNode } from './store-node.ts';

const KEYS = ['a', 'logs/1', 'orders/1', 'ü'];

const INCOMPLETE_RANGES = [
  { start: 'logs/' },
  { start: 'logs/', end: undefined },
  { start: 'logs/', end: null },
  { start: 'logs/', end: '' },
  { start: 'logs/', end: new Uint8Array(0) },
  { start: '', end: '', includeInternal: true },
  { start: undefined, end: 'z' },
  { start: null, end: 'z' },
  { end: 'z' },
  { prefix: undefined },
  { prefix: null },
  { prefix: undefined, start: 'logs/' },
  { prefix: 'logs/', end: undefined },
  { all: false },
  { all: undefined },
  { all: 'true' },
  { all: true, prefix: 'logs/' },
  { all: true, start: 'logs/', end: 'm' },
  {},
  undefined,
];

/** Each way to delete a range, with the prefix of its namespace. */
const CALLS: [string, string, (db: Db, range: DeleteRange) => Promise<unknown>][] = [
  ['db.delete', '', (db, range) => db.delete(range)],
  ['a typed namespace', 'app/', (db, range) => db.namespace('app/').withCodec(json()).delete(range)],
  ['a txn step', '', (db, range) => db.txn({ do: [{ delete: range }] })],
  [
    'a nested txn step in a namespace',
    'app/',
    (db, range) => db.txn({ do: [{ txn: { do: [{ delete: range, in: db.namespace('app/') }] } }] }),
  ],
  ['tx.delete', '', (db, range) => db.transact((tx) => tx.delete(range))],
  ['tx.in', 'app/', (db, range) => db.transact((tx) => tx.in(db.namespace('app/')).delete(range))],
];

describe.for(CALLS)('%s', ([, prefix, call]) => {
  test('rejects a range with a missing bound or an empty end', async () => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url);
    for (const key of KEYS) store.put(prefix + key, '1');
    for (const range of INCOMPLETE_RANGES) {
      await expect(Reflect.apply(call, undefined, [db, range]), JSON.stringify(range)).rejects.toMatchObject({
        code: 'INVALID_ARGUMENT',
        outcome: 'not-applied',
      });
    }
    expect(await db.count({ start: '' })).toBe(KEYS.length);
  });

  test('deletes up to an explicit end, and all keys with `all`', async () => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url);
    for (const key of KEYS) store.put(prefix + key, '1');
    await call(db, { start: 'logs/', end: Uint8Array.of(0xff) });
    expect(await db.count({ prefix })).toBe(1);
    await call(db, { all: true });
    expect(await db.count({ prefix })).toBe(0);
  });
});

const EMPTY_BOUNDS = [
  { prefix: '' },
  { prefix: new Uint8Array(0) },
  { prefix: '', includeInternal: true },
  { start: '', end: Uint8Array.of(0xff) },
  { start: new Uint8Array(0), end: 'z' },
];

test.for<[string, (db: Db, keys: Namespace, range: DeleteRange) => Promise<unknown>]>([
  ['delete', (_, keys, range) => keys.withTimeout(5_000).withCodec(json()).delete(range)],
  ['txn', (db, keys, range) => db.txn({ do: [{ delete: range, in: keys }] })],
  ['transact', (db, keys, range) => db.transact((tx) => tx.in(keys).delete(range))],
])('%s accepts an empty prefix or start only in a namespace that ends with a separator', async ([, call]) => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  for (const key of ['tenant-1/plan', 'tenant-10/plan']) store.put(key, '1');
  const unseparated = ['', 'tenant-1', 'é', Uint8Array.of(1)].map((prefix) => db.namespace(prefix));
  for (const keys of [db, ...unseparated, db.namespace('tenant-').namespace('1')]) {
    for (const range of EMPTY_BOUNDS) {
      await expect(call(db, keys, range)).rejects.toMatchObject({
        code: 'INVALID_ARGUMENT',
        message: expect.stringContaining('a delete with an empty'),
      });
    }
  }
  for (const separator of '/:.|#_- \0') {
    for (const range of EMPTY_BOUNDS) {
      store.put(`app${separator}key`, '1');
      await call(db, db.namespace('app').namespace(separator), range);
      expect(await db.count({ prefix: '' })).toBe(2);
    }
  }
  await call(db, db.namespace('tenant-1'), { all: true });
  expect(await db.count({ prefix: '' })).toBe(0);
});
