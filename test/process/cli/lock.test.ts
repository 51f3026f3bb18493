import { hostname } from 'node:os';
import { expect, test } from 'vitest';

import { type Database, planCluster, startCluster } from '../../support/cluster.ts';
import { waitForContenders } from '../../support/wait-queues.ts';
import { quorate, RunningCommand } from './cli-process.ts';

const SAYS_WHAT_IT_IS = `
  const { QUORATE_LOCK, QUORATE_ELECTION, QUORATE_FENCING_TOKEN: token } = process.env;
  console.log(JSON.stringify({ name: QUORATE_LOCK ?? QUORATE_ELECTION, token: Number(token) }));`;
/** Exits with 3 after SIGTERM, and never by itself. */
const WAITS = `process.on('SIGTERM', () => process.exit(3)); setInterval(() => {}, 1_000);`;

function node(program: string): readonly string[] {
  return ['--', process.execPath, '-e', program];
}

async function withCluster(use: (db: Database, at: readonly string[]) => Promise<void>) {
  await using cluster = await startCluster({ nodes: 1 });
  await use(await cluster.connect(), ['--endpoints', cluster.endpoints]);
}

async function waiting(db: Database): Promise<number> {
  return await db.count({ prefix: '~' });
}

test('a command runs while its lock is held, knows its token, and determines the exit code of quorate', async () => {
  await withCluster(async (db, at) => {
    const ended = await quorate(['lock', 'jobs', ...at, ...node(`${SAYS_WHAT_IT_IS} process.exit(7);`)]);
    expect(ended).toMatchObject({ code: 7, err: '' });
    const { name, token }: { name: string; token: number } = JSON.parse(ended.out);
    expect(name).toBe('jobs');
    // The lock is free at once, and the next token is higher.
    expect(await db.count({ prefix: '~lock/' })).toBe(0);
    await using lock = await db.lock('jobs');
    expect(lock.token).toBeGreaterThan(token);
  });
});

test('export, delete --all and import keep jobs, schedules and held locks', async () => {
  await withCluster(async (db, at) => {
    await db.put('config/color', 'blue');
    await using lock = await db.lock('nightly');
    await using leader = await db.election('primary').campaign('me');
    const queue = db.queue('mails');
    const { id } = await queue.push('hello');
    await queue.schedule('yearly', { cron: '0 0 1 1 *', timezone: 'UTC' }, 'a');
    const internal = await waiting(db);
    const { out: input } = await quorate(['export', ...at]);
    expect(await quorate(['delete', '--all', ...at])).toMatchObject({ code: 0, out: '1\n' });
    expect(await quorate(['import', '-', ...at], { input })).toMatchObject({ code: 0, out: '1\n' });
    expect(await waiting(db)).toBe(internal);
    expect(await queue.get(id)).toMatchObject({ id });
    expect([lock.lost.aborted, leader.lost.aborted]).toEqual([false, false]);
  });
});

test('a password reaches the command, but not the process list', { tags: ['linux'] }, async () => {
  await withCluster(async (_db, [, endpoints = '']) => {
    const report = `
      const line = require('node:fs').readFileSync('/proc/' + process.ppid + '/cmdline', 'utf8');
      console.log(JSON.stringify({ line, user: process.env.QUORATE_USER }));`;
    const url = `ann:secret@${endpoints.replace('quorate://', '')}`;
    const { out } = await quorate([
      '--user',
      'ann:secret',
      'lock',
      'jobs',
      `--endpoints=${url}`,
      ...node(report),
    ]);
    const { line, user } = JSON.parse(out);
    expect(user).toBe('ann:secret');
    expect(line).toContain('quorate.js --user *** lock jobs --endpoints=127.');
    expect(line).not.toContain('secret');
  });
});

test('a signal reaches the command, and the next waiting client gets the lock immediately', {
  tags: ['long'],
}, async () => {
  await withCluster(async (db, at) => {
    await using first = new RunningCommand(['lock', 'jobs', ...at, ...node(SAYS_WHAT_IT_IS + WAITS)]);
    await first.waitForStdout(/"name":"jobs"/u);
    await using second = new RunningCommand(['lock', 'jobs', ...at, ...node(SAYS_WHAT_IT_IS)]);
    await using third = new RunningCommand(['lock', 'jobs', ...at, ...node(SAYS_WHAT_IT_IS)]);
    await waitForContenders(db, '~lock/jobs#', 3);
    third.signal('SIGINT');
    expect(await third.ended).toMatchObject({
      code: 130,
      out: '',
      err: expect.stringContaining('error[ABORTED]'),
    });
    expect(await waiting(db)).toBe(2);
    first.signal('SIGTERM');
    expect(await first.ended).toMatchObject({ code: 3, err: '' });
    expect(await second.ended).toMatchObject({ code: 0, err: '' });
    expect(await waiting(db)).toBe(0);
  });
});

test('a command is terminated when all keys are deleted, because another client may then get its lock', {
  tags: ['long'],
}, async () => {
  await withCluster(async (db, at) => {
    await using holder = new RunningCommand(['lock', 'jobs', ...at, ...node(SAYS_WHAT_IT_IS + WAITS)]);
    await holder.waitForStdout(/"name":"jobs"/u);
    await db.delete({ all: true, includeInternal: true });
    expect(await holder.ended).toMatchObject({ code: 8, err: expect.stringContaining('error[LOCK_LOST]') });
  });
});

