/**
 * The code cache of the command line. V8 accepts the bytecode of any source of the same length, so a test can
 * tell that a cache was used: the installation that made it prints another text.
 * @module-tag long
 */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';

import { MAX_CACHE_FILES } from '../../../src/cli/code-cache.ts';
import { ROOT } from '../../tidy/repository.ts';
import { RunningCommand } from './cli-process.ts';

const ORIGINAL = 'Usage: quorate get';
const EDITED = 'Usage: edition get';

let dir: string;
let cacheDir: string;

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(tmpdir(), 'quorate-code-cache-test-'));
  onTestFinished(() => fs.rmSync(dir, { recursive: true }));
  cacheDir = path.join(dir, `quorate-code-cache-${process.geteuid?.()}`);
  for (const name of [
    'package.json',
    'dist/bin/package.json',
    'dist/bin/quorate.js',
    'dist/bin/main-client.js',
  ]) {
    fs.cpSync(path.join(ROOT, name), path.join(dir, name));
  }
});

async function run(line: string, env: Record<string, string> = {}) {
  const main = path.join(dir, 'dist/bin/quorate.js');
  await using command = new RunningCommand(line.split(' '), { TMPDIR: dir, ...env }, main);
  return await command.ended;
}

async function usageLine(env: Record<string, string> = {}): Promise<string> {
  const { code, out, err } = await run('get --help', env);
  expect({ code, err }).toEqual({ code: 0, err: '' });
  return out.slice(0, ORIGINAL.length);
}

function cacheFiles(): string[] {
  return fs.readdirSync(cacheDir).map((name) => path.join(cacheDir, name));
}

/** Changes the program in place, and keeps its length and its modification time. */
function replaceInProgram(from: string, to: string): void {
  const file = path.join(dir, 'dist/bin/main-client.js');
  const text = fs.readFileSync(file, 'latin1');
  fs.writeFileSync(file, text.replace(`createRootCommand("${from}"`, `createRootCommand("${to}"`), 'latin1');
  fs.utimesSync(file, 1, 1);
}

/** Gives the original program a cache with the code of the edited one, and returns the file. */
async function plantEditedCache(env: Record<string, string> = {}): Promise<string> {
  replaceInProgram('quorate', 'edition');
  expect(await usageLine(env)).toBe(EDITED);
  const [editedFile = ''] = cacheFiles();
  replaceInProgram('edition', 'quorate');
  expect(await usageLine(env)).toBe(ORIGINAL);
  const [file = ''] = cacheFiles().filter((each) => each !== editedFile);
  fs.renameSync(editedFile, file);
  return file;
}

test('a command runs from its cache and leaves it unchanged, unless the cache is disabled', async () => {
  const file = await plantEditedCache();
  const { mtimeMs } = fs.statSync(file);
  expect(await usageLine()).toBe(EDITED);
  expect(await usageLine({ NODE_DISABLE_COMPILE_CACHE: '1' })).toBe(ORIGINAL);
  expect(fs.statSync(file).mtimeMs).toBe(mtimeMs);
  expect([cacheDir, file].map((each) => fs.statSync(each).mode & 0o777)).toEqual([0o700, 0o600]);
});

test.for<[string, (file: string) => void]>([
  ['others can write the directory', () => fs.chmodSync(cacheDir, 0o777)],
  ['others can write the file', (file) => fs.chmodSync(file, 0o666)],
  [
    'the directory is a link',
    () => {
      fs.renameSync(cacheDir, path.join(dir, 'other'));
      fs.symlinkSync('other', cacheDir);
    },
  ],
  ['the file is incomplete', (file) => fs.truncateSync(file, 100_000)],
  [
    'a byte of the file is corrupt',
    (file) => fs.writeFileSync(file, fs.readFileSync(file, 'latin1').replace('edition', 'editiom'), 'latin1'),
  ],
])('a cache is not used if %s', async ([, change]) => {
  change(await plantEditedCache());
  expect(await usageLine()).toBe(ORIGINAL);
});

test('a cache is not used if another user owns it', async () => {
  const preload = path.join(dir, 'user.cjs');
  fs.writeFileSync(preload, 'if (process.env.AS_USER) process.geteuid = () => Number(process.env.AS_USER);');
  const env = { NODE_OPTIONS: `--require ${preload}` };
  await plantEditedCache(env);
  fs.renameSync(cacheDir, path.join(dir, 'quorate-code-cache-54321'));
  expect(await usageLine({ ...env, AS_USER: '54321' })).toBe(ORIGINAL);
});

test('a corrupt cache is replaced', async () => {
  await usageLine();
  const [file = ''] = cacheFiles();
  fs.truncateSync(file, 10);
  await usageLine();
  expect(fs.statSync(file).size).toBeGreaterThan(100_000);
});

test('a command works without a temporary directory, and without the permission to use one', async () => {
  expect(await usageLine({ TMPDIR: path.join(dir, 'absent') })).toBe(ORIGINAL);
  expect(await usageLine({ NODE_OPTIONS: `--permission --allow-fs-read=${dir}` })).toBe(ORIGINAL);
  expect(fs.existsSync(cacheDir)).toBe(false);
});

test('a usage error leaves no cache', async () => {
  expect(await run('get --no-such-flag')).toMatchObject({ code: 2 });
  expect(cacheFiles()).toEqual([]);
});

test('the oldest files are deleted', async () => {
  fs.mkdirSync(cacheDir, { mode: 0o700 });
  for (let age = 0; age < MAX_CACHE_FILES; age += 1) {
    fs.writeFileSync(path.join(cacheDir, `age-${age}`), '');
    fs.utimesSync(path.join(cacheDir, `age-${age}`), 1_000 - age, 1_000 - age);
  }
  await usageLine();
  expect(cacheFiles()).toHaveLength(MAX_CACHE_FILES);
  expect(fs.readdirSync(cacheDir)).not.toContain(`age-${MAX_CACHE_FILES - 1}`);
});
