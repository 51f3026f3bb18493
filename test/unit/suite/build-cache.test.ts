/** Runs the build script in a tiny project, whose compiler copies one file and fails if it says so. */
import { spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';

import { ROOT } from '../../tidy/repository.ts';

const COMPILER = `const fs = require('node:fs');
fs.cpSync('src/kv', 'dist', { recursive: true });
if (fs.readFileSync('dist/a.ts', 'utf8') === 'type error') process.exit(2);`;

let root: string;
const at = (name: string): string => path.join(root, name);

function write(name: string, text: string): void {
  mkdirSync(path.dirname(at(name)), { recursive: true });
  writeFileSync(at(name), text);
}

const build = () =>
  spawnSync(process.execPath, ['scripts/build/build.ts'], {
    cwd: root,
    encoding: 'utf8',
  });
const rebuilds = (): boolean => build().stderr.includes('Building');

beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'quorate-build-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  cpSync(path.join(ROOT, 'scripts/build'), at('scripts/build'), { recursive: true });
  write('package.json', '{ "type": "module" }');
  write('scripts/build/bundle.ts', '');
  write('node_modules/typescript/bin/tsc', COMPILER);
  symlinkSync(path.join(ROOT, 'node_modules/esbuild'), at('node_modules/esbuild'));
  write('src/kv/a.ts', '1');
  expect(build().status).toBe(0);
});

test('new timestamps and documentation do not trigger a build', () => {
  write('src/kv/a.ts', '1');
  write('src/README.md', 'text');
  expect(rebuilds()).toBe(false);
});

test.each([
  ['an edit of the same size', () => write('src/kv/a.ts', '2')],
  ['a renamed source file', () => renameSync(at('src/kv/a.ts'), at('src/kv/b.ts'))],
  ['an updated dependency', () => write('node_modules/.package-lock.json', '{}')],
  ['a deleted output file', () => rmSync(at('dist/a.ts'))],
])('%s triggers one build', (_, change) => {
  change();
  expect([rebuilds(), rebuilds()]).toEqual([true, false]);
});

test('a build removes the output of a deleted source file, and keeps the rest', () => {
  const outputs = ['dist/kv/gone.js', 'dist/kv/gone.d.ts', 'dist/kv/a.js', 'dist/bin/quorate.js'];
  for (const name of outputs) write(name, '');
  expect(rebuilds()).toBe(true);
  expect(outputs.filter((name) => existsSync(at(name)))).toEqual(['dist/kv/a.js', 'dist/bin/quorate.js']);
});

test('the output of a failed build is not reused, even after the edit is reverted', () => {
  write('src/kv/a.ts', 'type error');
  expect([build().status, build().status]).toEqual([2, 2]);
  write('src/kv/a.ts', '1');
  expect(rebuilds()).toBe(true);
});

test.each(['node_modules', 'node_modules/typescript', 'node_modules/esbuild'])(
  'without %s, a build says how to install it',
  (dir) => {
    rmSync(at(dir), { recursive: true });
    rmSync(at('dist'), { recursive: true });
    expect(build()).toMatchObject({
      status: 1,
      stdout: '',
      stderr: expect.stringMatching(/^The development dependencies .*\nRun this first: npm ci .*\n$/u),
    });
  },
);
