/** With -u, this file rewrites the table of docs/internals/evidence.md. */
import { expect, test } from 'vitest';

import { codeFiles, readText } from '../repository.ts';
import { checkGuarantees, evidenceTable, findCitations } from './guarantees.ts';

const BEHAVIOR = readText('docs/operate/node-behavior.md');
const CLAIMS = `${readText('docs/reference/guarantees.md')}\n${BEHAVIOR.slice(BEHAVIOR.indexOf('## Host environment'))}`;
const CITATIONS = findCitations(codeFiles('test'));

test('every guarantee has a unique ID that a test or invariant cites', () => {
  expect(checkGuarantees(CLAIMS, CITATIONS)).toEqual([]);
});

test('docs/internals/evidence.md matches the citations', async () => {
  const [introduction = ''] = readText('docs/internals/evidence.md').split(/^\|/mu);
  await expect(introduction + evidenceTable(CLAIMS, CITATIONS)).toMatchFileSnapshot(
    '../../../docs/internals/evidence.md',
  );
});

test.each([
  ['[A-1] One.\n\nIt holds.\n', 'claim without an ID: It holds.'],
  ['- [A-1] One.\n- Two.\n', 'claim without an ID: - Two.'],
  ['| ID |\n|---|\n| A-1 |\n| b |\n', 'claim without an ID: | b |'],
  ['- [A-1] One.\n- [A-1] Two.\n', 'duplicate ID A-1'],
  ['- [A-1] One.\n- [A-2] Two.\n', 'A-2 has no test or invariant'],
  ['## A-1\n', 'test/a.ts: unknown ID A-1'],
])('the page %j is rejected', (page, problem) => {
  const citations = findCitations([{ path: 'test/a.ts', text: "// Guarantees: A-1\ntest('one', run);\n" }]);
  expect(checkGuarantees(page, citations)).toEqual([problem]);
});

test.each(['test/a.ts', 'test/simulator/a.ts'])('a misplaced citation in %s is rejected', (path) => {
  const citations = findCitations([{ path, text: "// Guarantees: A-1\nconst one = 'one';\n" }]);
  expect(checkGuarantees('[A-1] One.\n', citations)).toEqual([
    `${path}: A-1 is not directly above a test or invariant`,
  ]);
});
