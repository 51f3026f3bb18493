/**
 * @module-tag long
 * @module-tag linux
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

import { type Cluster, type Database, startCluster } from '../../support/cluster.ts';
import { CLIENTS } from '../../support/faults/peer-network.ts';
import { withFaults } from '../../support/faults/with-faults.ts';
import { Cluster as AnyCluster } from '../../support/harness/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { MAIN, quorate, RunningCommand } from './cli-process.ts';

const TERMINAL = fileURLToPath(new URL('terminal.ts', import.meta.url));
const CTRL_C = '\u0003';

/**
 * Returns a program that prints the signals that it receives. After the last of them, a line on standard
 * input ends it.
 */
function hears(...signals: readonly NodeJS.Signals[]): string {
  return `
    for (const signal of ${JSON.stringify(signals)}) process.on(signal, () => console.log('got ' + signal));
    process.on('${signals.at(-1)}', () => process.stdin.once('data', () => process.exit(3)));
    console.log('pid ' + process.pid + ' of ' + process.ppid);
    setInterval(() => {}, 1_000);`;
}

function alone(program: string): readonly string[] {
  return ['--', process.execPath, '-e', program];
}

/**
 * Runs the program in a shell, as most commands are started. The shell waits for the program, and a signal
 * ends it first.
 */
function behindShell(program: string): readonly string[] {
  return ['--', 'sh', '-c', '"$0" -e "$1"; exit 4', process.execPath, program];
}

/** Runs the program under `timeout`, which moves itself and the program into a new process group. */
function inOtherGroup(program: string): readonly string[] {
  return ['--', 'sh', '-c', 'timeout 100 "$0" -e "$1"; exit 4', process.execPath, program];
}

async function withCluster(use: (cluster: Cluster, db: Database, lock: readonly string[]) => Promise<void>) {
  await using cluster = await startCluster({ nodes: 1 });
  await use(cluster, await cluster.connect(), ['lock', 'jobs', '--endpoints', cluster.endpoints]);
}

async function isHeld(db: Database): Promise<boolean> {
  return (await db.count({ prefix: '~lock/' })) > 0;
}

function isThere(pid: string | undefined): boolean {
  try {
    return process.kill(Number(pid), 0);
  } catch {
    return false;
  }
}

async function gone(pid: string | undefined): Promise<void> {
  await waitFor(`the end of ${pid}`, () => (isThere(pid) ? undefined : true));
}

/** The shell has ended, but its child process still runs. So no other client may get the lock yet. */
async function holdsUntilTheLastHasEnded(
  command: RunningCommand,
  db: Database,
  tell: () => void,
): Promise<void> {
  const [, , shell] = await command.waitForStdout(/pid (\d+) of (\d+)/u);
  tell();
  await command.waitForStdout(/got SIGTERM/u);
  await gone(shell);
  expect(await isHeld(db)).toBe(true);
  await command.writeInput(Buffer.from('\n'));
  expect(await command.ended).toMatchObject({ code: 128 + 15, err: '' });
  expect(await isHeld(db)).toBe(false);
}

test('a lock is released only when all processes of the command have exited', async () => {
  await withCluster(async (_, db, lock) => {
    await using command = new RunningCommand([...lock, ...behindShell(hears('SIGTERM'))]);
    await holdsUntilTheLastHasEnded(command, db, () => command.signal('SIGTERM'));
  });
});

test('when a lock is lost, all processes of the command are terminated, whether or not they handle signals', async () => {
  await withCluster(async (cluster, _, lock) => {
    await using command = new RunningCommand([...lock, '--ttl', '2s', ...behindShell(hears('SIGTERM'))]);
    const [, program] = await command.waitForStdout(/pid (\d+)/u);
    for (const node of cluster.nodes) node.pause();
    expect(await command.ended).toMatchObject({
      code: 8,
      out: expect.stringContaining('got SIGTERM'),
      err: expect.stringContaining('error[LOCK_LOST]'),
    });
    await gone(program);
  });
});

const SIGNAL_IGNORED = `${hears('SIGTERM')} process.on('SIGHUP', () => {});`;

/**
 * Starts a second holder, whose command prints whether the process still runs. Returns what it has printed.
 */
async function seenByNextHolder(lock: readonly string[], pid: string | undefined): Promise<string> {
  const look = `grep -qs '^State:.[^Z]' /proc/${pid}/status && echo running || echo ended`;
  return (await quorate([...lock, '--', 'sh', '-c', look])).out;
}

test.each([
  ['without a terminal', MAIN],
  ['in a terminal', TERMINAL],
])('%s, the command of a paused holder has exited before the next holder runs', async (_, program) => {
  await withCluster(async (__, ___, lock) => {
    await using first = new RunningCommand(
      [...lock, '--ttl', '3s', ...behindShell(SIGNAL_IGNORED)],
      {},
      program,
    );
    const [, pid, shell] = await first.waitForStdout(/pid (\d+) of (\d+)/u);
    const holder = await parentOf(shell);
    process.kill(holder, 'SIGSTOP');
    const seen = await seenByNextHolder(lock, pid);
    // `script`, which provides the terminal, stops itself together with its child.
    for (const stopped of [await parentOf(String(holder)), holder]) process.kill(stopped, 'SIGCONT');
    expect(seen).toBe('ended\n');
    expect(await first.ended).toMatchObject({ code: 8 });
  });
});

test.each(['SIGSTOP', 'SIGTERM', 'SIGKILL'] as const)(
  'after %s to the holder, a process in another process group has exited before the next holder runs',
  async (signal) => {
    await withCluster(async (_, __, lock) => {
      await using first = new RunningCommand([...lock, '--ttl', '3s', ...inOtherGroup(SIGNAL_IGNORED)]);
      const [, pid] = await first.waitForStdout(/pid (\d+)/u);
      first.signal(signal);
      const seen = await seenByNextHolder(lock, pid);
      first.signal('SIGCONT');
      expect(seen).toBe('ended\n');
    });
  },
);

