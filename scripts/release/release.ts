/**
 * `npm run release` makes the files of a release from a clean clone of HEAD, and tries each
 * (CONTRIBUTING.md#releases). They appear in `release/` only if all work. It changes no other file of this
 * tree, and publishes nothing.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { run } from '../../test/support/engine/command.ts';
import { checksumsOf } from '../../test/support/versions/recordings.ts';
import { releaseOf } from '../../test/support/versions/release-edits.ts';

const ROOT = path.resolve(import.meta.dirname, '../..');
const RELEASE = path.join(ROOT, 'release');

// Ctrl-C ends the running step. This process then removes the clone.
process.on('SIGINT', () => {});
const scratch = await mkdtemp(path.join(tmpdir(), 'quorate-release-'));
try {
  await release(path.join(scratch, 'quorate'), path.join(scratch, 'files'));
} catch (error) {
  process.stderr.write(`release: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
} finally {
  await rm(scratch, { recursive: true, force: true });
}

async function release(clone: string, files: string) {
  if (process.argv.length > 2) {
    throw new Error('this command takes no arguments; the version is in package.json');
  }
  if ((await run('git', ['status', '--porcelain'], { cwd: ROOT })) !== '') {
    throw new Error('there are uncommitted changes, which a clone would lack; commit them first');
  }
  await rm(RELEASE, { recursive: true, force: true });
  await run('git', ['clone', '--quiet', ROOT, clone]);
  await mkdir(files);
  await show(clone, 'npm', 'ci', '--include=dev', '--ignore-scripts', '--no-audit', '--no-fund');
  await show(clone, 'npm', 'run', 'build');
  await show(clone, 'npx', 'vitest', 'run', 'test/process/upgrade/recorded.test.ts');
  await show(clone, process.execPath, 'scripts/release/make-files.ts', files);
  const sums = await checksumsOf(files);
  await writeFile(path.join(files, 'SHA256SUMS'), sums);
  await cp(files, RELEASE, { recursive: true });
  await run('sha256sum', ['--check', 'SHA256SUMS'], { cwd: RELEASE });
  process.stdout.write(`\n${sums}\n${await describeResult(clone)}\n`);
}

async function describeResult(clone: string) {
  const { version } = releaseOf(await readFile(path.join(clone, 'package.json'), 'utf8'));
  const commit = (await run('git', ['rev-parse', '--short', 'HEAD'], { cwd: clone })).trim();
  return `release/ has version ${version} of commit ${commit}. Nothing is published: see CONTRIBUTING.md#releases.`;
}

async function show(cwd: string, program: string, ...args: string[]) {
  const [code] = await once(spawn(program, args, { cwd, stdio: 'inherit' }), 'exit');
  if (code !== 0) throw new Error(`${[program, ...args].join(' ')} failed`);
}
