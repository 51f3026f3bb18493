/**
 * `work`, `lead`, `watch` and `cache` through the procedures of docs/operate.
 * @module-tag long
 */
import { readFile, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { type Cluster, type LocalNode, startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { untilLevel } from '../../support/versions/cluster-report.ts';
import { PREVIOUS_RELEASE, provideEarlierBuild } from '../../support/versions/earlier-builds.ts';
import { quorate } from '../cli/cli-process.ts';
import { LEVEL } from './fixtures.ts';
import { LongRunningCalls } from './long-running-calls.ts';

const OPTIONS = { timeout: 300_000 };

/** Runs a command as root, and returns its output. */
async function operate({ alive, backend }: Cluster, line: string, input = ''): Promise<string> {
  const tls = backend.clientKeys === null ? {} : { QUORATE_TLS: path.join(backend.dir, 'certs', 'root') };
  const env = { QUORATE_ENDPOINTS: alive.map(({ client }) => client).join(), QUORATE_TIMEOUT: '30s', ...tls };
  const ended = await quorate(line.split(/\s+/u), { env, input });
  expect(ended, line).toMatchObject({ code: 0 });
  return ended.out.trim();
}

/** Restarts one node after the other. `change` runs while the node is down. */
async function restartEach(cluster: Cluster, change?: (node: LocalNode) => unknown): Promise<void> {
  for (const node of cluster.alive) {
    await node.stop();
    await change?.(node);
    await cluster.node(node.id).start();
  }
}

test('long-running calls outlast an upgrade, a transfer, restarts and a switchover', {
  ...OPTIONS,
  tags: ['earlier-builds'],
}, async () => {
  const { main } = await provideEarlierBuild(PREVIOUS_RELEASE);
  await using cluster = await startCluster({ zones: ['a', 'b', 'c'], main });
  const db = await cluster.connect();
  const calls = new LongRunningCalls(db, 'app');
  await calls.expectToRunAfter('the start');

  await restartEach(cluster, (node) => node.use());
  await untilLevel(cluster.nodes, LEVEL);
  await calls.expectToRunAfter('an upgrade');

  await waitFor('a transfer', () => operate(cluster, 'transfer'));
  await calls.expectToRunAfter('a transfer');

  await restartEach(cluster);
  await calls.expectToRunAfter('a rolling restart');

  for (const voters of ['a=1', 'b=1', 'a=1,b=1,c=1']) {
    await operate(cluster, `placement set --voters ${voters}`);
    await calls.expectToRunAfter(`a switchover to ${voters}`);
  }
  expect(calls.tokens).toHaveLength(1);

  await Promise.all(cluster.nodes.map((node) => node.stop()));
  // The outage is longer than the client's timeout and its leases.
  await expect(db.get('a', { timeoutMs: 11_000 })).rejects.toMatchObject({ retryable: true });
  await cluster.startAll();
  await waitFor('a new leadership', () => calls.tokens[1]);
  await calls.expectToRunAfter('a restart of all nodes');
});

test(
  'long-running calls outlast the replacement of all members, and end with a restore',
  OPTIONS,
  async () => {
    await using cluster = await startCluster();
    const { backend } = cluster;
    const calls = new LongRunningCalls(await cluster.connect(), 'app');
    await calls.expectToRunAfter('the start');

    await restartEach(cluster, async (node) => {
      await cluster.wipe(node);
      await backend.move(node.id);
    });
    await calls.expectToRunAfter('new machines for all nodes');

    for (const [at, old] of cluster.nodes.entries()) {
      const node = await backend.addNode(`n${at + 4}`);
      await operate(cluster, `member add ${node.id}`);
      await node.start();
      await operate(cluster, `member remove ${old.id}`);
      await old.stop();
      await calls.expectToRunAfter(`${node.id} in place of ${old.id}`);
    }
    expect(calls.tokens).toHaveLength(1);

    const nodes = cluster.alive;
    const file = path.join(backend.dir, 'backup');
    const restored = path.join(backend.dir, 'restored');
    const peers = nodes.map(({ id, peer }) => `${id}=${peer}`).join();
    await operate(cluster, `snapshot save ${file}`);
    await operate(cluster, `snapshot restore ${file} --dir ${restored} --cluster test --peers ${peers}`);
    for (const node of nodes) {
      await cluster.wipe(node);
      await rename(path.join(restored, node.id), node.dataDir);
    }
    await Promise.all(nodes.map((node) => node.startWith(['--peers', peers])));
    await calls.expectToEndWith('WRONG_CLUSTER');
  },
);

test(
  'long-running calls outlast changes of rules and credentials, until their own are withdrawn',
  OPTIONS,
  async () => {
    await using cluster = await startCluster({ tls: true });
    const certs = path.join(cluster.backend.dir, 'certs');
    const run = (line: string, input = ''): Promise<string> => operate(cluster, line, input);
    await run(`certs --dir ${certs} --clients app,bot,web`);
    const accessToken = await run('access token add bot');
    await run('access password web', 'secret');
    // A token or password counts before the certificate.
    const start = async (name: string, login = {}): Promise<LongRunningCalls> =>
      new LongRunningCalls(await cluster.connect({ tls: path.join(certs, name), ...login }), name);
    const app = await start('app');
    const bot = await start('bot', { accessToken });
    const web = await start('web', { user: 'web', password: 'secret' });
    const expectAllToRunAfter = (step: string): Promise<unknown> =>
      Promise.all([app, bot, web].map((calls) => calls.expectToRunAfter(step)));
    await expectAllToRunAfter('the start');

    const rules = 'user app use app/*\nuser bot use bot/*\nuser web use web/*\nuser client all\n';
    await run('access apply -', rules);
    await expectAllToRunAfter('the first rules');

    const serials = await run(`certs --dir ${certs} --serials app`);
    await run(`certs --dir ${certs} --renew-all`);
    await expectAllToRunAfter('a renewal of all certificates');
    await run(`access revoke ${serials}`);
    await expectAllToRunAfter('the revocation of the old certificate');

    await run('access password web', 'secret');
    await run('access token add bot');
    await expectAllToRunAfter('a new hash of the password, and another token');

    await replaceAuthority(cluster, ['app', 'bot', 'web', 'client']);
    await expectAllToRunAfter('a new CA');
    expect([app, bot, web].map(({ tokens }) => tokens.length)).toEqual([1, 1, 1]);

    await cluster.node('n1').stop();
    await run('access apply -', rules.replace('user app use app/*\n', ''));
    await run('access token revoke bot');
    await run('access password web', 'another');
    await app.expectToEndWith('PERMISSION_DENIED');
    await bot.expectToEndWith('UNAUTHENTICATED');
    await web.expectToEndWith('UNAUTHENTICATED');
  },
);

/** All trust both CAs, then all get new certificates, and then all trust only the new CA. */
async function replaceAuthority(cluster: Cluster, clients: readonly string[]): Promise<void> {
  const { dir, peers } = cluster.backend;
  const certs = path.join(dir, 'certs');
  const fresh = path.join(dir, 'fresh');
  await operate(cluster, `certs --dir ${fresh} --peers ${peers} --clients ${clients.join()}`);
  const oldCa = await readFile(path.join(certs, 'ca.crt'), 'utf8');
  const newCa = await readFile(path.join(fresh, 'ca.crt'), 'utf8');
  const owners = [...cluster.nodes.map(({ id }) => id), ...clients, 'root'];
  const steps = [
    (name: string) => writeFile(path.join(certs, name, 'ca.crt'), oldCa + newCa),
    async (name: string) => {
      for (const file of ['tls.key', 'tls.crt']) {
        await rename(path.join(fresh, name, file), path.join(certs, name, file));
      }
    },
    (name: string) => writeFile(path.join(certs, name, 'ca.crt'), newCa),
  ];
  for (const step of steps) {
    const before = cluster.nodes.map(countReloads);
    for (const name of owners) await step(name);
    await waitFor(
      'all nodes to read their files',
      () => cluster.nodes.every((node, at) => countReloads(node) !== before[at]) || undefined,
    );
  }
}

function countReloads({ log }: LocalNode): number {
  return log.filter((line) => line.includes('certificates reloaded')).length;
}
