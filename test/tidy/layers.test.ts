import { expect, test } from 'vitest';

import { type Import, importsOf, reachedFrom } from './imports.ts';
import { LAYERS, RESTRICTED, SERVER_ORDER } from './layers.ts';
import { codeFiles, isSimulatorCode, type SourceFile } from './repository.ts';

const SOURCE = /\.ts$|^src\/console\/.*\.tsx$/u;

const wordsOf = (list = ''): readonly string[] => list.match(/\S+/gu) ?? [];
const isIn = (file: string, place: string): boolean => `${file}/`.startsWith(`${place}/`);
const isLayered = (file: string): boolean => isIn(file, 'src') || isSimulatorCode(file);
const placeInServer = (file: string): number => wordsOf(SERVER_ORDER).indexOf(file.split('/')[2] ?? '');
const matches = (name: string, pattern: string): boolean =>
  pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern;

/** Returns the rule that forbids the import, or null if it is allowed. */
function brokenRule(file: string, { target, isPackage, isTypeOnly }: Import): string | null {
  if (!isLayered(file)) return isIn(target, 'scripts') ? 'move what a test needs to test/support' : null;
  const rows = Object.keys(LAYERS).filter((place) => isIn(file, place));
  const row = rows.toSorted((a, b) => b.length - a.length)[0];
  if (row === undefined) return 'its directory needs a row in LAYERS';
  if (row === 'src/server' && placeInServer(file) < 0) return 'its directory needs a place in SERVER_ORDER';
  const { uses, types, packages } = LAYERS[row] ?? {};
  if (isPackage) {
    if (wordsOf(packages).some((pattern) => matches(target, pattern))) return null;
    return `${row} may import ${packages === undefined ? 'no package' : `only the packages ${packages}`}`;
  }
  if (!SOURCE.test(target) || !isLayered(target)) return `${row} may import only TypeScript of a layer`;
  if (isIn(file, 'src/server') && isIn(target, 'src/server')) {
    return placeInServer(file) <= placeInServer(target)
      ? null
      : 'it may import only what follows it in SERVER_ORDER';
  }
  const isListedIn = (list?: string): boolean => wordsOf(list).some((place) => isIn(target, `src/${place}`));
  if (isListedIn(uses)) return null;
  if (isListedIn(types)) return isTypeOnly ? null : `${row} may import only types from ${types}`;
  if (isListedIn(RESTRICTED)) return `the row of ${row} does not name this restricted file`;
  if (isIn(target, 'src/base') || isIn(target, row.split('/', 2).join('/'))) return null;
  return `${row} may use only ${['base', ...wordsOf(uses).filter((place) => !isIn(place, 'base'))].join(', ')}`;
}

function violationsOf(file: SourceFile): readonly string[] {
  return importsOf(file).flatMap((each) => {
    const rule = brokenRule(file.path, each);
    return rule === null ? [] : `${file.path} imports ${each.target}: ${rule}`;
  });
}

test('every import is allowed by test/tidy/layers.ts', () => {
  expect([...codeFiles('src'), ...codeFiles('test')].flatMap(violationsOf)).toEqual([]);
});

test('src/server holds only what a node loads', () => {
  const imports = new Map(codeFiles('src/server').map((file) => [file.path, importsOf(file)]));
  // A worker thread is started by its path, so no file imports it.
  const entryPoints = [
    'src/server/index.ts',
    'src/server/access/authentication/bcrypt-worker.ts',
    'src/restore/backups/hash-worker.ts',
  ];
  const loaded = reachedFrom(entryPoints, (file) => imports.get(file)?.map(({ target }) => target) ?? []);
  expect([...imports.keys()].filter((file) => !loaded.has(file))).toEqual([]);
});

test('a violation names the file, the import and the rule', () => {
  expect(
    violationsOf({ path: 'src/kv/rows/a.ts', text: `export { b } from '../../raft/log/b.ts';` }),
  ).toEqual(['src/kv/rows/a.ts imports src/raft/log/b.ts: src/kv may use only base, ops']);
});

test.for([
  ['src/raft', `import type { B } from '../wire/b.ts';`, 'may use only base'],
  ['src/raft', `import {\n// don't\nb } from "node:crypto";`, 'no package'],
  ['src/raft', `import { b } from '../base/wait.ts';`, 'restricted'],
  ['src/kv', `import { b } from '../base/wait.ts';`, 'restricted'],
  ['src/kv', 'import(`level`);', 'no package'],
  ['src/kv', `type B = import('../wire/b.ts').B;`, 'may use only'],
  ['src/base', `export * from './system-clock.ts';`, 'restricted'],
  ['src/base', `import type { B } from '../wire/b.ts';`, 'may use only base'],
  ['src/wire', `import { type B, c } from '../raft/b.ts';`, 'only types'],
  ['src/wire', `import 'msgpackr';`, 'only the packages'],
  ['src/client', `import { b } from '../base/system-clock.ts';`, 'restricted'],
  ['src/client', `import { b } from 'ws';`, 'no package'],
  ['src/client/stores', `import { b } from 'node:fs';`, 'only the packages'],
  ['src/admin', `import { b } from 'node:fs/promises';`, 'only the packages'],
  ['src/server/node', `import { b } from '@grpc/grpc-js';`, 'only the packages'],
  ['src/server/node', `import { b } from '../../client/b.ts';`, 'may use only'],
  ['src/server/loop', `import { b } from '../admin/b.ts';`, 'only what follows it'],
  ['src/server/attic', `import { b } from '../config/b.ts';`, 'needs a place'],
  ['src/cli', `import { b } from '../transport/peers/b.ts';`, 'may use only'],
  ['src/cli', `import { b } from './b.js';`, 'only TypeScript of a layer'],
  ['src/testing', `import { b } from '../../test/simulator/index.ts';`, 'may use only'],
  ['src/attic', `import { b } from '../wire/b.ts';`, 'needs a row'],
  ['test/simulator', `import { b } from '../../src/cli/b.ts';`, 'may use only'],
  ['test/simulator', `import { b } from './mutation/b.ts';`, 'only TypeScript of a layer'],
  ['test/unit', `import { b } from '../../scripts/b.ts';`, 'test/support'],
] as const)('a file in %s may not contain %j', ([dir, text, rule]) => {
  expect(violationsOf({ path: `${dir}/a.ts`, text })).toEqual([expect.stringContaining(rule)]);
});
