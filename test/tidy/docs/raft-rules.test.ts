/** Checks the tables of rules in test/unit/raft/rules.md against the code, the unit tests and the mutants. */
import { posix } from 'node:path';
import { expect, test } from 'vitest';

import { MUTANTS } from '../../simulator/mutants/mutants.ts';
import { readText } from '../repository.ts';

const DIRECTORY = 'test/unit/raft';
const ROW =
  /^\| [^|]+ \| \[`(\w+)`\]\(\.\.\/\.\.\/\.\.\/(src\/\S+)\) \| \[(.+)\]\((\S+\.test\.ts)\) \| (.+) \|$/u;

function problemsOf(row: string): readonly string[] {
  const cells = ROW.exec(row);
  if (cells === null) return [`malformed row: ${row}`];
  const [, name = '', sourceFile = '', title = '', testLink = '', mutants = ''] = cells;
  const testFile = posix.join(DIRECTORY, testLink);
  const problems: string[] = [];
  const definition = new RegExp(`function ${name}\\(|^  (?:async )?#?${name}\\(.*\\{$`, 'mu');
  if (!definition.test(readText(sourceFile))) problems.push(`${sourceFile} does not define ${name}`);
  const titles: readonly string[] = readText(testFile).match(/^ *test\(.*/gmu) ?? [];
  if (!titles.some((line) => line.includes(title))) problems.push(`${testFile} has no test "${title}"`);
  for (const mutant of mutants === 'defense in depth' ? [] : mutants.split(', ')) {
    const detector = MUTANTS.find((each) => `\`${each.name}\`` === mutant)?.detector;
    if (detector === undefined || 'nothing' in detector) {
      problems.push(`${mutant} is not a mutant with a detector`);
    }
  }
  return problems;
}

test('every Raft rule names a function, a unit test and mutants that exist', () => {
  const rows = readText(`${DIRECTORY}/rules.md`).match(/^\| (?!rule \|).*/gmu) ?? [];
  expect(rows.length).toBeGreaterThan(50);
  expect(rows.flatMap(problemsOf)).toEqual([]);
});

test('an incomplete row, and an unknown function, test or mutant are reported', () => {
  expect(problemsOf('| A rule | | | |')).toHaveLength(1);
  const row = '| A rule | [`propose`](../../../src/raft/raft.ts) | [unknown](log.test.ts) | `unknown` |';
  expect(problemsOf(row)).toHaveLength(3);
});
