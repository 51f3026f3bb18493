/** Applies the edits of a release commit in memory. These tests hold before and after the first release. */
import { expect, test } from 'vitest';

import { NO_OWNER, PUBLISHED_SECTIONS, releasedFiles, releaseOf } from '../support/versions/release-edits.ts';
import { brokenLinks } from './references.ts';
import { readText, textFiles } from './repository.ts';

type Files = ReadonlyMap<string, string>;

const DATE = '2030-02-03';
/** Matches a command that may download a package, up to the name. `npx --no` never downloads. */
const DOWNLOAD = String.raw`\b(?:(?:npm|pnpm|yarn|bun|deno) (?:i|install|add|dlx)|npm exec|p?npx|bunx)(?: (?!--no )-\S+)* (?:npm:)?`;
const INSTALL_BY_NAME = new RegExp(String.raw`${DOWNLOAD}quorate-kv(?:-client)?(?![\w/-])`, 'u');
const FOR_CONTRIBUTORS = /^(?:test\/|scripts\/|docs\/internals\/|CONTRIBUTING)/u;

const today: Files = new Map(textFiles().map(({ path, text }) => [path, text]));
const released = releasedFiles(today, 'Ada-L', DATE);

function filesWith(files: Files, pattern: RegExp, ignored = FOR_CONTRIBUTORS): readonly string[] {
  return [...files].filter(([path, text]) => !ignored.test(path) && pattern.test(text)).map(([path]) => path);
}

function withEdit(files: Files, path: string, before: string, after: string): Files {
  return new Map(files).set(path, files.get(path)?.replace(before, after) ?? '');
}

test('nothing downloads or imports the unrelated package that has the name of our command', () => {
  const unrelated = new RegExp(String.raw`${DOWNLOAD}quorate(?![\w-])|(?:from |require\()'quorate['/]`, 'u');
  for (const files of [today, released]) expect(filesWith(files, unrelated, /^test\/tidy\//u)).toEqual([]);
});

/** Until the first release, these names could belong to anybody on npm. */
test('pages install the packages by name only after the first release', () => {
  const isPublished = releaseOf(readText('package.json')).owner !== NO_OWNER;
  const pages = filesWith(today, INSTALL_BY_NAME, new RegExp(`^(?:test|${PUBLISHED_SECTIONS})/`, 'u'));
  expect(isPublished ? [] : pages).toEqual([]);
  expect(filesWith(released, INSTALL_BY_NAME)).toEqual(
    expect.arrayContaining(['README.md', 'docs/guide/runtimes.md']),
  );
});

test('a release has no placeholder, and does not say that it is unpublished', () => {
  const stale =
    /\/OWNER\b|not published|published yet|no release|unreleased|example\.com\/quorate|[ =]quorate:\d+\.\d/u;
  // These two build their own image.
  expect(filesWith(released, stale)).toEqual(['cluster/compose.five.yaml', 'compose.yaml']);
  expect(released.get('CHANGELOG.md')).toContain(` – ${DATE}\n`);
});

test("the repository's address keeps the owner's case, and the image's is lowercase", () => {
  expect(released.get('package.json')).toContain('git+https://github.com/Ada-L/quorate.git');
  expect(released.get('cluster/helm/values.yaml')).toContain('repository: ghcr.io/ada-l/quorate\n');
  expect(filesWith(released, /ghcr\.io\/(?!ada-l\/(?:charts\/)?quorate)/u)).toEqual([]);
});

test.each(['README.md', 'docs/guide/runtimes.md'])(
  'the released %s has working links and the same headings',
  (path) => {
    const text = released.get(path) ?? '';
    expect(brokenLinks({ path, text })).toEqual([]);
    expect(text.match(/^#+ .*/gmu)).toEqual(readText(path).match(/^#+ .*/gmu));
  },
);

test('preparing again corrects a mistyped owner and the date', () => {
  expect(releasedFiles(releasedFiles(today, 'Adda', '2030-01-01'), 'Ada-L', DATE)).toEqual(released);
});

test('a later release takes its version from the changelog', () => {
  const next = releasedFiles(
    withEdit(released, 'CHANGELOG.md', '\n## ', '\n## 98.0.1 – unreleased\n\n## '),
    'Ada-L',
    DATE,
  );
  const { version } = releaseOf(released.get('package.json') ?? '');
  const keepsVersions = /^(?:CHANGELOG\.md|docs\/operate\/upgrades\.md|.*package-lock\.json)$/u;
  const stale = filesWith(next, new RegExp(`(?<![\\d.])${version.replaceAll('.', '[.]')}\\b`, 'u'));
  expect(stale.filter((path) => !keepsVersions.test(path))).toEqual([]);
  expect(JSON.parse(next.get('package-lock.json') ?? '')).toMatchObject({
    version: '98.0.1',
    packages: { '': { version: '98.0.1' } },
  });
});

test.each(['', NO_OWNER, 'ada/quorate', '@ada', 'Ada Lovelace', 'ada-', '$&'])(
  'the owner "%s" is rejected',
  (owner) => {
    expect(() => releasedFiles(today, owner, DATE)).toThrow('is not a GitHub user or organization');
  },
);

test('a missing passage fails the release instead of staying as it is', () => {
  const renamed = withEdit(today, 'cluster/helm/values.yaml', '\nimage:', '\nnodeImage:');
  expect(() => releasedFiles(renamed, 'ada', DATE)).toThrow('cluster/helm/values.yaml has no passage');
});

test('a version below the previous one is rejected', () => {
  const lower = withEdit(released, 'CHANGELOG.md', '\n## ', '\n## 0.2.10 – unreleased\n\n## ');
  expect(() => releasedFiles(lower, 'ada', DATE)).toThrow('must be higher');
});
