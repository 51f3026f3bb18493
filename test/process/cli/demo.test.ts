import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { freeDemoPort } from '../../support/demo.ts';
import { attempt } from '../../support/engine/command.ts';
import { findProgram } from '../../support/engine/system-packages.ts';
import { isFree } from '../../support/harness/free-ports.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { ROOT, readText } from '../../tidy/repository.ts';
import { MAIN, quorate, RunningCommand } from './cli-process.ts';

const CTRL_C = '\u0003';

interface Ready {
  readonly event: 'ready';
  readonly endpoints: readonly string[];
  readonly console: string;
  readonly data: string;
  readonly nodes: readonly {
    readonly id: string;
    readonly pid: number;
    readonly client: string;
    readonly peer: string;
  }[];
}

async function readyLine(demo: RunningCommand): Promise<Ready> {
  const [line = ''] = await demo.waitForStdout(/^\{"event":"ready".*\}$/m);
  return JSON.parse(line);
}

/** Checks that the nodes have ended: no process listens on their ports. */
async function gone({ nodes }: Ready): Promise<void> {
  const ports = nodes
    .flatMap(({ client, peer }) => [client, peer])
    .map((address) => Number(address.split(':')[1]));
  await waitFor('the nodes gone', async () =>
    (await Promise.all(ports.map(isFree))).every(Boolean) ? true : undefined,
  );
}

