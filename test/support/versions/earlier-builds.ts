/** Builds earlier commits of this repository with their own dependencies, in a cache directory. */
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import path from 'node:path';

import { run } from '../engine/command.ts';
import { CACHE } from '../programs/cache-directory.ts';
import { unpack } from './recordings.ts';

const ROOT = path.resolve(import.meta.dirname, '../../..');

/** The commit that stands for each earlier directory format or feature level, by the name of its recording. */
export const EARLIER_COMMITS = {
  'format-8': '7cdec40c3b3d792452ce94766f3d39019de60ba5',
  'format-9': '3259ba95812ef2e7dcfe3450ab6fd9a6d56e6ba9',
  'format-10': '183d1040e14279b6fda3af3d74b0540843e9a474',
  '0.4': '33f774c638c5432e6eba5518a3bb87f73ec9e206',
} as const;

export type EarlierVersion = keyof typeof EARLIER_COMMITS;

/** Quorate 0.3.0, which has the lowest feature level that this version supports. */
export const FIRST_RELEASE = 'format-10';

/** Quorate 0.4.0, from which a rolling upgrade leads to this version. */
export const PREVIOUS_RELEASE = '0.4';

/** A checkout of this repository that has been built. */
export interface Checkout {
  readonly dir: string;
  /** The path of its `quorate` command. */
  readonly main: string;
}

export const THIS_BUILD = checkoutIn(ROOT);

export function isEarlierVersion(name: string): name is EarlierVersion {
  return Object.hasOwn(EARLIER_COMMITS, name);
}

export function earlierVersions(): EarlierVersion[] {
  return Object.keys(EARLIER_COMMITS).filter(isEarlierVersion);
}

/** Builds the version's commit unless it is cached. */
export async function provideEarlierBuild(version: EarlierVersion): Promise<Checkout> {
  const commit = EARLIER_COMMITS[version];
  const dir = path.join(CACHE, `commit-${commit}`);
  if (existsSync(dir)) return checkoutIn(dir);
  await mkdir(CACHE, { recursive: true });
  const scratch = await mkdtemp(`${dir}-`);
  try {
    const sources = path.join(scratch, 'sources.tar.gz');
    await archiveCommit(commit, sources);
    const cwd = await unpack(sources, path.join(scratch, 'checkout'));
    await run('npm', ['ci', '--include=dev', '--ignore-scripts', '--prefer-offline', '--no-audit'], { cwd });
    await run('npm', ['run', 'build'], { cwd });
    await rename(cwd, dir).catch((error: unknown) => {
      // Another test file may have built the same commit meanwhile.
      if (!existsSync(dir)) throw error;
    });
    return checkoutIn(dir);
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/** Runs the `quorate` command of a checkout, and returns its standard output. Rejects if it fails. */
export async function runQuorate({ main }: Checkout, ...args: readonly string[]): Promise<string> {
  return await run(process.execPath, [main, ...args]);
}

function checkoutIn(dir: string): Checkout {
  return { dir, main: path.join(dir, 'dist/bin/quorate.js') };
}

async function archiveCommit(commit: string, file: string): Promise<void> {
  try {
    // The full tests run as root, often in the clone of another user.
    await run('git', ['-c', `safe.directory=${ROOT}`, 'archive', '--output', file, commit], { cwd: ROOT });
  } catch (cause) {
    throw new Error(`Cannot read commit ${commit}. In a shallow clone, run: git fetch --unshallow`, {
      cause,
    });
  }
}
