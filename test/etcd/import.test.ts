/**
 * `quorate import etcd` and `quorate export etcd`, with a real etcd 3.5 on the other side. A proxy gives the
 * answers in which 3.7 differs.
 * @module-tag etcd
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

import { type CommandResult, quorate, RunningCommand } from '../process/cli/cli-process.ts';
import { type Cluster, startCluster } from '../support/cluster.ts';
import { freePorts } from '../support/harness/free-ports.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { etcdToCompareAccess } from '../support/programs/newest-etcd.ts';
import { EtcdProcess } from './support/etcd-process.ts';
import { type Alterations, EtcdProxy, withLists } from './support/etcd-proxy.ts';
import { etcdctl } from './support/etcdctl.ts';

type Ctl = (words: string) => Promise<string>;

/** A lease id that a JavaScript number cannot hold. */
const LEASE = 0x7f_ff_ff_ff_ff_ff_ff_f1n;

function ctlOf(client: string | undefined, ...flags: readonly string[]): Ctl {
  return (words) => etcdctl([], `--endpoints=${client}`, '--dial-timeout=30s', ...flags, ...words.split(' '));
}

function argsOf({ nodes }: Cluster, words: string): readonly string[] {
  return [...words.split(' '), '--endpoints', nodes.map(({ client }) => client).join(',')];
}

async function run(cluster: Cluster, words: string): Promise<CommandResult> {
  return await quorate(argsOf(cluster, words));
}

