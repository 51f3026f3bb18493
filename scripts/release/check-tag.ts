/**
 * The first step of the release workflow:
 * `node scripts/release/check-tag.ts OWNER/quorate vX.Y.Z [NPM_OPTION…]`
 *
 * Fails unless this commit was prepared for that repository and tag, and the names on npm are ours. Every
 * published file tells people to install those names. Prints the outputs for the later jobs.
 *
 * The workflow runs this without node_modules, so neither this file nor its imports may import a package.
 */
import { readFileSync } from 'node:fs';

import { newestEntryOf, registryOf, releaseOf } from '../../test/support/versions/release-edits.ts';
import { exitWithError } from './exit-with-error.ts';
import { requireOwnNames } from './package-names.ts';

const [repository = '', tag = '', ...npmOptions] = process.argv.slice(2);
const { owner, version } = releaseOf(readFileSync('package.json', 'utf8'));
const problem = findProblem();
if (problem !== null) exitWithError(`${problem}. Delete the tag, and follow CONTRIBUTING.md#releases`);
await requireOwnNames(owner, npmOptions).catch(exitWithError);
process.stdout.write(`version=${version}\nregistry=${registryOf(owner)}\n`);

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
