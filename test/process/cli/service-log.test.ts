/**
 * The log format of a node and of the backup job. test/deploy/systemd-host.test.ts reads it from a real
 * journal.
 * @module-tag linux
 */
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';

import { PACKAGE_VERSION } from '../../../src/server/host/package-files.ts';
import { freeAddresses } from '../../support/harness/free-ports.ts';
import { MAIN, quorate, RunningCommand } from './cli-process.ts';

const FAULTS = `process.on('SIGWINCH', () => {
  process.emitWarning('a warning');
  setImmediate(() => Promise.reject(new Error('a bug')));
})`;
const ENV = {
  // Inherited from a service whose output is the journal.
  JOURNAL_STREAM: '8:1',
  NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(FAULTS)}`,
};

let dir: string;
beforeEach(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'quorate-log-'));
});
afterEach(() => rm(dir, { recursive: true }));

const startArgs = (): string[] => [
  'start',
  '--standalone',
  '--data',
  `${dir}/data`,
  '--client',
  '127.0.0.1:0',
];

function expectLog(text: string, ...expected: readonly object[]): void {
  const lines = text
    .trimEnd()
    .split('\n')
    .map((line): unknown => JSON.parse(line));
  for (const line of lines) {
    expect(line).toMatchObject({
      level: expect.any(String),
      time: expect.any(String),
      msg: expect.any(String),
    });
  }
  for (const fields of expected) expect(lines).toContainEqual(expect.objectContaining(fields));
}

const WARNING = { level: 'warn', msg: 'a warning' };
const CRASH = { level: 'error', msg: 'crashed: a bug', stack: expect.stringContaining('    at ') };

test('a node and a backup job log their startup, warnings, fatal errors and crashes in one format', async () => {
  await using node = new RunningCommand(startArgs(), ENV);
  const [, client = ''] = await node.waitForStdout(/"client":"(.+?)"/u);
  const second = await quorate(startArgs(), { env: ENV });
  expectLog(second.err, {
    level: 'error',
    code: 'DATA_LOCKED',
    hint: expect.stringContaining('data directory'),
  });
  await using job = new RunningCommand(
    ['snapshot', 'save', dir, '--every', '1h', '--log', '--endpoints', client],
    ENV,
  );
  await job.waitForStderr(/up to date/u);
  for (const each of [job, node]) {
    each.signal('SIGUSR1');
    await each.waitForStderr(/SIGUSR1 ignored|[Dd]ebugger|inspector/u);
    each.signal('SIGWINCH');
    expect(await each.ended).toMatchObject({ code: 1 });
    expectLog(each.out + each.err, { version: PACKAGE_VERSION }, WARNING, CRASH);
  }
  expectLog(node.err, { msg: 'starting', dataDir: `${dir}/data`, tls: 'off' });
  expect(node.err).not.toContain('loopback');
  expectLog(job.err, { msg: 'snapshot saved' });
});

test('a crash reaches a log file', { tags: ['long'] }, async () => {
  await using node = new RunningCommand(startArgs(), ENV, MAIN, ['sh', '-c', `exec "$@" 2>${dir}/log`, 'sh']);
  await node.waitForStdout(/"event":"ready"/u);
  node.signal('SIGWINCH');
  await node.ended;
  expectLog(await readFile(`${dir}/log`, 'utf8'), WARNING, CRASH);
});

test('a node warns if the host name that it listens on resolves to loopback', async () => {
  const [client, peer] = (await freeAddresses(2)).map((address) => address.split(':')[1]);
  // The resolver expands this name to 127.0.1.1, to which Debian maps the host name.
  const host = '0x7f000101';
  const flags = `--id n1 --cluster c --insecure --client ${host}:${client} --peers n1=${host}:${peer},n2=192.0.2.2:7401`;
  await using node = new RunningCommand(['start', '--data', dir, ...flags.split(' ')], {});
  await node.waitForStderr(/"listening"/u);
  for (const flag of [`--client 0.0.0.0:${client}`, `--peer 0.0.0.0:${peer}`]) {
    expectLog(node.err, {
      level: 'warn',
      msg: expect.stringContaining('loopback address 127.0.1.1'),
      hint: expect.stringContaining(flag),
    });
  }
});