async function post({ client }: EtcdProcess, where: string, body: object, token = ''): Promise<string> {
  const response = await fetch(`http://${client}/v3/${where}`, {
    method: 'POST',
    headers: token === '' ? {} : { authorization: token },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  expect(response.status, text).toBe(200);
  return text;
}

/** Returns the revision and all records, as text: JSON.parse would round the ids of leases. */
async function contentOf(ctl: Ctl): Promise<string> {
  const all = await ctl('get  --from-key -w fields');
  return all.replaceAll(/^"(?:ClusterID|MemberID|RaftTerm)".*\n/gmu, '');
}

/** Returns what `contentOf` shows after an import of this etcd: the same records at the next revision. */
async function importedContentOf(ctl: Ctl): Promise<string> {
  return (await contentOf(ctl)).replace(/(?<=^"Revision" : )\d+/mu, (revision) =>
    String(Number(revision) + 1),
  );
}

/** Writes keys with several versions, a lease with a key and one without, and ends with a deletion. */
async function fill(etcd: EtcdProcess): Promise<Ctl> {
  const ctl = ctlOf(etcd.client);
  await post(etcd, 'lease/grant', { ID: String(LEASE), TTL: 600 });
  await post(etcd, 'lease/grant', { ID: '-5', TTL: 900 });
  for (let from = 0; from < 600; from += 100) {
    const puts = Array.from({ length: 100 }, (_, at) => ({
      key: btoa(`k/\u00FF${from + at}`),
      value: btoa('v'.repeat(at)),
    }));
    await post(etcd, 'kv/txn', { success: puts.map((put) => ({ request_put: put })) });
  }
  await post(etcd, 'kv/put', { key: btoa('large'), value: btoa('x'.repeat(300_000)) });
  for (const words of [
    'put a 1',
    'put a 2',
    `put app/held 1 --lease=${LEASE.toString(16)}`,
    'put gone 1',
    'del gone',
  ]) {
    await ctl(words);
  }
  return ctl;
}

async function enableAuth(ctl: Ctl): Promise<void> {
  const users = ['root', 'app', 'other'].flatMap((name) => [
    `user add ${name}:pw`,
    `role add ${name}`,
    `user grant-role ${name} ${name}`,
  ]);
  const grants = ['app', 'other'].map((name) => `role grant-permission ${name} --prefix readwrite ${name}/`);
  for (const words of [...users, ...grants, 'auth enable']) await ctl(words);
}

test('an import follows a running etcd through a compaction and the loss of the leader', async () => {
  await using etcd = await EtcdProcess.start(await etcdToCompareAccess());
  await using cluster = await startCluster();
  const source = await fill(etcd);
  await using command = new RunningCommand(argsOf(cluster, `import etcd --from ${etcd.client}`));
  await command.waitForStderr(/Stop the writers/u);
  expect(await run(cluster, 'get a --timeout 1s')).toMatchObject({
    code: 5,
    err: expect.stringContaining('IMPORTING'),
  });
  expect(await run(cluster, 'put a 3 --timeout 1s')).toMatchObject({
    code: 5,
    err: expect.stringContaining('IMPORTING'),
  });
  expect((await run(cluster, 'doctor')).out).toContain('quorate import abort');

  command.signal('SIGSTOP');
  for (const words of ['del large', 'put a 3', 'put new 1', 'compact 16']) await source(words);
  const leader = await cluster.leader();
  await leader.kill9();
  command.signal('SIGCONT');
  await command.waitForStderr(/has compacted/u);
  await leader.start();
  for (const words of ['put new 2', 'del a']) await source(words);
  command.end('\n');

  expect(await command.ended).toMatchObject({
    code: 0,
    out: expect.stringContaining('602 keys and 2 leases at revision 18'),
  });
  for (const { client } of cluster.nodes) {
    expect(await contentOf(ctlOf(client))).toBe(await importedContentOf(source));
  }
  const target = ctlOf(leader.client);
  expect(await target(`lease keep-alive --once ${LEASE.toString(16)}`)).toContain('TTL(600)');
  await expect(target('get a --rev=18')).rejects.toThrow('compacted');
  expect(await target('put a 4 -w fields')).toContain('"Revision" : 20');
  expect(await target('get new --rev=19')).toBe('new\n2\n');
  await using watch = new RunningCommand(argsOf(cluster, 'watch a --from 19 -o json'));
  await watch.waitForStdout(/"value":"4"/u);
  expect(await run(cluster, `import etcd --from ${etcd.client} --idle-timeout 1s`)).toMatchObject({
    code: 4,
    err: expect.stringMatching(/IMPORT_REJECTED.*is not empty/u),
  });
});

test('an interrupted import rejects clients after a restart, and can be given up or run again with the users', async () => {
  await using etcd = await EtcdProcess.start(await etcdToCompareAccess());
  await using cluster = await startCluster({ nodes: 1 });
  const [node = expect.unreachable('one node')] = cluster.nodes;
  await enableAuth(await fill(etcd));
  const from = `import etcd --from ${etcd.client}`;
  expect((await run(cluster, from)).err).toMatch(/UNAUTHENTICATED[^]*--from-user/u);
  expect((await run(cluster, `${from} --from-user app:pw`)).err).toContain('PERMISSION_DENIED');
  await using interrupted = new RunningCommand(argsOf(cluster, from), { QUORATE_FROM_USER: 'root:pw' });
  await interrupted.waitForStderr(/Stop the writers/u);
  interrupted.signal('SIGINT');
  expect(await interrupted.ended).toMatchObject({
    code: 130,
    err: expect.stringContaining('The import is incomplete'),
  });
  await node.kill9();
  await node.start();
  for (const words of ['put a 3', `snapshot save ${path.join(cluster.backend.dir, 'half.snap')}`]) {
    expect((await run(cluster, words)).err).toContain('IMPORTING');
  }
  expect((await run(cluster, 'import abort')).out).toContain('import aborted');
  expect(await contentOf(ctlOf(node.client))).toBe('"Revision" : 2\n"More" : false\n"Count" : 0\n');

  expect(await run(cluster, `${from} --from-user root:pw --idle-timeout 1s`)).toMatchObject({ code: 0 });
  const as = (user: string): Ctl => ctlOf(node.client, `--user=${user}:pw`);
  expect(await contentOf(as('root'))).toBe(await importedContentOf(ctlOf(etcd.client, '--user=root:pw')));
  await expect(ctlOf(node.client)('get a')).rejects.toThrow('user name is empty');
  await expect(as('app')('get a')).rejects.toThrow('permission denied');
  expect(await as('app')(`lease keep-alive --once ${LEASE.toString(16)}`)).toContain('TTL(600)');
  expect(await as('app')(`lease timetolive --keys ${LEASE.toString(16)}`)).toContain('app/held');
  await expect(as('other')(`lease revoke ${LEASE.toString(16)}`)).rejects.toThrow('permission denied');
});

test('a snapshot keeps the revision of a deletion that was compacted, and a corrupt one is rejected', async () => {
  await using etcd = await EtcdProcess.start(await etcdToCompareAccess());
  await using cluster = await startCluster({ nodes: 1 });
  const source = await fill(etcd);
  const file = path.join(cluster.backend.dir, 'etcd.db');
  await source('compact 13 --physical');
  await source(`snapshot save ${file}`);
  const bytes = await readFile(file);
  for (const corrupt of [bytes.subarray(0, -8_192), Buffer.from(bytes).fill(1, 20_000, 20_001)]) {
    await writeFile(`${file}.bad`, corrupt);
    expect((await run(cluster, `import etcd --from-snapshot ${file}.bad`)).err).toContain('CORRUPT');
  }
  expect((await quorate(['snapshot', 'verify', file])).err).toContain('quorate import etcd --from-snapshot');
  expect(await run(cluster, `import etcd --from-snapshot ${file}`)).toMatchObject({ code: 0 });
  expect(await contentOf(ctlOf(cluster.nodes[0]?.client))).toBe(await importedContentOf(source));
});

test('the file of a member is rejected if etcd was killed, and imported if it was stopped', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const importAfter = async (end: 'kill9' | 'stop'): Promise<CommandResult> => {
    const data = path.join(cluster.backend.dir, end);
    await using etcd = await EtcdProcess.start(await etcdToCompareAccess(), { 'data-dir': data });
    await post(etcd, 'kv/put', { key: btoa('last'), value: btoa('1') });
    await etcd.process[end]();
    return await run(cluster, `import etcd --from-snapshot ${data}/member/snap/db`);
  };
  expect((await importAfter('kill9')).err).toMatch(/IMPORT_REJECTED[^]*--force-new-cluster/u);
  expect(await importAfter('stop')).toMatchObject({ code: 0 });
  expect(await ctlOf(cluster.nodes[0]?.client)('get last')).toBe('last\n1\n');
});

test('the other files of a real etcd are rejected with the way to import its data', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const data = path.join(cluster.backend.dir, 'etcd');
  await using etcd = await EtcdProcess.start(await etcdToCompareAccess(), {
    'data-dir': data,
    'snapshot-count': '5',
  });
  const source = await fill(etcd);
  const names = await readdir(data, { recursive: true });
  for (const [end, kind] of [
    ['.wal', 'an etcd write-ahead log'],
    ['.snap', 'an etcd .snap file'],
    ['member', 'contains etcd data'],
  ] as const) {
    const file = path.join(data, names.find((name) => name.endsWith(end)) ?? 'missing');
    const { err } = await run(cluster, `import etcd --from-snapshot ${file}`);
    expect(err).toMatch(new RegExp(`${kind}[^]*member/snap/db`, 'u'));
  }
  for (const format of ['simple', 'json', 'fields', 'protobuf']) {
    const input = await source(`get a --prefix -w ${format}`);
    expect((await quorate(argsOf(cluster, 'import -'), { input })).err).toContain('quorate import etcd');
  }
});

