import { expect, test } from 'vitest';

import { missingEvidence, unheldClaims } from './guarantees.ts';
import { readText } from '../repository.ts';

const EVIDENCE = readText('docs/internals/evidence.md');

test.each([
  ['docs/reference/guarantees.md', '# Guarantees'],
  ['docs/operate/node-behavior.md', '## Its surroundings'],
])('every claim of %s from "%s" on has evidence', (name, heading) => {
  const page = readText(name);
  const evidence = EVIDENCE.split(/^## /mu).find((section) => section.startsWith(name)) ?? '';
  expect(unheldClaims(page.slice(page.indexOf(heading)), evidence)).toEqual([]);
});

test('every file, title and invariant that the evidence names exists', () => {
  expect(missingEvidence(EVIDENCE)).toEqual([]);
});

test.each([
  ['One.\n\nIt holds.\n', 'no evidence: It holds.'],
  ['- One.\n- Two.\n', 'no evidence: - Two.'],
  ['| a |\n|---|\n| One |\n| b |\n', 'no evidence: | b |'],
  ['## One\n', '0 claims say: One'],
  ['- One.\n- One more.\n', '2 claims say: One'],
])('the page %j is rejected', (page, complaint) => {
  expect(unheldClaims(page, '> One\n\nIts test.\n')).toEqual([complaint]);
});

test.each([
  ['`test/nowhere.test.ts` "a title"', 'test/nowhere.test.ts has no "a title"'],
  ['`test/tidy/purity.test.ts` "no such title"', 'test/tidy/purity.test.ts has no "no such title"'],
  ['Invariants "election safety", "no such invariant"', 'the simulator has no "no such invariant"'],
  ['', 'names no test and no invariant'],
  ['It is obvious.', 'names no test and no invariant'],
])('the evidence %j is rejected', (body, complaint) => {
  expect(missingEvidence(`> One\n\n${body}\n`)).toEqual([`> One: ${complaint}`]);
});
