/** Corrupts the only copy of the data, and runs the commands that Quorate prints, unmodified, in a shell. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  cp,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  truncate,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { startNode } from '../../../src/server/index.ts';
import { Leftovers } from '../../support/harness/leftovers.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { usedBytes } from '../../support/wal-files.ts';
import { MAIN, quorate } from './cli-process.ts';

const DATA = `--data "node's data"`;
const START = `quorate start --standalone ${DATA} --client 127.0.0.1:0`;
const KEYS = 3_000;
const ROOT = ['--user', 'root:a-long-password'];
const LONG = { tags: ['long'] };

let cwd: string;
let data: string;

beforeEach(async () => {
  cwd = await mkdtemp(path.join(tmpdir(), 'quorate-rescue-'));
  data = path.join(cwd, "node's data");
  await writeFile(path.join(cwd, 'quorate'), `#!/bin/sh\nexec "${process.execPath}" "${MAIN}" "$@"`, {
    mode: 0o755,
  });
  const leftovers = new Leftovers();
  leftovers.addDirectory(cwd);
  onTestFinished(() => leftovers.close());
});

interface Shell {
  /** The exit code; null while a node is serving at `address`. */
  readonly code: number | null;
  readonly address: string;
  readonly output: string;
  /** The indented command lines of the output. */
  readonly advice: string;
  kill(): Promise<void>;
}

/** Runs the commands until they exit or a node is ready. */
async function paste(commands: string): Promise<Shell> {
  const shell = spawn('sh', ['-c', commands], {
    cwd,
    env: { PATH: `${cwd}:${process.env['PATH']}` },
    detached: true,
  });
  let output = '';
  let isClosed = false;
  for (const stream of [shell.stdout, shell.stderr]) stream.on('data', (text) => (output += String(text)));
  const closed = once(shell, 'close').then(() => (isClosed = true));
  const kill = async (): Promise<void> => {
    if (!isClosed) process.kill(-Number(shell.pid), 'SIGKILL');
    await closed;
  };
  onTestFinished(kill);
  const address = await waitFor(commands, () =>
    isClosed ? '' : /"event":"ready".*"client":"(.+?)"/u.exec(output)?.[1],
  );
  const advice = output
    .split('\n')
    .flatMap((line) => (/^\{.*"hint":.*\}$/u.test(line) ? String(JSON.parse(line).hint).split('\n') : line))
    .filter((line) => line.startsWith('  '))
    .join('\n');
  return { code: shell.exitCode, address, output, advice, kill };
}

async function run({ address }: Shell, ...args: readonly string[]): Promise<string> {
  const { out, err } = await quorate([...args, '--endpoints', address], { input: 'a-long-password\n' });
  return out + err;
}

const keyAt = (index: number): string => String(index).padStart(5, '0');

async function startAndFill(command = START): Promise<Shell> {
  const node = await paste(command);
  await using db = await connect(`quorate://${node.address}`);
  for (let first = 0; first < KEYS; first += 20) {
    await Promise.all(Array.from({ length: 20 }, (_, at) => db.put(keyAt(first + at), 'v'.repeat(50))));
  }
  return node;
}

async function enableAuthentication(node: Shell): Promise<void> {
  const output = [await run(node, 'access', 'password', 'root'), await run(node, 'access', 'enable')];
  expect(await run(node, 'get', 'key'), output.join()).toContain('UNAUTHENTICATED');
}

async function filesIn(dir: string, pattern: RegExp): Promise<string[]> {
  const names = await readdir(path.join(data, dir));
  return names.filter((name) => pattern.test(name)).map((name) => path.join(data, dir, name));
}

async function truncateLog(): Promise<void> {
  for (const file of await filesIn('log', /\.log$/u)) {
    await truncate(file, usedBytes(file, await readFile(file)) - 8_192);
  }
}

async function flipBits(dir: string, pattern: RegExp): Promise<void> {
  for (const file of await filesIn(dir, pattern)) {
    const bytes = await readFile(file);
    const middle = usedBytes(file, bytes) >> 1;
    bytes.writeUInt8(bytes.readUInt8(middle) ^ 1, middle);
    await writeFile(file, bytes);
  }
}

