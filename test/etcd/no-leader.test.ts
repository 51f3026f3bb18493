/**
 * What clients of etcd get from a node that has no leader, starts or stops.
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { type Cluster, type LocalNode, planCluster, startCluster } from '../support/cluster.ts';
import { EtcdConnection } from '../support/etcd/connection.ts';
import * as rpcs from '../support/etcd/methods.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { bytes } from './support/requests.ts';

const REQUIRE_LEADER = { hasleader: 'true' };
const NO_LEADER = { code: 14, message: 'etcdserver: no leader' };
const TRY_ELSEWHERE = { code: 14, message: 'there is no connection available' };
const KEY = { key: bytes('a') };
const LOCAL_READ = { ...KEY, serializable: true };

async function post({ client }: LocalNode, path: string, body: string, headers = {}): Promise<Response> {
  return await fetch(`http://${client}/v3/${path}`, { method: 'POST', body, headers });
}

async function killOthers({ nodes }: Cluster, left: LocalNode): Promise<void> {
  await Promise.all(nodes.filter((node) => node !== left).map(async (node) => await node.kill9()));
}

test('every call and stream that requires a leader fails without one, even an idle stream', async () => {
  await using cluster = await startCluster();
  const left = await cluster.leader();
  using connection = new EtcdConnection(left.client);
  const observation = connection.open(rpcs.OBSERVE, REQUIRE_LEADER);
  observation.send({ name: bytes('election') });
  const idle = [
    connection.open(rpcs.WATCH, REQUIRE_LEADER),
    connection.open(rpcs.KEEP_ALIVE, REQUIRE_LEADER),
    observation,
  ];
  const asJson = { 'grpc-metadata-hasleader': 'true' };
  const emptied = await post(left, 'watch', '{"create_request":{"key":"YQ=="}}{"cancel_request":{}}', asJson);
  await connection.call(rpcs.PUT, KEY, REQUIRE_LEADER);
  await killOthers(cluster, left);

  for (const { status } of idle) expect(await status).toEqual(NO_LEADER);
  expect(await emptied.text()).toContain(NO_LEADER.message);
  expect(await connection.open(rpcs.WATCH, REQUIRE_LEADER).status).toEqual(NO_LEADER);
  await expect(connection.call(rpcs.RANGE, LOCAL_READ, REQUIRE_LEADER)).rejects.toMatchObject(NO_LEADER);
  await expect(connection.call(rpcs.PUT, KEY, REQUIRE_LEADER)).rejects.toMatchObject(NO_LEADER);
  await expect(connection.call(rpcs.STATUS, {}, REQUIRE_LEADER)).rejects.toMatchObject(NO_LEADER);
  await expect(connection.call(rpcs.MEMBER_LIST, {}, REQUIRE_LEADER)).rejects.toMatchObject(NO_LEADER);
  const read = await post(left, 'kv/range', '{"key":"YQ==","serializable":true}', asJson);
  expect(await read.json()).toMatchObject(NO_LEADER);
  expect((await connection.call(rpcs.RANGE, LOCAL_READ)).count).toBe(1);
});

test('only a call that has certainly changed nothing gets the error that clients retry', async () => {
  await using cluster = await startCluster();
  const leader = await cluster.leader();
  using connection = new EtcdConnection(leader.client);
  await connection.call(rpcs.PUT, KEY);
  for (const follower of await cluster.followers()) follower.pause();

  const unknown = { code: 14, message: expect.stringContaining('request timed out') };
  await expect(connection.call(rpcs.PUT, KEY)).rejects.toMatchObject(unknown);
  await expect(connection.call(rpcs.PUT, KEY)).rejects.toMatchObject(TRY_ELSEWHERE);
  await expect(connection.call(rpcs.DELETE, KEY)).rejects.toMatchObject(TRY_ELSEWHERE);
  const onlyReads = { success: [{ request_range: KEY }] };
  await expect(connection.call(rpcs.TXN, onlyReads)).rejects.toMatchObject(TRY_ELSEWHERE);
  await expect(connection.call(rpcs.GRANT, { TTL: 5 })).rejects.toMatchObject(TRY_ELSEWHERE);
  await expect(connection.call(rpcs.RANGE, KEY)).rejects.toMatchObject(NO_LEADER);
  expect(await (await post(leader, 'kv/put', '{"key":"YQ=="}')).json()).toMatchObject(NO_LEADER);
});

test('a call that has joined the queue of a lock does not get that error when its node is removed', async () => {
  await using cluster = await startCluster();
  using connection = new EtcdConnection((await cluster.leader()).client);
  const name = bytes('job');
  await connection.call(rpcs.LOCK, { name });
  const waiting = connection.call(rpcs.LOCK, { name }).catch((error: unknown) => error);
  await waitFor('the second key of the lock', async () => {
    const { count } = await connection.call(rpcs.RANGE, { key: name, range_end: bytes('k') });
    return count === 2 ? true : undefined;
  });
  const { header } = await connection.call(rpcs.STATUS, {});
  await connection.call(rpcs.MEMBER_REMOVE, { ID: header?.member_id });
  expect(await waiting).toMatchObject({ code: 14, message: expect.stringContaining('request timed out') });
});

test('a call that waits for a lock gets a status when its node stops', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const node = await cluster.leader();
  using connection = new EtcdConnection(node.client);
  const name = bytes('job');
  await connection.call(rpcs.LOCK, { name });
  const waiting = connection.call(rpcs.LOCK, { name }).catch((error: unknown) => error);
  await waitFor('the second key of the lock', async () => {
    const { count } = await connection.call(rpcs.RANGE, { key: name, range_end: bytes('k') });
    return count === 2 ? true : undefined;
  });
  await node.stop();
  expect(await waiting).toMatchObject({ code: 14, message: expect.stringContaining('request timed out') });
});

test('a call that waits for a lock keeps its place without a quorum, unless it requires a leader', async () => {
  await using cluster = await startCluster();
  const leader = await cluster.leader();
  const followers = await cluster.followers();
  using connection = new EtcdConnection(leader.client);
  const name = bytes('job');
  const { key } = await connection.call(rpcs.LOCK, { name });
  const outcomes: Promise<unknown>[] = [];
  for (const metadata of [{}, REQUIRE_LEADER]) {
    outcomes.push(connection.call(rpcs.LOCK, { name }, metadata).catch((error: unknown) => error));
    await waitFor('the watch of the waiting call', async () => {
      const metrics = await (await fetch(`http://${leader.client}/metrics`)).text();
      return metrics.includes(`mvcc_watcher_total ${outcomes.length}\n`) ? true : undefined;
    });
  }
  for (const follower of followers) follower.pause();
  expect(await outcomes[1]).toMatchObject(NO_LEADER);
  for (const follower of followers) follower.resume();
  await (await cluster.connect()).delete(key);
  expect(await outcomes[0]).toHaveProperty('key');
});

test('a renewal waits for the next leader, whether it was sent before or after the loss of the last', async () => {
  await using cluster = await startCluster();
  using connection = new EtcdConnection((await cluster.leader()).client);
  const { ID } = await connection.call(rpcs.GRANT, { TTL: 60 });
  const renew = async (): Promise<unknown> => {
    const stream = connection.open(rpcs.KEEP_ALIVE);
    stream.send({ ID });
    const first = stream.responses[Symbol.asyncIterator]().next();
    return await first.then(({ value }): unknown => value, String);
  };
  const followers = await cluster.followers();
  for (const follower of followers) follower.pause();
  const before = renew();
  await expect(connection.call(rpcs.RANGE, KEY)).rejects.toMatchObject(NO_LEADER);
  const after = renew();
  await expect(connection.call(rpcs.RANGE, KEY)).rejects.toMatchObject(NO_LEADER);
  for (const follower of followers) follower.resume();
  expect([await before, await after]).toMatchObject([{ TTL: 60 }, { TTL: 60 }]);
});

test('the first call to a starting node succeeds, and without a quorum it reads the local state', async () => {
  await using cluster = await startCluster();
  const [node = expect.unreachable('two followers')] = await cluster.followers();
  await (await cluster.connect()).put('a', '');
  const restart = async (): Promise<EtcdConnection> => {
    await node.stop();
    // Without a majority the node never gets ready.
    node.start().catch(() => {});
    await waitFor('the port', async () => await fetch(`http://${node.client}/livez`).catch(() => undefined));
    return new EtcdConnection(node.client);
  };
  using first = await restart();
  expect((await first.call(rpcs.RANGE, LOCAL_READ)).count).toBe(1);
  await killOthers(cluster, node);
  using second = await restart();
  expect((await second.call(rpcs.RANGE, LOCAL_READ)).count).toBe(1);
  expect((await second.call(rpcs.STATUS, {})).leader).toBe(0n);
});

test('a node without its state rejects a watch with an error after which the Go client tries again', async () => {
  await using cluster = await planCluster();
  const node = cluster.node('n1');
  node.launch();
  await waitFor('the port', () => node.status());
  // The gateway answers from the start. gRPC gets the same errors during a long replay of the log without a
  // leader.
  const watch = async (headers = {}): Promise<string> =>
    await (await post(node, 'watch', '{"create_request":{"key":"YQ=="}}', headers)).text();
  expect(await watch()).toContain('etcdserver: server stopped');
  expect(await watch({ 'grpc-metadata-hasleader': 'true' })).toContain(NO_LEADER.message);
});

test('a stopping node takes no new connection, and still serves the streams that it has', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const node = await cluster.leader();
  using old = new EtcdConnection(node.client);
  const stream = old.open(rpcs.WATCH);
  const responses = stream.responses[Symbol.asyncIterator]();
  stream.send({ create_request: KEY });
  await responses.next();
  const stopped = node.stop();
  await waitFor('the goodbye', () => (old.isOpen ? undefined : true));
  using late = new EtcdConnection(node.client);
  await expect(late.call(rpcs.STATUS, {})).rejects.toThrow();
  const put = await post(node, 'kv/put', '{"key":"YQ=="}');
  expect([put.status, put.headers.get('connection')]).toEqual([200, 'close']);
  expect((await responses.next()).value).toMatchObject({ events: [{ type: 'PUT' }] });
  stream.cancel();
  await stopped;
});
