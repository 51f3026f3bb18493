/** Keeps the pages for users apart from those for contributors. */
import { expect, test } from 'vitest';

import { paths, readText, textFiles } from '../repository.ts';

const USER_PAGES = textFiles().filter(({ path }) =>
  /^(?:SECURITY|(?:docs\/(?!internals)|cluster\/|examples\/).*)\.md$/u.test(path),
);

function findInUserPages(pattern: RegExp): readonly string[] {
  return USER_PAGES.flatMap(({ path, text }) =>
    (text.match(pattern) ?? []).map((found) => `${path}: ${found}`),
  );
}

test('docs/README.md lists every page for users, and CONTRIBUTING.md every other', () => {
  const pages = paths('docs').filter((name) => name.endsWith('.md') && name !== 'docs/README.md');
  const unlisted = pages.filter((name) =>
    name.startsWith('docs/internals/')
      ? !readText('CONTRIBUTING.md').includes(`](${name})`)
      : !readText('docs/README.md').includes(`](${name.slice('docs/'.length)})`),
  );
  expect(unlisted).toEqual([]);
});

test('no page for users refers to the internals, to our tests, or to how it is generated', () => {
  expect(findInUserPages(/internals\/\S+|\btest\/\S+\.ts|(?:is|are) generated/gu)).toEqual([]);
});

test('the pages use only client certificates that the installation makes', () => {
  const [, clients = ''] = /--clients (\S+)/u.exec(readText('docs/operate/install.md')) ?? [];
  const made = new Set(['root', ...clients.split(',')]);
  const unknown = findInUserPages(/\bcerts\/[a-z]{3,}\b(?!\.sh|-\d)/gu)
    // The examples of --help follow `quorate certs` with its defaults.
    .filter((use) => !use.startsWith('docs/reference/commands.md'))
    .filter((use) => !made.has(use.slice(use.lastIndexOf('/') + 1)));
  expect(unknown).toEqual([]);
});
