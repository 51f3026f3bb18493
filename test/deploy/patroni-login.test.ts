/**
 * Patroni logs in with a password, without a certificate, and has only the keys of its scope.
 * @module-tag postgres
 * @module-tag etcd
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { Programs } from '../../examples/postgres-failover/programs.mjs';
import { Server } from '../../examples/postgres-failover/server.mjs';
import { freeAddresses } from '../../scripts/support/free-ports.mjs';
import { waitFor } from '../../scripts/support/wait-for.mjs';
import { etcdctl } from '../etcd/support/etcdctl.ts';
import { startCluster } from '../support/cluster.ts';

const ROOT = '--user=root:first';
const LEADER_KEY = '/service/demo/leader';

test('Patroni becomes the leader with a password, and logs in again when its token has ended', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const run = async (command: string): Promise<string> => await etcdctl(cluster.nodes, ...command.split(' '));
  for (const command of [
    'user add root:first',
    'user grant-role root root',
    'role add patroni',
    'role grant-permission patroni --prefix readwrite /service/demo/',
    'user add patroni:second',
    'user grant-role patroni patroni',
    'auth enable',
  ])
    await run(command);
  const programs = await Programs.prepare();
  const [address = '', api = ''] = (await freeAddresses(2)).map(String);
  const stores = cluster.nodes.map(({ client }) => client);
  const storeLogin = { user: 'patroni', password: 'second' };
  const server = new Server({ name: 'pg1', address, api, stores, password: 'unused', storeLogin }, programs);
  const untilLeader = async (): Promise<void> => {
    const isLeader = async (): Promise<true> => {
      expect(await run(`${ROOT} get ${LEADER_KEY}`), programs.printed).toBe(`${LEADER_KEY}\npg1\n`);
      return true;
    };
    await waitFor('the key of the leader', isLeader, { timeoutMs: 60_000, everyMs: 1_000 });
  };
  try {
    server.start();
    await untilLeader();
    // The same password gets a new salt, which ends the tokens.
    const changed = await fetch(`http://${stores[0]}/v3/auth/user/changepw`, {
      method: 'POST',
      headers: { authorization: `Basic ${btoa('root:first')}` },
      body: JSON.stringify({ name: 'patroni', password: 'second' }),
    });
    expect(changed.status).toBe(200);
    expect(await run(`${ROOT} del ${LEADER_KEY}`)).toBe('1\n');
    await untilLeader();
  } finally {
    server.end();
    await programs.close();
  }
});
