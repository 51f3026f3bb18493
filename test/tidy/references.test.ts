import { expect, test } from 'vitest';

import { brokenLinks, brokenLinksIn, missingReferences } from './references.ts';
import { paths, ROOT, textFiles } from './repository.ts';

/** The tests of these files contain names of documents that do not exist. */
const THESE_RULES = 'test/tidy/';

test('every link in a Markdown file leads to a file and a heading that exist', () => {
  expect(brokenLinksIn(ROOT, paths())).toEqual([]);
});

test.each([
  ['[a](nowhere.md)', 'nowhere.md'],
  ['[a](raft.md#no-such-heading)', 'raft.md#no-such-heading'],
  ['[a](#no-such-heading)', '#no-such-heading'],
])('%s is rejected', (text, link) => {
  expect(brokenLinks({ path: 'docs/internals/a.md', text })).toEqual([`docs/internals/a.md:1: ${link}`]);
});

test.each([
  '[a](raft.md)',
  '[a](raft.md#elections)',
  '# A page\n[a](#a-page)',
  '[a](https://example.org/b.md)',
])('%s is allowed', (text) => {
  expect(brokenLinks({ path: 'docs/internals/a.md', text })).toEqual([]);
});

/** It describes files as they were. */
const CHANGELOG = 'CHANGELOG.md';

test('no comment and no page refers to a file or document that a clone does not have', () => {
  const files = textFiles().filter(({ path }) => !path.startsWith(THESE_RULES) && path !== CHANGELOG);
  expect(missingReferences(files)).toEqual([]);
});

test.each([
  ['/** Cluster time (SPEC 4). */', 'SPEC'],
  ['// As DESIGN says.', 'DESIGN'],
  ['/** Set once in a term (edge case A1). */', 'edge case A1'],
  ['/** Skips whole terms (C19). */', '(C19)'],
  ['/** One answer for all (raft-core.md 1.3). */', 'raft-core.md'],
  ['// Longer where disks are slow (tempo.ts).', 'tempo.ts'],
  ['// Longer where disks are slow (server/pace.ts).', 'server/pace.ts'],
])('%s is rejected', (text, found) => {
  expect(missingReferences([{ path: 'src/a.ts', text }])).toEqual([`src/a.ts:1: ${found}`]);
});

test.each([
  '/** See docs/internals/raft.md and raft/state/disk-latency.ts. */',
  '/** Raft §5.4.2, thesis §6.4 */',
  'const N1 = asMemberId(name);',
  "import { a } from './nowhere.ts';",
])('%s is allowed', (text) => {
  expect(missingReferences([{ path: 'src/a.ts', text }])).toEqual([]);
});