test('the command of a holder that is paused as it starts the command has exited before the next holder runs', async () => {
  await withCluster(async (_, __, lock) => {
    const pausesItsHolder = 'kill -STOP $PPID; echo "pid $$ of $PPID"; exec sleep 60';
    await using first = new RunningCommand([...lock, '--ttl', '3s', '--', 'sh', '-c', pausesItsHolder]);
    const [, pid, holder] = await first.waitForStdout(/pid (\d+) of (\d+)/u);
    const seen = await seenByNextHolder(lock, pid);
    process.kill(Number(holder), 'SIGCONT');
    expect(seen).toBe('ended\n');
    expect(await first.ended).toMatchObject({ code: 8 });
  });
});

test('the command of a holder that is partitioned has exited before the next holder runs', async () => {
  await using cluster = await AnyCluster.start(withFaults({ nodes: 1 }));
  const node = await cluster.leader();
  const through = ['lock', 'jobs', '--endpoints', cluster.endpoints, '--ttl', '3s'];
  await using first = new RunningCommand([...through, ...behindShell(SIGNAL_IGNORED)]);
  const [, pid] = await first.waitForStdout(/pid (\d+)/u);
  await cluster.halfOpen({ one: node, other: { id: CLIENTS, client: node.client } });
  const pastTheProxy = ['lock', 'jobs', '--endpoints', node.addresses.client];
  expect(await seenByNextHolder(pastTheProxy, pid)).toBe('ended\n');
  expect(await first.ended).toMatchObject({ code: 8, out: expect.stringContaining('got SIGTERM') });
});

test('a command runs for many times the time to live while the lease is renewed', async () => {
  await withCluster(async (_, __, lock) => {
    expect(await quorate([...lock, '--ttl', '3s', '--', 'sleep', '7'])).toMatchObject({ code: 0, err: '' });
  });
});

test('if the holder is killed, all processes of its command end too', async () => {
  await withCluster(async (_, __, lock) => {
    await using command = new RunningCommand([...lock, ...behindShell(hears('SIGTERM'))]);
    const [, program, shell] = await command.waitForStdout(/pid (\d+) of (\d+)/u);
    command.signal('SIGKILL');
    await gone(program);
    await gone(shell);
  });
});

test('without any executables on the PATH, a command that cannot be run is a usage error and frees the lock', async () => {
  await withCluster(async (_, db, lock) => {
    // In its own process group, so that the test survives if the holder wrongly kills its whole group.
    const options = { detached: true, stdio: 'ignore', env: { PATH: '/nowhere' } } as const;
    const holder = spawn(process.execPath, [MAIN, ...lock, '--', ''], options);
    expect(await once(holder, 'exit')).toEqual([2, null]);
    expect(await isHeld(db)).toBe(false);
  });
});

test('signals without a standard meaning are passed to the command', async () => {
  await withCluster(async (_, __, lock) => {
    await using command = new RunningCommand([...lock, ...alone(hears('SIGUSR1', 'SIGUSR2'))]);
    await command.waitForStdout(/pid/u);
    command.signal('SIGUSR1');
    await command.waitForStdout(/got SIGUSR1/u);
    command.signal('SIGUSR2');
    await command.waitForStdout(/got SIGUSR2/u);
    await command.writeInput(Buffer.from('\n'));
    expect(await command.ended).toMatchObject({ code: 3, err: '' });
  });
});

test('in a terminal, the command receives Ctrl-C once, and other signals through the holder', async () => {
  await withCluster(async (_, __, lock) => {
    await using command = new RunningCommand([...lock, ...alone(hears('SIGINT', 'SIGUSR1'))], {}, TERMINAL);
    const [, , holder] = await command.waitForStdout(/pid (\d+) of (\d+)/u);
    await command.writeInput(Buffer.from(CTRL_C));
    await command.waitForStdout(/got SIGINT/u);
    process.kill(Number(holder), 'SIGUSR1');
    await command.waitForStdout(/got SIGUSR1/u);
    await command.writeInput(Buffer.from('\n'));
    const { code, out } = await command.ended;
    expect(code).toBe(3);
    expect(out.match(/got SIGINT/gu)).toHaveLength(1);
  });
});

test('in a terminal too, all processes of the command end before the lock is free', async () => {
  await withCluster(async (_, db, lock) => {
    await using command = new RunningCommand([...lock, ...behindShell(hears('SIGTERM'))], {}, TERMINAL);
    await command.waitForStdout(/pid/u);
    const holder = await parentOf(/pid \d+ of (\d+)/u.exec(command.out)?.[1]);
    await holdsUntilTheLastHasEnded(command, db, () => void process.kill(holder, 'SIGTERM'));
  });
});

test('in a terminal too, all processes of the command end if the holder is killed', async () => {
  await withCluster(async (_, __, lock) => {
    // The terminal ends with the holder, and its SIGHUP must not be what ends the program.
    const ignoresHangup = `process.on('SIGHUP', () => {}); ${hears('SIGTERM')}`;
    await using command = new RunningCommand([...lock, ...behindShell(ignoresHangup)], {}, TERMINAL);
    const [, program, shell] = await command.waitForStdout(/pid (\d+) of (\d+)/u);
    process.kill(await parentOf(shell), 'SIGKILL');
    await gone(program);
  });
});

async function parentOf(pid: string | undefined): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8');
  return Number(/^PPid:\s*(\d+)$/mu.exec(status)?.[1]);
}
