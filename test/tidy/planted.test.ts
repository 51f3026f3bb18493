/** `npm test` plants only a few of the bugs, so it would find a row that no longer fits the code only by chance. */
import { expect, test } from 'vitest';

import { type Edit, editedSources } from '../support/planted/edits.mjs';
import { NEXT_VERSION } from '../process/upgrade/next-version.ts';
import { editsOf } from '../sim/planted/bug.mjs';
import { BUGS } from '../sim/planted/bugs.mjs';
import { LOCAL_READS, NO_CHECK_QUORUM } from '../sim/planted/canaries.mjs';
import { paths } from './repository.ts';

function complaints(where: string, edits: readonly Edit[]): readonly string[] {
  try {
    editedSources(edits);
    return [];
  } catch (error) {
    return [`${where}: ${String(error)}`];
  }
}

test('the text that a planted bug or the invented next version replaces occurs exactly once', () => {
  expect(BUGS.length).toBeGreaterThan(100);
  expect([
    ...[...BUGS, LOCAL_READS, NO_CHECK_QUORUM].flatMap((bug) =>
      complaints(`${bug.name} in test/sim/planted`, editsOf(bug)),
    ),
    ...complaints('test/process/upgrade/next-version.ts', NEXT_VERSION),
  ]).toEqual([]);
});

test('an edit is rejected if its text is missing or ambiguous, whatever its white space', () => {
  const edit = { file: 'package.json', replace: '' };
  expect(() => editedSources([{ ...edit, find: 'no such text' }])).toThrow(/0 times, not once\. Update/u);
  expect(() => editedSources([{ ...edit, find: '"types"' }])).toThrow(/not once\. Add a neighboring line/u);
  expect(editedSources([{ ...edit, find: '{ "name":\n"quorate",' }]).get(edit.file)).toMatch(
    /^\s+"version"/u,
  );
});

test('each planted bug has its own name', () => {
  const names = BUGS.map(({ name }) => name);
  expect(names.filter((name, index) => names.indexOf(name) !== index)).toEqual([]);
});

test('a test that is named as the finder of a bug is a file of unit or property tests', () => {
  const files = new Set([...paths('test/unit'), ...paths('test/property')]);
  expect(
    BUGS.filter(({ finder }) => 'test' in finder && !files.has(finder.test)).map(({ name }) => name),
  ).toEqual([]);
});
