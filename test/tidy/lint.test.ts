/** A wrong pattern in .oxlintrc.json, or a later entry for the same files, turns a rule off silently. */
import { expect, test } from 'vitest';

import { lint } from './lint.ts';

const GLOBALS = 'no-restricted-globals';
const VITEST = `import { test } from 'vitest';`;

type Example = readonly [dir: string, text: string, rule: string];

const REJECTED: readonly Example[] = [
  ['src/kv', `type B = import('../wire/b.ts').B;`, 'consistent-type-imports'],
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

test.for(['src/kv', 'scripts/bench'])(
  'a cycle of types and a file name in camel case are rejected in %s',
  (dir) => {
    const found = lint([
      { path: `${dir}/a.ts`, text: `import type { B } from './bB.ts'; export type A = B[];` },
      { path: `${dir}/bB.ts`, text: `import type { A } from './a.ts'; export type B = A[];` },
    ]);
    expect(new Set(found.map(({ code }) => code))).toEqual(
      new Set(['import(no-cycle)', 'unicorn(filename-case)']),
    );
  },
);