test('keys keep their leases if lists leave them out, as those of etcd 3.7 do', async () => {
  await using etcd = await EtcdProcess.start(await etcdToCompareAccess());
  await using cluster = await startCluster({ nodes: 1 });
  using proxy = await EtcdProxy.start(
    etcd.client,
    withLists((kv) => ({ ...kv, lease: 0n })),
  );
  const source = await fill(etcd);
  expect(await run(cluster, `import etcd --from ${proxy.client} --idle-timeout 100ms`)).toMatchObject({
    code: 0,
  });
  expect(await contentOf(ctlOf(cluster.nodes[0]?.client))).toBe(await importedContentOf(source));
});

test.each<[string, Alterations, string[], string]>([
  ['lists that differ from the keys', withLists((kv) => ({ ...kv, mod_revision: 1 })), [], 'hashkv'],
  ['a source without watches', { 'Watch/Watch': 'unimplemented' }, [], 'unknown method'],
  ['rules that do not fit into a request', {}, ['--max-value-bytes', '1024'], '--skip-users'],
])('an import fails for %s before the writers have to stop', async (_, alterations, args, advice) => {
  await using etcd = await EtcdProcess.start(await etcdToCompareAccess());
  await using cluster = await startCluster({ nodes: 1, args });
  using proxy = await EtcdProxy.start(etcd.client, alterations);
  await post(etcd, 'kv/put', { key: btoa('a') });
  for (let count = 0; count < 40; count += 1) await post(etcd, 'auth/role/add', { name: `role${count}` });
  const { err } = await run(cluster, `import etcd --from ${proxy.client} --idle-timeout 100ms`);
  expect(err).not.toContain('Stop the writers');
  expect(err).toContain(advice);
});

