/**
 * Patroni logs in with a password, without a certificate, and has only the keys of its scope.
 * @module-tag postgres
 * @module-tag etcd
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { Programs } from '../../examples/postgres-failover/programs.ts';
import { Server } from '../../examples/postgres-failover/server.ts';
import { etcdctl } from '../etcd/support/etcdctl.ts';
import { startCluster } from '../support/cluster.ts';
import { freeAddresses } from '../support/harness/free-ports.ts';
import { waitFor } from '../support/harness/wait-for.ts';

const LEADER_KEY = { key: btoa('/service/demo/leader') };

test('Patroni becomes the leader with a password, and logs in again when its token has expired', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  for (const command of [
    'user add root:first',
    'user grant-role root root',
    'role add patroni',
    'role grant-permission patroni --prefix readwrite /service/demo/',
    'user add patroni:second',
    'user grant-role patroni patroni',
    'auth enable',
  ]) {
    await etcdctl(cluster.nodes, ...command.split(' '));
  }
  const programs = await Programs.prepare();
  const [address = '', api = ''] = (await freeAddresses(2)).map(String);
  const stores = cluster.nodes.map(({ client }) => client);
  const storeLogin = { user: 'patroni', password: 'second' };
  const server = new Server({ name: 'pg1', address, api, stores, password: 'unused', storeLogin }, programs);
  const asRoot = async (method: string, request: object): Promise<unknown> => {
    const headers = { authorization: `Basic ${btoa('root:first')}` };
    const options = { method: 'POST', headers, body: JSON.stringify(request) };
    const response = await fetch(`http://${stores[0]}/v3/${method}`, options);
    expect(response.status).toBe(200);
    return await response.json();
  };
  const isLeader = async (): Promise<true> => {
    expect(await asRoot('kv/range', LEADER_KEY), programs.printed).toMatchObject({
      kvs: [{ value: btoa('pg1') }],
    });
    return true;
  };
  try {
    server.start();
    await waitFor('the key of the leader', isLeader, 50_000);
    // The same password gets a new salt, which ends the tokens.
    await asRoot('auth/user/changepw', { name: 'patroni', password: 'second' });
    expect(await asRoot('kv/deleterange', LEADER_KEY)).toMatchObject({ deleted: '1' });
    await waitFor('the key of the leader', isLeader, 50_000);
  } finally {
    server.end();
    await programs.close();
  }
});
