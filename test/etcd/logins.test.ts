/** Login tokens, and calls without a valid one. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import { startCluster } from '../support/cluster.ts';
import { EtcdConnection } from '../support/etcd/connection.ts';
import { AUTHENTICATE, RANGE, STATUS, WATCH } from '../support/etcd/methods.ts';
import { Cluster } from '../support/harness/cluster.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { EtcdClient } from './support/client.ts';
import { keys } from './support/requests.ts';

const INVALID = 'etcdserver: invalid auth token';
const ROOT = { name: 'root', password: 'first' };

async function enableAuth({ nodes }: Cluster): Promise<void> {
  using client = new EtcdClient(nodes.slice(0, 1));
  await (await client.user(ROOT.name).create(ROOT.password)).addRole('root');
  await client.user('app').create('second');
  await client.auth.authEnable();
}

function connect({ nodes }: Cluster, at = 0): EtcdConnection {
  return new EtcdConnection(nodes[at]?.client ?? '');
}

/** Resolves when the node has answered the request for a watch. */
async function watch(
  connection: EtcdConnection,
  metadata: Record<string, string> = {},
): Promise<{ readonly first: unknown; readonly status: Promise<unknown> }> {
  const stream = connection.open(WATCH, metadata);
  stream.send({ create_request: keys('a') });
  stream.end();
  return { first: (await stream.responses[Symbol.asyncIterator]().next()).value, status: stream.status };
}

describe('after auth enable', () => {
  let cluster: Cluster;
  let connection: EtcdConnection;
  let earlier: Awaited<ReturnType<typeof watch>>;
  beforeAll(async () => {
    cluster = await Cluster.start({ nodes: 1 });
    connection = connect(cluster);
    earlier = await watch(connection);
    await enableAuth(cluster);
  });
  afterAll(async () => {
    connection[Symbol.dispose]();
    await cluster.dispose();
  });

  test('the stream of a watch that was opened without a login fails', async () => {
    expect(await earlier.status).toEqual({ code: 16, message: INVALID });
  });

  test.each([
    [{ token: 'old' }, 'Unauthenticated', INVALID],
    [{}, 'InvalidArgument', 'etcdserver: user name is empty'],
  ])(
    'a watch with %o is created and cancelled, and then its stream fails',
    async (metadata, code, message) => {
      const { first, status } = await watch(connection, metadata);
      expect(first).toMatchObject({
        watch_id: -1n,
        created: true,
        canceled: true,
        cancel_reason: `rpc error: code = ${code} desc = ${message}`,
      });
      expect(await status).toMatchObject({ message });
    },
  );

  test('repeated metadata means its first value', async () => {
    const { token } = await connection.call(AUTHENTICATE, ROOT);
    expect(await connection.call(RANGE, keys('a'), { token: [token, 'other'] })).toMatchObject({ count: 0 });
    await expect(connection.call(RANGE, keys('a'), { token: ['other', token] })).rejects.toThrow(INVALID);
  });

  test('Status needs a login, but no permission', async () => {
    const { token } = await connection.call(AUTHENTICATE, { name: 'app', password: 'second' });
    expect(await connection.call(STATUS, {}, { token })).toMatchObject({ errors: [] });
    await expect(connection.call(STATUS, {})).rejects.toThrow('user name is empty');
  });
});

test('a token that only a stream uses works on every node after all have crashed, until it is revoked', {
  tags: ['long'],
  timeout: 120_000,
}, async () => {
  await using cluster = await startCluster({ args: ['--login-ttl-ms', '15000'] });
  await enableAuth(cluster);
  using first = connect(cluster);
  const { token } = await first.call(AUTHENTICATE, ROOT);
  await watch(first, { token });
  const { token: unused } = await first.call(AUTHENTICATE, ROOT);
  using root = new EtcdClient(cluster.nodes.slice(0, 1), {
    auth: { username: ROOT.name, password: ROOT.password },
  });
  await root.lease(18, { autoKeepAlive: false }).put('timer').value('');
  await expect
    .poll(async () => await root.get('timer').string(), { timeout: 60_000, interval: 250 })
    .toBeNull();

  await Promise.all(cluster.nodes.map(async (node) => await node.kill9()));
  await Promise.all(cluster.nodes.map(async (node) => await node.start()));
  for (const at of [2, 1, 0]) {
    using other = connect(cluster, at);
    expect(await other.call(RANGE, keys('a'), { token })).toMatchObject({ count: 0 });
    const rejection = await waitFor('a node that has caught up', async () => {
      const result = await other.call(RANGE, keys('a'), { token: unused }).then(() => 'accepted', String);
      return result.includes('has not caught up') ? undefined : result;
    });
    expect(rejection).toContain(INVALID);
  }

  using last = connect(cluster, 2);
  const { status } = await watch(last, { token });
  await root.user(ROOT.name).setPassword('new');
  expect(await status).toMatchObject({ message: INVALID });
  await expect(last.call(RANGE, keys('a'), { token })).rejects.toThrow(INVALID);
});
