/** Input that a call must reject before it sends anything, instead of reading it as something else. */
import { expect, test } from 'vitest';

import { connect, type Db, json } from '../../../src/client/index.ts';
import { StoreNode } from './store-node.ts';

const PUT = { put: 'a', value: '1' };

function txn(db: Pick<Db, 'txn'>, given: unknown): unknown {
  return Reflect.apply(db.txn, db, [given]);
}

/** Returns a transaction with `depth` levels, each of which has `width` references to the next. */
function nested(depth: number, width = 1): object {
  let inner: object = { do: [] };
  for (let level = 1; level < depth; level += 1) {
    const step = { txn: inner };
    inner = { do: Array.from({ length: width }, () => step) };
  }
  return inner;
}

test('a transaction that is too deep, circular or exponentially large fails with TOO_MANY_OPERATIONS', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const circular = { do: [] as object[] };
  circular.do.push({ txn: circular });
  for (const given of [nested(100_000), circular, nested(100, 2), { do: Array(2 ** 32 - 1) }]) {
    await expect(txn(db, given)).rejects.toMatchObject({
      code: 'TOO_MANY_OPERATIONS',
      outcome: 'not-applied',
    });
  }
  await expect(txn(db, nested(129))).resolves.toMatchObject({ succeeded: true });
});

test('null is not read as the default, and a hole in a list is not skipped', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  for (const [name, given] of Object.entries({
    by: { do: [{ increment: 'a', by: null }] },
    when: { when: null, do: [PUT] },
    operator: { when: [{ key: 'a', version: 0, operator: null }], do: [PUT] },
    delayMs: { do: [{ push: db.queue('q'), value: '', delayMs: null }] },
  })) {
    await expect(txn(db, given)).rejects.toThrow(`"${name}" must have a value or be omitted, not null`);
  }
  await expect(Reflect.apply(connect, undefined, [store.node.url, { clusterId: null }])).rejects.toThrow(
    'not null',
  );
  await expect(txn(db, { when: Array(1), do: [PUT] })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  expect(await db.count({ prefix: '', includeInternal: true })).toBe(0);
  await db.withCodec(json()).txn({ do: [{ put: 'a', value: null }] });
  expect((await db.get('a'))?.text()).toBe('null');
});
