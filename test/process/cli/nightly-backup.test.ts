/**
 * Commands that run unattended: what they replace after a disaster, who can read it, and what stops them.
 * @module-tag long
 * @module-tag linux
 */
import { copyFile, mkdir, readdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

import { type Cluster, startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { type CommandResult, MAIN, quorate, RunningCommand } from './cli-process.ts';
import { planRestored } from './restored-cluster.ts';

const TERMINAL = fileURLToPath(new URL('terminal.ts', import.meta.url));
const SUCCESS = { code: 0 };

function save({ endpoints }: Cluster, file: string): Promise<CommandResult> {
  return quorate(['snapshot', 'save', file, '--endpoints', endpoints]);
}

async function restore(file: string, old: Cluster): Promise<Cluster> {
  const planned = await planRestored(file, old);
  expect(await quorate(planned.restore)).toMatchObject(SUCCESS);
  return await planned.fresh.startOrDispose();
}

/** Stops all nodes but the leader, and recovers the cluster there. Returns that node's address. */
async function recover(cluster: Cluster): Promise<string> {
  const { client } = await cluster.leader();
  await Promise.all((await cluster.followers()).map((node) => cluster.kill9(node)));
  const line = ['recover', '--accept-loss', '--endpoints', client];
  await waitFor('the recovery', async () => (await quorate(line)).code === 0 || undefined);
  return client;
}

test('a nightly backup continues through recoveries and restores in a row', async () => {
  await using first = await startCluster();
  const at = (name: string): string => path.join(first.backend.dir, name);
  expect(await save(first, at('nightly'))).toMatchObject(SUCCESS);
  await copyFile(at('nightly'), at('yearly'));
  await recover(first);
  expect(await save(first, at('nightly'))).toMatchObject(SUCCESS);
  await first.kill9(await first.leader());

  await using second = await restore(at('nightly'), first);
  for (const _ of ['Monday', 'Tuesday']) expect(await save(second, at('nightly'))).toMatchObject(SUCCESS);
  await recover(second);
  for (const name of ['nightly', 'yearly']) expect(await save(second, at(name)), name).toMatchObject(SUCCESS);
});

test('an empty replacement cluster neither replaces nor prunes the backups of the old one', async () => {
  await using old = await startCluster({ nodes: 1 });
  await using empty = await startCluster({ nodes: 1 });
  const dir = path.join(old.backend.dir, 'backups');
  const names = ['01', '02'].map((day) => `quorate-2026-01-${day}T00-00-00-000Z.snapshot`);
  await mkdir(dir);
  for (const name of names) expect(await save(old, path.join(dir, name))).toMatchObject(SUCCESS);
  const file = path.join(dir, names[0] ?? '');
  const before = await readFile(file);
  const rejected = await save(empty, file);
  expect(await readFile(file)).toEqual(before);
  expect(rejected).toMatchObject({ code: 2, err: expect.stringContaining('it is a backup of cluster') });

  const flags = ['--every', '1s', '--keep', '1', '--endpoints', empty.endpoints];
  await using job = new RunningCommand(['snapshot', 'save', dir, ...flags]);
  await job.waitForStderr(/(?:snapshot saved[^]*){3}/u);
  expect(await readdir(dir)).toEqual(expect.arrayContaining(names));
});

test('a restored cluster that has never been backed up reports no backup', async () => {
  await using old = await startCluster({ nodes: 1 });
  const file = path.join(old.backend.dir, 'first');
  expect(await save(old, file)).toMatchObject(SUCCESS);
  await using restored = await restore(file, old);
  expect(await restored.status(await restored.leader())).toMatchObject({ backupMsAgo: null });
});

test('backups and credentials that a shell redirects to a file are private', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const modes: Record<string, string> = {};
  const expected = {
    'snapshot save -': '600',
    'snapshot save /dev/stdout': '600',
    'access token add app': '600',
    'access password app --print': '600',
    'access export --credentials': '600',
    'access export': '644',
    status: '644',
  };
  for (const [index, line] of Object.keys(expected).entries()) {
    const file = path.join(cluster.backend.dir, `output-${index}`);
    const shell = ['sh', '-c', 'umask 022; exec "$@" >"$0"', file];
    await using command = new RunningCommand(
      [...line.split(' '), '--endpoints', cluster.endpoints],
      {},
      MAIN,
      shell,
    );
    command.end('a password\n');
    expect(await command.ended, line).toMatchObject(SUCCESS);
    modes[line] = ((await stat(file)).mode & 0o777).toString(8);
  }
  expect(modes).toEqual(expected);
});

// Guarantees: ENV-30
test('without a terminal, as with nohup, a hangup stops no command', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const db = await cluster.connect();
  const { id } = await db.leases.grant({ ttlMs: 600_000 });
  const start = (...words: readonly string[]): RunningCommand =>
    new RunningCommand(['--endpoints', cluster.endpoints, ...words]);
  const dir = path.join(cluster.backend.dir, 'backups');
  await mkdir(dir);
  await using job = start('snapshot', 'save', dir, '--every', '1s', '--log');
  await using watch = start('watch', 'k', '--snapshot');
  await using keepAlive = start('lease', 'keep-alive', String(id));
  await using lock = start('lock', 'nightly', '--', 'sh', '-c', 'echo locked; read line');
  await job.waitForStderr(/snapshot saved/u);
  await Promise.all([watch, keepAlive, lock].map((command) => command.waitForStdout(/\n/u)));
  for (const command of [job, watch, keepAlive, lock]) command.signal('SIGHUP');

  await job.waitForStderr(/SIGHUP ignored[^]*snapshot saved/u);
  await db.put('k', 'after the hangup');
  await watch.waitForStdout(/after the hangup/u);
  lock.end('done\n');
  expect(await lock.ended).toMatchObject(SUCCESS);
  keepAlive.signal('SIGKILL');
  expect(await keepAlive.ended).toMatchObject({ signal: 'SIGKILL' });
});

test('a backup job or keep-alive that a hangup of its terminal stops does not exit with 0', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const { id } = await (await cluster.connect()).leases.grant({ ttlMs: 600_000 });
  for (const [line, ready] of [
    [`snapshot save ${cluster.backend.dir} --every 6h`, /snapshot saved/u],
    [`lease keep-alive ${id}`, /600000/u],
  ] as const) {
    const command = `echo pid $$; exec ${process.execPath} ${MAIN} ${line} --endpoints ${cluster.endpoints}`;
    await using terminal = new RunningCommand([], { TERMINAL_COMMAND: command }, TERMINAL);
    const [, pid] = await terminal.waitForStdout(/pid (\d+)\s/u);
    await terminal.waitForStdout(ready);
    process.kill(Number(pid), 'SIGHUP');
    expect(await terminal.ended, line).toMatchObject({ code: 130 });
  }
});

test('an export fails if its reader exits', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const db = await cluster.connect();
  for (const key of 'abcd') await db.put(key, 'x'.repeat(500_000));
  await using command = new RunningCommand(['export', '--endpoints', cluster.endpoints]);
  command.stopReading();
  expect(await command.ended).toMatchObject({ code: 7, err: expect.stringContaining('IO_FAILED') });
});
