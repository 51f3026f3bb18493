/**
 * Clients of etcd use a real node with TLS, access tokens, access rules and an audit trail. The tests share
 * the node, so each has its own principals for rejections, and reads the trail up to its own last record.
 */
import { once } from 'node:events';
import { constants } from 'node:http2';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';

import { type Fields, SecuredNode, tokenOf } from './support/secured-node.ts';

/** The harness has the certificate `client`. */
const RULES = `
user client    all
user ops      all
user app      readwrite app/*
user reader   read app/*
user watcher  read app/watched
user writer   readwrite *
user former   readwrite app/*
`;

const DENIED = 'etcdserver: permission denied';
const REVOKED = 'etcdserver: invalid auth token';

const base64 = (text: string): string => Buffer.from(text).toString('base64');

let node: SecuredNode;

beforeAll(async () => {
  node = await SecuredNode.start(RULES);
});

beforeEach(({ onTestFailed }) => onTestFailed(() => void process.stderr.write(`\n${node.tail()}\n`)));

afterAll(async () => await node[Symbol.asyncDispose]());

/** `operation` is its name in the audit trail. */
type Row = readonly [method: string, request: Fields, operation: string];

/** Each table has at most ten rows, because further rejections of a principal are only counted. */
const ON_OTHER_KEYS: readonly Row[] = [
  ['KV/Range', { 1: 'app/', 2: 'other0', 9: 1 }, 'scan'],
  ['KV/Put', { 1: 'other/a', 2: 'x' }, 'put'],
  ['KV/DeleteRange', { 1: 'app/', 2: '\0' }, 'delete'],
  ['KV/Txn', { 1: { 3: 'other/a' }, 2: { 2: { 1: 'app/a' } } }, 'txn'],
  ['KV/Txn', { 3: { 4: { 2: { 1: { 1: 'other/a' } } } } }, 'txn'],
  ['v3lockpb.Lock/Lock', { 1: 'other' }, 'txn'],
  ['v3lockpb.Lock/Unlock', { 1: 'other/a' }, 'delete'],
  ['v3electionpb.Election/Observe', { 1: 'other' }, 'scan'],
  ['Maintenance/HashKV', {}, 'historical'],
  ['Lease/LeaseLeases', {}, 'leaseList'],
];

/** The members and the revision do not exist. The missing permission is reported first. */
const ON_THE_CLUSTER: readonly Row[] = [
  ['KV/Compact', { 1: 99 }, 'compact'],
  ['Cluster/MemberAdd', { 1: 'https://n1@10.0.0.1:7401' }, 'members'],
  ['Cluster/MemberRemove', { 1: 9 }, 'members'],
  ['Cluster/MemberUpdate', { 1: 9 }, 'members'],
  ['Cluster/MemberPromote', { 1: 9 }, 'members'],
  ['Maintenance/MoveLeader', { 1: 9 }, 'transfer'],
  ['Maintenance/Snapshot', {}, 'snapshot'],
  ['Maintenance/Alarm', { 1: 2 }, 'Maintenance/Alarm'],
  ['Maintenance/Defragment', {}, 'Maintenance/Defragment'],
];