describe('demo --no-shell', () => {
  test('prints one ready line, uses the documented ports, and deletes its data after SIGTERM', {
    tags: ['long'],
  }, async () => {
    const port = await freeDemoPort(5);
    await using demo = new RunningCommand(['demo', '--nodes', '5', '--no-shell', '--port', String(port)]);
    const ready = await readyLine(demo);
    expect(ready.nodes.map(({ id, client, peer }) => [id, client, peer])).toEqual(
      [0, 1, 2, 3, 4].map((index) => [
        `n${index + 1}`,
        `127.0.0.1:${port + 10 * index}`,
        `127.0.0.1:${port + 10 * index + 1}`,
      ]),
    );
    expect(ready.endpoints).toEqual(ready.nodes.map(({ client }) => client));
    expect((await fetch(ready.console)).status).toBe(200);
    await demo.waitForStderr(/Starting 5 nodes/);
    const db = await connect(`quorate://${ready.endpoints.join(',')}`);
    await db.put('a', '1');
    await db.close();

    demo.signal('SIGTERM');
    const ended = await demo.ended;
    expect(ended).toMatchObject({ code: 0, signal: null });
    expect(ended.err).toContain('data removed');
    expect(existsSync(ready.data)).toBe(false);
    await gone(ready);
  });

  test('reports a killed node without restarting it, and the others continue', {
    tags: ['long'],
  }, async () => {
    const port = await freeDemoPort();
    await using demo = new RunningCommand(['demo', '--no-shell', '--port', String(port)]);
    const ready = await readyLine(demo);
    const [victim, ...others] = ready.nodes;
    if (victim === undefined) throw new Error('three nodes');
    process.kill(victim.pid, 'SIGKILL');
    await demo.waitForStderr(new RegExp(`${victim.id} has stopped \\(SIGKILL\\)`));
    const db = await connect(`quorate://${others.map(({ client }) => client).join(',')}`);
    await db.put('after', 'death');
    await db.close();
    expect(await isFree(port)).toBe(true);
    demo.signal('SIGINT');
    expect(await demo.ended).toMatchObject({ code: 0 });
    await gone(ready);
  });

  test('terminates its nodes when it is killed itself', { tags: ['long'] }, async () => {
    await using demo = new RunningCommand(['demo', '--no-shell', '--port', String(await freeDemoPort())]);
    const ready = await readyLine(demo);
    demo.signal('SIGKILL');
    await demo.ended;
    await gone(ready);
    await rm(ready.data, { recursive: true, force: true });
  });

  test('leaves nothing behind when its terminal closes', { tags: ['long', 'linux'] }, async () => {
    const port = await freeDemoPort(1);
    // The master side of a new pseudoterminal, as standard input, gives the demo a terminal.
    const withTerminal = ['sh', '-c', 'exec "$@" </dev/ptmx', 'sh'];
    const args = ['demo', '--nodes', '1', '--no-shell', '--port', String(port)];
    await using demo = new RunningCommand(args, {}, MAIN, withTerminal);
    const ready = await readyLine(demo);
    // The paused node delays the stop until the second signal has been sent.
    for (const { pid } of ready.nodes) process.kill(pid, 'SIGSTOP');
    demo.signal('SIGHUP');
    await demo.waitForStderr(/Stopping the nodes/);
    demo.signal('SIGHUP');
    for (const { pid } of ready.nodes) process.kill(pid, 'SIGCONT');
    expect(await demo.ended).toMatchObject({ code: 0 });
    expect(existsSync(ready.data)).toBe(false);
    await gone(ready);
  });

  test('stops immediately after a second signal', { tags: ['long'] }, async () => {
    await using demo = new RunningCommand(['demo', '--no-shell', '--port', String(await freeDemoPort())]);
    const ready = await readyLine(demo);
    // A paused node would delay a graceful stop.
    for (const { pid } of ready.nodes) process.kill(pid, 'SIGSTOP');
    demo.signal('SIGTERM');
    await demo.waitForStderr(/Stopping the nodes/);
    demo.signal('SIGTERM');
    expect(await demo.ended).toMatchObject({ code: 130 });
    expect(existsSync(ready.data)).toBe(false);
    await gone(ready);
  });

  test('reports an occupied port before anything starts, with a --port that works', {
    tags: ['long'],
  }, async () => {
    const port = await freeDemoPort();
    const server = createServer();
    await new Promise<void>((resolve) => {
      server.listen(port + 11, '127.0.0.1', resolve);
    });
    const { code, out, err } = await quorate(['demo', '--no-shell', '--port', String(port)]);
    await new Promise((resolve) => {
      server.close(resolve);
    });
    expect(err).toMatch(
      new RegExp(`^error\\[ADDRESS_IN_USE\\]: port ${port + 11} is already in use \\(n2 peer port\\)`),
    );
    expect({ code, out }).toEqual({ code: 1, out: '' });
    const [, offered = ''] = /try quorate demo --port (\d+)/.exec(err) ?? [];
    await using demo = new RunningCommand(['demo', '--nodes', '1', '--no-shell', '--port', offered]);
    expect((await readyLine(demo)).endpoints[0]).toBe(`127.0.0.1:${offered}`);
    demo.signal('SIGTERM');
    await demo.ended;
  });
});

