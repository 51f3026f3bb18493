/**
 * `npm run release:prepare -- OWNER` makes the release commit for github.com/OWNER/quorate
 * (CONTRIBUTING.md#releases). It can be repeated until the version has a tag, and publishes nothing.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';

import { linesOf, run } from '../../test/support/engine/command.ts';
import { newestEntryOf, releasedFiles } from '../../test/support/versions/release-edits.ts';
import { exitWithError } from './exit-with-error.ts';

const USAGE =
  'usage: npm run release:prepare -- OWNER    the user or organization in github.com/OWNER/quorate';

process.chdir(path.resolve(import.meta.dirname, '../..'));
try {
  const [owner, ...rest] = process.argv.slice(2);
  if (owner === undefined || owner.startsWith('-') || rest.length > 0) throw new Error(USAGE);
  await prepare(owner);
} catch (error) {
  exitWithError(error);
}

async function prepare(owner: string) {
  if ((await git('status', '--porcelain')) !== '') {
    throw new Error('there are uncommitted changes; commit them first');
  }
  const { version } = newestEntryOf(readFileSync('CHANGELOG.md', 'utf8'));
  const tag = `v${version}`;
  if ((await git('tag', '--list', tag)) !== '') {
    throw new Error(
      `the tag ${tag} exists. Add a section for the next version to CHANGELOG.md, or delete the tag if it has published nothing`,
    );
  }
  const names = linesOf(
    await git('ls-files', '*.md', '*.yaml', 'cluster', 'package.json', 'package-lock.json'),
  );
  const before = new Map(names.map((name) => [name, readFileSync(name, 'utf8')]));
  const after = releasedFiles(before, owner, new Date().toISOString().slice(0, 10));
  const changed = names.filter((name) => after.get(name) !== before.get(name));
  try {
    for (const name of changed) {
      const text = after.get(name);
      if (text === undefined) rmSync(name);
      else writeFileSync(name, text);
    }
    if (changed.length > 0) await git('commit', '--all', '--message', `release: prepare ${version}`);
  } catch (error) {
    await git('checkout', 'HEAD', '--', ...changed);
    throw error;
  }
  process.stdout.write(`${changed.length > 0 ? await git('show', '--stat', '--oneline') : 'Nothing to change.\n'}
After the one-time setup in CONTRIBUTING.md#releases, this publishes ${version} from github.com/${owner}/quorate:

  git tag ${tag} && git push --atomic origin HEAD ${tag}
`);
}

async function git(...args: string[]) {
  return await run('git', args);
}
