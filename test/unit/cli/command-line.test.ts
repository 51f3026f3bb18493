/** @module-tag long */
import { chmod, mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';

import { addClientFlags } from '../../../src/cli/arguments/client-flags.ts';
import { resolveConnection } from '../../../src/cli/arguments/resolve-connection.ts';
import { buildProgram, runCli } from '../../../src/cli/program.ts';
import type { Io } from '../../../src/cli/terminal/io.ts';
import { connect, type Db } from '../../../src/client/index.ts';
import { StoreNode } from '../client/store-node.ts';
import { fakeIo } from './fake-io.ts';

let store: StoreNode;
let db: Db;
let home: string;

beforeEach(async () => {
  store = await StoreNode.start();
  db = await connect(store.node.url);
  home = await mkdtemp(path.join(tmpdir(), 'quorate-home-'));
});

afterEach(async () => {
  await db.close();
  await store[Symbol.asyncDispose]();
  await rm(home, { recursive: true });
});

async function quorate(line: string, input: string | Buffer = '') {
  const io = fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url, HOME: home }, input });
  const code = await runCli(line.split(' '), io);
  return { code, out: io.captured.out(), err: io.captured.err() };
}

async function contents(): Promise<unknown[]> {
  const found = [];
  for await (const { keyBytes, value, remainingMs } of db.scan({ prefix: '', includeInternal: true })) {
    found.push([keyBytes, value, remainingMs !== undefined]);
  }
  return found;
}

test('options may stand before a command and between its words, and - is standard input', async () => {
  expect(await quorate('-o json --if-absent set get -', 'x')).toMatchObject({ out: '{"revision":2}\n' });
  expect(await quorate('--keys-only --limit 1 ls get')).toMatchObject({ code: 0, out: 'get\n' });
  expect(await quorate('-oraw get get')).toMatchObject({ out: 'x' });
  expect(await quorate('--timeout=9s lease --id 7 grant 10s')).toMatchObject({ out: '7\n' });
  expect(await quorate('--prefix get del')).toMatchObject({ out: '1\n' });
});

test.each([
  ['--context prod help lease grant', 0, 'Usage: quorate lease grant'],
  ['--context prod lease', 2, 'Usage: quorate lease'],
  ['--endpoint a:1 get k', 2, "unknown option '--endpoint'"],
  ['--context prod gte k', 2, "unknown command 'gte'"],
  ['--prefix none export', 0, 'exported 0 keys'],
])('an option before the command does not confuse the completion of "%s"', async (line, expected, text) => {
  const { code, out, err } = await quorate(line);
  expect(out + err).toContain(text);
  expect(code).toBe(expected);
});

test('endpoints that fail for the same reason share one message', async () => {
  for (const command of ['get k', 'status']) {
    const { err } = await quorate(`${command} --endpoints 127.0.0.1:1,127.0.0.1:2 --timeout 1s`);
    expect(err).toMatch(/127\.0\.0\.1:[12], 127\.0\.0\.1:[12]/u);
    expect(err.match(/ECONNREFUSED/gu)).toHaveLength(1);
  }
});

test('history lists the versions, and revert undoes a change', async () => {
  await db.put('k', 'one');
  await db.put('k', 'two');
  await db.delete('k');
  expect((await quorate('history k')).out).toBe('4\tdelete\t\n3\tput\ttwo\n2\tput\tone\n');
  await quorate('revert k --previous');
  expect((await db.get('k'))?.text()).toBe('two');
  expect((await quorate('revert k 2 --if-revision 3')).code).toBe(4);
  await quorate('revert k 2 --if-revision 5');
  expect((await db.get('k'))?.text()).toBe('one');
  expect((await quorate('history absent')).code).toBe(3);
});