describe('the shell, from a pipe', () => {
  test('writes, kills its leader, reads and restarts the node, with only the results on standard output', {
    tags: ['long'],
  }, async () => {
    const script = `
      put greeting "hello world"
      get greeting
      increment hits 41
      kill leader
      get greeting
      increment hits   # the new leader knows
      scan
      restart n1 n2 n3
      get hits
      exit
      put never reached`;
    const { code, out, err } = await quorate(['demo', '--port', String(await freeDemoPort())], {
      input: script,
    });
    expect(out.split('\n').slice(1)).toEqual([
      'hello world',
      '41',
      'hello world',
      '42',
      'greeting\thello world',
      'hits\t42',
      '42',
      '',
    ]);
    expect(err).toMatch(/n\d killed; it was the leader; run restart n\d to start it/);
    // The next command must wait until the cluster serves again.
    expect(err).toMatch(/n\d is running again/);
    expect(code).toBe(0);
  });

  test('explains a mistake, runs the next command, and returns the exit code of the first failure', {
    tags: ['long'],
  }, async () => {
    const script = [
      'gte a',
      'get nowhere',
      'kill n9',
      'put a -',
      "put a 'b",
      'put a --if-absent x',
      // The same command as in the help's examples.
      'quorate get a',
      'lease keep-alive 5',
      'help --all',
      'kill n1 n2 n3',
      'heal',
      'status',
    ];
    const { code, out, err } = await quorate(['demo', '--port', String(await freeDemoPort())], {
      input: script.join('\n'),
    });
    expect(err).toContain("error[INVALID_ARGUMENT]: unknown command 'gte'\nhint: Did you mean get?");
    expect(err).toContain('error[NOT_FOUND]: key "nowhere" not found');
    expect(err).toContain('error[INVALID_ARGUMENT]: node "n9" not found\nhint: available nodes: n1, n2, n3');
    expect(err).toContain('error[INVALID_ARGUMENT]: put cannot read standard input in the demo shell');
    expect(err).toContain('error[INVALID_ARGUMENT]: unterminated quote');
    expect(err).toMatch(/error\[INVALID_ARGUMENT\]: .*\nhint: use lease keep-alive ID --once, /);
    expect(err).toMatch(/error\[UNAVAILABLE\]: .*\nhint: run restart NODE to start a stopped node, /);
    expect(err).toContain(
      'no partition remains, but n1, n2, n3 are down; run restart n1 n2 n3 to start them',
    );
    expect(out).toMatch(/^\d+\nx\n/);
    expect(out).toContain('compact');
    expect(code).toBe(2);
  });

  test('with --sites, site b takes over from a site that is partitioned', { tags: ['long'] }, async () => {
    const script = `
      put greeting hello
      partition a
      put greeting again
      doctor
      kill a
      heal
      restart a
      placement set --voters b=2,c=1
      get greeting
      partition a b c`;
    const args = ['demo', '--sites', '--port', String(await freeDemoPort(5)), '--output', 'table'];
    const { out, err } = await quorate(args, { input: script });
    expect(err).toContain('n1, n2 partitioned from n3, n4, n5');
    expect(out).toMatch(/^warning +zone a is isolated/mu);
    expect(out).toMatch(/^a +isolated +0 of 2 .*the cluster stays available; no data loss$/mu);
    expect(out).toMatch(/^a +- +n1, n2 /mu);
    expect(out).toContain('again');
    expect(err.match(/^error.*/gmu)).toEqual([
      'error[INVALID_ARGUMENT]: at least one node must remain outside the partition',
    ]);
  });

  test.each([
    {
      state: 'a partition',
      flags: [],
      script: 'partition n2; restart n2; restart n1; kill n3; restart n1; heal',
      results: [
        'n2 is running and waiting for quorum',
        'n1 is running again',
        'n1 is running and waiting for quorum',
      ],
    },
    {
      state: 'all nodes killed',
      flags: [],
      script: 'kill leader; kill leader; kill n1 n2 n3; partition n1; heal; restart n1; restart n2',
      results: ['n1 is running and waiting for quorum', 'n2 is running again'],
    },
    {
      state: 'non-voting replicas',
      flags: ['--sites'],
      script: 'placement set --voters b=2,c=1; kill b; restart c; kill a c; restart b',
      results: ['n5 is running and waiting for quorum', 'n3 is running again', 'n4 is running again'],
    },
  ])(
    'with $state, restart waits only for nodes that can reach a quorum',
    { tags: ['long'] },
    async ({ flags, script, results }) => {
      const input = `${script}; put a 1`.replaceAll(';', '\n');
      const { code, err } = await quorate(['demo', ...flags, '--port', String(await freeDemoPort(5))], {
        input,
      });
      expect(err.match(/^n\d is running.*/gmu)).toEqual(results);
      expect(code).toBe(0);
    },
  );

  test('restart kills a frozen node, and stops waiting for a frozen quorum', { tags: ['long'] }, async () => {
    await using demo = new RunningCommand(['demo', '--nodes', '2', '--port', String(await freeDemoPort(2))]);
    const pids = (await demo.waitForStderr(/pid (\d+)\n.*pid (\d+)\n/u)).slice(1).map(Number);
    for (const pid of pids) process.kill(pid, 'SIGSTOP');
    try {
      demo.end('restart n1\nkill n2');
      await demo.waitForStderr(/killed n1 after the shutdown timeout/u);
      await demo.waitForStderr(/n1 is running, but not ready yet; run doctor/u);
      expect(await demo.ended).toMatchObject({ code: 0 });
    } catch (error) {
      await attempt('kill', ['-CONT', ...pids.map(String)]);
      throw error;
    }
  });

  test('exits gracefully when its output is closed', { tags: ['long'] }, async () => {
    await using demo = new RunningCommand(['demo', '--nodes', '1', '--port', String(await freeDemoPort(1))]);
    const [, data = ''] = await demo.waitForStderr(/data, logs (\S+)/);
    demo.stopReading();
    await demo.writeInput(Buffer.from('put a 1\n'));
    expect(await demo.ended).toMatchObject({ code: 0, err: expect.stringContaining('data removed') });
    expect(existsSync(data)).toBe(false);
  });

  test('without input runs like --no-shell instead of ending', { tags: ['long'] }, async () => {
    await using demo = new RunningCommand(['demo', '--nodes', '1', '--port', String(await freeDemoPort(1))]);
    demo.end();
    const ready = await readyLine(demo);
    demo.signal('SIGTERM');
    expect(await demo.ended).toMatchObject({ code: 0 });
    await gone(ready);
  });
});

