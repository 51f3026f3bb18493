import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';

import { buildIfStale } from '../../../scripts/build/build-cache.mjs';

let root: string;
const at = (name: string): string => path.join(root, name);

function write(name: string, text: string): void {
  mkdirSync(path.dirname(at(name)), { recursive: true });
  writeFileSync(at(name), text);
}

function rebuilds(): boolean {
  let hasBuilt = false;
  buildIfStale(root, () => {
    write('dist/a.js', 'output');
    hasBuilt = true;
  });
  return hasBuilt;
}

beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'quorate-build-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  write('src/kv/a.ts', '1');
  rebuilds();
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
  ['a deleted output file', () => rmSync(at('dist/a.js'))],
])('%s triggers one build', (_, change) => {
  change();
  expect([rebuilds(), rebuilds()]).toEqual([true, false]);
});

test('the output of a failed build is not reused, even after the edit is reverted', () => {
  write('src/kv/a.ts', '2');
  expect(() =>
    buildIfStale(root, () => {
      write('dist/a.js', 'partial');
      throw new Error('type error');
    }),
  ).toThrow('type error');
  write('src/kv/a.ts', '1');
  expect(rebuilds()).toBe(true);
});
