/**
 * Commits the working tree to a new repository, and installs the package from there as docs/guide/runtimes.md
 * says, with the npm of Node.js and with the newest npm, pnpm and Yarn.
 * @module-tag long
 */
import { spawn } from 'node:child_process';
import { cp, mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { codeBelow } from '../process/cli/operations/page.ts';
import { attempt, type Env, linesOf, run } from '../support/engine/command.ts';
import { freePorts } from '../support/harness/free-ports.ts';
import { Leftovers } from '../support/harness/leftovers.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { paths, ROOT, readText } from '../tidy/repository.ts';
import { type Registry, startRegistry } from './support/registry.ts';

const timeout = 600_000;
const PAGES = ['docs/guide/runtimes.md'];
const [WITH_NPM = '', WITH_PNPM = '', WITH_YARN = ''] = codeBelow(PAGES, 'Install from Git', 'sh');
const [PNPM_SETTINGS = ''] = codeBelow(PAGES, 'pnpm and Yarn', 'yaml');
/** Runs in the project, because with Yarn the package is an archive that only `yarn node` can read. */
const LIST_FILES = `const fs = require('node:fs');
const root = require('node:path').dirname(require.resolve('quorate-kv/package.json'));
for (const name of fs.readdirSync(root, { recursive: true })) {
  if (!name.startsWith('node_modules') && fs.statSync(root + '/' + name).isFile()) console.log(name);
}`;
const WRITE_AND_READ = `import { connect } from 'quorate-kv';
import { startTestCluster } from 'quorate-kv/testing';
await using cluster = await startTestCluster();
await using db = await connect(cluster.url);
await db.put('color', 'red');
console.log((await db.get('color')).text());`;

interface Project {
  /** Runs a script in the project, and returns its standard output. */
  shell(script: string): Promise<string>;
  save(file: string, text: string): Promise<void>;
}

const leftovers = new Leftovers();
let registry: Registry;
let fileUrl: string;
let serverUrl: string;
let packedFiles: readonly string[];

async function emptyProject(name: string, env: Env): Promise<Project> {
  const cwd = path.join(registry.dir, name);
  await mkdir(cwd);
  await writeFile(path.join(cwd, 'package.json'), '{}');
  return {
    // pnpm and Yarn write their errors to standard output, which `run` leaves out of a failure.
    shell: (script) =>
      run('bash', ['-o', 'pipefail', '-c', `(set -e\n${script}\n) | tee >(cat >&2)`], {
        cwd,
        env: { ...registry.env, ...env },
      }),
    save: (file, text) => writeFile(path.join(cwd, file), text),
  };
}

async function expectCompletePackage(project: Project, commands: { exec: string; node: string }) {
  await project.save('list.cjs', LIST_FILES);
  await project.save('hello.mjs', WRITE_AND_READ);
  expect(linesOf(await project.shell(`${commands.node} list.cjs`)).toSorted()).toEqual(packedFiles);
  const { version } = JSON.parse(readText('package.json'));
  expect(await project.shell(`${commands.exec} quorate --version`)).toBe(`${version}\n`);
  expect(await project.shell(`${commands.node} hello.mjs`)).toBe('red\n');
}

beforeAll(async () => {
  registry = await startRegistry();
  const repository = path.join(registry.dir, 'quorate.git');
  for (const file of paths()) await cp(path.join(ROOT, file), path.join(repository, file));
  const commit = 'git init; git add .; git -c user.name=Ada -c user.email=ada@example.com commit -qm copy';
  await run('bash', ['-ec', commit], { cwd: repository, env: registry.env });
  fileUrl = `git+file://${repository}`;

  const [port] = await freePorts(1);
  const options = ['--export-all', `--base-path=${registry.dir}`, '--listen=127.0.0.1', `--port=${port}`];
  // `git daemon` would start this program as a child, which would survive the end of its parent.
  const daemon = path.join((await run('git', ['--exec-path'])).trim(), 'git-daemon');
  leftovers.addProcess(spawn(daemon, options, { stdio: 'ignore' }).pid);
  serverUrl = `git://127.0.0.1:${port}/quorate.git`;
  await waitFor('the Git server', async () => (await attempt('git', ['ls-remote', serverUrl])) ?? undefined);

  const packed = await run('npm', ['pack', '--dry-run', '--json', '--ignore-scripts'], { cwd: ROOT });
  const [listing] = Object.values<{ files: { path: string }[] }>(JSON.parse(packed));
  packedFiles = listing?.files.map((file) => file.path).toSorted() ?? [];
  expect(packedFiles).toContain('dist/bin/quorate.js');
}, timeout);

afterAll(async () => {
  await leftovers.close();
  await registry[Symbol.asyncDispose]();
}, timeout);

test('the npm of Node.js builds the package, even for production', { timeout }, async () => {
  const env = { url: fileUrl, PATH: process.env['PATH'] ?? '', NODE_ENV: 'production' };
  const project = await emptyProject('bundled-npm', env);
  await project.shell(WITH_NPM);
  await expectCompletePackage(project, { exec: 'npx --no --', node: 'node' });
});

test('the newest npm builds the package', { timeout }, async () => {
  const project = await emptyProject('npm', { url: fileUrl });
  await project.shell(WITH_NPM);
  await expectCompletePackage(project, { exec: 'npx --no --', node: 'node' });
});

test('--ignore-scripts skips the build, and npm ci repairs the installation', { timeout }, async () => {
  const project = await emptyProject('ignore-scripts', { url: fileUrl });
  await project.shell(WITH_NPM.replace('npm install', '$& --ignore-scripts'));
  expect(linesOf(await project.shell('ls node_modules/quorate-kv'))).not.toContain('dist');
  await project.shell('npm ci');
  await expectCompletePackage(project, { exec: 'npx --no --', node: 'node' });
});

test('pnpm builds the package', { timeout }, async () => {
  const project = await emptyProject('pnpm', { url: fileUrl });
  await project.save('pnpm-workspace.yaml', PNPM_SETTINGS);
  await project.shell(WITH_PNPM);
  await expectCompletePackage(project, { exec: 'pnpm --silent', node: 'node' });
});

test('Yarn builds the package from a Git server', { timeout }, async () => {
  const project = await emptyProject('yarn', { url: serverUrl });
  await project.shell(WITH_YARN);
  await expectCompletePackage(project, { exec: 'yarn', node: 'yarn node' });
});
