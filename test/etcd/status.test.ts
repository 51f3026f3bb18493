import { expect, test } from 'vitest';

import { startCluster } from '../support/cluster.ts';
import { EtcdConnection } from '../support/etcd/connection.ts';
import { DELETE, PUT, STATUS, TXN, WATCH } from '../support/etcd/methods.ts';
import { keys, ops, put } from './support/requests.ts';

test('the status has the fields of etcd 3.6, and the metrics have the member ID and count puts and watches', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const { client } = await cluster.leader();
  using connection = new EtcdConnection(client);
  await connection.call(PUT, put('a', '1'));
  await connection.call(TXN, { success: ops.puts(2, 'b'), failure: ops.puts(5, 'c') });
  await connection.call(DELETE, keys('a'));
  const watch = connection.open(WATCH);
  watch.send({ create_request: keys('a') });
  await watch.responses[Symbol.asyncIterator]().next();

  const metrics = await (await fetch(`http://${client}/metrics`)).text();
  expect
    .soft(metrics.match(/^etcd_\w*mvcc_(?:put|watcher)_total .*/gmu))
    .toEqual(['etcd_mvcc_put_total 3', 'etcd_debugging_mvcc_watcher_total 1']);
  const status = await connection.call(STATUS, {});
  expect(metrics).toContain(`\netcd_server_id{server_id="${status.header?.member_id.toString(16)}"} 1\n`);
  expect(status).toMatchObject({
    version: '3.6.14',
    storageVersion: '3.6.0',
    downgradeInfo: { enabled: false },
  });
  expect(status.dbSizeQuota).toBeGreaterThan(status.dbSize);
});

test('no number in the status of a new cluster is 0, because etcdctl divides by the size', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  using connection = new EtcdConnection((await cluster.leader()).client);
  const { header, ...status } = await connection.call(STATUS, {});
  expect(Object.entries({ ...header, ...status }).filter(([, value]) => value === 0 || value === 0n)).toEqual(
    [],
  );
});
