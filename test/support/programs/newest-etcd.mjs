/**
 * Provides the newest etcd that Debian has. The package of Debian's unstable release is unpacked into a cache
 * directory, and nothing is installed. Delete that directory to look for a newer version.
 */
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';

import { linesOf, run } from '../engine/command.mjs';
import { findProgram } from '../engine/system-packages.mjs';
import { CACHE } from './cache-directory.mjs';

/**
 * @typedef {object} Etcd
 * @property {string} program its path
 * @property {string} version such as `3.5.30`
 * @property {string} [whyNotNewest] set if only the installed etcd could be had
 */

const UNPACKED = path.join(CACHE, 'etcd');
const UNPACKED_CLIENT = path.join(CACHE, 'etcd-client');
const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';
const APT_TIMEOUT_MS = 120_000;

/** Falls back to the installed etcd, and rejects if there is none. @returns {Promise<Etcd>} */
export async function newestEtcd() {
  try {
    if (!existsSync(UNPACKED)) await download('etcd-server', UNPACKED);
    return await describeEtcd(path.join(UNPACKED, 'usr/bin/etcd'));
  } catch (cause) {
    const whyNotNewest = linesOf(String(cause)).at(-1) ?? '';
    const installed = findProgram('etcd');
    if (installed === null) {
      throw new Error(`etcd is not installed, and the download failed: ${whyNotNewest}`, { cause });
    }
    return { ...(await describeEtcd(installed)), whyNotNewest };
  }
}

/** Returns the path of the newest `etcdctl`. Rejects if it cannot be downloaded. */
export async function newestEtcdctl() {
  if (!existsSync(UNPACKED_CLIENT)) await download('etcd-client', UNPACKED_CLIENT);
  return path.join(UNPACKED_CLIENT, 'usr/bin/etcdctl');
}

/**
 * Returns the path of etcd 3.5 or later. etcd 3.4 checks too few permissions to compare access control with.
 */
export async function etcdToCompareAccess() {
  const { program, version, whyNotNewest } = await newestEtcd();
  if (/^3\.[0-4]\./u.test(version)) {
    throw new Error(`only etcd ${version} is there: ${whyNotNewest ?? `delete ${UNPACKED}`}`);
  }
  return program;
}

/** @param {string} program @returns {Promise<Etcd>} */
export async function describeEtcd(program) {
  const [, version] = /^etcd Version: (\S+)/u.exec(await run(program, ['--version'])) ?? [];
  if (version === undefined) throw new Error(`${program} --version does not print a version of etcd`);
  return { program, version };
}

/**
 * Unpacks a package into `target`. apt gets a list of sources and package lists of its own, so those of the
 * machine stay as they are.
 * @param {string} debianPackage @param {string} target
 */
async function download(debianPackage, target) {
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
    ].flatMap((setting) => ['-o', setting]);
    const options = { cwd: dir, timeoutMs: APT_TIMEOUT_MS };
    await run('apt-get', ['update', '-qq', ...settings], options);
    await run('apt-get', ['download', `${debianPackage}/sid`, '-qq', ...settings], options);
    const [archive = ''] = (await readdir(dir)).filter((name) => name.endsWith('.deb'));
    await run('dpkg-deb', ['-x', archive, 'unpacked'], options);
    await rename(path.join(dir, 'unpacked'), target).catch((/** @type {unknown} */ error) => {
      // Another process may have downloaded it meanwhile.
      if (!existsSync(target)) throw error;
    });
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

async function debianMirror() {
  const [mirror] = linesOf(
    await run('apt-get', ['indextargets', '--format', '$(REPO_URI)', 'Label: Debian']),
  );
  if (mirror === undefined) throw new Error('apt knows no mirror of Debian; run apt-get update');
  return mirror;
}
