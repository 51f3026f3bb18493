/**
 * The progress of slow commands, on a real terminal. A command is slow because its input or its cluster stalls.
 * @module-tag long
 * @module-tag linux
 */
import { execFileSync } from 'node:child_process';
import { mkdtemp, open, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { Cluster } from '../../support/harness/cluster.ts';
import { screenAfter } from '../../support/screen.ts';
import { MAIN, RunningCommand } from './cli-process.ts';

const CTRL_C = Buffer.from('\u0003');
const INTERRUPTED = 'error[ABORTED]: interrupted';
const QUORATE = `'${process.execPath}' '${MAIN}'`;

let cluster: Cluster;
let dir: string;
let snapshot: Buffer;

beforeAll(async () => {
  cluster = await Cluster.start({ nodes: 1 });
  dir = await mkdtemp(path.join(tmpdir(), 'quorate-progress-'));
  const db = await cluster.connect();
  await Promise.all(Array.from({ length: 4_000 }, (_, at) => db.put(`k/${at}`, 'x'.repeat(1_000))));
  execFileSync(process.execPath, [MAIN, 'snapshot', 'save', 'snapshot', '--endpoints', cluster.endpoints], {
    cwd: dir,
  });
  snapshot = await readFile(path.join(dir, 'snapshot'));
});

afterAll(async () => {
  await cluster?.dispose();
  await rm(dir, { recursive: true, force: true });
});

function inTerminal(line: string, env: Record<string, string> = {}): RunningCommand {
  const all = { TERM: 'xterm', QUORATE_ENDPOINTS: cluster.endpoints, ...env };
  const program = path.join(import.meta.dirname, 'terminal.ts');
  return new RunningCommand(
    [],
    { ...all, SHELL: '/bin/bash', TERMINAL_COMMAND: `cd '${dir}'; ${line}` },
    program,
  );
}

async function interrupt(terminal: RunningCommand, columns?: number): Promise<readonly string[]> {
  await terminal.writeInput(CTRL_C);
  const { code, out } = await terminal.ended;
  expect(code).toBe(130);
  return await screenAfter(out, columns);
}

function namedPipe(name: string): string {
  execFileSync('mkfifo', [path.join(dir, name)]);
  return path.join(dir, name);
}

/** Stops the node until the result is disposed of. */
function freezeCluster(): Disposable {
  for (const node of cluster.nodes) node.signal('SIGSTOP');
  return { [Symbol.dispose]: () => cluster.nodes.forEach((node) => node.signal('SIGCONT')) };
}

test.each(['get k/1', 'member list'])('%s shows that it waits, and Ctrl-C erases that', async (line) => {
  using _ = freezeCluster();
  await using terminal = inTerminal(`exec ${QUORATE} ${line} --timeout 1m`);
  await terminal.waitForStdout(/waiting for the cluster \(\d s\)/u);
  expect(await interrupt(terminal)).toEqual([INTERRUPTED]);
});

test('the result of a slow command replaces its progress', async () => {
  using frozen = freezeCluster();
  await using terminal = inTerminal(`exec ${QUORATE} scan --count k/ --timeout 1m`);
  await terminal.waitForStdout(/waiting for the cluster/u);
  frozen[Symbol.dispose]();
  expect(await screenAfter((await terminal.ended).out)).toEqual(['4000']);
});

test.each([
  ['JSON on the terminal', `${QUORATE} get a -o json --timeout 2s`],
  ['standard error in a pipe', `${QUORATE} get a --timeout 2s 2>&1 | cat`],
  ['a background job', `set -m; ${QUORATE} get a --timeout 2s & wait`],
])('%s gets no progress', async (_name, line) => {
  using _ = freezeCluster();
  await using terminal = inTerminal(line, { NO_COLOR: '1' });
  const { out } = await terminal.ended;
  expect(out).toMatch(/TIMEOUT|UNAVAILABLE/u);
  expect(out).not.toContain('\u001B');
});

test('a listing into a pipe draws nothing over its reader', async () => {
  const reader = '{ head -c 3; echo; sleep 2; echo stalled; }';
  await using terminal = inTerminal(`${QUORATE} scan k/ | ${reader}`);
  await terminal.waitForStdout(/stalled/u);
  expect(terminal.out).toMatch(/k\/0\r\nstalled\r\n$/u);
});

test('a snapshot is verified with a bar, and a failure says how far it got', async () => {
  const pipe = namedPipe('verified');
  await using terminal = inTerminal(`exec ${QUORATE} snapshot verify - <verified`);
  await using input = await open(pipe, 'w');
  await input.writeFile(snapshot.subarray(0, snapshot.length / 2));
  await terminal.waitForStdout(/loading the snapshot \[=+-+\] [\d.]+ MiB of [\d.]+ MiB/u);
  await input.close();
  const { code, out } = await terminal.ended;
  expect(code).toBe(7);
  expect((await screenAfter(out)).slice(0, 2)).toEqual([
    expect.stringMatching(/^stopped while loading the snapshot: [\d.]+ MiB of [\d.]+ MiB$/u),
    expect.stringMatching(/^error\[CORRUPT\]/u),
  ]);
});

test('Ctrl-C that also ends the input is no corruption', async () => {
  const source = `{ head -c ${snapshot.length >> 1} snapshot; sleep 60; }`;
  await using terminal = inTerminal(`trap : INT; ${source} | ${QUORATE} snapshot verify -`);
  await terminal.waitForStdout(/loading the snapshot/u);
  expect((await interrupt(terminal)).slice(0, 2)).toEqual([
    expect.stringMatching(/^stopped while loading/u),
    INTERRUPTED,
  ]);
});

test('a snapshot that is saved into a pipe keeps its bar', async () => {
  await using terminal = inTerminal(
    `trap : INT; ${QUORATE} snapshot save - | { head -c 1M >/dev/null; sleep 60; }`,
  );
  await terminal.waitForStdout(/saving \[.{20}\]/u);
  await terminal.writeInput(CTRL_C);
  expect((await screenAfter((await terminal.ended).out))[0]).toMatch(/^stopped while saving: /u);
});

test.each([
  { columns: 100, shown: /measuring put \[=*-+\] [\d.]+ m?s of 1 min, \d+ s left/u },
  { columns: 40, shown: /measuring put: \d+%, \d+ s left/u },
])(
  'on $columns columns, bench shows the time left, and Ctrl-C leaves one line',
  async ({ columns, shown }) => {
    const line = `stty cols ${columns}; exec ${QUORATE} bench put --duration 1m --concurrency 1 --keys 1`;
    await using terminal = inTerminal(line);
    await terminal.waitForStdout(shown);
    const screen = (await interrupt(terminal, columns)).join('');
    expect(screen.match(/measuring/gu)).toHaveLength(1);
    expect(screen).toMatch(
      /stopped while measuring put: [\d.]+ m?s of 1 ?minerror\[ABORTED\]: interrupted$/u,
    );
  },
);

test('a dumb terminal gets no escape sequences', async () => {
  await using terminal = inTerminal(`exec ${QUORATE} bench put --duration 1m --keys 1`, {
    TERM: 'dumb',
  });
  await terminal.waitForStdout(/measuring put: .* of 1 min\r\n/u);
  expect((await interrupt(terminal)).at(-2)).toMatch(/^stopped while measuring put/u);
  expect(terminal.out).not.toContain('\u001B');
});

test("lock shows that it waits, and nothing while the lock's command runs", async () => {
  const held = await (await cluster.connect()).lock('nightly');
  await using terminal = inTerminal(
    `exec ${QUORATE} lock nightly -- sh -c 'printf begin; sleep 2; echo end'`,
  );
  await terminal.waitForStdout(/waiting for lock nightly \(\d s\)/u);
  await held.release();
  const { out } = await terminal.ended;
  expect(out).toMatch(/beginend\r\n$/u);
  expect(await screenAfter(out)).toEqual(['beginend']);
});
