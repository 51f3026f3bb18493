/** The linter selects pure files by their paths. What they import has to be pure too, wherever it lies. */
import { expect, test } from 'vitest';

import { importsOf, reachedFrom } from './imports.ts';
import { lint } from './lint.ts';
import { codeFiles, type SourceFile } from './repository.ts';

const LOOP = 'src/server/loop/node-loop.ts';
const ENGINE = 'src/client/engine/';
const PURE_DIRECTORY = 'src/raft/';
const PURITY_RULES = /no-restricted-(?:globals|properties|types)|no-async-await|no-top-level-await/u;

/** Lints all that the files below `start` load, as if it lay in a pure directory. */
function impurities(files: readonly SourceFile[], start: string): readonly string[] {
  const byPath = new Map(files.map((file) => [file.path, file]));
  const loadedBy = (name: string): readonly string[] => {
    const file = byPath.get(name);
    return file === undefined
      ? []
      : importsOf(file).flatMap(({ target, isTypeOnly }) => (isTypeOnly ? [] : target));
  };
  const starts = [...byPath.keys()].filter((name) => name.startsWith(start));
  if (starts.length === 0) return [`${start} does not exist`];
  const reached = reachedFrom(starts, loadedBy);
  return lint(
    files
      .filter(({ path }) => reached.has(path))
      .map(({ path, text }) => ({ path: PURE_DIRECTORY + path, text })),
  )
    .filter(({ code }) => PURITY_RULES.test(code))
    .map(({ filename, message }) => `${filename.slice(PURE_DIRECTORY.length)}: ${message}`);
}

test.each([LOOP, ENGINE])('%s loads nothing with a clock, a timer, a promise or randomness', (start) => {
  expect(impurities(codeFiles('src'), start)).toEqual([]);
});

test('a clock is found through other files, unless only types are imported', () => {
  const files = [
    { path: LOOP, text: `import { a } from './a.ts';\nimport type { T } from './types.ts';` },
    { path: 'src/server/loop/a.ts', text: `export { a } from '../b.ts';` },
    { path: 'src/server/b.ts', text: 'export const a = Date.now();' },
    { path: 'src/server/loop/types.ts', text: 'Date.now();' },
  ];
  expect(impurities(files, LOOP)).toEqual([expect.stringMatching(/^src\/server\/b\.ts: .*Date/u)]);
});
