/**
 * Reserves the names of the packages on npm, with empty packages that name github.com/OWNER/quorate. It skips
 * a name that is already ours, and publishes nothing if one belongs to someone else.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { checkOwner } from '../../test/support/versions/release-edits.ts';
import { exitWithError } from './exit-with-error.ts';
import { findFreeNames, PACKAGE_NAMES, repositoryUrlOf } from './package-names.ts';

/**
 * On the first day of a release, pnpm and Yarn fall back to an older version. Yarn skips a prerelease. pnpm
 * does not, so the setup removes the placeholder after the first release.
 */
const PLACEHOLDER_VERSION = '0.0.0-reserved';

const [owner = '', ...npmOptions] = process.argv.slice(2);
try {
  if (owner === '' || owner.startsWith('-')) {
    throw new Error('usage: node scripts/release/reserve-names.ts OWNER [NPM_OPTION…]');
  }
  checkOwner(owner);
  const free = await findFreeNames(owner, npmOptions);
  for (const name of PACKAGE_NAMES) {
    if (free.includes(name)) publishPlaceholder(name);
    else process.stdout.write(`${name} is already ours\n`);
  }
} catch (error) {
  exitWithError(error);
}

function publishPlaceholder(name: string) {
  const manifest = {
    name,
    version: PLACEHOLDER_VERSION,
    description: 'Reserved for the first release of Quorate, a replicated key-value store.',
    repository: { type: 'git', url: repositoryUrlOf(owner) },
  };
  const dir = mkdtempSync(path.join(tmpdir(), 'quorate-placeholder-'));
  writeFileSync(path.join(dir, 'package.json'), JSON.stringify(manifest));
  // npm needs the terminal for two-factor authentication.
  const { status } = spawnSync('npm', ['publish', dir, '--tag', 'latest', ...npmOptions], {
    stdio: 'inherit',
  });
  rmSync(dir, { recursive: true });
  if (status !== 0) throw new Error(`failed to reserve ${name}; fix npm's error above, and retry`);
}