test('without the lock in time nothing runs, and a command that cannot be started causes an error', {
  tags: ['long'],
}, async () => {
  await withCluster(async (db, at) => {
    const lock = await db.lock('jobs');
    const late = await quorate(['lock', 'jobs', '--timeout', '2s', ...at, ...node(SAYS_WHAT_IT_IS)]);
    expect(late).toMatchObject({ code: 5, out: '', err: expect.stringContaining('error[TIMEOUT]') });
    expect(late.err).toContain('hint: quorate locks --name jobs shows the holder\n');
    for (const command of ['no-such-command', '/etc/passwd/foo', '']) {
      const unknown = await quorate(['lock', 'other', ...at, '--', command]);
      const said = expect.stringMatching(/^error\[INVALID_ARGUMENT\]: failed to run the command: .*\n$/u);
      expect(unknown).toMatchObject({ code: 2, out: '', err: said });
    }
    await lock.release();
    expect(await waiting(db)).toBe(0);
  });
});

test('QUORATE_TIMEOUT does not end the wait for a lock', { tags: ['long'] }, async () => {
  await withCluster(async (db, at) => {
    const lock = await db.lock('jobs');
    const line = ['lock', 'jobs', ...at, ...node(SAYS_WHAT_IT_IS)];
    const ended = quorate(line, { env: { QUORATE_TIMEOUT: '1ms' } });
    await Promise.race([ended, waitForContenders(db, '~lock/jobs#', 2)]);
    await lock.release();
    expect(await ended).toMatchObject({ code: 0, err: '' });
  });
});

test('the output shows which process has the lock and which ones wait for it', {
  tags: ['long'],
}, async () => {
  await withCluster(async (db, at) => {
    const show = async (format: string) => await quorate(['locks', '--name', 'jobs', '-o', format, ...at]);
    expect(await show('table')).toEqual({ code: 0, signal: null, out: '', err: '' });
    await using holder = new RunningCommand(['lock', 'jobs', ...at, ...node(SAYS_WHAT_IT_IS + WAITS)]);
    await holder.waitForStdout(/"name":"jobs"/u);
    await using second = new RunningCommand([
      'lock',
      'jobs',
      '--label',
      'CI job 7',
      ...at,
      ...node(SAYS_WHAT_IT_IS),
    ]);
    await waitForContenders(db, '~lock/jobs#', 2);
    // Older clients created sequential keys without such a text.
    await db.put('~lock/jobs#', '', { sequential: true, lease: await db.leases.grant({ ttlMs: 60_000 }) });

    const [first, ...others] = (await show('table')).out.trimEnd().split('\n').slice(1);
    expect(first).toMatch(
      new RegExp(`^holding  ${hostname()} pid ${holder.pid}  \\d+ +-?\\d+ +\\d+ ms$`, 'u'),
    );
    expect(others).toEqual([
      expect.stringMatching(/^waiting  CI job 7 +\d+ +-?\d+$/u),
      expect.stringMatching(/^waiting  - +\d+ +-?\d+$/u),
    ]);
    const lines = (await show('json')).out.trimEnd().split('\n');
    expect(lines.map((line): unknown => JSON.parse(line))).toMatchObject([
      { state: 'holding', label: `${hostname()} pid ${holder.pid}`, remainingMs: expect.any(Number) },
      { state: 'waiting', label: 'CI job 7' },
      { state: 'waiting', label: '' },
    ]);
    holder.signal('SIGTERM');
    expect(await second.ended).toMatchObject({ code: 0, err: '' });
  });
});

test('without a cluster the command waits for the given time, and prints the reason once', {
  tags: ['long'],
}, async () => {
  await using cluster = await planCluster({ nodes: 1 });
  const at = ['--endpoints', cluster.endpoints];
  await using patient = new RunningCommand(['lock', 'jobs', ...at, ...node(SAYS_WHAT_IT_IS)]);
  const late = await quorate(['lock', 'jobs', '--timeout', '1s', ...at, ...node(SAYS_WHAT_IT_IS)]);
  expect(late).toMatchObject({ code: 5, out: '', err: expect.stringContaining('error[UNAVAILABLE]') });
  await patient.waitForStderr(/waiting for/u);
  await cluster.startAll();
  const { code, err } = await patient.ended;
  expect(code).toBe(0);
  expect(err).toMatch(/^waiting for lock jobs: no node responded \(tried [\d.:]+ ECONNREFUSED\)\n$/u);
});

test('all clients see the leader of an election while its command runs', { tags: ['long'] }, async () => {
  await withCluster(async (db, at) => {
    const args = ['elect', 'primary', '--value', '10.0.0.1', ...at, ...node(SAYS_WHAT_IT_IS + WAITS)];
    await using command = new RunningCommand(args);
    await command.waitForStdout(/"name":"primary"/u);
    expect((await db.election('primary').leader())?.text()).toBe('10.0.0.1');
    command.signal('SIGTERM');
    await command.ended;
    expect(await db.election('primary').leader()).toBeUndefined();
  });
});
