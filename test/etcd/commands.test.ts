/**
 * @module-tag etcd
 * @module-tag long
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';

import { quorate } from '../process/cli/cli-process.ts';
import { type LocalNode, startCluster } from '../support/cluster.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { RunningEtcdctl } from './support/etcdctl.ts';

/** The groups of commands that the tests below run. */
const TESTED = [
  'alarm',
  'compaction',
  'defrag',
  'del',
  'elect',
  'endpoint',
  'get',
  'lease',
  'lock',
  'make-mirror',
  'member',
  'move-leader',
  'put',
  'snapshot',
  'txn',
  'watch',
];
const OTHERS: Readonly<Record<string, string>> = {
  auth: 'auth-clients.test.ts runs it',
  check: 'writes for a minute',
  completion: 'needs no server',
  help: 'needs no server',
  migrate: 'reads the directory of a node of etcd 2',
  role: 'auth-clients.test.ts runs it',
  user: 'auth-clients.test.ts runs it',
  version: 'needs no server',
};

interface Ended {
  readonly code: number | null;
  readonly output: string;
}

/** Runs `etcdctl`, and returns what it prints. */
async function etcdctl(
  { nodes, keys = null }: { readonly nodes: readonly LocalNode[]; readonly keys?: string | null },
  args: readonly string[],
  input = '',
): Promise<Ended> {
  const files = { cacert: 'ca.crt', cert: 'tls.crt', key: 'tls.key' };
  const tls =
    keys === null ? [] : Object.entries(files).map(([flag, file]) => `--${flag}=${path.join(keys, file)}`);
  const scheme = keys === null ? 'http' : 'https';
  const endpoints = `--endpoints=${nodes.map(({ client }) => `${scheme}://${client}`).join()}`;
  const child = spawn('etcdctl', [endpoints, ...tls, ...args], {
    env: { ...process.env, ETCDCTL_API: '3' },
  });
  // The command can end before its input is written.
  child.stdin.on('error', () => {});
  child.stdin.end(input);
  const [output, errors, [code]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close'),
  ]);
  return { code: typeof code === 'number' ? code : null, output: output + errors };
}

/** Runs one command for each line, and returns what they print. Fails if one of them does. */
async function all(
  target: Parameters<typeof etcdctl>[0],
  ...commands: readonly string[]
): Promise<readonly string[]> {
  const printed: string[] = [];
  for (const command of commands) {
    const { code, output } = await etcdctl(target, command.split(' '));
    expect(code, `${command}: ${output}`).toBe(0);
    printed.push(output);
  }
  return printed;
}

async function numberOf(target: Parameters<typeof etcdctl>[0], { id }: LocalNode): Promise<string> {
  const [list = ''] = await all(target, 'member list');
  const line = list.split('\n').find((each) => each.includes(`, ${id},`)) ?? '';
  return line.split(',')[0] ?? '';
}

test('every command in the help is tested here, or has a reason', async () => {
  const { output } = await etcdctl({ nodes: [] }, ['help']);
  const [, commands = ''] = /COMMANDS:\n([^]*?)\n\n/u.exec(output) ?? [];
  const groups = new Set(commands.split('\n').map((line) => line.trim().split(/\s/u)[0] ?? ''));
  expect([...groups].toSorted()).toEqual([...TESTED, ...Object.keys(OTHERS)].toSorted());
});

test.each([{ tls: false }, { tls: true }])('keys and leases, TLS: $tls', async ({ tls }) => {
  await using cluster = await startCluster({ tls });
  const target = { nodes: cluster.nodes, keys: cluster.backend.clientKeys };
  const [granted = ''] = await all(target, 'lease grant 600');
  const [, lease = ''] = /lease (\w+) granted/u.exec(granted) ?? [];
  expect(await all(target, `put a 1 --lease=${lease}`, 'put b 2', 'get a b --print-value-only')).toEqual([
    'OK\n',
    'OK\n',
    '1\n',
  ]);
  const [left, leases, renewed] = await all(
    target,
    `lease timetolive ${lease} --keys`,
    'lease list',
    `lease keep-alive --once ${lease}`,
  );
  expect(left).toContain('attached keys([a])');
  expect(leases).toContain(lease);
  expect(renewed).toContain('keepalived with TTL(600)');
  const txn = await etcdctl(target, ['txn'], 'value("a") = "1"\n\nput c 3\n\nget a\n\n');
  expect(txn.output).toContain('SUCCESS');
  await all(target, `lease revoke ${lease}`);
  expect(await all(target, 'get a', 'del b', 'compaction 4')).toEqual(['', '1\n', 'compacted revision 4\n']);
  const past = await etcdctl(target, ['get', 'b', '--rev=2']);
  expect(past).toMatchObject({ code: 1, output: expect.stringContaining('has been compacted') });
});

