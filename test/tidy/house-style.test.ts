import { existsSync } from 'node:fs';
import path from 'node:path';

import { expect, test } from 'vitest';

import {
  badName,
  looseTypes,
  machinePaths,
  realmBoundChecks,
  retriedTests,
  silencedTests,
} from './house-style.ts';
import { codeFiles, foldersIn, paths, ROOT, textFiles } from './repository.ts';

/** The only files whose default export is required by the tool that reads them. */
const VITEST_CONFIGS = ['vitest.config.ts', 'test/support/planted/vitest.config.mjs'];
const THESE_RULES = 'test/tidy/house-style';

test('file names are kebab-case and name a subject', () => {
  expect(['src', 'test', 'scripts', 'examples', 'docs', 'cluster'].flatMap(paths).flatMap(badName)).toEqual(
    [],
  );
});

test('each folder of src and of src/server has a README.md', () => {
  const folders = ['src', 'src/server'].flatMap((top) => foldersIn(top).map((name) => `${top}/${name}`));
  expect(folders.filter((folder) => !existsSync(path.join(ROOT, folder, 'README.md')))).toEqual([]);
});

test('no any, no non-null assertion, no default export, no silenced compiler, no TODO', () => {
  const files = codeFiles().filter((file) => !VITEST_CONFIGS.includes(file.path));
  expect(files.flatMap(looseTypes)).toEqual([]);
});

/** The command line and the console have a realm of their own. The other files tell the realms apart. */
const KNOWS_ITS_REALM =
  /^src\/(?:cli\/|console\/|wire\/(?:thrown|bytes\/is-bytes|frames\/shape)\.ts|client\/msgpack\/own-realm\.ts)/u;

test("code that runs in a user's program recognises values from every realm", () => {
  const files = codeFiles('src').filter((file) => !KNOWS_ITS_REALM.test(file.path));
  expect(files.flatMap(realmBoundChecks)).toEqual([]);
  const text = 'a instanceof TypeError || a instanceof Uint8Array || a instanceof EtcdError';
  expect(realmBoundChecks({ path: 'src/a.ts', text })).toHaveLength(2);
});

test('every test runs, and runs once', () => {
  expect(codeFiles('test').flatMap((file) => [...silencedTests(file), ...retriedTests(file)])).toEqual([]);
});

test('no file names a path or a registry of the machine it was written on', () => {
  const files = textFiles().filter((file) => !file.path.startsWith(THESE_RULES));
  expect(files.flatMap(machinePaths)).toEqual([]);
});

test.each([
  ['src/raft/logStore.ts', 'src/raft/logStore.ts: not kebab-case'],
  ['src/raft/log_store.ts', 'src/raft/log_store.ts: not kebab-case'],
  ['src/raft/utils.ts', 'src/raft/utils.ts: the name says nothing of the subject'],
])('the file name %s is refused', (name, complaint) => {
  expect(badName(name)).toEqual([complaint]);
});

test.each(['src/raft/log-store.ts', 'src/client/index.browser.ts', 'README.md', 'cluster/Dockerfile'])(
  'the file name %s is allowed',
  (name) => {
    expect(badName(name)).toEqual([]);
  },
);

test.each([
  ['const a: any = 1;', 'any'],
  ['const a = b as unknown as any[];', 'any'],
  ['const a = b!;', 'non-null !'],
  ['export default 1;', 'default export'],
  ['// @ts-ignore', '@ts-ignore'],
  ['/* @ts-nocheck */', '@ts-nocheck'],
  ['// @ts-expect-error because', '@ts-expect-error'],
  ['// TODO later', 'TODO'],
])('%s is refused', (text, complaint) => {
  expect(looseTypes({ path: 'src/a.ts', text })).toEqual([`src/a.ts:1: ${complaint}`]);
});

test.each([`const text = '// @ts-ignore';`, '// any number of them', 'const any = 1;'])(
  '%s is allowed',
  (text) => {
    expect(looseTypes({ path: 'src/a.ts', text })).toEqual([]);
  },
);

test.each(['test.only', 'it.skip', 'describe.todo', 'test.concurrent.skip', 'test.skipIf'])(
  '%s is refused',
  (call) => {
    expect(silencedTests({ path: 'test/a.test.ts', text: `${call}('a', () => {});` })).toEqual([
      `test/a.test.ts:1: ${call}`,
    ]);
  },
);

test('a retried test is refused', () => {
  expect(retriedTests({ path: 'test/a.test.ts', text: `test('a', { retry: 2 }, () => {});` })).toEqual([
    'test/a.test.ts:1: retry',
  ]);
});

test.each([
  ['', 'work', 'main', 'src'].join('/'),
  ['', 'farm', 'x'].join('/'),
  '/home/someone/x',
  ['https://registry', 'npmjs', 'org/ws'].join('.'),
])('the path %s is refused', (text) => {
  expect(machinePaths({ path: 'docs/a.md', text })).toHaveLength(1);
});

test.each(['/home/node/data', 'quorate://127.0.0.1:7400', 'framework/main'])(
  'the path %s is allowed',
  (text) => {
    expect(machinePaths({ path: 'docs/a.md', text })).toEqual([]);
  },
);
