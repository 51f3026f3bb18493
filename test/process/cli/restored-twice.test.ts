/**
 * What a restored cluster does with the revisions, tokens and leases of the clusters before it.
 * @module-tag long
 */
import { cp, mkdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { type Cluster, startCluster } from '../../support/cluster.ts';
import { quorate } from './cli-process.ts';
import { planRestored } from './restored-cluster.ts';

const base64 = (text: string): string => Buffer.from(text).toString('base64');

async function saved(cluster: Cluster): Promise<string> {
  const file = path.join(cluster.backend.dir, 'saved');
  const ended = await quorate(['snapshot', 'save', file, '--endpoints', cluster.endpoints]);
  expect(ended, ended.err).toMatchObject({ code: 0 });
  return file;
}

async function restored(file: string, old: Cluster, dir: string): Promise<Cluster> {
  const { restore, fresh } = await planRestored(file, old, dir);
  const ended = await quorate(restore);
  expect(ended, ended.err).toMatchObject({ code: 0 });
  return await fresh.startOrDispose();
}

/** Calls a method of etcd's API, and returns the first line of the response that has `wanted`. */
async function etcd(cluster: Cluster, method: string, request: object, wanted = '{'): Promise<unknown> {
  const url = `http://${(await cluster.leader()).client}/v3/${method}`;
  const { body } = await fetch(url, { method: 'POST', body: JSON.stringify(request) });
  let text = '';
  for await (const chunk of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk;
    if (text.includes(wanted) && text.trimEnd().endsWith('}')) break;
  }
  return JSON.parse(text.split('\n').find((line) => line.includes(wanted)) ?? text);
}

// Guarantees: DATA-2, RESTORE-1
test('a second restore of one file issues higher tokens and other lease ids, and cancels the watches of the first', async () => {
  await using old = await startCluster({ nodes: 1 });
  const file = await saved(old);
  await using first = await restored(file, old, 'first');
  const one = await first.connect();
  const lease = await one.leases.grant({ ttlMs: 60_000 });
  for (let count = 0; count < 20; count += 1) await one.increment('n');
  const { token } = await one.lock('x');

  await using second = await restored(file, old, 'second');
  const two = await second.connect();
  expect.soft((await two.leases.grant({ ttlMs: 60_000 })).id).not.toBe(lease.id);
  expect((await two.lock('x')).token).toBeGreaterThan(token);
  for (const from of [2, token + 1]) {
    const changes = two.watch('n', { from })[Symbol.asyncIterator]();
    await expect(changes.next()).rejects.toMatchObject({ code: 'COMPACTED' });
    const create = { create_request: { key: base64('n'), start_revision: from } };
    expect(await etcd(second, 'watch', create, 'canceled')).toMatchObject({
      result: { canceled: true, compact_revision: expect.any(String) },
    });
  }
});

// Guarantees: RESTORE-2
test('no holder from before a restore can use its token or its lease, also after a restart', async () => {
  await using old = await startCluster({ nodes: 1 });
  const db = await old.connect();
  const hold = { ttlMs: 60_000 };
  await db.queue('q').push('item');
  const holds = [
    await db.lock('x', hold),
    await db.election('e').campaign('me', hold),
    await db.semaphore('s', 2).acquire(hold),
    await db.queue('q').take(hold),
  ];
  const lease = String((await db.leases.grant(hold)).id);
  const waiter = { name: base64('etcd'), lease };
  const won = await etcd(old, 'election/campaign', waiter);
  const short = await db.lock('short', { ttlMs: 3_000 });
  const file = await saved(old);

  await using fresh = await restored(file, old, 'restored');
  const other = await fresh.connect();
  await using next = await other.lock('short');
  expect(next.token, 'the old lease has ended by itself').toBeGreaterThan(short.token);
  await fresh.restart(await fresh.leader());
  for (const { waitQueue, token } of holds) {
    const fence = { waitQueue, token };
    await expect(other.put('k', 'v', { fence }), waitQueue).rejects.toMatchObject({ code: 'FENCED' });
    await expect(other.txn({ do: [{ delete: 'k', fence }] }), waitQueue).rejects.toMatchObject({
      code: 'FENCED',
    });
    expect(await other.verify(fence), waitQueue).toEqual({ holds: false, current: undefined });
  }
  expect(
    (await other.lockStatus('x')).holder,
    'its sequential key keeps the next holder waiting',
  ).toBeDefined();
  await expect(other.leases.renew(BigInt(lease))).rejects.toMatchObject({ code: 'LEASE_NOT_FOUND' });
  expect(await etcd(fresh, 'lease/keepalive', { ID: lease })).not.toHaveProperty('result.TTL');
  const notFound = { message: 'etcdserver: requested lease not found' };
  expect(await etcd(fresh, 'lock/lock', waiter)).toMatchObject(notFound);
  expect(await etcd(fresh, 'election/campaign', waiter)).toMatchObject(notFound);
  expect(await etcd(fresh, 'lock/lock', { name: base64('new'), lease })).toMatchObject(notFound);
  expect(await etcd(fresh, 'election/proclaim', Object.assign({ value: base64('v') }, won))).toMatchObject({
    message: 'election: not leader',
  });
});

const outputOf = async (command: string, endpoints: string): Promise<string> => {
  const { out, err } = await quorate([...command.split(' '), '--endpoints', endpoints]);
  return out + err;
};

test('after a separate restore on each host, the hint leads to one working cluster', async () => {
  await using old = await startCluster();
  await (await old.connect()).put('k', 'v');
  const plan = await planRestored(await saved(old), old);
  await using fresh = plan.fresh;
  const install = async (run: string, id: string): Promise<void> => {
    const data = path.join(old.backend.dir, 'restored', id);
    await rm(data, { recursive: true, force: true });
    await cp(path.join(old.backend.dir, `run-${run}`, id), data, { recursive: true });
  };
  for (const node of fresh.nodes) {
    const { err } = await quorate([...plan.restore, '--dir', path.join(old.backend.dir, `run-${node.id}`)]);
    expect.soft(err).toContain('Do not repeat the restore on the other hosts');
    await install(node.id, node.id);
    node.launch();
  }
  const advice = 'keep the output of one run';
  for (const node of fresh.nodes) {
    await expect.poll(() => node.log.join(), { timeout: 20_000 }).toContain(advice);
  }
  for (const command of ['status', 'member list', 'init']) {
    expect(await outputOf(command, fresh.endpoints), command).toContain(advice);
  }
  expect(await outputOf('status -o table', fresh.node('n1').client)).toContain(advice);

  for (const node of fresh.nodes.slice(1)) {
    await node.stop();
    await install('n1', node.id);
    node.launch();
  }
  await fresh.fullyRecovered();
  expect(await outputOf('get k', fresh.endpoints)).toBe('v');
});

test('a restore to an empty volume warns about revoked credentials, and mentions old files only if it moved some', async () => {
  await using old = await startCluster({ nodes: 1, tls: true });
  const file = path.join(old.backend.dir, 'saved');
  const data = path.join(old.backend.dir, 'volume');
  await quorate([
    'snapshot',
    'save',
    file,
    '--endpoints',
    old.endpoints,
    '--tls',
    old.backend.clientKeys ?? '',
  ]);
  await mkdir(path.join(data, 'lost+found'), { recursive: true });
  const restore = ['snapshot', 'restore', file, '--data', data, '--cluster=c', '--peers=n1=127.0.0.1:7401'];
  const { err } = await quorate(restore);
  expect.soft(err).toContain('are valid again');
  expect(err).not.toMatch(/not found|old files/u);
  await rm(path.join(data, 'log'), { recursive: true });
  expect((await quorate(restore)).err).toContain(`The old files are in ${data}/lost;`);
});
