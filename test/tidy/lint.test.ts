/** A wrong pattern in .oxlintrc.json, or a later entry for the same files, turns a rule off silently. */
import path from 'node:path';
import { expect, test } from 'vitest';

import { lint } from './lint.ts';
import { codeFiles } from './repository.ts';

const IMPORTS = 'no-restricted-imports';
const GLOBALS = 'no-restricted-globals';
const VITEST = `import { test } from 'vitest';`;

type Example = readonly [dir: string, text: string, rule: string];

const REJECTED: readonly Example[] = [
  ['src/raft', `import type { B } from '../wire/b.ts';`, IMPORTS],
  ['src/raft', `import { b } from 'node:crypto';`, IMPORTS],
  ['src/base', `import type { B } from '../wire/b.ts';`, IMPORTS],
  ['src/raft', `import { b } from '../base/wait.ts';`, IMPORTS],
  ['src/kv', `import { b } from '../base/deferred.ts';`, IMPORTS],
  ['src/client', `import { b } from '../base/system-clock.ts';`, IMPORTS],
  ['src/kv/rows', `export { b } from '../../raft/deep/b.ts';`, IMPORTS],
  ['src/kv', `import('level');`, IMPORTS],
  ['src/kv', `type B = import('../wire/b.ts').B;`, 'consistent-type-imports'],
  ['src/wire', `import { type B, c } from '../raft/b.ts';`, IMPORTS],
  ['src/client', `import { b } from 'ws';`, IMPORTS],
  ['src/admin', `import { b } from 'node:fs/promises';`, IMPORTS],
  ['src/server/node', `import { b } from '@grpc/grpc-js';`, IMPORTS],
  ['src/cli', `import { b } from './b.js';`, IMPORTS],
  ['src/cli', `import { b } from '../../test/b.ts';`, IMPORTS],
  ['src/cli', `import { b } from '../sim/index.ts';`, IMPORTS],
  ['src/testing', `import { b } from '../sim/index.ts';`, IMPORTS],
  ['src/attic', `import { b } from '../wire/b.ts';`, IMPORTS],
  ['test/unit', `import { b } from '../../scripts/b.mjs';`, IMPORTS],
  ['src/raft', 'new Date();', GLOBALS],
  ['src/wire', 'setTimeout(go, 5);', GLOBALS],
  ['src/client/engine', 'performance.now();', GLOBALS],
  ['src/client/engine', 'window.close();', GLOBALS],
  ['src/client', 'Buffer.alloc(1);', GLOBALS],
  ['src/kv', 'Math.random();', 'no-restricted-properties'],
  ['src/ops', 'class A { async go() {} }', 'no-async-await'],
  ['src/ops', 'export const a = await b;', 'no-top-level-await'],
  ['src/ops', 'declare function f(): Promise<void>;', 'no-restricted-types'],
  ...['Error', 'TypeError', 'Uint8Array', 'Map', 'URL'].map(
    (name): Example => ['src/client', `a instanceof ${name};`, 'no-instanceof-builtins'],
  ),
  ['src/cli', 'let a: any;', 'no-explicit-any'],
  ['src/cli', 'a!.b();', 'no-non-null-assertion'],
  ['src/cli', 'export default 1;', 'no-default-export'],
  ['src/cli', '// @ts-expect-error with a reason', 'ban-ts-comment'],
  ['src/cli', '// TODO later', 'no-warning-comments'],
  ['test', `${VITEST} test.only('a', () => {});`, 'no-focused-tests'],
  ['test', `${VITEST} test.concurrent.skip('a', () => {});`, 'no-disabled-tests'],
  ['test', `${VITEST} test.todo('a');`, 'warn-todo'],
  ['test', `${VITEST} test.skipIf(a)('a', () => {});`, 'no-restricted-properties'],
];

/** Returns the examples that their rule does not reject. */
function accepted(examples: readonly Example[]): readonly Example[] {
  const files = examples.map(([dir, text], at) => ({ path: `${dir}/a${at}.test.ts`, text }));
  const found = lint(files);
  return examples.filter(
    ([, , rule], at) =>
      !found.some(({ filename, code }) => filename === files[at]?.path && code.includes(rule)),
  );
}

test('each rule rejects its example', () => {
  expect(accepted(REJECTED)).toEqual([]);
});

test('a cycle of types and a file name in camel case are rejected', () => {
  const found = lint([
    { path: 'src/kv/a.ts', text: `import type { B } from './bB.ts'; export type A = B[];` },
    { path: 'src/kv/bB.ts', text: `import type { A } from './a.ts'; export type B = A[];` },
  ]);
  expect(new Set(found.map(({ code }) => code))).toEqual(
    new Set(['import(no-cycle)', 'unicorn(filename-case)']),
  );
});

const SERVER_ORDER =
  'node protocols admin restore status loop access cluster maintenance runtime config scheduling'
    .split(' ')
    .map((name) => `src/server/${name}`);

function importOf(from: string, to: string): Example {
  return [from, `import { b } from '${path.posix.relative(from, to)}/b.ts';`, IMPORTS];
}

test('each directory of src/server may import those below it and src/admin, and none above it', () => {
  const dirs = new Set(codeFiles('src/server').map((file) => path.posix.dirname(file.path)));
  dirs.delete('src/server');
  const up: Example[] = [];
  const down: Example[] = [];
  for (const dir of dirs) {
    const place = SERVER_ORDER.findIndex((each) => dir.startsWith(each));
    up.push(...[...SERVER_ORDER.slice(0, place), 'src/client'].map((to) => importOf(dir, to)));
    down.push(...[...SERVER_ORDER.slice(place + 1), 'src/admin'].map((to) => importOf(dir, to)));
  }
  expect(accepted([...up, ...down])).toEqual(down);
});