test('a lock is listed and freed, and a dead-letter job is listed and retried', async () => {
  const { token } = await db.lock('nightly', { label: 'stuck' });
  expect((await quorate('locks')).out).toMatch(
    new RegExp(`^lock\tnightly\tstuck\t${token}\t\\d+ ms\t0\n$`, 'u'),
  );
  expect((await quorate(`unlock nightly ${token + 1}`)).code).toBe(4);
  await quorate(`unlock nightly ${token}`);
  expect(await quorate('locks')).toEqual({ code: 0, out: '', err: '' });
  const queue = db.queue('mails', { maxAttempts: 1 });
  const { id } = await queue.push('hello');
  await (await queue.take()).fail(new Error('bounced', { cause: 'SMTP 550' }));
  const failedAt = (await queue.get(id))?.failedAt?.toISOString();
  expect((await quorate('queue dead mails')).out).toBe(
    `${id}\t-\t1\t${failedAt}\tbounced\tSMTP 550\thello\n`,
  );
  expect(JSON.parse((await quorate('queue dead mails --output json')).out)).toMatchObject({
    failedAt,
    cause: 'SMTP 550',
    stack: expect.stringContaining('command-line.test.ts'),
  });
  expect((await quorate('queue remove mails all')).code).toBe(2);
  expect((await quorate('queue retry mails --all')).out).toBe('1\n');
  expect((await quorate('queue list')).out).toBe('mails\t1\t0\t0\t0\tactive\n');
  expect((await quorate(`queue retry mails ${id}`)).code).toBe(3);
  expect((await quorate('queue purge mails --status dead')).out).toBe('0\n');
  expect((await quorate('queue purge mails')).out).toBe('1\n');
});

test('queue remove deletes a waiting job, and names the holder of a running one, as queue jobs does', async () => {
  const queue = db.queue('mails');
  await queue.push('running');
  const waiting = await queue.push('waiting');
  const running = await queue.take({ label: 'web-1', ttlMs: 600_000 });
  store.clusterTimeMs += 90_000;
  store.put('a write advances the time', '');
  expect(await quorate(`queue remove mails ${running.id}`)).toMatchObject({
    code: 4,
    err: expect.stringMatching(/worker "web-1" has been running it for 1 min 30 s.*kill that worker/su),
  });
  expect((await quorate('queue remove mails 999')).code).toBe(3);
  expect((await quorate('queue jobs mails')).out).toBe(
    `${running.id}\trunning\t-\t-\t0\tweb-1\t1 min 30 s\t-\trunning\n${waiting.id}\twaiting\t-\t-\t0\t-\t-\t-\twaiting\n`,
  );
  expect(JSON.parse((await quorate('queue jobs mails --status running -o json')).out)).toMatchObject({
    holder: { label: 'web-1', token: running.token, lease: expect.stringMatching(/^\d+$/u) },
    runningMs: 90_000,
  });
  expect((await quorate(`queue remove mails ${waiting.id}`)).out).toBe('1\n');
  expect(await queue.get(waiting.id)).toBeUndefined();
  await running.done();
});

test.each([0, 60_000])(
  'queue remove --all suggests purge if a job with delayMs %i remains',
  async (delayMs) => {
    const queue = db.queue('mails', { maxAttempts: 1 });
    await queue.push('dead');
    await (await queue.take()).fail('bounced');
    await queue.push('remaining', { delayMs });
    expect(await quorate('queue remove mails --all')).toEqual({
      code: 0,
      out: '1\n',
      err: expect.stringContaining('queue purge'),
    });
    await queue.purge();
    expect(await quorate('queue remove mails --all')).toEqual({
      code: 0,
      out: '0\n',
      err: 'removed 0 jobs\n',
    });
  },
);