const remove = (name: string): Promise<void> => rm(path.join(data, name), { recursive: true });

async function keepOnly(kept: string): Promise<void> {
  for (const name of await readdir(data)) if (name !== kept) await remove(name);
}

/** Follows the advice of a failed start, which must require consent, and returns the serving node. */
async function rescueWithConsent(): Promise<Shell> {
  const failed = await paste(START);
  expect(failed.code, failed.output).toBe(7);
  const before = await readdir(data, { recursive: true });
  const stopped = await paste(failed.advice);
  expect(stopped).toMatchObject({
    code: 7,
    output: expect.stringContaining('acknowledged writes may be lost'),
  });
  expect(await readdir(data, { recursive: true })).toEqual(before);
  const accepted = await paste(stopped.advice);
  expect(accepted.code, accepted.output).toBe(0);
  const node = await paste(failed.advice);
  expect(node).toMatchObject({ code: null, output: expect.stringContaining('is intact') });
  return { ...node, advice: stopped.advice };
}

/** Returns the number of keys, and checks that they are the first ones written. */
async function prefixLength(node: Shell, ...login: readonly string[]): Promise<number> {
  const keys = (await run(node, 'scan', '--keys-only', ...login)).split('\n').slice(0, -1);
  expect(keys).toEqual(keys.map((_, index) => keyAt(index)));
  return keys.length;
}

test('a truncated log on a mount point is rescued with its newest access rules', {
  tags: ['long', 'mount'],
}, async () => {
  await mkdir(data);
  execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', data]);
  onTestFinished(() => void execFileSync('umount', [data]));
  await mkdir(path.join(data, 'lost+found'));
  const old = await startAndFill();
  await enableAuthentication(old);
  await old.kill();
  await truncateLog();
  const parent = await stat(cwd);

  const node = await rescueWithConsent();
  expect(await run(node, 'get', keyAt(0))).toContain('UNAUTHENTICATED');
  expect(await prefixLength(node, ...ROOT)).toBeGreaterThan(KEYS - 200);
  const put = JSON.parse(await run(node, 'put', 'new', 'kept', '-o', 'json', ...ROOT));
  expect(put.revision).toBeGreaterThan(KEYS + 1);
  expect((await paste(node.advice)).output).toContain('DATA_LOCKED');
  await node.kill();
  expect((await paste(node.advice)).output).toContain('nothing was changed');
  expect(await run(await paste(START), 'get', 'new', ...ROOT)).toContain('kept');
  expect((await stat(cwd)).mtimeMs).toBe(parent.mtimeMs);
  expect(await readdir(data)).toContain('lost+found');
});

test.for([
  ['a truncated log', truncateLog, KEYS - 200],
  ['a bit flip in the log', () => flipBits('log', /\.log$/u), KEYS / 2 - 100],
  ['a missing watermark', () => remove('quorate.watermark'), KEYS],
  ['a corrupt identity', () => flipBits('.', /identity/u), KEYS],
] as const)('the printed commands salvage %s, with consent', LONG, async ([, corrupt, minKeys]) => {
  await (await startAndFill()).kill();
  await corrupt();
  const save = `quorate snapshot save file ${DATA}`;
  expect((await paste(save)).code).toBe(7);
  expect((await paste(`${save} --accept-loss && quorate snapshot verify file`)).code).toBe(0);
  expect(await prefixLength(await rescueWithConsent())).toBeGreaterThanOrEqual(minKeys);
});

test('a rescue rejects mistyped arguments, and an export reports the truncated log', LONG, async () => {
  await (await startAndFill()).kill();
  await truncateLog();
  const restore = 'quorate snapshot restore --accept-loss --peers n1=127.0.0.1:7401';
  expect((await paste(`${restore} --data typo --cluster standalone`)).output).toContain('missing or empty');
  expect((await paste(`${restore} ${DATA} --cluster typo`)).output).toContain('of cluster standalone');
  const node = await rescueWithConsent();
  const exported = await run(node, 'export', path.join(cwd, 'lost.jsonl'), '--lost', path.join(data, 'lost'));
  expect(exported).toContain('the end of the log is missing');
});

