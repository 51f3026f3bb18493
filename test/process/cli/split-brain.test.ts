/**
 * What clients and commands do if they meet a second cluster, or their own cluster with an older state.
 * @module-tag long
 */
import { cp, rm } from 'node:fs/promises';
import path from 'node:path';
import { connect } from 'quorate-kv';
import { expect, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate } from './cli-process.ts';
import { planRestored } from './restored-cluster.ts';

/**
 * Returns the error of `connect`, or the warning if a busy machine has delayed a node's response beyond the
 * wait.
 */
async function conflictOf(url: string): Promise<unknown> {
  try {
    await using db = await connect(url);
    return await waitFor('the warning', () => db.status().conflict ?? undefined);
  } catch (error) {
    return error;
  }
}

// Guarantees: RESTORE-8
test('no client or command chooses between a restored cluster and an old node that still runs', async () => {
  await using old = await startCluster();
  const file = path.join(old.backend.dir, 'saved');
  expect(await quorate(['snapshot', 'save', file, '--endpoints', old.endpoints])).toMatchObject({ code: 0 });
  const { restore, ...planned } = await planRestored(file, old);
  await using fresh = planned.fresh;
  expect(await quorate(restore)).toMatchObject({ code: 0 });
  await fresh.startAll();
  const [left = expect.unreachable(), ...stopped] = old.nodes;
  for (const node of stopped) await old.kill9(node);
  const oldId = (await left.status()).clusterId ?? '';
  const newId = (await (await fresh.leader()).status()).clusterId ?? '';
  const url = `${fresh.endpoints},${left.client}`;
  const namesBoth = (text: string): boolean =>
    [oldId, newId, left.client].every((part) => text.includes(part));

  const conflict = { code: 'WRONG_CLUSTER', message: expect.toSatisfy(namesBoth) };
  expect(await conflictOf(url)).toMatchObject(conflict);
  expect(await conflictOf(`quorate://${left.client},${fresh.nodes[2]?.client}`)).toMatchObject(conflict);

  left.pause();
  await using early = await connect(url);
  await early.put('a', 'while the old node is silent');
  const warned = new Promise<Error>((resolve) => process.once('warning', resolve));
  left.resume();
  expect(await warned).toMatchObject(conflict);
  await early.put('a', 'after the warning');
  await using chosen = await connect(url, { clusterId: newId });
  await chosen.put('a', 'b');

  for (const [code, ...command] of [
    ['7', 'doctor'],
    ['7', 'status'],
    ['1', 'member', 'list'],
    ['1', 'snapshot', 'save', `${file}2`],
  ]) {
    const ended = await quorate([...command, '--endpoints', url]);
    expect(ended, command.join(' ')).toMatchObject({ code: Number(code) });
    expect(ended.out + ended.err, command.join(' ')).toSatisfy(namesBoth);
  }
  expect((await quorate(['status', '--endpoints', url])).err).toContain('To fix this, stop the nodes');
  const { out } = await quorate(['doctor', '--endpoints', url]);
  expect(out, 'the only finding').toMatch(/^critical\tsplit-brain\t[^\n]*\n$/);
});

// Guarantees: RESTORE-9
test('a client loses its lock and writes nothing if its cluster returns with an older copy of its data', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const node = await cluster.leader();
  const db = await cluster.connect();
  const lock = await db.lock('x', { ttlMs: 600_000 });
  const copy = `${node.dataDir}.copy`;
  await cluster.kill9(node);
  await cp(node.dataDir, copy, { recursive: true });
  await cluster.startAll();
  await db.put('lost', 'write');
  expect(lock.lost.aborted, 'a restart is no fork').toBe(false);

  await cluster.kill9(node);
  await rm(node.dataDir, { recursive: true });
  await cp(copy, node.dataDir, { recursive: true });
  const rejected = db.put('next', 'write', { timeoutMs: 30_000 }).catch((error: unknown) => error);
  await cluster.startAll();
  expect(await rejected).toMatchObject({ code: 'HISTORY_FORKED', outcome: 'not-applied' });
  expect(lock.lost.reason).toMatchObject({ code: 'HISTORY_FORKED' });
  await expect(db.lock('y')).rejects.toMatchObject({ code: 'HISTORY_FORKED' });
  expect(await (await cluster.connect()).getMany(['lost', 'next'])).toEqual([undefined, undefined]);
});

async function doctorAt({ client }: { readonly client: string }): Promise<string> {
  return (await quorate(['doctor', '--endpoints', client])).out;
}

test('the doctor names an old node that still runs, although it gets only addresses of the restored cluster', async () => {
  await using cluster = await startCluster();
  const { dir, peers, name } = cluster.backend;
  const file = path.join(dir, 'saved');
  const output = path.join(dir, 'restored');
  expect(await quorate(['snapshot', 'save', file, '--endpoints', cluster.endpoints])).toMatchObject({
    code: 0,
  });
  const restore = ['snapshot', 'restore', file, '--peers', peers, '--cluster', name, '--dir', output];
  expect(await quorate(restore)).toMatchObject({ code: 0 });
  // The node in the middle stays: it dials one of the restored nodes, and is dialed by the other.
  const restored = [cluster.node('n1'), cluster.node('n3')];
  for (const node of restored) {
    await cluster.kill9(node);
    await rm(node.dataDir, { recursive: true });
    await cp(path.join(output, node.id), node.dataDir, { recursive: true });
  }
  await Promise.all(restored.map((node) => node.start()));
  for (const out of await Promise.all(restored.map(doctorAt))) {
    expect(out).toMatch(/^critical\tsplit-brain\tn2\tn2 is running, but belongs to another cluster/u);
    expect(out).not.toContain('node-down');
  }
  await cluster.kill9(cluster.node('n2'));
  await waitFor(
    'n2 is gone',
    async () => (await doctorAt(cluster.node('n1'))).includes('node-down\tn2') || undefined,
  );
});
