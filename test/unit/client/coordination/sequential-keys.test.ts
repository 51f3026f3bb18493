import { expect, test } from 'vitest';

import { connect } from '../../../../src/client/index.ts';
import { StoreNode } from '../store-node.ts';

test('sequential keys are sorted in the order in which they were created, each with its revision', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const first = await db.put('log/', 'a', { sequential: true });
  const { revision } = await db.txn({ do: [{ put: 'log/', value: 'b', sequential: true }] });
  const entries: unknown[] = [];
  for await (const { key, createRevision, ...entry } of db.scan({ prefix: 'log/' })) {
    entries.push([key, createRevision, Buffer.from(entry.valueBytes).toString()]);
  }
  expect(entries).toEqual([
    [`log/${String(first.revision).padStart(16, '0')}`, first.revision, 'a'],
    [`log/${String(revision).padStart(16, '0')}`, revision, 'b'],
  ]);
});

test('a sequential key accepts no conditions, because its key is not known in advance', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const put = db.put('log/', 'a', { sequential: true, ifAbsent: true });
  await expect(put).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
});