test('without a log, the snapshot is salvaged; without an intact snapshot, nothing is', LONG, async () => {
  const old = await startAndFill(`${START} --snapshot-log-bytes 65536`);
  await waitFor('a snapshot', async () => (await filesIn('snapshots', /manifest$/u).catch(() => []))[0]);
  await old.kill();
  await remove('log');
  const node = await rescueWithConsent();
  expect(await prefixLength(node)).toBeGreaterThan(0);
  await node.kill();
  await flipBits('snapshots', /^[^.]+$/u);
  expect(await prefixLength(await rescueWithConsent())).toBe(0);
});

test('a lossless rescue needs no consent, and can be interrupted after any rename', LONG, async () => {
  await (await startAndFill()).kill();
  await remove('log/CURRENT');
  const interrupted = path.join(cwd, 'interrupted');
  const pending = 'restore.pending';
  await cp(data, interrupted, { recursive: true });
  const old = await readdir(data);
  const node = await paste((await paste(START)).advice);
  expect(await prefixLength(node)).toBe(KEYS);
  await node.kill();
  await remove('lost');
  const restored = await readdir(data);
  await rename(data, path.join(interrupted, pending));
  await mkdir(path.join(interrupted, 'lost.partial'));
  const renames = [
    ...[...new Set(['quorate.identity', ...old])].map((name) => [name, `lost.partial/${name}`]),
    ['lost.partial', 'lost'],
    ...[...new Set(['quorate.identity', ...restored])].map((name) => [`${pending}/${name}`, name]),
  ];
  for (const [from = '', to = ''] of renames) {
    await rename(path.join(interrupted, from), path.join(interrupted, to));
    await cp(interrupted, data, { recursive: true });
    const failed = await paste(START);
    expect(failed.address, from).toBe('');
    const resumed = await paste(failed.advice);
    expect(await prefixLength(resumed), from).toBe(KEYS);
    await resumed.kill();
    expect(await readdir(path.join(data, 'lost'))).toEqual(old);
    await remove('.');
  }
});

test(
  'if only the access file is left, an empty store and an older backup both keep authentication on',
  LONG,
  async () => {
    const old = await startAndFill();
    await run(old, 'snapshot', 'save', path.join(cwd, 'backup'));
    await enableAuthentication(old);
    await old.kill();
    await keepOnly('quorate.access');
    const empty = await rescueWithConsent();
    expect(await run(empty, 'get', 'key')).toContain('UNAUTHENTICATED');
    expect(await prefixLength(empty, ...ROOT)).toBe(0);
    await empty.kill();

    await keepOnly('quorate.access');
    const fromBackup = (await paste(START)).advice.replace('restore', 'restore backup');
    const restored = await paste(fromBackup);
    expect(await run(restored, 'get', 'key')).toContain('UNAUTHENTICATED');
    expect(await prefixLength(restored, ...ROOT)).toBe(KEYS);
    await restored.kill();
    expect(await paste(fromBackup)).toMatchObject({
      code: 1,
      output: expect.stringContaining('not overwritten'),
    });

    await keepOnly('quorate.access');
    await flipBits('.', /access/u);
    expect(await paste(empty.advice)).toMatchObject({
      code: 7,
      output: expect.stringContaining('rules are unknown'),
    });
  },
);

test.for([
  'quorate.access',
  'quorate.access.new',
  'quorate.runs',
  'quorate.remembered',
  'quorate.replay/',
  'snapshots/',
  'lost/',
  'lost.partial/',
])('a leftover %s prevents automatic bootstrap', async (name) => {
  await mkdir(data);
  await (name.endsWith('/') ? mkdir(path.join(data, name)) : writeFile(path.join(data, name), ''));
  const starting = startNode({ id: 'n1', data, port: 0, logLevel: 'silent' }).then((node) => node.stop());
  await expect(starting).rejects.toMatchObject({ code: 'CORRUPT' });
  expect(await readdir(data)).toHaveLength(1);
});