test('a role that cannot be imported aborts the import when it is added, without Enter', async () => {
  await using etcd = await EtcdProcess.start(await etcdToCompareAccess());
  await using cluster = await startCluster({ nodes: 1 });
  await using command = new RunningCommand(argsOf(cluster, `import etcd --from ${etcd.client}`));
  await command.waitForStderr(/Stop the writers/u);
  await post(etcd, 'auth/role/add', { name: 'r'.repeat(1_000) });
  await command.waitForStderr(/too long/u);
  expect(await command.ended).toMatchObject({ code: 4 });
});

test.each([
  ['the installed etcd, which is 3.4 on Debian 12', () => Promise.resolve('etcd')],
  ['etcd 3.5', etcdToCompareAccess],
])('a password and a permission that change during the import carry over from %s', async (_, program) => {
  await using etcd = await EtcdProcess.start(await program(), { 'bcrypt-cost': '4' });
  await using cluster = await startCluster({ nodes: 1 });
  const source = ctlOf(etcd.client);
  await enableAuth(source);
  await using command = new RunningCommand(
    argsOf(cluster, `import etcd --from ${etcd.client} --from-user root:pw`),
  );
  await command.waitForStderr(/Stop the writers/u);
  const { token } = JSON.parse(await post(etcd, 'auth/authenticate', { name: 'root', password: 'pw' }));
  await post(etcd, 'auth/user/changepw', { name: 'app', password: 'new' }, token);
  await source('--user=root:pw role grant-permission app read app/ --prefix');
  command.end('\n');
  expect(await command.ended).toMatchObject({ code: 0 });
  const as = (login: string): Ctl =>
    ctlOf(cluster.nodes[0]?.client, '--command-timeout=30s', `--user=${login}`);
  await expect(as('app:pw')('get app/a')).rejects.toThrow('authentication failed');
  expect(await as('app:new')('get app/a')).toBe('');
  await expect(as('app:new')('put app/a 1')).rejects.toThrow('permission denied');
});

test('an import that has a password goes on through auth enable, and carries it over', async () => {
  await using etcd = await EtcdProcess.start(await etcdToCompareAccess());
  await using cluster = await startCluster({ nodes: 1 });
  await using command = new RunningCommand(
    argsOf(cluster, `import etcd --from ${etcd.client} --from-user root:pw`),
  );
  await command.waitForStderr(/Stop the writers/u);
  await enableAuth(ctlOf(etcd.client));
  command.end('\n');
  expect(await command.ended).toMatchObject({ code: 0 });
  await expect(ctlOf(cluster.nodes[0]?.client)('get a')).rejects.toThrow('user name is empty');
});

test('a lease that is granted anew during the import gets its new time to live', async () => {
  await using etcd = await EtcdProcess.start(await etcdToCompareAccess());
  await using cluster = await startCluster({ nodes: 1 });
  await post(etcd, 'lease/grant', { ID: 7, TTL: 600 });
  await using command = new RunningCommand(argsOf(cluster, `import etcd --from ${etcd.client}`));
  await command.waitForStderr(/Stop the writers/u);
  await post(etcd, 'lease/revoke', { ID: 7 });
  await post(etcd, 'lease/grant', { ID: 7, TTL: 3_000 });
  await post(etcd, 'kv/put', { key: btoa('held'), lease: 7 });
  command.end('\n');
  expect(await command.ended).toMatchObject({ code: 0 });
  expect(await ctlOf(cluster.nodes[0]?.client)('lease keep-alive --once 7')).toContain('TTL(3000)');
});

