import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';

import { MIN_NODEJS_VERSION } from '../../src/base/nodejs-version.ts';
import { boundLockEntries, ENTRY_POINTS, loosePins, missingBuilds, record } from './manifest.ts';
import { readText, textFiles } from './repository.ts';

const manifest = record(JSON.parse(readText('package.json')));
const lock = record(JSON.parse(readText('package-lock.json')));

test('every version is pinned exactly', () => {
  expect(loosePins(manifest)).toEqual([]);
});

test('the lockfile installs the same bytes anywhere: integrity for all, an address for none', () => {
  expect(boundLockEntries(lock)).toEqual([]);
});

test('the lockfile knows the builds for every platform, so that npm ci takes it on each', () => {
  expect(missingBuilds(lock)).toEqual([]);
});

test('the lockfile is that of this package.json', () => {
  const root = record(record(lock['packages'])['']);
  expect(root['version']).toBe(manifest['version']);
  expect(root['dependencies']).toEqual(manifest['dependencies']);
  expect(root['devDependencies']).toEqual(manifest['devDependencies']);
});

/** Yarn builds a dependency from Git after `npm install --legacy-peer-deps`, which leaves peers out. */
test('package.json lists every package that is otherwise installed only as a peer', () => {
  const peers = Object.entries(record(lock['packages'])).filter(
    ([, entry]) => record(entry)['peer'] === true,
  );
  expect(peers.map(([location]) => location)).toEqual([]);
});

test('the documentation site has exact versions and a portable lockfile too', () => {
  const siteLock = record(JSON.parse(readText('docs/package-lock.json')));
  expect(loosePins(record(JSON.parse(readText('docs/package.json'))))).toEqual([]);
  expect([...boundLockEntries(siteLock), ...missingBuilds(siteLock)]).toEqual([]);
});

test('the public surface is exactly the entry points that were decided', () => {
  expect(Object.keys(record(manifest['exports']))).toEqual(ENTRY_POINTS);
});

test('the package says what it needs', () => {
  expect(manifest['type']).toBe('module');
  expect(manifest['license']).toBe('Apache-2.0');
  expect(record(manifest['engines'])['node']).toBe(`>=${MIN_NODEJS_VERSION}`);
  expect(manifest['devEngines']).toEqual({ runtime: { name: 'node', version: `>=${MIN_NODEJS_VERSION}` } });
  expect(record(manifest['bin'])).toEqual({ quorate: 'dist/bin/quorate.js' });
});

test('nothing runs when the packed package is installed', () => {
  const scripts = Object.keys(record(manifest['scripts']));
  expect(scripts.filter((name) => /^(?:pre|post)?install$/u.test(name))).toEqual([]);
});

/** npm sets `npm_package_resolved` for the scripts of a dependency, and not for those of the project. */
test.each([
  ['builds a dependency from Git', { resolved: '/clone', directory: 'src', builds: true }],
  ['does not build during npm ci in a clone', { resolved: undefined, directory: 'src', builds: false }],
  ['does not build a package without sources', { resolved: '/package', directory: 'dist', builds: false }],
])('prepare %s', (_, { resolved, directory, builds }) => {
  using root = mkdtempDisposableSync(path.join(tmpdir(), 'quorate-prepare-'));
  for (const name of [directory, 'scripts/build']) mkdirSync(path.join(root.path, name), { recursive: true });
  writeFileSync(path.join(root.path, 'scripts/build/build.ts'), 'process.exit(7);');
  const { status } = spawnSync(String(record(manifest['scripts'])['prepare']), {
    shell: true,
    cwd: root.path,
    env: { ...process.env, npm_package_resolved: resolved },
  });
  // A failed build must fail the installation, so `prepare` passes its exit code on.
  expect(status).toBe(builds ? 7 : 0);
});

test('no page or workflow runs the install scripts of the dependencies', () => {
  const withScripts = /^(?: *- run: |RUN )?npm ci\b(?!.*--ignore-scripts)/mu;
  const files = textFiles().filter(({ text }) => withScripts.test(text));
  expect(files.map(({ path: name }) => name)).toEqual([]);
  expect(withScripts.test('npm ci && npm test')).toBe(true);
});

test('the changelog has a section for this version', () => {
  expect(readText('CHANGELOG.md')).toContain(`## ${String(manifest['version'])}`);
});

test.each([
  '^1.2.3',
  '~1.2.3',
  '1.x',
  '*',
  'latest',
  '>=1.0.0',
  'file:../x',
  'git+https://example.org/x.git',
])('the version %s is rejected', (version) => {
  expect(loosePins({ devDependencies: { a: version } })).toEqual([
    `devDependencies: a is ${version}, not an exact version`,
  ]);
});

test('a lock entry with an address, without integrity, or to a directory is rejected', () => {
  const packages = {
    '': {},
    good: { integrity: 'sha512-a' },
    bound: { resolved: 'https://example.org/a.tgz', integrity: 'sha512-a' },
    bare: {},
    dir: { link: true },
    'another platform': { optional: true, os: ['darwin'] },
  };
  expect(boundLockEntries({ packages })).toEqual(['bound: resolved', 'bare: no integrity', 'dir: a link']);
});

test('a build that the lockfile references but does not contain is reported', () => {
  const owner = { optionalDependencies: { there: '1.0.0', 'not-there': '1.0.0' } };
  const packages = { 'node_modules/owner': owner, 'node_modules/there': {} };
  expect(missingBuilds({ packages })).toEqual([
    'not-there is missing: run node scripts/build/complete-lock.ts',
  ]);
});

test.each([
  'cluster/Dockerfile',
  'cluster/README.md',
  'cluster/compose.yaml',
  'compose.yaml',
  'cluster/compose.five.yaml',
])('%s names the image of this version', (file) => {
  expect(new Set(readText(file).match(/(?<=quorate:)\d+\.\S+/gu))).toEqual(new Set([manifest['version']]));
});