test('a principal uses only its own keys and leases, and the audit log has each write and rejection', async () => {
  expect(await node.call('ops', 'Lease/LeaseGrant', { 1: 120, 2: 7 })).toBe('OK');
  expect(await node.call('ops', 'KV/Put', { 1: 'other/a', 2: 'a secret', 3: 7 })).toBe('OK');
  expect(await node.call('app', 'KV/Put', { 1: 'app/a', 2: 'a secret' })).toBe('OK');
  for (const [method, request] of ON_OTHER_KEYS) {
    expect(await node.call('app', method, request), method).toBe(DENIED);
  }

  const inspected = await node.http('reader', '/v3/lease/timetolive', { ID: 7, keys: true });
  expect(inspected).toMatchObject({ status: 403 });
  expect(await node.call('reader', 'Lease/LeaseRevoke', { 1: 7 })).toBe(DENIED);
  const watch = node.open('reader', 'Watch/Watch').send({ 1: { 1: 'other/a', 3: 1 } });
  await watch.receives(DENIED);
  expect(await node.http('reader', '/v3/kv/range', { key: base64('app/a') })).toMatchObject({ status: 200 });
  expect(await node.http('reader', '/v3/kv/put', { key: base64('app/a') })).toMatchObject({ status: 403 });
  expect(await node.call('stranger', 'Lease/LeaseGrant', { 1: 120 })).toBe(DENIED);

  const trail = await node.trailUntil('user:stranger');
  const rejected = { audit: 'rejected', address: '127.0.0.1', outcome: 'not-applied' };
  expect(trail).toMatchObject([
    { audit: 'write', principal: 'user:ops', keys: ['other/a'] },
    { audit: 'write', principal: 'user:app', address: '127.0.0.1', keys: ['app/a'], outcome: 'applied' },
    ...ON_OTHER_KEYS.map(([, , operation]) => ({ ...rejected, principal: 'user:app', operation })),
    { ...rejected, principal: 'user:reader', operation: 'leaseRevoke', target: 'lease 7 of user:ops' },
    { ...rejected, principal: 'user:reader', operation: 'watch', keys: ['other/a'] },
    { ...rejected, principal: 'user:reader', operation: 'put', keys: ['app/a'] },
    { ...rejected, principal: 'user:stranger', operation: 'leaseGrant' },
  ]);
  expect(JSON.stringify(trail)).not.toContain('secret');
});

test('an open watch is canceled when the rules no longer allow it', async () => {
  await node.call('app', 'KV/Put', { 1: 'app/watched', 2: 'first' });
  const watch = node.open('watcher', 'Watch/Watch').send({ 1: { 1: 'app/watched', 3: 1 } });
  await watch.receives('first');
  await node.setRules(RULES.replace('read app/watched', 'read app/b'));
  await watch.receives(DENIED);
  expect(await node.trailUntil('user:watcher')).toMatchObject([
    { audit: 'write' },
    { audit: 'admin', operation: 'accessChange' },
    { audit: 'rejected', principal: 'user:watcher', operation: 'watch', keys: ['app/watched'] },
  ]);
});

test('actions on the cluster need their permission, and are in the audit log', async () => {
  for (const [method, request] of ON_THE_CLUSTER) {
    expect(await node.call('writer', method, request), method).toBe(DENIED);
  }
  expect(await node.call('ops', 'KV/Compact', { 1: 1 })).toBe('OK');
  expect(await node.call('ops', 'Maintenance/Snapshot')).toBe('OK');
  expect(await node.call('ops', 'Cluster/MemberAdd', { 1: 'https://u:secret@10.0.0.9:7401' })).toBe('OK');
  const done = { audit: 'admin', principal: 'user:ops', address: '127.0.0.1' };
  expect(await node.trailUntil('10.0.0.9')).toMatchObject([
    ...ON_THE_CLUSTER.map(([, , operation]) => ({ audit: 'rejected', principal: 'user:writer', operation })),
    { ...done, operation: 'compact', outcome: 'applied' },
    { ...done, operation: 'snapshot', outcome: 'applied' },
    {
      ...done,
      operation: 'members',
      target: expect.stringMatching(/^add \w+ at 10.0.0.9:7401$/u),
      outcome: 'applied',
    },
  ]);
});

test('calls without a token and failed logins are rejected, counted and in the audit log', async () => {
  expect(await node.call(null, 'grpc.health.v1.Health/Check')).toBe('OK');
  expect(await node.call(null, 'Auth/AuthStatus')).toBe('OK');
  expect((await node.http(null, '/v3/auth/status', {})).text).toContain('"enabled":true');
  expect(await node.call(null, 'Auth/Authenticate', { 1: 'app', 2: tokenOf('app') })).toBe('OK');
  expect(await node.call(null, 'Cluster/MemberList')).toBe('etcdserver: user name is empty');
  expect(await node.http(null, '/v3/kv/range', { key: base64('app/a') })).toMatchObject({ status: 400 });
  expect(await node.call(null, 'Auth/Authenticate', { 1: 'ops', 2: tokenOf('app') })).toMatch(/failed/u);
  const guess = { name: 'secret', password: 'secret' };
  expect(await node.http(null, '/v3/auth/authenticate', guess)).toMatchObject({ status: 400 });
  await node.call('app', 'KV/Put', { 1: 'app/last' });

  const trail = await node.trailUntil('app/last');
  const rejected = { audit: 'rejected', principal: 'address:127.0.0.1', code: 'UNAUTHENTICATED' };
  expect(trail).toMatchObject([
    { audit: 'login', principal: 'user:app' },
    rejected,
    rejected,
    rejected,
    rejected,
    { audit: 'write' },
  ]);
  expect(JSON.stringify(trail)).not.toContain('secret');
  const status = await node.http('ops', '/v1/status');
  expect(JSON.parse(status.text)).toMatchObject({ unauthenticated: { none: 2, password: 2 } });
});

