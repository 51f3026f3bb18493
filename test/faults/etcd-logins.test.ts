/**
 * etcd's clients for Go, JavaScript and Python with TLS. Each watches `/quiet`, and if it has a password, it
 * holds a lease and a lock. It reports `ready`, `event VALUE`, `ended ERROR` for its watch, and `lost` for a
 * lease.
 * @module-tag long
 * @module-tag go
 * @module-tag python
 */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { beforeAll, expect, onTestFinished, test } from 'vitest';

import { EtcdClient } from '../etcd/support/client.ts';
import { quorate } from '../process/cli/cli-process.ts';
import { type Cluster, startCluster } from '../support/cluster.ts';
import { proxyOnLocalhost } from '../support/etcd/localhost-proxy.ts';
import { buildGoProgram } from '../support/programs/go-programs.ts';

/** As in the two programs. It is two lifetimes of a token. */
const LEASE_SECONDS = 40;
const PASSWORD = 'secret-word';
const PATIENCE = { timeout: 60_000, interval: 250 };
const BUILD_TIMEOUT_MS = 600_000;

let goProgram = '';
beforeAll(async () => {
  goProgram = await buildGoProgram(path.join(import.meta.dirname, 'etcd-logins.go'));
}, BUILD_TIMEOUT_MS);

test('leases, locks and watches with a login outlast auth enable, restarts and the lifetime of their tokens', {
  timeout: 400_000,
}, async () => {
  await using cluster = await startCluster({ tls: true, args: ['--login-ttl-ms', '20000'] });
  await access(cluster, 'password root', PASSWORD);
  await access(cluster, 'apply -', 'auth off\nuser app readwrite /*\nuser client all');
  await access(cluster, 'password app', PASSWORD);
  const root = await connect(cluster, 'root', PASSWORD);
  const users = await startClients(cluster, PASSWORD);
  const { kvs: held } = await root.getAll().prefix('/l').exec();
  expect(held).toHaveLength(6);

  await access(cluster, 'disable --anonymous');
  const unauthenticated = await startClients(cluster, '');
  await root.auth.authEnable();
  await root.put('/quiet').value('first');
  const ended = [
    'ready',
    expect.stringMatching(/^ended .*etcdserver: (?:invalid auth token|user name is empty)$/u),
  ];
  await expect.poll(() => unauthenticated, PATIENCE).toEqual([ended, ended, ended]);

  await outliveLease(root);
  for (const node of cluster.nodes) {
    await node.stop();
    await node.start();
  }
  await outliveLease(root);

  await root.put('/quiet').value('second');
  const complete = ['ready', 'event first', 'event second'];
  await expect.poll(() => users, PATIENCE).toEqual([complete, complete, complete]);
  expect((await root.getAll().prefix('/l').exec()).kvs).toEqual(held);
  expect(unauthenticated).toEqual([ended, ended, ended]);
});

async function access({ endpoints, backend }: Cluster, command: string, input = ''): Promise<void> {
  const env = { QUORATE_ENDPOINTS: endpoints, QUORATE_TLS: path.join(backend.clientKeys ?? '', '../root') };
  expect(await quorate(['access', ...command.split(' ')], { env, input })).toMatchObject({ code: 0 });
}

/** Resolves when a lease that no client renews has expired. */
async function outliveLease(client: EtcdClient): Promise<void> {
  await client.lease(LEASE_SECONDS, { autoKeepAlive: false }).put('unrenewed').value('');
  await expect.poll(async () => await client.get('unrenewed').string(), PATIENCE).toBeNull();
}

/** Returns the growing output of each client, once all are ready. */
async function startClients(cluster: Cluster, password: string): Promise<readonly (readonly string[])[]> {
  const args = [caFileOf(cluster), password, ...cluster.nodes.map(({ client }) => client)];
  const outputs = [
    run(goProgram, args),
    await runJavaScript(cluster, password),
    run('/usr/bin/python3', ['-u', path.join(import.meta.dirname, 'etcd-logins.py'), ...args]),
  ];
  await expect.poll(() => outputs, PATIENCE).toEqual([['ready'], ['ready'], ['ready']]);
  return outputs;
}

function run(program: string, args: readonly string[]): readonly string[] {
  const lines: string[] = [];
  // By default, Python's gRPC needs most of a shortened lifetime to connect again.
  const env = { ...process.env, GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS: '100' };
  const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  createInterface(child.stdout).on('line', (line) => lines.push(line));
  return lines;
}

async function runJavaScript(cluster: Cluster, password: string): Promise<readonly string[]> {
  const lines = ['ready'];
  if (password !== '') {
    const client = await connect(cluster, 'app', password);
    const lease = client.lease(LEASE_SECONDS).on('lost', () => lines.push('lost'));
    await lease.put('/leases/javascript').value('');
    await client.lock('/locks/javascript').ttl(LEASE_SECONDS).acquire();
  }
  // Only the stream of the watch uses the token of this client.
  const watcher = await (await connect(cluster, 'app', password)).watch().key('/quiet').create();
  watcher.on('put', ({ value }) => lines.push(`event ${value.toString()}`));
  watcher.on('error', ({ message }) => lines.push(`ended ${message}`));
  return lines;
}

async function connect(cluster: Cluster, username: string, password: string): Promise<EtcdClient> {
  const hosts = await Promise.all(cluster.nodes.map(({ client }) => proxyOnLocalhost(client)));
  for (const { proxy } of hosts) onTestFinished(() => proxy.close());
  const client = new EtcdClient(hosts, {
    credentials: { rootCertificate: readFileSync(caFileOf(cluster)) },
    ...(password === '' ? {} : { auth: { username, password } }),
  });
  onTestFinished(() => client.close());
  return client;
}

function caFileOf({ backend }: Cluster): string {
  return path.join(backend.clientKeys ?? '', 'ca.crt');
}
