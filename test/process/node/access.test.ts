/**
 * Users, permissions and revocations on real nodes.
 * @module-tag long
 */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { type ConnectOptions, connect, QuorateError } from '../../../src/client/index.ts';
import { type Cluster, type LocalNode, startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate, RunningCommand } from '../cli/cli-process.ts';

const RULES = `
user app     readwrite app/*  read shared/*  lock nightly
user backup  snapshot
user client  all
`;

async function codeOf(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return 'ok';
  } catch (error) {
    return QuorateError.is(error) ? error.code : String(error);
  }
}

async function untilItEnds(watch: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of watch) {
    /* until it ends */
  }
}

/** A cluster with TLS and `RULES`, and certificates for its users. */
async function secure(cluster: Cluster) {
  const certs = path.join(cluster.backend.dir, 'certs');
  const tlsOf = (name: string): string => path.join(certs, name);
  const endpoints = cluster.nodes.map(({ client }) => client).join();
  const cli = (name: string, line: readonly string[], input = '') =>
    quorate([...line, '--endpoints', endpoints, '--tls', tlsOf(name)], { input });
  const access = async (line: readonly string[], input = ''): Promise<string> => {
    const ended = await cli('root', ['access', ...line], input);
    expect(ended).toMatchObject({ code: 0 });
    return ended.out.trim();
  };
  expect(await quorate(['certs', '--dir', certs, '--clients', 'app,backup,stranger'])).toMatchObject({
    code: 0,
  });
  await access(['apply', '-'], RULES);
  return { tlsOf, cli, access, onlyCa: { ca: await readFile(path.join(certs, 'ca.crt'), 'utf8') } };
}

/** Returns the outcome of a local read, which needs no majority. */
async function readAt({ client }: LocalNode, options: ConnectOptions): Promise<string> {
  await using db = await connect(client, { ...options, discover: false, lazy: true, timeoutMs: 2_000 });
  return await codeOf(db.get('app/x', { level: 'local' }));
}

test('permissions apply to all users, also after a change and on open connections', async () => {
  await using cluster = await startCluster({ tls: true });
  const { tlsOf, cli, access } = await secure(cluster);
  await using app = await cluster.connect({ tls: tlsOf('app') });
  await using ops = await cluster.connect();
  await using stranger = await cluster.connect({ tls: tlsOf('stranger') });

  await ops.put('shared/x', '1');
  await app.put('app/x', '1', { ifAbsent: true });
  expect((await app.get('shared/x'))?.text()).toBe('1');
  await (await app.lock('nightly')).release();
  expect(await codeOf(app.put('shared/x', '2'))).toBe('PERMISSION_DENIED');
  expect(await codeOf(app.get('other/x'))).toBe('PERMISSION_DENIED');
  await expect(app.lock('hourly')).rejects.toMatchObject({
    code: 'PERMISSION_DENIED',
    message: expect.stringMatching(/^lock "hourly": .+ to use the lock \(permission: lock hourly\)$/u),
  });
  await expect(app.listQueues()).rejects.toThrow('to list these queues (permission: queue *)');
  await expect(app.listLocks({ prefix: 'a#/' })).rejects.toThrow('list these locks (permission: lock a#/*)');
  expect((await app.history('app/x')).versions).toHaveLength(1);
  expect(await codeOf(app.history('other/x'))).toBe('PERMISSION_DENIED');
  expect(await codeOf(stranger.get('app/x'))).toBe('PERMISSION_DENIED');

  // A user who may write no key gets no lease and no session. The error of a write still names the key.
  await using backup = await cluster.connect({ tls: tlsOf('backup') });
  expect(await codeOf(backup.leases.grant({ ttlMs: 60_000 }))).toBe('PERMISSION_DENIED');
  await expect(backup.put('app/x', '2')).rejects.toThrow('to write app/x');

  // A lease of another user appears not to exist, although its id can be guessed.
  const lease = await ops.leases.grant({ ttlMs: 60_000 });
  expect(await codeOf(app.leases.revoke(lease.id))).toBe('LEASE_NOT_FOUND');
  expect(await codeOf(app.put('app/y', '1', { lease: lease.id }))).toBe('LEASE_NOT_FOUND');
  expect(await app.leases.get(lease.id)).toBeUndefined();

  const saved = path.join(cluster.backend.dir, 'saved');
  for (const line of [['status'], ['compact', '--all'], ['snapshot', 'save', saved], ['access', 'export']]) {
    expect(await cli('app', line)).toMatchObject({ err: expect.stringContaining('PERMISSION_DENIED') });
  }
  expect(await cli('backup', ['snapshot', 'save', saved])).toMatchObject({ code: 0 });

  const watch = app.watch({ prefix: 'app/' });
  await watch.started();
  const ended = codeOf(untilItEnds(watch));
  expect(await access(['apply', '-'], RULES.replace('readwrite app/*', 'read app/x'))).toBe(
    '- role app  readwrite app/*\n+ role app  read app/x',
  );
  expect(await ended).toBe('PERMISSION_DENIED');
  expect(await codeOf(app.put('app/x', '2'))).toBe('PERMISSION_DENIED');
  expect(await codeOf(app.get('app/x'))).toBe('ok');
  expect(await access(['apply', '-'], await access(['export', '--credentials']))).toBe('');
});