test('queue schedules shows the next run, and that a removed job is missing until it is restored', async () => {
  const queue = db.queue('reports');
  const schedule = () => queue.schedule('yearly', { cron: '0 0 1 1 *', timezone: 'Asia/Tokyo' }, 'a');
  await schedule();
  const { jobId } = JSON.parse((await quorate('queue schedules reports --output json')).out);
  expect((await quorate('queue schedules reports')).out).toMatch(
    /^yearly\t0 0 1 1 \*\tAsia\/Tokyo\t\d{4}-12-31T15:00:00Z\tdelayed\t-\t-\n$/u,
  );
  for (const command of [`queue remove reports ${jobId}`, 'queue purge reports']) {
    expect(await quorate(command)).toMatchObject({
      out: '1\n',
      err: expect.stringContaining('queue unschedule'),
    });
    expect((await quorate('queue schedules reports')).out).toBe(
      'yearly\t0 0 1 1 *\tAsia/Tokyo\t-\tmissing\t-\t-\n',
    );
    await schedule();
  }
  expect((await quorate('queue unschedule reports yearly')).out).toBe('1\n');
  expect((await quorate('queue unschedule reports yearly')).code).toBe(3);
  expect((await quorate('queue list reports')).out).toBe('');
});

test('queue push adds a job with its options, and reports a duplicate', async () => {
  const line = 'queue push mails - --type digest --delay 1h --dedup-id once --max-attempts 2 -o json';
  const { id } = JSON.parse((await quorate(line, '{"to": "ada"}')).out);
  expect(JSON.parse((await quorate(line, 'other')).out)).toEqual({ id, isDuplicate: true });
  const job = await db.queue('mails').get(id);
  expect([job?.entry.text(), job?.type, job?.startsInMs]).toEqual(['{"to": "ada"}', 'digest', 3_600_001]);
  expect((await quorate('queue push mails -', '')).code).toBe(2);
});

test('queue pause and resume say whether they changed the queue, and warn of a new queue', async () => {
  await db.queue('mails').push('a');
  expect(await quorate('queue pause mails')).toEqual({ code: 0, out: 'true\n', err: '' });
  expect((await quorate('queue pause mails')).out).toBe('false\n');
  expect((await quorate('queue list')).out).toBe('mails\t1\t0\t0\t0\tpaused\n');
  expect((await quorate('queue jobs mails')).err).toBe('this queue is paused\n');
  expect((await quorate('queue push mails b')).err).toContain('this queue is paused');
  expect((await quorate('queue resume mails')).out).toBe('true\n');
  expect(await db.queue('mails').isPaused()).toBe(false);
  expect((await quorate('queue pause mials')).err).toContain('check the name');
  expect((await quorate('queue push mail a')).err).toContain('check the name');
});

test('queue run starts a schedule, and queue schedules shows that its job is dead', async () => {
  const queue = db.queue('reports');
  await queue.schedule('yearly', { cron: '@yearly' }, 'a');
  const id = (await quorate('queue run reports yearly')).out.trim();
  await (await queue.take()).fail('no data', { retry: false });
  expect((await quorate('queue schedules reports')).out).toMatch(
    new RegExp(`Z\\tdead \\(job ${id}\\): no data\\n$`, 'u'),
  );
  expect((await quorate('queue run reports weekly')).code).toBe(3);
});

test('bench leaves the keys as they were', async () => {
  await db.put('quorate-bench/mine', 'x');
  const before = await contents();
  const { out } = await quorate('bench put --duration 100ms --keys 5 --concurrency 4 -o json');
  expect(JSON.parse(out).requests).toBeGreaterThan(0);
  expect(await contents()).toEqual(before);
});

