/**
 * The edits of a release commit, as functions of the files' text. scripts/release/prepare.ts applies them.
 */
import path from 'node:path';

export interface Release {
  /** The GitHub user or organization, or `NO_OWNER` before the first release. */
  readonly owner: string;
  readonly version: string;
}

interface ChangelogEntry {
  readonly version: string;
  /** Null while the version is unreleased. */
  readonly date: string | null;
}

/** The text of each file, by its path in the repository. */
export type Files = ReadonlyMap<string, string>;

/** Stands for the owner in addresses until the first release. */
export const NO_OWNER = 'OWNER';
/** Holds the only passages that depend on whether Quorate is published. The first release moves them out. */
export const PUBLISHED_SECTIONS = 'scripts/release/published';
/** For each of those files, the page in which it replaces the section with the same heading. */
const PAGES_OF_SECTIONS = { 'quick-start.md': 'README.md', 'install.md': 'docs/guide/runtimes.md' };
/** Matches the files for users. The versions in upgrades.md are examples of an old and a new one. */
const USER_FILE = /^(?:package\.json$|README\.md$|cluster\/|docs\/(?!internals|operate\/upgrades).*\.md$)/u;
/** These build the image from a clone, so they must not give it the published name. */
const CLONE_COMPOSE_FILES = ['compose.yaml', 'cluster/compose.five.yaml'];
const CHANGELOG_HEADING = /^## (.*)$/mu;

/** Returns the release that package.json describes. */
export function releaseOf(manifest: string): Release {
  const { version, homepage } = JSON.parse(manifest);
  return { owner: new URL(homepage).pathname.split('/')[1] ?? NO_OWNER, version };
}

/** Throws unless the owner is a GitHub name. */
export function checkOwner(owner: string): void {
  if (!/^[A-Za-z\d](?:-?[A-Za-z\d]){0,38}$/u.test(owner) || owner === NO_OWNER) {
    throw new Error(`"${owner}" is not a GitHub user or organization; for github.com/ada/quorate, pass ada`);
  }
}

/** Returns the owner's namespace for the image and the chart. Registries reject uppercase. */
export function registryOf(owner: string): string {
  return `ghcr.io/${owner.toLowerCase()}`;
}

/** Returns the version and the date of the changelog's first section. */
export function newestEntryOf(changelog: string): ChangelogEntry {
  const [, heading = ''] = CHANGELOG_HEADING.exec(changelog) ?? [];
  const [, version, date = null] =
    /^(\d+\.\d+\.\d+) – (?:unreleased|(\d{4}-\d\d-\d\d))$/u.exec(heading) ?? [];
  if (version === undefined) {
    throw new Error(`the first section of CHANGELOG.md is "${heading}"; name it "X.Y.Z – unreleased"`);
  }
  const [, previous = '0'] = changelog.match(/(?<=^## )\d\S*/gmu) ?? [];
  if (version.localeCompare(previous, 'en', { numeric: true }) <= 0) {
    throw new Error(`the first version in CHANGELOG.md is ${version}; it must be higher than ${previous}`);
  }
  return { version, date };
}

/**
 * Returns the files as they are in the release commit of the changelog's newest version. Throws if the owner
 * is not a GitHub name, or if a passage to replace is missing. `date` has the form YYYY-MM-DD.
 */
export function releasedFiles(original: Files, owner: string, date: string): Files {
  checkOwner(owner);
  const files = new Map(original);
  const read = (file: string) => files.get(file) ?? '';
  const replace = (file: string, passage: RegExp, replacement: string) => {
    if (read(file).search(passage) < 0) throw new Error(`${file} has no passage that matches ${passage}`);
    files.set(
      file,
      read(file).replace(passage, () => replacement),
    );
  };
  const previous = releaseOf(read('package.json'));
  const { version } = newestEntryOf(read('CHANGELOG.md'));

  if (previous.owner === NO_OWNER) {
    for (const [name, page] of Object.entries(PAGES_OF_SECTIONS)) {
      const section = withLinksFrom(page, read(`${PUBLISHED_SECTIONS}/${name}`));
      replace(page, new RegExp(String.raw`^${section.split('\n')[0]}\n.*?(?=\n## )`, 'msu'), section);
      files.delete(`${PUBLISHED_SECTIONS}/${name}`);
    }
  }
  for (const [file, text] of files) {
    if (USER_FILE.test(file) && !CLONE_COMPOSE_FILES.includes(file)) {
      files.set(file, withNames(text, previous, { owner, version }));
    }
  }
  const image = `${registryOf(owner)}/quorate`;
  replace('cluster/helm/values.yaml', /(?<=^image:\n {2}repository: ).*/mu, image);
  replace('docs/operate/kubernetes.md', /(?<=image\.repository=)[^,]+/u, image);
  replace('cluster/helm/Chart.yaml', /(?<=^(?:version|appVersion): ).*/gmu, version);
  for (const file of CLONE_COMPOSE_FILES) replace(file, /(?<=image: quorate:).*/u, version);
  for (const file of ['package.json', 'package-lock.json']) {
    replace(file, /(?<="name": "quorate-kv",\s+"version": ")[^"]+/gu, version);
  }
  replace('CHANGELOG.md', CHANGELOG_HEADING, `## ${version} – ${date}`);
  return files;
}

/** Makes the links of a published section relative to its new page. */
function withLinksFrom(page: string, section: string): string {
  return section.replaceAll(/(?<=\]\()\.\.[^)#]+/gu, (link) =>
    path.posix.relative(path.posix.dirname(page), path.posix.join(PUBLISHED_SECTIONS, link)),
  );
}

/** Replaces the owner in addresses, and the version in the names of files and images. */
function withNames(text: string, previous: Release, { owner, version }: Release): string {
  const oldVersion = `${RegExp.escape(previous.version)}\\b`;
  return text
    .replaceAll(`github.com/${previous.owner}/quorate`, `github.com/${owner}/quorate`)
    .replaceAll(/[\w-]+(?=\.github\.io\/quorate)/gu, owner.toLowerCase())
    .replaceAll(/ghcr\.io\/[\w-]+(?=(?:\/charts)?\/quorate)/gu, registryOf(owner))
    .replaceAll(new RegExp(`(?<!/)quorate(?=:${oldVersion})`, 'gu'), `${registryOf(owner)}/quorate`)
    .replaceAll(
      new RegExp(`(?<=quorate(?:-server)?[-:/]|image.tag=|download/v)${oldVersion}`, 'gu'),
      version,
    );
}
