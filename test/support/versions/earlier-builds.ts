/** Builds earlier commits of this repository with their own dependencies, in a cache directory. */
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import path from 'node:path';

import { linesOf, run } from '../engine/command.ts';
import { CACHE } from '../programs/cache-directory.ts';
import { CHECKSUMS_FILE, RECORDINGS, recordedVersions, unpack } from './recordings.ts';

const ROOT = path.resolve(import.meta.dirname, '../../..');

/** Returns what upgrades are tested from: the recorded versions, or the commit in QUORATE_UPGRADE_FROM. */
export function earlierVersions(): string[] {
  const chosen = process.env['QUORATE_UPGRADE_FROM'];
  return chosen === undefined ? recordedVersions() : [chosen];
}

/** Builds one of `earlierVersions()` unless it is cached, and returns the directory of the checkout. */
export async function provideEarlierBuild(version: string): Promise<string> {
  const commit = recordedVersions().includes(version)
    ? await commitOfRecording(version)
    : await git('rev-parse', '--verify', `${version}^{commit}`);
  const dir = path.join(CACHE, `commit-${commit}`);
  if (existsSync(dir)) return dir;
  await mkdir(CACHE, { recursive: true });
  const scratch = await mkdtemp(`${dir}-`);
  try {
    const sources = path.join(scratch, 'sources.tar.gz');
    await git('archive', '--output', sources, commit);
    const cwd = await unpack(sources, path.join(scratch, 'checkout'));
    await run('npm', ['ci', '--include=dev', '--ignore-scripts', '--prefer-offline', '--no-audit'], { cwd });
    await run('npm', ['run', 'build'], { cwd });
    await rename(cwd, dir);
    return dir;
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/**
 * Returns the commit that added a recording. It is found by content, because a rebase changes the ids of
 * commits, a copy of the repository may lack the tags, and the directory may move.
 */
async function commitOfRecording(version: string): Promise<string> {
  const blob = await git('hash-object', path.join(RECORDINGS, version, CHECKSUMS_FILE));
  const found = await git('log', '--format=%H %P', `--find-object=${blob}`, '--', `*/${CHECKSUMS_FILE}`);
  const [commit, parent] = linesOf(found).at(-1)?.split(' ') ?? [];
  if (commit === undefined) throw new Error(`No commit has the recording of ${version}. Commit it.`);
  // The oldest commit of a shallow clone seems to add every file.
  if (parent === undefined && (await git('rev-parse', '--is-shallow-repository')) === 'true') {
    throw new Error(`This clone may lack the commit of version ${version}. Run: git fetch --unshallow`);
  }
  return commit;
}

async function git(...args: readonly string[]): Promise<string> {
  // The full tests run as root, often in the clone of another user.
  return (await run('git', ['-c', `safe.directory=${ROOT}`, ...args], { cwd: ROOT })).trim();
}
