import { expect, test } from 'vitest';

import { missingEvidence, unheldClaims } from './guarantees.ts';
import { readText } from '../repository.ts';

const PAGE = { path: 'docs/reference/guarantees.md', text: readText('docs/reference/guarantees.md') };

test('every claim of docs/reference/guarantees.md has a footnote', () => {
  expect(unheldClaims(PAGE)).toEqual([]);
});

test('every file, title and invariant that docs/reference/guarantees.md names exists', () => {
  expect(missingEvidence(PAGE)).toEqual([]);
});

test('every line about the surroundings of a node names tests that exist', () => {
  const page = readText('docs/operate/node-behaviour.md');
  const table = { path: 'docs/operate/node-behaviour.md', text: page.slice(page.indexOf('| what | case |')) };
  expect([...unheldClaims(table), ...missingEvidence(table)]).toEqual([]);
});

test.each([
  ['## A\n\nIt holds.\n', 'no footnote: It holds.'],
  ['## A\n\n- One.[^a]\n- Two.\n\n[^a]: x\n', 'no footnote: - Two.'],
  ['## A\n\n| a |\n|---|\n| b |\n', 'no footnote: | b |'],
  ['## A\n\nIt holds.[^a]\n', '[^a] is not defined'],
  ['## A\n\n[^a]: x\n', '[^a] is not used'],
])('the page %j is refused', (text, complaint) => {
  expect(unheldClaims({ path: 'a.md', text })).toEqual([complaint]);
});

test.each([
  ['`test/nowhere.test.ts` "a title"', 'test/nowhere.test.ts has no "a title"'],
  ['`test/tidy/imports.test.ts` "no such title"', 'test/tidy/imports.test.ts has no "no such title"'],
  ['Invariants "election safety", "no such invariant"', 'the simulator has no "no such invariant"'],
  ['It is obvious.', 'names no test and no invariant'],
])('the footnote %s is refused', (body, complaint) => {
  expect(missingEvidence({ path: 'a.md', text: `[^a]: ${body}\n` })).toEqual([`[^a] ${complaint}`]);
});
