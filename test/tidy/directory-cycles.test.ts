/** The linter finds cycles of files. Directories can import each other without one. */
import path from 'node:path';
import { expect, test } from 'vitest';

import { importsOf, reachedFrom } from './imports.ts';
import { codeFiles, isSimulatorCode, type SourceFile } from './repository.ts';

/**
 * Returns the imports between directories that are part of a cycle. An import counts at the level where the
 * two paths part: `a/x/` importing `b/y/` is `a/` importing `b/`. The files directly in `a/` count as one
 * more subdirectory, `a/*`.
 */
function directoryCycles(files: readonly SourceFile[]): readonly string[] {
  const uses = new Map<string, Set<string>>();
  for (const file of files) {
    for (const { target } of importsOf(file).filter(({ isPackage }) => !isPackage)) {
      const own = directoriesOf(file.path);
      const other = directoriesOf(target);
      const depth = own.findIndex((dir, at) => dir !== other[at]) + 1;
      if (depth === 0) continue;
      const from = own.slice(0, depth).join('/');
      uses.set(from, (uses.get(from) ?? new Set<string>()).add(other.slice(0, depth).join('/')));
    }
  }
  return [...uses].flatMap(([from, used]) =>
    [...used]
      .filter((to) => reachedFrom([to], (each) => uses.get(each) ?? []).has(from))
      .map((to) => `${from} -> ${to}`),
  );
}

function directoriesOf(file: string): readonly string[] {
  return [...path.posix.dirname(file).split('/'), '*'];
}

test('no directory of src is in a cycle, at any level', () => {
  expect(directoryCycles(codeFiles('src'))).toEqual([]);
});

test('no directory of the simulator is in a cycle, at any level', () => {
  expect(directoryCycles(codeFiles('test').filter((file) => isSimulatorCode(file.path)))).toEqual([]);
});

test('a cycle is found through unrelated subdirectories and every kind of import', () => {
  const files = [
    { path: 'a/one/x.ts', text: `import type {\n  Y,\n} from '../../b/y.ts';` },
    { path: 'b/two/y.ts', text: `export * from '../../c/z.ts';` },
    { path: 'c/z.ts', text: `await import('../a/three/w.ts');` },
    { path: 'd/v.ts', text: `import { x } from '../a/one/x.ts';` },
  ];
  expect(directoryCycles(files)).toEqual(['a -> b', 'b -> c', 'c -> a']);
});

test('a cycle between a directory and its subdirectory is found', () => {
  const files = [
    { path: 'a/x.ts', text: `import './b/y.ts';` },
    { path: 'a/b/y.ts', text: `import { z } from '../z.ts';` },
  ];
  expect(directoryCycles(files)).toEqual(['a/* -> a/b', 'a/b -> a/*']);
});
