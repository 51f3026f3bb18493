import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, test } from 'vitest';

import { freeAddresses } from '../../support/harness/free-ports.ts';
import { initWhile } from '../../support/harness/status.ts';
import { quorate, RunningCommand } from './cli-process.ts';

interface Place extends AsyncDisposable {
  readonly dir: string;
  readonly data: string;
  readonly client: string;
  readonly peer: string;
  /** The arguments of `start` for a one-node cluster. */
  readonly args: readonly string[];
}

async function place(): Promise<Place> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-start-'));
  const [client = '', peer = ''] = await freeAddresses(2);
  const data = path.join(dir, 'data');
  const args = [
    'start',
    '--id',
    'n1',
    '--data',
    data,
    '--cluster',
    'one',
    '--peers',
    `n1=${peer}`,
    '--client',
    client,
  ];
  return { dir, data, client, peer, args, [Symbol.asyncDispose]: () => rm(dir, { recursive: true }) };
}

// Guarantees: ENV-29
test('a node prints one line on standard output when it is ready, logs to standard error, and stops with 0', async () => {
  await using there = await place();
  await using node = new RunningCommand(there.args);
  await initWhile(there, node.waitForStdout(/"event":"ready"/));
  expect(
    node.out
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ).toMatchObject([
    { level: 'info', event: 'ready', id: 'n1', pid: node.pid, client: there.client, peer: there.peer },
  ]);
  node.signal('SIGTERM');
  const { err, ...ended } = await node.ended;
  expect(ended).toMatchObject({ code: 0, signal: null });
  for (const line of err.trimEnd().split('\n')) expect(JSON.parse(line)).toMatchObject({ node: 'n1' });
});

// Guarantees: ENV-29
test('all settings can be in a file or in variables, and a node with log level silent logs nothing', async () => {
  await using there = await place();
  const file = path.join(there.dir, 'n1.json');
  const settings = {
    '//': 'a comment',
    cluster: 'one',
    data: there.data,
    peers: { n1: there.peer },
    client: there.client,
  };
  await writeFile(file, JSON.stringify(settings));
  await using node = new RunningCommand(['start'], {
    QUORATE_CONFIG: file,
    QUORATE_ID: 'n1',
    QUORATE_LOG_LEVEL: 'silent',
  });
  await initWhile(there, node.waitForStdout(/"event":"ready"/));
  node.signal('SIGINT');
  expect(await node.ended).toMatchObject({ code: 0, err: '' });
});

test('a node that waits for others names them, and also stops with 0', async () => {
  await using there = await place();
  const [other] = await freeAddresses(1);
  const peers = `n1=${there.peer},n2=${other}`;
  await using node = new RunningCommand([...there.args, '--peers', peers]);
  await node.waitForStderr(/run quorate init once.*After data loss, do not run init.*Not connected: n2/);
  node.signal('SIGTERM');
  expect(await node.ended).toMatchObject({ code: 0, out: '' });
});

// Guarantees: ENV-28
test('a node continues if its ready line cannot be written', async () => {
  await using there = await place();
  await using node = new RunningCommand(there.args);
  node.stopReading();
  await initWhile(there, node.waitForStderr(/EPIPE.*failed to write the ready line/));
  node.signal('SIGTERM');
  expect(await node.ended).toMatchObject({ code: 0, err: expect.stringContaining('"signal":"SIGTERM"') });
});

// Guarantees: ENV-30
test('without a terminal, as with nohup, a hangup does not stop a node', async () => {
  await using there = await place();
  await using node = new RunningCommand(there.args);
  await initWhile(there, node.waitForStdout(/"event":"ready"/));
  node.signal('SIGHUP');
  await node.waitForStderr(/SIGHUP ignored/);
  node.signal('SIGTERM');
  expect(await node.ended).toMatchObject({ code: 0, err: expect.stringContaining('"signal":"SIGTERM"') });
});