describe('export and import', () => {
  test('they keep every byte and every expiry, of one revision', async () => {
    await Promise.all(Array.from({ length: 150 }, (_, at) => db.put(`k/${at}`, `\uFEFF${at}\n\u2028`)));
    await db.put(Uint8Array.of(0xff, 0), Uint8Array.of(0x80, 10), { ttlMs: 600_000 });
    const { revision } = await db.put('empty', '');
    const before = await contents();
    await db.put('later', '');
    const file = path.join(home, 'keys.jsonl');
    expect(await quorate(`export ${file} --revision ${revision}`)).toMatchObject({ code: 0, out: '152\n' });
    await db.delete({ all: true, includeInternal: true });
    expect(await quorate('import -', await readFile(file))).toMatchObject({ code: 0, out: '152\n' });
    expect(await contents()).toEqual(before);
    await db.put('k/1', 'mine');
    await db.delete('k/2');
    expect((await quorate(`import keys ${file} --if-absent`)).out).toBe('1\n');
    expect((await db.get('k/1'))?.text()).toBe('mine');
  });

  test('a lease becomes a time to live, and a lock is left out', async () => {
    await db.put('leased', '', { lease: await db.lease({ ttlMs: 60_000 }) });
    await db.lock('nightly');
    const { out, err } = await quorate('export');
    expect(out).toMatch(/^\{"format".*\n\{"key":"leased","value":"","remainingMs":\d+\}\n\{"end":true\}\n$/u);
    expect(err).toContain('keys skipped: 1');
  });

  test('a failed export leaves no file', async () => {
    expect((await quorate(`export ${path.join(home, 'f')} --revision 99 --timeout 1s`)).code).not.toBe(0);
    expect(await readdir(home)).toEqual([]);
  });

  test.each([
    ['line 101, column 11: expected a comma', '{"key":"a"'],
    ['line 101, column 20: expected a value', '{"key":"a","value":hunter2}'],
    ['the field "key" appears twice', '{"key":"a","value":"1","key":"b","value":"2"}'],
    ['unknown field "end"', '{"format":"quorate-keys-1"}\n{"key":"a","value":"","end":true}'],
    ['valid base64', '{"key":"a","value":{"b64":"!"}}'],
    ['unknown field "ttl"', '{"key":"a","value":"","ttl":1}'],
    ['remainingMs must be', '{"key":"a","value":"","remainingMs":-1}'],
    ['cannot be empty', '{"key":"","value":""}'],
    ['unknown field "revision"', '{"revision":5,"changes":[{"key":"a","value":""}]}'],
    ['unknown field "current"', '{"key":"a","value":"","current":null}'],
    ['is truncated', '{"format":"quorate-keys-1"}\n{"key":"a","value":""}'],
    ['line 101: value is too large', `{"key":"a","value":"${'x'.repeat(2 ** 21)}"}`],
  ])('an import that fails with "%s" writes nothing', async (message, last) => {
    const good = Array.from({ length: 100 }, (_, at) => `{"key":"good/${at}","value":""}\n`);
    const { code, err } = await quorate('import -', good.join('') + last);
    expect(err).toContain(message);
    expect([code, store.revision]).toEqual([2, 1]);
  });
});

async function resolved(line: string, env: Record<string, string>, stdin?: Io['stdin']) {
  const io = fakeIo({ env: { HOME: home, ...env } });
  const command = addClientFlags(buildProgram(io, () => {}).createCommand());
  await resolveConnection(command.parse(line.split(' ').filter(Boolean), { from: 'user' }), {
    ...io,
    ...(stdin && { stdin }),
  });
  const { endpoints, user, accessToken } = command.opts();
  return [endpoints, user, accessToken].filter(Boolean).join(' ');
}

describe('contexts', () => {
  test.each([
    ['', {}, 'a:1 al:secret'],
    ['', { QUORATE_CONTEXT: 'b' }, 'b:1 token'],
    ['', { QUORATE_ACCESS_TOKEN: 'other' }, 'a:1 other'],
    ['', { QUORATE_ENDPOINTS: 'quorate://B:1', QUORATE_CONTEXT: 'b' }, 'quorate://B:1 token'],
    ['--endpoints d:1', { QUORATE_ENDPOINTS: 'c:1', QUORATE_CONTEXT: 'b' }, 'd:1'],
    ['', { ETCDCTL_ENDPOINTS: 'http://c:1' }, 'a:1 al:secret'],
    ['--endpoints c:1', {}, 'c:1'],
    ['--endpoints quorate://u:p%40@c:1', { QUORATE_USER: 'x:y' }, 'quorate://c:1 u:p@'],
    ['--user x:y', { QUORATE_ENDPOINTS: 'u:p@c:1' }, 'c:1 x:y'],
    ['--context b', { QUORATE_ENDPOINTS: 'c:1', QUORATE_USER: 'x:y' }, 'b:1 token'],
    ['--context b --endpoints c:1 --user x:y', {}, 'c:1 x:y'],
  ])('the flags "%s" and the variables %j give %s', async (line, env, expected) => {
    await quorate('context set a --endpoints a:1 --user al:secret');
    await quorate('context set b --endpoints b:1 --access-token -', 'token\n');
    // `context use` rejects the QUORATE_ENDPOINTS that `quorate` sets.
    expect(await runCli(['context', 'use', 'a'], fakeIo({ env: { HOME: home } }))).toBe(0);
    expect(await resolved(line, env)).toBe(expected);
  });

  test('context set changes only the given fields', async () => {
    const set = async (flags: string): Promise<unknown> => {
      expect(await quorate(`context set kept ${flags}`)).toMatchObject({ code: 0 });
      return JSON.parse(await readFile(path.join(home, '.config/quorate/contexts.json'), 'utf8')).contexts
        .kept;
    };
    expect((await quorate('context set kept --user al')).err).toContain('requires --endpoints');
    await set(`--endpoints a:1 --tls ${home} --user al:secret`);
    const kept = { endpoints: 'b:1', tls: home };
    expect(await set('--endpoints b:1')).toEqual({ ...kept, user: 'al:secret' });
    expect(await set('--access-token t')).toEqual({ ...kept, accessToken: 't' });
    expect(await set('--unset user')).toEqual({ ...kept, accessToken: 't' });
    expect(await set('--endpoints u:p@b:1')).toEqual({ ...kept, user: 'u:p' });
    expect(await set('--unset tls --unset user')).toEqual({ endpoints: 'b:1' });
    expect(await quorate('context set kept --unset endpoints')).toMatchObject({ code: 2 });
    expect(await quorate('context set kept --user u:p --unset user')).toMatchObject({ code: 2 });
    await set('--endpoints quorates://u:p@a:1');
    expect(await set('--endpoints b:1')).toEqual({ endpoints: 'quorates://b:1', user: 'u:p' });
    expect(await set('--endpoints quorate://b:1')).toMatchObject({ endpoints: 'quorate://b:1' });
    await quorate('context remove kept');
  });

  test('only its owner may have access to the file, and no secret is listed', async () => {
    await quorate(`context set a --endpoints al:secret@${store.node.address}`);
    const file = path.join(home, '.config/quorate/contexts.json');
    expect((await stat(file)).mode & 0o777).toBe(0o600);
    expect((await quorate('context ls -o json')).out).toMatch(/"login":"user al"\}\n$/u);
    expect((await quorate('context ls')).out).not.toContain('secret');
    expect((await quorate('--context b get k')).err).toContain('available contexts: a');
    await chmod(file, 0o644);
    expect((await quorate('--context a get k')).err).toContain('chmod 600');
  });

  test('a user without a password is asked for it, but only on a terminal', async () => {
    const terminal = Object.assign(new PassThrough().end('secret\n'), { isTTY: true });
    expect(await resolved('--user al', {}, terminal)).toBe('al:secret');
    await expect(resolved('--user al', {})).rejects.toThrow('NAME:PASSWORD');
  });
});

test('reads of all keys include those of locks and queues, and delete --all leaves them', async () => {
  store.put('~lock/x#1', 'holder');
  expect((await quorate('scan')).out).toContain('~lock/x#1');
  expect((await quorate('scan --count')).out.trim()).toBe('1');
  expect((await quorate('txn', '{"do":[{"count":{"prefix":""}}]}')).out).toContain('"results":[1]');
  store.put('own', '1');
  expect((await quorate('delete --all')).out.trim()).toBe('1');
  expect((await quorate('scan --keys-only')).out.trim()).toBe('~lock/x#1');
});