test('locks, elections, watches and mirrors', async () => {
  await using cluster = await startCluster();
  await using other = await startCluster({ nodes: 1 });
  expect(await etcdctl(cluster, ['lock', 'l', 'echo', 'held'])).toMatchObject({ code: 0, output: 'held\n' });
  const [copy] = other.nodes;
  using watch = new RunningEtcdctl(cluster.nodes, 'watch', 'w');
  using elect = new RunningEtcdctl(cluster.nodes, 'elect', 'e', 'me');
  using _ = new RunningEtcdctl(cluster.nodes, 'make-mirror', copy?.client ?? '');
  // The watch may begin after the first write.
  await waitFor('the watch', async () => {
    await all(cluster, 'put w 1');
    return watch.output.includes('PUT\nw\n1\n') ? true : undefined;
  });
  await waitFor('the election', () => (elect.output.includes('me') ? true : undefined));
  await waitFor('the copy', async () => {
    const [value] = await all(other, 'get w --print-value-only');
    return value === '1\n' ? true : undefined;
  });
});

test('members are listed, added and removed', async () => {
  await using cluster = await startCluster();
  const [leaving] = await cluster.followers();
  if (leaving === undefined) throw new Error('no follower');
  const number = await numberOf(cluster, leaving);
  const rejected = [
    [['member', 'promote', number], 'can only promote a learner member'],
    [['member', 'update', number, '--peer-urls=http://10.0.0.9:0'], 'given member URLs are invalid'],
    [['member', 'remove', '1234'], 'member not found'],
  ] as const;
  for (const [args, reason] of rejected) {
    expect(await etcdctl(cluster, args)).toMatchObject({ code: 1, output: expect.stringContaining(reason) });
  }
  const [added] = await all(cluster, 'member add n4 --peer-urls=http://10.0.0.4:7401');
  expect(added).toContain('added to cluster');
  await waitFor('the removal', async () => {
    const { code } = await etcdctl(cluster, ['member', 'remove', number]);
    return code === 0 ? true : undefined;
  });
  await waitFor('the new list', async () => {
    const { members } = await (await cluster.leader()).status();
    return members.some(({ id }: { readonly id: string }) => id === leaving.id) ? undefined : true;
  });
});

test.each([{ tls: false }, { tls: true }])('status, backups and a new leader, TLS: $tls', async ({ tls }) => {
  await using cluster = await startCluster({ tls });
  const target = { nodes: cluster.nodes, keys: cluster.backend.clientKeys };
  await all(target, 'put a 1');
  const [health = '', status = '', hashes = ''] = await all(
    target,
    'endpoint health',
    'endpoint status --cluster --write-out=json',
    'endpoint hashkv --write-out=json',
  );
  expect(health.match(/is healthy/gu)).toHaveLength(3);
  expect(JSON.parse(status)).toHaveLength(3);
  const values = JSON.parse(hashes).map((each: { HashKV: { hash: number } }) => each.HashKV.hash);
  expect(new Set(values).size).toBe(1);
  expect(await all(target, 'alarm list', 'alarm disarm')).toEqual(['', '']);
  await all(target, 'defrag');
  const [next] = await cluster.followers();
  if (next === undefined) throw new Error('no follower');
  await all(target, `move-leader ${await numberOf(target, next)}`);
  expect(await cluster.leader()).toBe(next);

  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-etcd-'));
  try {
    const file = path.join(dir, 'saved.snapshot');
    await all({ ...target, nodes: [next] }, `snapshot save ${file}`);
    expect(await quorate(['snapshot', 'verify', file])).toMatchObject({ code: 0 });
    // The migration guide warns of this: the command expects a bbolt file.
    expect((await etcdctl(target, ['snapshot', 'status', file])).code).not.toBe(0);
  } finally {
    await rm(dir, { recursive: true });
  }
});
