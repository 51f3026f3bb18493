/** The programs for the engine and the faults, with their Debian packages. */
import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';

import { attempt, CommandFailed, linesOf, run } from './command.mjs';

/**
 * @typedef {object} Requirement
 * @property {string} program its name, or the absolute path of a file that shows that the packages are installed
 * @property {readonly string[]} packages
 * @property {string} [purpose]
 * @property {boolean} [optional] only some faults need it
 */

/** @type {Requirement} */
export const COMPILER = {
  program: 'cc',
  packages: ['gcc', 'libc6-dev'],
  purpose: 'to make a disk fail or stall (a shim)',
  optional: true,
};

/** @type {readonly Requirement[]} */
export const FAULT_TOOLS = [
  { program: 'nft', packages: ['nftables'], purpose: 'to drop packets between containers' },
  { program: 'ss', packages: ['iproute2'], purpose: 'to reset connections between containers' },
  COMPILER,
];

/** @type {readonly Requirement[]} */
export const DISK_TOOLS = [
  { program: 'mkfs.xfs', packages: ['xfsprogs'], purpose: 'to copy a disk at one instant' },
  { program: 'mkfs.ext4', packages: ['e2fsprogs'], purpose: 'to make the disks of nodes' },
];

/** @type {Requirement} */
export const HAPROXY = {
  program: 'haproxy',
  packages: ['haproxy'],
  purpose: 'to lead clients to the right server',
};

/** @type {readonly Requirement[]} */
export const POSTGRES_TOOLS = [
  { program: 'postgres', packages: ['postgresql'], purpose: 'to have a database that fails over' },
  { program: 'patroni', packages: ['patroni'], purpose: 'to promote a standby' },
  HAPROXY,
];

/** @type {readonly Requirement[]} */
export const ENGINE_PROGRAMS = [
  { program: 'docker', packages: ['docker.io'], purpose: 'to build images' },
  { program: 'dockerd', packages: ['docker.io'], purpose: 'to run containers' },
  { program: 'iptables', packages: ['iptables'], purpose: 'to give containers their ports' },
];

/** Returns true for root on Debian and its derivatives. */
export function mayInstall() {
  return process.getuid?.() === 0 && existsSync('/etc/debian_version') && findProgram('apt-get') !== null;
}

/**
 * Installs missing programs and returns those that are still missing. If installing all packages together fails,
 * installs them one by one, so that one unavailable package does not prevent the others.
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

/** @param {readonly Requirement[]} missing */
export function inWords(missing) {
  return missing
    .map(({ program, packages, purpose }) => `${program} ${purpose} (${packages.join(', ')})`)
    .join('; ');
}

/** Returns a sentence that names the missing programs and says how to get them. @param {readonly Requirement[]} missing */
export function howToInstall(missing) {
  const programs = missing.map(({ program }) => program).join(', ');
  const command = `apt-get install ${packagesOf(missing).join(' ')}`;
  return mayInstall()
    ? `Not found: ${programs}. \`${command}\` did not provide it.`
    : `Not found: ${programs}. Put it on the PATH; on Debian: \`sudo ${command}\`.`;
}

/** @param {readonly Requirement[]} requirements */
function packagesOf(requirements) {
  return [...new Set(requirements.flatMap(({ packages }) => packages))];
}

/** @param {string} program @returns {string | null} its path */
export function findProgram(program) {
  if (program === 'libfaketime') return findFaketime();
  const folders = [
    ...(process.env['PATH'] ?? '').split(':'),
    '/usr/local/sbin',
    '/usr/sbin',
    '/sbin',
    ...postgresFolders(),
  ];
  return folders.map((folder) => path.resolve(folder, program)).find((file) => existsSync(file)) ?? null;
}

/** Debian keeps the servers of each version of PostgreSQL outside of PATH. The newest is first. */
function postgresFolders() {
  const root = '/usr/lib/postgresql';
  const versions = existsSync(root) ? readdirSync(root) : [];
  return versions.toSorted((a, b) => Number(b) - Number(a)).map((version) => path.join(root, version, 'bin'));
}

/** A library in the folder for this machine's architecture. */
function findFaketime() {
  const folders = existsSync('/usr/lib') ? readdirSync('/usr/lib') : [];
  return (
    folders
      .map((folder) => path.join('/usr/lib', folder, 'faketime/libfaketime.so.1'))
      .find((file) => existsSync(file)) ?? null
  );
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
    return `could not install ${packages.join(' ')}: ${linesOf(error.said).at(-1) ?? error.message}`;
  }
}
