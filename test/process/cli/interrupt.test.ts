/** @module-tag long */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { findProgram } from '../../support/engine/system-packages.ts';
import { freeAddresses, freePorts } from '../../support/harness/free-ports.ts';
import { initWhile } from '../../support/harness/status.ts';
import { knownStatus } from '../../support/known-status.ts';
import { RunningCommand } from './cli-process.ts';

const MAIN = fileURLToPath(new URL('../../../dist/bin/quorate.js', import.meta.url));
const MORE_THAN_A_PIPE_HOLDS = 768 * 1024;

test('Ctrl-C terminates a command that waits for an unresponsive server, immediately and with 130', async () => {
  const [port = 0] = await freePorts(1);
  const server = createServer();
  await new Promise<void>((resolve) => {
    server.listen(port, '127.0.0.1', resolve);
  });
  try {
    await using command = new RunningCommand([
      'get',
      'k',
      '--endpoints',
      `quorate://127.0.0.1:${port}`,
      '--timeout',
      '60s',
    ]);
    await new Promise((resolve) => {
      server.once('connection', resolve);
    });
    command.signal('SIGINT');
    expect(await command.ended).toMatchObject({
      code: 130,
      out: '',
      err: expect.stringContaining('error[ABORTED]'),
    });
  } finally {
    server.close();
  }
});

test('Ctrl-C terminates a put that waits for its value, and nothing is written', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-interrupt-'));
  try {
    const [client = '', peer = ''] = await freeAddresses(2);
    const args = ['--id', 'n1', '--data', dir, '--cluster', 'c', '--peers', `n1=${peer}`];
    await using node = new RunningCommand(['start', ...args, '--client', client]);
    await initWhile({ client }, node.waitForStdout(/"event":"ready"/));
    await using command = new RunningCommand(['put', 'k', '-', '--endpoints', `quorate://${client}`]);
    await command.writeInput(new Uint8Array(MORE_THAN_A_PIPE_HOLDS));
    command.signal('SIGINT');
    expect(await command.ended).toMatchObject({ code: 130, out: '' });
    expect(await keyCount(client)).toBe(0);
  } finally {
    await rm(dir, { recursive: true });
  }
});

test('Ctrl-C lets npm run sim complete the current seed, and prints that', { tags: ['linux'] }, async () => {
  const args = ['run', '-s', 'sim', '--', '--seeds', '9', '--minutes', '0.1', '--trace'];
  await using command = new RunningCommand(args, {}, findProgram('npm') ?? 'npm', ['setsid']);
  await command.waitForStderr(/n1 starts/u);
  // A terminal signals the whole process group. npm forwards its signal, so the simulator receives two.
  process.kill(-command.pid, 'SIGINT');
  expect(await command.ended).toMatchObject({
    code: 130,
    out: expect.stringContaining('seeds                            1, starting at'),
    err: expect.stringContaining('stopping after this seed; press Ctrl-C again to stop immediately\n'),
  });
});

test('a watch prints changes immediately, and exits on Ctrl-C or when its output is closed', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const db = await cluster.connect();
  await using watching = new RunningCommand(['watch', 'a/', '--snapshot', '--endpoints', cluster.endpoints]);
  await watching.waitForStdout(/"isLast":true/u);
  await db.put('a/1', 'one');
  await watching.waitForStdout(/"type":"put","key":"a\/1","value":"one"/u);
  watching.signal('SIGINT');
  expect(await watching.ended).toMatchObject({ code: 130, err: '' });

  await using unread = new RunningCommand(['watch', 'a/', '--from', '1', '--endpoints', cluster.endpoints]);
  await unread.waitForStdout(/"key":"a\/1"/u);
  unread.stopReading();
  await db.put('a/2', 'two');
  expect(await unread.ended).toMatchObject({ code: 0, err: '' });
});

test('a closed output does not change the exit code', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const at = ['--endpoints', cluster.endpoints];
  const txn = { when: [{ key: 'k', operator: '>', version: 0 }], do: [] };
  await using conflict = new RunningCommand(['txn', ...at]);
  conflict.stopReading();
  conflict.end(JSON.stringify(txn));
  expect(await conflict.ended).toMatchObject({ code: 4, err: expect.stringContaining('error[CONFLICT]') });
});

test('a result that cannot be written causes an error', { tags: ['linux'] }, async () => {
  const words = ['-c', 'exec "$0" "$1" --version > /dev/full', process.execPath, MAIN];
  const { status, stderr } = spawnSync('sh', words, { encoding: 'utf8' });
  expect({ status, stderr }).toEqual({
    status: 1,
    stderr: expect.stringMatching(/^error\[IO_FAILED\]: .*ENOSPC/u),
  });
});

async function keyCount(client: string): Promise<number> {
  const response = await fetch(`http://${client}/v1/status`);
  const status: { readonly keyCount: number } = JSON.parse(await response.text());
  return status.keyCount;
}

test.for([
  ['transfer', 'run quorate status'],
  ['member remove n2', 'run quorate member list'],
  ['placement clear', 'run quorate placement'],
] as const)('Ctrl-C after %s has sent its change says that the outcome is unknown', async ([line, hint]) => {
  const [port = 0] = await freePorts(1);
  const status = knownStatus('n1', { leader: 'n1', role: 'leader', members: [] });
  await using server = createHttpServer(({ method }, response) => {
    if (method === 'GET') response.end(JSON.stringify(status));
    else command.signal('SIGINT');
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  await using command = new RunningCommand(`${line} --endpoints 127.0.0.1:${port} --timeout 60s`.split(' '));
  expect(await command.ended).toMatchObject({
    code: 130,
    err: expect.stringContaining(`the outcome of the operation is unknown\nhint: ${hint}`),
  });
});