test('a role with two permissions for the same range keeps both permissions', async () => {
  await using etcd = await EtcdProcess.start(await etcdToCompareAccess());
  await using cluster = await startCluster({ nodes: 1 });
  const source = ctlOf(etcd.client);
  await source('role add app');
  // etcd replaces only the first permission that begins with a key.
  for (const words of ['read a z', 'write a b', 'read a b']) {
    await source(`role grant-permission app ${words}`);
  }
  const both = /KV Read:[^]*\[a, b\)[^]*KV Write:[^]*\[a, b\)/u;
  expect(await source('role get app')).toMatch(both);
  expect(await run(cluster, `import etcd --from ${etcd.client} --idle-timeout 1s`)).toMatchObject({
    code: 0,
  });
  expect(await ctlOf(cluster.nodes[0]?.client)('role get app')).toMatch(both);
});

test('a write to etcd just after the import makes the command fail and name the key', async () => {
  await using etcd = await EtcdProcess.start(await etcdToCompareAccess());
  await using cluster = await startCluster({ nodes: 1 });
  await ctlOf(etcd.client)('put a 1');
  expect((await run(cluster, `import etcd --from ${etcd.client}`)).err).toMatch(
    /standard input was closed[^]*--idle-timeout/u,
  );
  await using command = new RunningCommand(
    argsOf(cluster, `import etcd --from ${etcd.client} --idle-timeout 1s`),
  );
  await command.waitForStderr(/is serving clients/u);
  await post(etcd, 'kv/put', { key: btoa('late') });
  expect(await command.ended).toMatchObject({
    code: 4,
    err: expect.stringMatching(/later writes.* late\n/u),
  });
});

test('a rollback keeps keys, leases and the order of waiters, and no revision decreases', async () => {
  const program = await etcdToCompareAccess();
  await using cluster = await startCluster({ nodes: 1 });
  const source = ctlOf(cluster.nodes[0]?.client);
  const grant = async (seconds: number): Promise<string> =>
    (await source(`lease grant ${seconds}`)).split(' ')[1] ?? '';
  const late = await grant(600);
  const early = await grant(600);
  for (const words of [
    'put a 1',
    'put a 2',
    ...[early, late].map((id) => `put lock/${id} x --lease=${id}`),
  ]) {
    await source(words);
  }
  await using empty = await EtcdProcess.start(program);
  const { code, err } = await run(cluster, `export etcd --to ${empty.client}`);
  const [, step = ''] = /etcdutl (snapshot restore .*--mark-compacted)/u.exec(err) ?? [];
  expect(code).toBe(4);

  const cwd = cluster.backend.dir;
  await ctlOf(empty.client)(`snapshot save ${path.join(cwd, 'empty.db')}`);
  const etcdutl = path.join(path.dirname(program), 'etcdutl');
  await promisify(execFile)(etcdutl, [...step.split(' '), '--data-dir', 'raised'], { cwd });
  await using etcd = await EtcdProcess.start(program, { 'data-dir': path.join(cwd, 'raised') });
  for (const key of ['session', 'kept']) await run(cluster, `put ${key} x --ttl 1000s`);
  await source('put kept y');
  const mails = (await cluster.connect()).queue('mails');
  for (const delayMs of [0, 600_000]) await mails.push('x', { delayMs });
  await source(`put event 1 --lease=${await grant(4)}`);
  const exported = await run(cluster, `export etcd --to ${etcd.client}`);
  expect(exported).toMatchObject({ code: 0, err: expect.stringContaining('delayed or running jobs: 1.') });

  const target = ctlOf(etcd.client);
  expect(await target('get ~queue/ --prefix')).toBe(await source('get ~queue/ --prefix'));
  expect(await target('get a -w fields')).toMatch(/"ModRevision" : 10000000\d\d\n.*\n"Value" : "2"/u);
  expect(await target('get lock/ --prefix --sort-by=CREATE --keys-only')).toBe(
    `lock/${early}\n\nlock/${late}\n\n`,
  );
  expect(await target(`lease keep-alive --once ${early}`)).toContain('TTL(600)');
  const [, granted = '0'] = /"Lease" : (\d+)/u.exec(await target('get session -w fields')) ?? [];
  expect(await target(`lease timetolive ${BigInt(granted).toString(16)}`)).toMatch(/TTL\((?:1000|9\d0)s\)/u);
  expect(await target('get kept -w fields')).toContain('"Lease" : 0');
  expect((await run(cluster, `export etcd --to ${etcd.client}`)).err).toContain('etcd is not empty');
  await waitFor('the event expires', async () => (await target('get event')) === '' || undefined);
});

