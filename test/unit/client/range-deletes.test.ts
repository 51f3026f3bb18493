/** A bound that is missing by mistake must never widen a range delete. */
import { describe, expect, test } from 'vitest';

import { connect, type Db, type DeleteRange, json } from '../../../src/client/index.ts';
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

  test('deletes up to an explicit end, and all keys with the empty prefix', async () => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url);
    for (const key of KEYS) store.put(prefix + key, '1');
    await call(db, { start: 'logs/', end: Uint8Array.of(0xff) });
    expect(await db.count({ prefix })).toBe(1);
    await call(db, { prefix: '' });
    expect(await db.count({ prefix })).toBe(0);
  });
});
