/**
 * Publishes both packages of `release/`: `node scripts/release/publish-packages.ts [NPM_OPTION…]`
 *
 * npm accepts each version only once. So that a failed job can be repeated, this skips a package that the
 * registry already has with the same bytes.
 *
 * The workflow runs this without node_modules, so neither this file nor its imports may import a package.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';

import { attempt } from '../../test/support/engine/command.ts';
import { NO_OWNER, releaseOf } from '../../test/support/versions/release-edits.ts';
import { exitWithError } from './exit-with-error.ts';
import { PACKAGE_NAMES, requireOwnNames } from './package-names.ts';

const options = process.argv.slice(2);
const { owner, version } = releaseOf(readFileSync('package.json', 'utf8'));
if (owner === NO_OWNER || !existsSync(`release/quorate-kv-${version}.tgz`)) {
  exitWithError('run npm run release:prepare and npm run release first');
}
await requireOwnNames(owner, options).catch(exitWithError);

for (const name of PACKAGE_NAMES) {
  // Without "./", npm would take the path for a GitHub repository.
  const file = `./release/${name}-${version}.tgz`;
  const integrity = `sha512-${createHash('sha512').update(readFileSync(file)).digest('base64')}`;
  const published = await attempt('npm', ['view', `${name}@${version}`, 'dist.integrity', ...options]);
  if (published?.trim() === integrity) {
    process.stdout.write(`${name}@${version} is already published\n`);
    continue;
  }
  const args = ['publish', file, '--access', 'public', '--loglevel', 'warn', ...options];
  if (spawnSync('npm', args, { stdio: 'inherit' }).status !== 0) process.exit(1);
}