test('both ways work with TLS and passwords, and a certificate must fit the address and the CA', async () => {
  await using cluster = await startCluster({ nodes: 1, tls: true });
  const certs = path.join(cluster.backend.dir, 'certs');
  const [from = '', to = ''] = (await freePorts(2)).map((port) => `https://127.0.0.1:${port}`);
  const unnamed = from.replace('127.0.0.1', '127.0.0.2');
  const tls = {
    'cert-file': `${certs}/n1/tls.crt`,
    'key-file': `${certs}/n1/tls.key`,
    'trusted-ca-file': `${certs}/n1/ca.crt`,
  };
  await using source = await EtcdProcess.start(await etcdToCompareAccess(), tls, [from, unnamed]);
  await using target = await EtcdProcess.start(await etcdToCompareAccess(), tls, [to]);
  await enableAuth(await fill(source));
  // An export needs an empty etcd whose revision is higher.
  for (let count = 0; count < 20; count += 1) await post(target, 'kv/put', { key: btoa('a') });
  await post(target, 'kv/deleterange', { key: btoa('a') });
  await enableAuth(ctlOf(target.client));
  const own = `--tls ${certs}/root`;
  const login = (side: string, password = 'pw'): string =>
    `${own} --${side}-ca ${certs}/client/ca.crt --${side}-cert ${certs}/client/tls.crt --${side}-key ${certs}/client/tls.key --${side}-user root:${password}`;
  const importFrom = (words: string): Promise<CommandResult> =>
    run(cluster, `import etcd --idle-timeout 1s --from ${words}`);

  expect((await importFrom(`${from} ${own}`)).err).toMatch(/unable to verify|self-signed/u);
  expect((await importFrom(`${unnamed} ${login('from')}`)).err).toContain('IP: 127.0.0.2 is not in');
  expect((await importFrom(`${from} ${login('from', 'wrong')}`)).err).toContain('UNAUTHENTICATED');
  const success = { code: 0, err: expect.not.stringContaining('DeprecationWarning') };
  expect(await importFrom(`${unnamed},${from} ${login('from')}`)).toMatchObject(success);
  expect(await run(cluster, `export etcd --to ${to} ${login('to')}`)).toMatchObject(success);
  const [before, after] = await Promise.all(
    [source, target].map(({ client }) => ctlOf(client, '--user=root:pw')('get  --from-key')),
  );
  expect(after).toBe(before);
});

test('an import skips an unresponsive endpoint, and reads a page of more than 4 MiB', async () => {
  await using etcd = await EtcdProcess.start(await etcdToCompareAccess());
  await using cluster = await startCluster({ nodes: 1 });
  await using other = await startCluster({ nodes: 1 });
  const [silent = expect.unreachable('one node')] = other.nodes;
  silent.pause();
  for (const key of 'abcdefgh') {
    await post(etcd, 'kv/put', { key: btoa(key), value: btoa('x'.repeat(700_000)) });
  }
  expect(
    await run(cluster, `import etcd --from ${silent.client},${etcd.client} --idle-timeout 1s`),
  ).toMatchObject({ code: 0, out: expect.stringContaining('8 keys') });
});