test('on a terminal, Ctrl-C cancels the running command, and stops the demo only at the prompt', {
  tags: ['long', 'linux'],
}, async () => {
  const args = ['demo', '--nodes', '1', '--port', String(await freeDemoPort(1))];
  await using demo = new RunningCommand(
    args,
    { NO_COLOR: '1' },
    path.join(import.meta.dirname, 'terminal.ts'),
  );
  const type = async (keys: string, expected: RegExp): Promise<void> => {
    await demo.writeInput(Buffer.from(keys));
    await demo.waitForStdout(expected);
  };
  await demo.waitForStdout(/quorate> /u);
  // Ctrl-C cancels a command that has not started yet.
  await type(`increment a 1000\r${CTRL_C}`, /1000.*quorate> /su);
  await type('increment a 40\rtypo', /revision.*quorate> typo/su);
  // The cursor stays after text that was typed during the command, so Ctrl-U erases that text.
  await type('\u0015watch --snapshot --limit 1\r', /is +a +40/u);
  await type(`typo${CTRL_C}`, /canceled.*quorate> /su);
  await type('kill n1\r', /(?:n1 killed|unknown command).*quorate> /su);
  expect(await demo.waitForStdout(/n1 killed|unknown command/u)).toContain('n1 killed');
  // Ctrl-C also discards the queued `exit`.
  await type('increment a 100\rexit\r', /increment a 100\s+exit\s/u);
  await type(CTRL_C, /canceled.*canceled/su);
  // The canceled increment must not be retried when the node is back.
  await type('restart n1\rincrement a 2\rwatch --snapshot\r', /is +a +42/u);
  await type(CTRL_C, /(?:canceled.*){3}quorate> /su);
  await type(CTRL_C, /data removed/u);
  expect(await demo.ended).toMatchObject({ code: 0 });
});

test('Ctrl-C during restart does not leave the node stopped', { tags: ['long', 'linux'] }, async () => {
  const args = ['demo', '--nodes', '1', '--port', String(await freeDemoPort(1))];
  await using demo = new RunningCommand(args, {}, path.join(import.meta.dirname, 'terminal.ts'));
  await demo.waitForStdout(/quorate> /u);
  const pid = Number((await demo.waitForStdout(/pid (\d+)/u))[1]);

  // A paused node cannot shut down, so Ctrl-C arrives between the two halves of the restart.
  process.kill(pid, 'SIGSTOP');
  await demo.writeInput(Buffer.from('restart n1\r'));
  await demo.waitForStdout(/restart n1\s/u);
  await demo.writeInput(Buffer.from(CTRL_C));
  await demo.waitForStdout(/canceled/u);
  process.kill(pid, 'SIGCONT');

  await demo.waitForStdout(/n1 is running again/u);
  await demo.writeInput(Buffer.from('exit\r'));
  expect(await demo.ended).toMatchObject({ code: 0 });
});

