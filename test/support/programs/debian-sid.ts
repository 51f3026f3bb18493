/** Unpacks packages of Debian's unstable release without installing them. */
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';

import { attempt, linesOf, run } from '../engine/command.ts';
import { CACHE } from './cache-directory.ts';

const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';
const APT_TIMEOUT_MS = 120_000;

/**
 * Unpacks packages into `target`. apt gets a list of sources and package lists of its own, so the machine
 * never learns of the unstable release. For a foreign `architecture`, the dependencies are unpacked too.
 */
export async function unpackFromSid(
  packages: readonly string[],
  target: string,
  architecture?: string,
): Promise<void> {
  await mkdir(CACHE, { recursive: true });
  const dir = await mkdtemp(path.join(CACHE, 'download-'));
  try {
    await mkdir(path.join(dir, 'lists/partial'), { recursive: true });
    await writeFile(
      path.join(dir, 'sid.list'),
      `deb [signed-by=${KEYRING}] ${await debianMirror()} sid main\n`,
    );
    const settings = [
      `Dir::Etc::SourceList=${dir}/sid.list`,
      'Dir::Etc::SourceParts=-',
      `Dir::State::Lists=${dir}/lists`,
      `Dir::Cache=${dir}`,
      'Acquire::Languages=none',
      ...(architecture === undefined ? [] : foreignSettings(architecture, dir)),
    ].flatMap((setting) => ['-o', setting]);
    const options = { cwd: dir, timeoutMs: APT_TIMEOUT_MS };
    await run('apt-get', ['update', '-qq', ...settings], options);
    const download =
      architecture === undefined ? ['download'] : ['install', '--download-only', '--no-install-recommends'];
    await run(
      'apt-get',
      [...download, ...packages.map((name) => `${name}/sid`), '-qq', ...settings],
      options,
    );
    const archives = (await readdir(dir)).filter((name) => name.endsWith('.deb'));
    for (const archive of archives) await run('dpkg-deb', ['-x', archive, 'unpacked'], options);
    await rename(path.join(dir, 'unpacked'), target).catch((error: unknown) => {
      // Another process may have downloaded it meanwhile.
      if (!existsSync(target)) throw error;
    });
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/** Describes an empty system of that architecture to apt. */
function foreignSettings(architecture: string, dir: string): string[] {
  return [
    `APT::Architecture=${architecture}`,
    `APT::Architectures=${architecture}`,
    'Dir::State::status=/dev/null',
    `Dir::State=${dir}`,
    `Dir::Cache::Archives=${dir}`,
    'Debug::NoLocking=true',
  ];
}

/** A fresh container has no package lists, and apt names a mirror only after it has fetched them. */
async function debianMirror(): Promise<string> {
  if ((await knownMirror()) === undefined) {
    await attempt('apt-get', ['update', '-qq'], { timeoutMs: APT_TIMEOUT_MS });
  }
  const mirror = await knownMirror();
  if (mirror === undefined) throw new Error('apt knows no mirror of Debian; run apt-get update as root');
  return mirror;
}

async function knownMirror(): Promise<string | undefined> {
  return linesOf(await run('apt-get', ['indextargets', '--format', '$(REPO_URI)', 'Label: Debian']))[0];
}
