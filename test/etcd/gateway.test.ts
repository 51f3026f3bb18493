import { Agent, request } from 'node:http';
import { expect, test } from 'vitest';

import { type LocalNode, startCluster } from '../support/cluster.ts';

const KEY = Buffer.from('k').toString('base64');
const VALUE = Buffer.from('v').toString('base64');

test('keys, leases and transactions are used in JSON over HTTP', async () => {
  await using cluster = await startCluster();
  const node = await cluster.leader();
  // It needs all its digits, and some clients send it as a number.
  const lease = '7777777777777777777';
  expect(await post(node, '/v3/lease/grant', `{"TTL": 60, "ID": ${lease}}`)).toMatchObject({
    status: 200,
    response: { ID: lease, TTL: '60' },
  });
  const created = {
    compare: [{ key: KEY, target: 'CREATE', result: 'EQUAL', create_revision: 0 }],
    success: [{ request_put: { key: KEY, value: VALUE, lease } }],
    failure: [{ request_range: { key: KEY } }],
  };
  expect((await post(node, '/v3/kv/txn', created)).response).toMatchObject({ succeeded: true });
  const second = await post(node, '/v3beta/kv/txn', created);
  // Values of zero are left out, and clients rely on it.
  expect(second.response).not.toHaveProperty('succeeded');
  expect(second.response).toMatchObject({
    responses: [{ response_range: { kvs: [{ key: KEY, value: VALUE, version: '1', lease }], count: '1' } }],
  });
  const db = await cluster.connect();
  expect((await db.get('k'))?.text()).toBe('v');
});

test('errors have the texts and codes of etcd', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const node = await cluster.leader();
  const noKey = 'etcdserver: key is not provided';
  expect(await post(node, '/v3/kv/range', '')).toEqual({
    status: 400,
    response: { error: noKey, message: noKey, code: 3 },
  });
  expect(await post(node, '/v3/lease/revoke', { ID: '5' })).toMatchObject({
    status: 404,
    response: { code: 5 },
  });
  expect(await post(node, '/v3/kv/range', '{"key":"Zg')).toMatchObject({
    status: 400,
    response: { code: 3 },
  });
  expect(await post(node, '/v3/kv/nothing', {})).toMatchObject({ status: 404 });
});

test('a stream responds to each message before the next one is sent', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const node = await cluster.leader();
  const { response } = await post(node, '/v3/lease/grant', { TTL: 60 });
  const stream = request(`http://${node.client}/v3/lease/keepalive`, { method: 'POST', agent: new Agent() });
  stream.write(JSON.stringify({ ID: idIn(response) }));
  const lines = await new Promise<AsyncIterator<unknown>>((resolve, reject) => {
    stream.once('error', reject);
    stream.once('response', (incoming) => resolve(incoming[Symbol.asyncIterator]()));
  });
  expect(parsed(await lines.next())).toMatchObject({ result: { ID: idIn(response), TTL: '60' } });
  stream.write('{"ID": "5"}');
  expect(parsed(await lines.next())).toMatchObject({ result: { ID: '5' } });
  stream.end();
  expect(await lines.next()).toMatchObject({ done: true });
});

test('clients find out the version, the health and the addresses of all members', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster();
  const node = await cluster.leader();
  const version = await fetch(`http://${node.client}/version`);
  expect(await version.json()).toMatchObject({ etcdcluster: expect.stringMatching(/^3\.\d+\.\d+$/u) });
  const health = await fetch(`http://${node.client}/health`);
  expect(await health.json()).toMatchObject({ health: 'true' });
  const { response } = await post(node, '/v3/cluster/member/list', {});
  // As in etcd, the members are in the order of their ids, which differ from cluster to cluster.
  const members: readonly { readonly name: string }[] = Object(response).members;
  expect(members.toSorted((a, b) => a.name.localeCompare(b.name))).toMatchObject(
    cluster.nodes.map(({ id, client }) => ({ name: id, clientURLs: [`http://${client}`] })),
  );
});

/** Texts are sent as they are. */
async function post(
  node: LocalNode,
  path: string,
  message: unknown,
): Promise<{ readonly status: number; readonly response: unknown }> {
  const body = typeof message === 'string' ? message : JSON.stringify(message);
  const response = await fetch(`http://${node.client}${path}`, { method: 'POST', body });
  const text = await response.text();
  return { status: response.status, response: text.startsWith('{') ? JSON.parse(text) : text };
}

function idIn(response: unknown): string {
  return String(Object(response).ID);
}

function parsed({ value }: IteratorResult<unknown>): unknown {
  return JSON.parse(String(value));
}
