/**
 * `npm test` plants only a few of the mutants, so it would find a row that no longer fits the code only by
 * chance.
 */
import { expect, test } from 'vitest';

import { NEXT_CLIENT_PROTOCOL } from '../process/upgrade/next-client-protocol.ts';
import { LOCAL_READS, NO_CHECK_QUORUM } from '../simulator/mutants/canaries.ts';
import { editsOf } from '../simulator/mutants/mutant.ts';
import { MUTANTS } from '../simulator/mutants/mutants.ts';
import { type Edit, editedSources } from '../support/source-edits.ts';
import { paths } from './repository.ts';

function complaints(where: string, edits: readonly Edit[]): readonly string[] {
  try {
    editedSources(edits);
    return [];
  } catch (error) {
    return [`${where}: ${String(error)}`];
  }
}

test('the text that a mutant or the invented client protocol replaces occurs exactly once', () => {
  expect(MUTANTS.length).toBeGreaterThan(100);
  expect([
    ...[...MUTANTS, LOCAL_READS, NO_CHECK_QUORUM].flatMap((mutant) =>
      complaints(`${mutant.name} in test/simulator/mutants`, editsOf(mutant)),
    ),
    ...complaints('test/process/upgrade/next-client-protocol.ts', NEXT_CLIENT_PROTOCOL),
  ]).toEqual([]);
});

test('an edit is rejected if its text is missing or ambiguous, whatever its white space', () => {
  const edit = { file: 'package.json', replace: '' };
  expect(() => editedSources([{ ...edit, find: 'no such text' }])).toThrow(/0 times, not once\. Update/u);
  expect(() => editedSources([{ ...edit, find: '"types"' }])).toThrow(/not once\. Add a neighboring line/u);
  expect(editedSources([{ ...edit, find: '{ "name":\n"quorate-kv",' }]).get(edit.file)).toMatch(
    /^\s+"version"/u,
  );
});

test('each mutant has its own name', () => {
  const names = MUTANTS.map(({ name }) => name);
  expect(names.filter((name, index) => names.indexOf(name) !== index)).toEqual([]);
});

test('a test that is named as the detector of a mutant is a file of unit or property tests', () => {
  const files = new Set([...paths('test/unit'), ...paths('test/property')]);
  expect(
    MUTANTS.filter(({ detector }) => 'test' in detector && !files.has(detector.test)).map(({ name }) => name),
  ).toEqual([]);
});