test('every node rejects what is revoked, also alone after a crash, and a forgotten flag opens nothing', async () => {
  await using cluster = await startCluster({ tls: true });
  const { tlsOf, cli, access, onlyCa } = await secure(cluster);
  const accessToken = await access(['token', 'add', 'app']);
  await access(['password', 'app'], 'old');
  const credentials = [
    { tls: tlsOf('app') },
    { tls: onlyCa, accessToken },
    { tls: onlyCa, user: 'app', password: 'old' },
  ];
  const outcomesAt = (node: LocalNode): Promise<string[]> =>
    Promise.all(credentials.map((each) => readAt(node, each)));
  const open = await Promise.all(
    cluster.nodes.flatMap((node) =>
      credentials.map((each) => connect(node.client, { ...each, discover: false })),
    ),
  );
  const watches = open.map((db) => db.watch({ prefix: 'app/' }));
  await Promise.all(watches.map((watch) => watch.started()));
  const ends = Promise.all(watches.map((watch) => codeOf(untilItEnds(watch))));

  await access(['token', 'revoke', 'app']);
  await access(['password', 'app'], 'new');
  await access(['revoke', tlsOf('app')]);
  expect(new Set(await ends)).toEqual(new Set(['UNAUTHENTICATED']));
  await Promise.all(open.map((db) => db.close()));
  const rejected = credentials.map(() => 'UNAUTHENTICATED');
  for (const node of cluster.nodes) expect(await outcomesAt(node)).toEqual(rejected);

  // No write follows the revocation, and the node that restarts has no leader to tell it what is committed.
  const { commitIndex } = await (await cluster.leader()).status();
  const [alone] = await cluster.followers();
  if (alone === undefined) expect.unreachable('there is a follower');
  await waitFor('the follower', async () => (await alone.status()).appliedIndex >= commitIndex || undefined);
  await Promise.all(cluster.nodes.map((node) => cluster.kill9(node)));
  alone.launch();
  const current = { tls: onlyCa, user: 'app', password: 'new' };
  await waitFor(
    'a login without a majority',
    async () => (await readAt(alone, current)) === 'ok' || undefined,
  );
  expect(await outcomesAt(alone)).toEqual(rejected);
  const saved = path.join(cluster.backend.dir, 'saved');
  expect(await cli('backup', ['snapshot', 'save', '--local', saved])).toMatchObject({ code: 0 });
  expect(await cli('client', ['recover', '--dry-run'])).toMatchObject({
    out: expect.stringContaining(alone.id),
  });
  await cluster.kill9(alone);

  for (const node of cluster.nodes) {
    const withoutTls = node.args.toSpliced(node.args.indexOf('--tls'), 2);
    await using stopped = new RunningCommand(['start', ...withoutTls]);
    expect(await stopped.ended).toMatchObject({ err: expect.stringContaining('this cluster uses TLS') });
    node.launch([...withoutTls, '--insecure']);
    await waitFor(
      'the replay',
      async () => (await readAt(node, { user: 'app', password: 'new' })) === 'ok' || undefined,
    );
    expect(await readAt(node, {})).toBe('UNAUTHENTICATED');
    await cluster.kill9(node);
  }
});

test('without TLS, rules need a password for root; a token is rejected after it expires', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const [node] = cluster.nodes;
  if (node === undefined) expect.unreachable('there is a node');
  const access = (line: readonly string[], input = '') =>
    quorate(['access', ...line, '--endpoints', node.client], { input });
  expect(await access(['apply', '-'], RULES)).toMatchObject({
    code: 4,
    err: expect.stringContaining('ACCESS_CHANGE_REJECTED'),
  });
  expect(await access(['password', 'root'], 'secret\n')).toMatchObject({ code: 0 });
  await using before = await cluster.connect();
  const ended = codeOf(untilItEnds(before.watch({ prefix: '' })));
  expect(await access(['apply', '-'], RULES)).toMatchObject({ code: 0 });
  expect(await ended).toBe('UNAUTHENTICATED');
  expect(await readAt(node, { user: 'root', password: 'secret' })).toBe('ok');

  const token = (
    await access(['token', 'add', 'app', '--expires', '3s', '--user', 'root:secret'])
  ).out.trim();
  const status = async (): Promise<number> => {
    const response = await fetch(`http://${node.client}/v1/kv/app/x`, {
      headers: { authorization: `Bearer ${token}` },
    });
    await response.arrayBuffer();
    return response.status;
  };
  expect(await status()).toBe(404);
  await waitFor('the expiry', async () => (await status()) === 401 || undefined);
});
