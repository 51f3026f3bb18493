/**
 * Prepares a release: `npm run release -- 0.2.0`
 *
 *   1  sets the version in package.json and the lockfile, and the date in the changelog
 *   2  builds, and records the data of this version for the tests of later ones (record-version.mjs)
 *   3  packs `quorate` and `quorate-client` (pack-client.mjs), and keeps the first of a minor version for the same tests (test/process/upgrade)
 *   4  runs the full tests, which also install the package in an empty project. They need root on Debian
 *   5  leaves in `release/`: the two packages, the list of packages in each (CycloneDX), and the SHA-256 of all
 *
 * Stops at the first problem, and prints how to undo the changes. Publishes nothing and creates no commit; it prints the commands
 * for that. To try it without changing this tree, run it in a clone.
 *
 *   --owner ACCOUNT   the account on GitHub, for the addresses in package.json. Needed once
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cp, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

import { CLIENT, listOfPackages } from '../../test/support/list-of-packages.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const RELEASE = path.join(ROOT, 'release');
const KEPT_PACKAGES = path.join(ROOT, 'test/process/upgrade/packages');
const MANIFEST = path.join(ROOT, 'package.json');
const CHANGELOG = path.join(ROOT, 'CHANGELOG.md');
const UNRELEASED = /^## (?:\d+\.\d+\.\d+ – )?unreleased$/imu;

const { values, positionals } = parseArgs({ options: { owner: { type: 'string' } }, allowPositionals: true });
const [version = ''] = positionals;
if (!/^\d+\.\d+\.\d+$/u.test(version))
  fail(`"${version}" is no version; an example: npm run release -- 0.2.0`);
const changelog = await readFile(CHANGELOG, 'utf8');
if (!UNRELEASED.test(changelog)) fail('CHANGELOG.md has no section "Unreleased"; describe what has changed');
if (run('git', 'status', '--porcelain') !== '') fail('there are uncommitted changes; commit them first');
process.once('exit', (code) => {
  if (code !== 0)
    process.stderr.write('To undo the changes of this command: git restore . && git clean --force -d\n');
});

if (values.owner !== undefined) {
  const manifest = await readFile(MANIFEST, 'utf8');
  await writeFile(MANIFEST, manifest.replaceAll('github.com/OWNER/', `github.com/${values.owner}/`));
}
run('npm', 'version', version, '--no-git-tag-version', '--allow-same-version');
show('npm', 'run', '--silent', 'prepack');
show(process.execPath, 'scripts/release/record-version.mjs');
const today = new Date().toISOString().slice(0, 10);
await writeFile(CHANGELOG, changelog.replace(UNRELEASED, `## ${version} – ${today}`));

await rm(RELEASE, { recursive: true, force: true });
await mkdir(RELEASE);
const packed = run('npm', 'pack', '--silent', '--ignore-scripts', '--pack-destination', RELEASE);
const client = run(process.execPath, 'scripts/build/pack-client.mjs', RELEASE);
if (version.endsWith('.0')) await cp(path.join(RELEASE, packed), path.join(KEPT_PACKAGES, packed));
show('npm', 'run', 'test:full', '--', '--strict');

await writeFile(path.join(RELEASE, `quorate-${version}.cdx.json`), await listOfPackages(ROOT));
await writeFile(path.join(RELEASE, `quorate-client-${version}.cdx.json`), await listOfPackages(ROOT, CLIENT));
const names = (await readdir(RELEASE)).toSorted();
const sums = await Promise.all(
  names.map(async (name) => `${await sha256(path.join(RELEASE, name))}  ${name}\n`),
);
await writeFile(path.join(RELEASE, 'SHA256SUMS'), sums.join(''));
const { homepage } = JSON.parse(await readFile(MANIFEST, 'utf8'));
const addresses = homepage.includes('/OWNER/')
  ? 'The addresses in package.json still contain OWNER. To fill them in before, undo this and add: --owner ACCOUNT\n'
  : '';
process.stdout.write(`
${sums.join('')}
Version ${version} is in release/. ${addresses}To publish it:

  git add --all && git commit -m 'release: ${version}' && git tag v${version} && git push --follow-tags
  npm publish ./release/${packed} && npm publish ./release/${client}

To undo it: git restore . && git clean --force -d
`);

/** @param {string} file */
async function sha256(file) {
  return createHash('sha256')
    .update(await readFile(file))
    .digest('hex');
}

/** Returns what the command printed. @param {string} command @param {string[]} args */
function run(command, ...args) {
  return execute(command, args, ['ignore', 'pipe', 'inherit']).trim();
}

/** @param {string} command @param {string[]} args */
function show(command, ...args) {
  execute(command, args, 'inherit');
}

/** @param {string} command @param {string[]} args @param {import('node:child_process').StdioOptions} stdio */
function execute(command, args, stdio) {
  const { status, stdout } = spawnSync(command, args, { cwd: ROOT, stdio, encoding: 'utf8' });
  return status === 0 ? stdout : fail(`${[command, ...args].join(' ')} has failed`);
}

/** @param {string} message @returns {never} */
function fail(message) {
  process.stderr.write(`release: ${message}\n`);
  process.exit(1);
}
