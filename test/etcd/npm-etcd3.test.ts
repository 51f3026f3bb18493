/** @module-tag long */
import type { Lease } from 'etcd3';
import { expect, test } from 'vitest';

import { startCluster } from '../support/cluster.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { EtcdClient } from './support/client.ts';

test('etcd3 gets every change once while leaders are killed', async () => {
  await using cluster = await startCluster();
  using client = new EtcdClient(cluster.nodes);
  const watcher = await client.watch().prefix('count/').create();
  const seen: string[] = [];
  watcher.on('put', ({ key, value }) => seen.push(`${key.toString()}=${value.toString()}`));

  const written: string[] = [];
  const over = new AbortController();
  const writing = (async () => {
    for (let number = 1; !over.signal.aborted; number += 1) {
      // A repeated write that took effect the first time would be a change of its own.
      const isNew = client.if(`count/${number}`, 'Create', '==', 0);
      const writes = async (): Promise<unknown> =>
        await isNew.then(client.put(`count/${number}`).value(number)).commit();
      await waitFor(`write ${number}`, async () => (await writes()) && true);
      written.push(`count/${number}=${number}`);
    }
  })();
  const writesMore = async (): Promise<void> => {
    const { length } = written;
    await waitFor('more writes', () => (written.length > length + 20 ? true : undefined));
  };
  for (let round = 0; round < 2; round += 1) {
    await writesMore();
    const leader = await cluster.leader();
    await leader.kill9();
    await writesMore();
    await leader.start();
  }
  await writesMore();
  over.abort();
  await writing;
  await waitFor('all changes', () => (seen.length >= written.length ? true : undefined));
  expect(seen).toEqual(written);
});

test('etcd3 has transactions, leases, locks and elections', async () => {
  await using cluster = await startCluster();
  using client = new EtcdClient(cluster.nodes);
  using other = new EtcdClient(cluster.nodes);

  await client.put('a').value('1');
  const move = async (): Promise<boolean> => {
    const changes = [client.put('b').value('1'), client.delete().key('a')] as const;
    return (
      await client
        .if('a', 'Value', '==', '1')
        .then(...changes)
        .commit()
    ).succeeded;
  };
  expect([await move(), await move()]).toEqual([true, false]);
  const all = Object.entries(await client.getAll().strings());
  expect(all).toEqual([['b', '1']]);
  await client.stm().transact(async (tx) => {
    await tx.put('c').value(`${await tx.get('b').string()}2`);
  });
  expect(await client.get('c').string()).toBe('12');

  const lease = client.lease(2);
  await lease.put('leased').value('1');
  await renewed(lease);
  await renewed(lease);
  expect(await client.get('leased').string()).toBe('1');
  await lease.revoke();
  expect(await client.get('leased')).toBeNull();

  const lock = await client.lock('lock').acquire();
  await expect(other.lock('lock').acquire()).rejects.toThrow('Failed to acquire a lock on lock');
  await lock.release();
  await (await other.lock('lock').acquire()).release();

  const one = client.election('election').campaign('one');
  await one.wait();
  const two = other.election('election').campaign('two');
  // `wait` misses an election that has happened already, and `two` can be elected before `resign` returns.
  const twoElected = two.wait();
  const observer = await other.election('election').observe();
  await waitFor('the first leader', () => (observer.leader() === 'one' ? true : undefined));
  await one.resign();
  await twoElected;
  await waitFor('the second leader', () => (observer.leader() === 'two' ? true : undefined));
  await observer.cancel();
  await two.resign();
});

async function renewed(lease: Lease): Promise<void> {
  await new Promise((resolve) => {
    lease.once('keepaliveSucceeded', resolve);
  });
}
