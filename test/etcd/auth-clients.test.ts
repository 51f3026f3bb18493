/**
 * Programs set up users and roles, and log in with a password, as they do with etcd.
 * @module-tag etcd
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { type LocalNode, startCluster } from '../support/cluster.ts';
import { EtcdConnection } from '../support/etcd/connection.ts';
import { AUTHENTICATE, RANGE } from '../support/etcd/methods.ts';
import { EtcdClient } from './support/client.ts';
import { etcdctl, RunningEtcdctl } from './support/etcdctl.ts';
import { keys } from './support/requests.ts';
import { SecuredNode } from './support/secured-node.ts';

const ROOT = '--user=root:first';
const APP = '--user=app:second';

/** The commands of docs/guide/etcd.md. */
async function enableAuth(nodes: readonly LocalNode[]): Promise<void> {
  for (const command of [
    'user add root:first',
    'user grant-role root root',
    'role add app',
    'role grant-permission app --prefix readwrite app/',
    'user add app:second',
    'user grant-role app app',
    'auth enable',
  ]) {
    await etcdctl(nodes, ...command.split(' '));
  }
}

test('etcdctl manages users and roles, and has the permissions of its user', async () => {
  await using cluster = await startCluster();
  const { nodes } = cluster;
  await enableAuth(nodes);
  await expect(etcdctl(nodes, 'get', 'app/a')).rejects.toThrow('user name is empty');
  await expect(etcdctl(nodes, '--user=app:wrong', 'get', 'app/a')).rejects.toThrow('authentication failed');
  await expect(etcdctl(nodes, APP, 'put', 'other', '1')).rejects.toThrow('permission denied');
  expect(await etcdctl(nodes, APP, 'put', 'app/a', '1')).toBe('OK\n');
  expect(await etcdctl(nodes, APP, 'lock', 'app/lock', 'echo', 'held')).toBe('held\n');
  using watch = new RunningEtcdctl(nodes, APP, 'watch', '--rev=1', 'app/a');
  await watch.waitForOutput('PUT\napp/a\n1\n');
  await etcdctl(nodes, APP, 'endpoint', 'health');
  await etcdctl(nodes, ROOT, 'endpoint', 'status');
  expect(await etcdctl(nodes, ROOT, 'user', 'list')).toBe('app\nroot\n');
  expect(await etcdctl(nodes, APP, 'role', 'get', 'app')).toContain('[app/, app0) (prefix app/)');
  await etcdctl(nodes, ROOT, 'auth', 'disable');
  expect(await etcdctl(nodes, 'put', 'other', '1')).toBe('OK\n');
});

test('the token of a login works on every node', async () => {
  await using cluster = await startCluster();
  await enableAuth(cluster.nodes);
  using first = new EtcdConnection(cluster.nodes[0]?.client ?? '');
  const { token } = await first.call(AUTHENTICATE, { name: 'app', password: 'second' });
  for (const { client } of cluster.nodes) {
    using other = new EtcdConnection(client);
    expect(await other.call(RANGE, keys('app/a'), { token })).toMatchObject({ count: 0 });
  }
});

test('etcd3 logs in again when its token has expired', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  await enableAuth(cluster.nodes);
  using root = new EtcdClient(cluster.nodes, { auth: { username: 'root', password: 'first' } });
  using app = new EtcdClient(cluster.nodes, { auth: { username: 'app', password: 'second' } });
  await app.put('app/a').value('1');
  await expect(app.get('other').string()).rejects.toThrow('permission denied');
  await root.user('app').setPassword('second');
  expect(await app.get('app/a').string()).toBe('1');
  await root.user('app').setPassword('third');
  await expect(app.get('app/a').string()).rejects.toThrow('authentication failed');
});

test('the common name of a certificate is a user, and a password counts before it', async () => {
  await using node = await SecuredNode.start('user client all\n');
  const run = async (command: string): Promise<string> =>
    await etcdctl([], ...node.etcdctlFlags, ...node.certificateFlags, ...command.split(' '));
  await run('user add admin:first');
  await run('user grant-role admin root');
  await run('--user=admin:first user revoke-role client client');
  await expect(run('put app/a 1')).rejects.toThrow('permission denied');
  await run('--user=admin:first role add writer-of-a');
  await run('--user=admin:first role grant-permission writer-of-a write app/a');
  await run('--user=admin:first user grant-role client writer-of-a');
  expect(await run('put app/a 1')).toBe('OK\n');
  await expect(run('get app/a')).rejects.toThrow('permission denied');
});