test('calls that began before their token was revoked have no effect afterwards', async () => {
  await node.call('ops', 'Lease/LeaseGrant', { 1: 120, 2: 1 });
  await node.call('former', 'Lease/LeaseGrant', { 1: 120, 2: 2 });
  await node.call('ops', 'v3lockpb.Lock/Lock', { 1: 'app/lock', 2: 1 });
  // The client holds back the requests of these two calls.
  const put = node.open('former', 'KV/Put');
  const renewals = node.open('former', 'Lease/LeaseKeepAlive');
  const lock = node.open('former', 'v3lockpb.Lock/Lock').send({ 1: 'app/lock', 2: 2 });
  await node.trailUntil('app/lock/2');

  await node.revokeToken('former');
  expect(await renewals.status).toBe(REVOKED);
  expect(await put.end({ 1: 'app/late' })).toBe(REVOKED);
  expect(await lock.status).toBe(REVOKED);
  await Promise.all([put.closed, renewals.closed, lock.closed]);
  // Not even the removal of the waiting client from the wait queue is written. Its key ends with its lease.
  await node.trailUntil('"operation":"txn"');
  const waiting = await node.http('ops', '/v3/kv/range', { key: base64('app/lock/2') });
  expect(JSON.parse(waiting.text)).toMatchObject({ kvs: [{ lease: '2' }] });
  const late = await node.http('ops', '/v3/kv/range', { key: base64('app/late') });
  expect(JSON.parse(late.text)).not.toHaveProperty('kvs');
});

test('a snapshot that its client has cancelled is not a backup', async () => {
  const backupRecords = async (): Promise<unknown> =>
    JSON.parse((await node.http('ops', '/v1/event-log')).text).backup;
  // With this window the node cannot send any part of the snapshot.
  const session = node.connect({ initialWindowSize: 0 });
  await once(session, 'localSettings');
  const before = await backupRecords();
  expect(before).toBeInstanceOf(Array);
  const { stream } = node.open('ops', 'Maintenance/Snapshot', session).send({});
  await once(stream, 'response');
  stream.close(constants.NGHTTP2_CANCEL);
  expect(await node.trailUntil('snapshot')).toMatchObject([{ outcome: 'unknown', code: 'ABORTED' }]);
  expect(await backupRecords()).toEqual(before);
});

test('behind a proxy, the audit log has the address of each client that uses a token', async () => {
  const addresses = ['10.0.0.7', '10.0.0.8'];
  for (const address of addresses) {
    await node.http('app', '/v3/kv/put', { key: base64(`app/${address}`) }, address);
  }
  expect(await node.trailUntil('app/10.0.0.8')).toMatchObject(
    addresses.map((address) => ({ principal: 'user:app', address })),
  );
});

async function grantAs(user: 'app' | 'writer'): Promise<bigint> {
  return BigInt(JSON.parse((await node.http(user, '/v3/lease/grant', { TTL: 120 })).text).ID);
}

/** Attaches a key to the lease, and returns the HTTP status. */
async function attachAs(user: 'app' | 'writer', lease: bigint): Promise<number | undefined> {
  const request = { key: base64(`${user}/leased`), lease: String(lease) };
  return (await node.http(user, '/v3/kv/put', request)).status;
}

test('a user cannot derive the ID of a new lease from the IDs of its own leases', async () => {
  const first = await grantAs('writer');
  const second = await grantAs('writer');
  const target = await grantAs('app');
  const guess = BigInt.asIntN(64, second + (second - first));
  expect([await attachAs('writer', guess), await attachAs('app', target)]).toEqual([404, 200]);
  for (const id of [first, second, target]) expect(id >> 62n).toBe(1n);
});
