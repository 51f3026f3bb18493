/** With -u, this file rewrites the generated pages and the figures of the README. */
import { expect, test } from 'vitest';

import { buildProgram } from '../../../src/cli/program.ts';
import { paths, readText, textFiles } from '../../tidy/repository.ts';
import { fakeIo } from '../../unit/cli/fake-io.ts';
import { PEER_MESSAGES } from '../../unit/wire/samples.ts';
import { commandsPage } from './commands-page.ts';
import { doctorPage } from './doctor-page.ts';
import { errorsPage } from './errors-page.ts';
import { untiedFigures, withPresentFigures } from './figures.ts';
import { httpPage } from './http-page.ts';
import { metricsPage } from './metrics-page.ts';
import { openApiText } from './openapi.ts';
import { settingsPage } from './settings-page.ts';
import { unknownCommands } from './typed-commands.ts';

const README = readText('README.md');

test.each([
  ['commands', commandsPage],
  ['doctor', doctorPage],
  ['errors', errorsPage],
  ['metrics', metricsPage],
  ['settings', settingsPage],
])('docs/reference/%s.md matches the code', async (name, generate) => {
  await expect(generate()).toMatchFileSnapshot(`../../../docs/reference/${name}.md`);
});

test('docs/reference/http.md has every route, parameter and status', async () => {
  await expect(httpPage()).toMatchFileSnapshot('../../../docs/reference/http.md');
});

test('docs/reference/openapi.json describes every route', async () => {
  await expect(openApiText()).toMatchFileSnapshot('../../../docs/reference/openapi.json');
});

test('the figures of the README are those of the pages that record the measurements', async () => {
  await expect(withPresentFigures(README)).toMatchFileSnapshot('../../../README.md');
  expect(untiedFigures(README)).toEqual([]);
});

test('examples/hello.mjs is the application that the README shows', () => {
  expect(/```js\n([^`]+)```/u.exec(README)?.[1]).toBe(readText('examples/hello.mjs'));
});

test('a changed figure of the README is corrected, and one without a source is reported', () => {
  const changed = README.replaceAll(/[\d.]+×/gu, '9.9×');
  expect(changed).not.toBe(README);
  expect(withPresentFigures(changed)).toBe(withPresentFigures(README));
  expect(untiedFigures(`${README}It starts in 0.5 s.`)).toEqual(['0.5 s']);
});

test('the pages, scripts and units use only commands and flags that exist', () => {
  const program = buildProgram(fakeIo(), () => {});
  const names = ['README.md', 'SECURITY.md', 'CONTRIBUTING.md', ...paths('cluster/systemd')];
  const files = [
    ...names.map((path) => ({ path, text: readText(path) })),
    ...['docs', 'cluster', 'examples'].flatMap((dir) => textFiles(dir)),
    // The decisions also name what was not built.
  ].filter(({ path }) => /\.(?:md|sh|service)$/u.test(path) && path !== 'docs/internals/decisions.md');
  expect(files.flatMap((file) => unknownCommands(file, program))).toEqual([]);

  const text = '`quorate member drop n1`\n```sh\nquorate get a --revison 1 | head --lines 1\n```\n';
  expect(unknownCommands({ path: 'a.md', text }, program)).toEqual([
    'a.md: drop in "quorate member drop n1"',
    'a.md: --revison in "quorate get a --revison 1 "',
  ]);
});

/** Dates that date no measurement: the epoch of restored revisions, and the end of support for Node.js 26. */
const TIMELESS_DATES = new Set(['2026-01-01', '2029-04-30']);

/** Returns the dates in a page, except those in code and in the headings of releases. */
function datesIn(page: string): readonly string[] {
  const prose = page.replaceAll(/```.*?```|`[^`\n]*`|^## [\d.]+ – \S+$/gmsu, '');
  return (prose.match(/\b\d{4}-\d\d-\d\d/gu) ?? []).filter((date) => !TIMELESS_DATES.has(date));
}

test('no page dates a measurement, because past runs live in Git', () => {
  const pages = textFiles().filter(({ path }) => path.endsWith('.md'));
  expect(pages.flatMap(({ path, text }) => datesIn(text).map((date) => `${path}: ${date}`))).toEqual([]);

  const page = '## 0.3.0 – 2027-01-05\nIt took 3 s on 2026-12-29, with `--time 2026-12-31T06:13:15Z`.';
  expect(datesIn(page)).toEqual(['2026-12-29']);
});

test('the architecture page names the owner of every peer message', () => {
  const section = /## A peer's message.*?\n## /su.exec(readText('docs/internals/architecture.md'))?.[0];
  expect(Object.keys(PEER_MESSAGES).filter((type) => section?.includes(`\`${type}\``) !== true)).toEqual([]);
});
