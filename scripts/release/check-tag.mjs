/**
 * The first step of the release workflow: `node scripts/release/check-tag.mjs OWNER/quorate vX.Y.Z`
 *
 * Fails unless this commit was prepared for that repository and tag. Prints the outputs for the later jobs.
 */
import { readFileSync } from 'node:fs';

import { newestEntryOf, registryOf, releaseOf } from '../../test/support/versions/release-edits.mjs';

const [repository = '', tag = ''] = process.argv.slice(2);
const { owner, version } = releaseOf(readFileSync('package.json', 'utf8'));
const problem = findProblem();
if (problem === null) {
  process.stdout.write(`version=${version}\nregistry=${registryOf(owner)}\n`);
} else {
  process.stderr.write(`release: ${problem}. Delete the tag, and follow CONTRIBUTING.md#releases\n`);
  process.exitCode = 1;
}

function findProblem() {
  // npm verifies provenance against package.json, and compares the case too.
  if (repository !== `${owner}/quorate`) {
    return `package.json names ${owner}/quorate, but this is "${repository}"`;
  }
  if (tag !== `v${version}`) return `package.json has version ${version}, but the tag is "${tag}"`;
  const entry = newestEntryOf(readFileSync('CHANGELOG.md', 'utf8'));
  if (entry.version !== version || entry.date === null) {
    return `CHANGELOG.md does not begin with a dated ${version}`;
  }
  return null;
}
