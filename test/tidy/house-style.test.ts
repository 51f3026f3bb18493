/** The conventions for which the linter has no rule. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';

import { codeFiles, directoriesIn, paths, ROOT } from './repository.ts';

const KEBAB_CASE = /^[a-z0-9]+(?:[-.][a-z0-9]+)*$/u;
const BY_CUSTOM = /^(?:\.|README|LICENSE|Dockerfile|Chart\.yaml|NOTES\.txt|_helpers\.tpl)/u;
const NO_SUBJECT = /^(?:utils?|helpers?|common|misc)\./u;

function isBadName(file: string): boolean {
  const name = path.basename(file);
  return NO_SUBJECT.test(name) || !(KEBAB_CASE.test(name) || BY_CUSTOM.test(name));
}

test('file names are kebab-case and name a subject', () => {
  expect(['src', 'test', 'scripts', 'examples', 'docs', 'cluster'].flatMap(paths).filter(isBadName)).toEqual(
    [],
  );
  expect(['docs/log_store.md', 'src/utils.ts'].every(isBadName)).toBe(true);
});

test('each directory of src and of src/server has a README.md', () => {
  const dirs = ['src', 'src/server'].flatMap((top) => directoriesIn(top).map((name) => `${top}/${name}`));
  expect(dirs.filter((dir) => !existsSync(path.join(ROOT, dir, 'README.md')))).toEqual([]);
});

/** The files that must run without our tools, and so cannot be TypeScript. */
const JAVASCRIPT = [
  // These run in a pod, or in a project that has installed the package.
  'test/containers/support/in-pod/disk.mjs',
  'test/etcd/kubernetes/support/sdk-load.mjs',
  'test/package/store-cases.mjs',
  'test/support/faults/unsynced.mjs',
  // These are loaded into a node.
  'test/faults/attacks/loop-probe.mjs',
  'test/support/faults/busy-loop.mjs',
  'test/support/faults/dial-proxies.mjs',
  'test/support/faults/wrong-state.mjs',
];

test('the product, the tests and the scripts are TypeScript', () => {
  const found = ['src', 'test', 'scripts'].flatMap(paths).filter((file) => /\.[cm]?js$/u.test(file));
  expect(found.toSorted()).toEqual(JAVASCRIPT.toSorted());
});

/** An interpolation in a suggested command, after the command's words or after one of its options. */
const COMMAND_ARGUMENT =
  /\bquorate(?: [a-z-]+){1,2}(?: [A-Z]+| --[a-z-]+| \$\{[^}]*\})* '?\$\{(?!shellQuote)([^}]*)\}/gu;
/** IDs of members and writes, ports and fixed words, none of which can contain a special character. */
const SAFE_ARGUMENT =
  /^(?:(?:run\.settings\.)?id|ids\b.*|nodeId|initialMember|replica|stopped|operation|other|how)$/u;

function unquoted(text: string): readonly string[] {
  return [...text.matchAll(COMMAND_ARGUMENT)].flatMap(([command, argument = '']) =>
    SAFE_ARGUMENT.test(argument) ? [] : [command],
  );
}

test("suggested commands quote users' text", () => {
  expect(codeFiles('src').flatMap(({ text }) => unquoted(text))).toEqual([]);
  expect(unquoted(`quorate locks --name '\${name}' shows the holder`)).toHaveLength(1);
});

/** The option `retry` between the title of a test and its function. */
const RETRIED = /['"`],\s*\{[^{}]*\bretry:[^{}]*\},\s*(?:async )?\(/u;

test('no test is retried until it passes', () => {
  expect(
    codeFiles('test')
      .filter(({ text }) => RETRIED.test(text))
      .map((file) => file.path),
  ).toEqual([]);
  expect(["test('a',", '{ retry: 2 }, () => {});'].join(' ')).toMatch(RETRIED);
});