describe('invalid input fails with a code, an error message and a hint, and changes no data', () => {
  // Guarantees: ENV-8
  test('a port in use', { tags: ['long'] }, async () => {
    await using there = await place();
    for (const address of [there.client, there.peer]) {
      const server = createServer();
      await new Promise<void>((resolve) => {
        const [host, port] = address.split(':');
        server.listen(Number(port), host, resolve);
      });
      const { code, out, err } = await quorate(there.args);
      expect(err).toMatch(new RegExp(`"code":"ADDRESS_IN_USE".*${address.split(':')[1]}`, 'm'));
      expect({ code, out }).toEqual({ code: 1, out: '' });
      await new Promise((resolve) => {
        server.close(resolve);
      });
    }
  });

  // Guarantees: ENV-19
  test('a second process on the same data directory', { tags: ['long'] }, async () => {
    await using there = await place();
    await using node = new RunningCommand(there.args);
    await initWhile(there, node.waitForStdout(/"event":"ready"/));
    const [client = '', peer = ''] = await freeAddresses(2);
    const second = await quorate([...there.args, '--client', client, '--peers', `n1=${peer}`]);
    expect(second.err).toMatch(/"code":"DATA_LOCKED","hint":/);
    expect(second).toMatchObject({ code: 1, out: '' });
  });

  // Guarantees: ENV-19
  test('a data directory of another application', async () => {
    await using there = await place();
    await mkdir(there.data);
    await writeFile(path.join(there.data, 'letter.txt'), 'mine');
    const { code, out, err } = await quorate(there.args);
    expect(err).toMatch(/"code":"DATA_DIR_UNUSABLE"/);
    expect({ code, out }).toEqual({ code: 1, out: '' });
    expect(await readdir(there.data)).toEqual(['letter.txt']);
  });

  // Guarantees: ENV-19
  test('a data directory that is a file or below one', { tags: ['long'] }, async () => {
    await using there = await place();
    await writeFile(there.data, 'mine');
    for (const data of [there.data, path.join(there.data, 'below')]) {
      const { code, err } = await quorate([...there.args, '--data', data]);
      expect(err).toMatch(/"code":"DATA_DIR_UNUSABLE"/);
      expect(code).toBe(1);
    }
  });

  test('the data directory of another node', async () => {
    await using there = await place();
    await using node = new RunningCommand(there.args);
    await initWhile(there, node.waitForStdout(/"event":"ready"/));
    node.signal('SIGTERM');
    await node.ended;
    const args = there.args.map((word) => (word === 'n1' ? 'n9' : word.replace(/^n1=/, 'n9=')));
    const { code, err } = await quorate(args);
    expect(err).toMatch(/"code":"WRONG_NODE"/);
    expect(code).toBe(1);
  });

  test('a node with data uses its log: other peers or addresses in its settings do not prevent it from joining', {
    tags: ['long'],
  }, async () => {
    await using there = await place();
    await using initialMember = new RunningCommand(there.args);
    await initWhile(there, initialMember.waitForStdout(/"event":"ready"/));
    initialMember.signal('SIGTERM');
    await initialMember.ended;
    const [moved = '', other = ''] = await freeAddresses(2);
    await using again = new RunningCommand([...there.args, '--peers', `n2=${other},n1=${moved}`]);
    await again.waitForStdout(/"event":"ready"/);
  });

  test('the data of another cluster', { tags: ['long'] }, async () => {
    await using there = await place();
    await using initialMember = new RunningCommand(there.args);
    await initWhile(there, initialMember.waitForStdout(/"event":"ready"/));
    initialMember.signal('SIGTERM');
    await initialMember.ended;
    const { code, out, err } = await quorate([...there.args, '--cluster', 'staging']);
    expect(err).toMatch(
      /"code":"WRONG_CLUSTER","hint":.* belongs to cluster \\"one\\", not to \\"staging\\"/,
    );
    expect({ code, out }).toEqual({ code: 1, out: '' });
  });

  // Guarantees: ENV-10
  test('misspelled, missing or insecure settings', async () => {
    await using there = await place();
    const file = path.join(there.dir, 'n1.json');
    await writeFile(file, JSON.stringify({ hartbeatMs: 50 }));
    const cases: readonly (readonly [readonly string[], RegExp])[] = [
      [
        ['--config', file],
        /^error\[CONFIG_INVALID\]: "hartbeatMs" in .*\nhint: did you mean "heartbeatMs"\?$/m,
      ],
      [
        ['--client', '0.0.0.0:7400'],
        /^error\[CONFIG_INVALID\]: client is 0\.0\.0\.0:7400.*\nhint: .*--insecure/m,
      ],
      [['--peers', 'n2=127.0.0.1:7401'], /^error\[CONFIG_INVALID\]: peers does not include this node/m],
      [['--hartbeat-ms', '50'], /^error\[INVALID_ARGUMENT\]: unknown option '--hartbeat-ms'/m],
    ];
    for (const [more, sentence] of cases) {
      const { code, out, err } = await quorate([...there.args, ...more]);
      expect(err).toMatch(sentence);
      expect({ code, out }).toEqual({ code: 2, out: '' });
    }
    expect(await readdir(there.dir)).toEqual(['n1.json']);
  });
});
