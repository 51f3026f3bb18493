/** Finds the programs that tests and benchmarks need, and installs their Debian packages. */
import { existsSync, readdirSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';

import { attempt, CommandFailed, linesOf, run } from './command.mjs';

/**
 * @typedef {object} Requirement
 * @property {string} program its name, or the absolute path of a file that shows that the packages are
 *   installed
 * @property {readonly string[]} packages
 * @property {boolean} [optional] only some faults need it
 */

/** @type {Requirement} */
export const COMPILER = { program: 'cc', packages: ['gcc', 'libc6-dev'], optional: true };

/** @type {readonly Requirement[]} */
export const FAULT_TOOLS = [
  { program: 'nft', packages: ['nftables'] },
  { program: 'ss', packages: ['iproute2'] },
  { program: 'fallocate', packages: ['util-linux'] },
  COMPILER,
];

/** @type {readonly Requirement[]} */
export const DISK_TOOLS = [
  { program: 'mkfs.xfs', packages: ['xfsprogs'] },
  { program: 'mkfs.ext4', packages: ['e2fsprogs'] },
];

/** @type {readonly Requirement[]} */
export const NAMESPACE_TOOLS = [
  { program: 'ip', packages: ['iproute2'] },
  { program: 'arping', packages: ['iputils-arping'] },
  { program: 'unshare', packages: ['util-linux'] },
  { program: 'curl', packages: ['curl'] },
];

/** @type {readonly Requirement[]} */
export const NETWORK_TOOLS = [
  { program: 'ip', packages: ['iproute2'] },
  { program: 'iptables', packages: ['iptables'] },
  { program: 'nsenter', packages: ['util-linux'] },
];

export const CNI_PLUGINS = '/usr/lib/cni';

/** @type {readonly Requirement[]} */
export const CONTAINER_RUNTIME = [
  { program: 'containerd', packages: ['containerd'] },
  { program: 'runc', packages: ['runc'] },
  { program: `${CNI_PLUGINS}/ptp`, packages: ['containernetworking-plugins'] },
  { program: 'openssl', packages: ['openssl'] },
];

/** @type {Requirement} */
export const HAPROXY = { program: 'haproxy', packages: ['haproxy'] };

/** @type {readonly Requirement[]} */
export const POSTGRES_TOOLS = [
  { program: 'postgres', packages: ['postgresql'] },
  { program: 'patroni', packages: ['patroni'] },
  HAPROXY,
];

/** @type {readonly Requirement[]} */
export const ENGINE_PROGRAMS = [
  { program: 'docker', packages: ['docker.io'] },
  { program: 'dockerd', packages: ['docker.io'] },
  { program: 'iptables', packages: ['iptables'] },
];

/** Returns true for root on Debian and its derivatives. */
function mayInstall() {
  return process.getuid?.() === 0 && existsSync('/etc/debian_version') && findProgram('apt-get') !== null;
}

/**
 * Installs missing programs and returns those that are still missing. If installing all packages together
 * fails, installs them one by one, so that one unavailable package does not prevent the others.
 * @param {readonly Requirement[]} requirements @param {(line: string) => void} print
 * @returns {Promise<readonly Requirement[]>}
 */
export async function provide(requirements, print) {
  const wanted = missingOf(requirements);
  if (wanted.length === 0 || !mayInstall()) return wanted;
  const packages = packagesOf(wanted);
  print(`installing Debian packages: ${packages.join(' ')}`);
  // An old package list can contain versions that no longer exist. If the update fails, the old list is used.
  await attempt('apt-get', ['update', '-qq']);
  const failure = await install(packages);
  if (failure !== null) for (const name of packages) print((await install([name])) ?? `${name} installed`);
  return missingOf(requirements);
}

/** @param {readonly Requirement[]} requirements */
export function missingOf(requirements) {
  return requirements.filter(({ program }) => findProgram(program) === null);
}

/**
 * Returns a sentence that names the missing programs and says how to get them.
 * @param {readonly Requirement[]} missing
 */
export function howToInstall(missing) {
  const programs = missing.map(({ program }) => program).join(', ');
  const command = `apt-get install ${packagesOf(missing).join(' ')}`;
  return mayInstall()
    ? `Not found: ${programs}. \`${command}\` did not provide it.`
    : `Not found: ${programs}. To install on Debian: \`sudo ${command}\`.`;
}

/** @param {readonly Requirement[]} requirements */
function packagesOf(requirements) {
  return [...new Set(requirements.flatMap(({ packages }) => packages))];
}

/** @param {string} program @returns {string | null} its path */
export function findProgram(program) {
  const dirs = [
    ...(process.env['PATH'] ?? '').split(':'),
    '/usr/local/sbin',
    '/usr/sbin',
    '/sbin',
    // The plugin of `docker compose` also runs by itself.
    '/usr/libexec/docker/cli-plugins',
    path.join(homedir(), '.docker/cli-plugins'),
    ...postgresDirectories(),
  ];
  return dirs.map((dir) => path.resolve(dir, program)).find((file) => existsSync(file)) ?? null;
}

/** Debian keeps the servers of each version of PostgreSQL outside of PATH. The newest is first. */
function postgresDirectories() {
  const root = '/usr/lib/postgresql';
  const versions = existsSync(root) ? readdirSync(root) : [];
  return versions.toSorted((a, b) => Number(b) - Number(a)).map((version) => path.join(root, version, 'bin'));
}

/** @param {readonly string[]} packages @returns {Promise<string | null>} what went wrong */
async function install(packages) {
  try {
    await run('apt-get', ['install', '-y', '-qq', '--no-install-recommends', ...packages], {
      env: { DEBIAN_FRONTEND: 'noninteractive' },
    });
    return null;
  } catch (error) {
    if (!(error instanceof CommandFailed)) throw error;
    return `could not install ${packages.join(' ')}: ${linesOf(error.stderr).at(-1) ?? error.message}`;
  }
}
