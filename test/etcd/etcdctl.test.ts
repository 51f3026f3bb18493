/** @module-tag etcd */
import { expect, test } from 'vitest';

import { startCluster } from '../support/cluster.ts';
import { etcdctl } from './support/etcdctl.ts';

test('etcdctl and the SDK read what the other has written', async () => {
  await using cluster = await startCluster();
  const db = await cluster.connect();
  expect(await etcdctl(cluster.nodes, 'put', 'a', '1')).toBe('OK\n');
  expect((await db.get('a'))?.text()).toBe('1');
  await db.put('b', '2');
  const all = await etcdctl(cluster.nodes, 'get', '', '--from-key');
  expect(all).toBe('a\n1\nb\n2\n');
});
