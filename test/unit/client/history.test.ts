import { expect, test } from 'vitest';

import { connect, json, type KeyHistory } from '../../../src/client/index.ts';
import { StoreNode } from './store-node.ts';

function lines({ versions }: KeyHistory): readonly string[] {
  return versions.map(({ revision, type, entry }) => `${revision} ${entry?.text() ?? type}`);
}

test('history lists the puts and deletions of a key that compaction has left, newest first', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  store.put('a', 'one');
  store.put('old', 'kept');
  store.put('a', 'two');
  await db.delete('a');
  store.put('a', 'three');
  await db.delete({ prefix: 'a' });
  const all = await db.history('a');
  expect(lines(all)).toEqual(['7 delete', '6 three', '5 delete', '4 two', '2 one']);
  expect(all).toMatchObject({ more: false, compactRevision: 0 });
  const some = await db.history('a', { limit: 3, maxRevision: 6 });
  expect([lines(some), some.more]).toEqual([['6 three', '5 delete', '4 two'], true]);
  expect(await db.history('none')).toEqual({ versions: [], more: false, compactRevision: 0 });

  await db.compact(3);
  expect(lines(await db.history('a'))).toEqual(lines(all));
  await db.compact(5);
  const rest = await db.history('a');
  expect([lines(rest), rest.compactRevision]).toEqual([['7 delete', '6 three', '5 delete'], 5]);
  await db.compact(8);
  expect([lines(await db.history('a')), lines(await db.history('old'))]).toEqual([[], ['3 kept']]);
});

test('history uses the namespace and the codec, and survives a compaction between its requests', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  for (const value of ['1', '2', '3']) store.put('app/a', value);
  store.scheduleReadResponse = (respond) => {
    if (store.queries.length === 1) store.apply({ type: 'compact', revision: 4 });
    respond();
  };
  expect(await db.namespace('app/').withCodec(json()).history('a')).toMatchObject({
    versions: [{ revision: 4, entry: { key: 'a', value: 3 } }],
    compactRevision: 4,
  });
});