test('keeps the directory given with --data, and can start from it again', { tags: ['long'] }, async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-demo-kept-'));
  try {
    const args = ['demo', '--data', path.join(dir, 'here'), '--port', String(await freeDemoPort(5))];
    const first = await quorate([...args, '--nodes', '5'], { input: 'put kept value' });
    expect(first).toMatchObject({ code: 0 });
    expect(first.err).toContain(`data saved in ${dir}`);
    const other = await quorate([...args, '--nodes', '3'], { input: 'get kept' });
    expect(other).toMatchObject({ code: 2, out: '' });
    expect(other.err).toContain('contains a cluster of 5 nodes, not 3');
    const again = await quorate(args, { input: 'get kept' });
    expect(again).toMatchObject({ code: 0, out: 'value\n' });
  } finally {
    await rm(dir, { recursive: true });
  }
});

test('bootstraps no second cluster in a directory whose nodes have lost their data', {
  tags: ['long'],
}, async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-demo-emptied-'));
  try {
    const args = ['demo', '--data', dir, '--nodes', '1', '--port', String(await freeDemoPort(1))];
    expect(await quorate(args, { input: 'put kept value' })).toMatchObject({ code: 0 });
    await rm(path.join(dir, 'n1'), { recursive: true });
    await using demo = new RunningCommand([...args, '--no-shell']);
    await demo.waitForStderr(/n1: this node has no data/);
    demo.signal('SIGTERM');
    expect(await demo.ended).toMatchObject({ code: 0, out: '' });
  } finally {
    await rm(dir, { recursive: true });
  }
});

test.each([
  { command: 'start --', signal: 'SIGTERM', to: 'npm' },
  { command: 'start --', signal: 'SIGKILL', to: 'npm' },
  { command: 'start --', signal: 'SIGINT', to: 'the process group' },
  { command: 'exec --no -- quorate demo', signal: 'SIGTERM', to: 'npm' },
  { command: 'run demo --', signal: 'SIGTERM', to: 'npm' },
])(
  'under npm $command, the demo stops in order after $signal to $to',
  { tags: ['long', 'linux'] },
  async ({ command, signal, to }) => {
    const dir = await mkdtemp(path.join(tmpdir(), 'quorate-npm-'));
    onTestFinished(() => rm(dir, { recursive: true }));
    // Other tests use dist, so it is not built again.
    const scripts = {
      start: JSON.parse(readText('package.json')).scripts.start,
      demo: 'quorate demo',
    };
    await writeFile(path.join(dir, 'package.json'), JSON.stringify({ scripts }));
    await mkdir(path.join(dir, 'scripts/build'), { recursive: true });
    await writeFile(path.join(dir, 'scripts/build/build.ts'), '');
    await symlink(path.join(ROOT, 'dist'), path.join(dir, 'dist'));
    await mkdir(path.join(dir, 'node_modules/.bin'), { recursive: true });
    await symlink(MAIN, path.join(dir, 'node_modules/.bin/quorate'));

    const args = [
      '--prefix',
      dir,
      ...command.split(' '),
      '--nodes',
      '1',
      '--port',
      String(await freeDemoPort(1)),
    ];
    await using npm = new RunningCommand(args, {}, findProgram('npm') ?? 'npm', ['setsid']);
    try {
      npm.end();
      const ready = await readyLine(npm);
      process.kill(to === 'npm' ? npm.pid : -npm.pid, signal);
      await npm.waitForStderr(/Stopped; data removed/);
      await gone(ready);
    } catch (error) {
      await attempt('kill', ['--', String(-npm.pid)]);
      throw error;
    }
  },
);
