/** Finds the programs that tests and benchmarks need, and installs their Debian packages. */
import { existsSync, readdirSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';

import { attempt, CommandFailed, linesOf, run } from './command.ts';

export interface Requirement {
  /** The program's name, or the absolute path of a file that shows that the packages are installed. */
  readonly program: string;
  readonly packages: readonly string[];
  /** True if only some faults need the program. */
  readonly optional?: boolean;
}

export const COMPILER: Requirement = { program: 'cc', packages: ['gcc', 'libc6-dev'], optional: true };

export const FAULT_TOOLS: readonly Requirement[] = [
  { program: 'nft', packages: ['nftables'] },
  { program: 'ss', packages: ['iproute2'] },
  { program: 'fallocate', packages: ['util-linux'] },
  COMPILER,
];

export const DISK_TOOLS: readonly Requirement[] = [
  { program: 'mkfs.xfs', packages: ['xfsprogs'] },
  { program: 'mkfs.ext4', packages: ['e2fsprogs'] },
];

export const NAMESPACE_TOOLS: readonly Requirement[] = [
  { program: 'ip', packages: ['iproute2'] },
  { program: 'arping', packages: ['iputils-arping'] },
  { program: 'unshare', packages: ['util-linux'] },
  { program: 'curl', packages: ['curl'] },
];

export const NETWORK_TOOLS: readonly Requirement[] = [
  { program: 'ip', packages: ['iproute2'] },
  { program: 'iptables', packages: ['iptables'] },
  { program: 'nsenter', packages: ['util-linux'] },
];

export const CNI_PLUGINS = '/usr/lib/cni';

export const CONTAINER_RUNTIME: readonly Requirement[] = [
  { program: 'containerd', packages: ['containerd'] },
  { program: 'runc', packages: ['runc'] },
  { program: `${CNI_PLUGINS}/ptp`, packages: ['containernetworking-plugins'] },
  { program: 'openssl', packages: ['openssl'] },
];

export const HAPROXY: Requirement = { program: 'haproxy', packages: ['haproxy'] };

export const POSTGRES_TOOLS: readonly Requirement[] = [
  { program: 'postgres', packages: ['postgresql'] },
  { program: 'patroni', packages: ['patroni'] },
  HAPROXY,
];

export const ENGINE_PROGRAMS: readonly Requirement[] = [
  { program: 'docker', packages: ['docker.io'] },
  { program: 'dockerd', packages: ['docker.io'] },
  { program: 'iptables', packages: ['iptables'] },
];

/** Returns true for root on Debian and its derivatives. */
function mayInstall(): boolean {
  return process.getuid?.() === 0 && existsSync('/etc/debian_version') && findProgram('apt-get') !== null;
}

/**
 * Installs missing programs and returns those that are still missing. If installing all packages together
 * fails, installs them one by one, so that one unavailable package does not prevent the others.
 */
export async function provide(
  requirements: readonly Requirement[],
  print: (line: string) => void,
): Promise<readonly Requirement[]> {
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

export function missingOf(requirements: readonly Requirement[]): Requirement[] {
  return requirements.filter(({ program }) => findProgram(program) === null);
}

/** Returns a sentence that names the missing programs and says how to get them. */
export function howToInstall(missing: readonly Requirement[]): string {
  const programs = missing.map(({ program }) => program).join(', ');
  const command = `apt-get install ${packagesOf(missing).join(' ')}`;
  return mayInstall()
    ? `Not found: ${programs}. \`${command}\` did not provide it.`
    : `Not found: ${programs}. To install on Debian: \`sudo ${command}\`.`;
}

function packagesOf(requirements: readonly Requirement[]): string[] {
  return [...new Set(requirements.flatMap(({ packages }) => packages))];
}

/** Returns the path of a program, or null if it is not installed. */
export function findProgram(program: string): string | null {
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
function postgresDirectories(): string[] {
  const root = '/usr/lib/postgresql';
  const versions = existsSync(root) ? readdirSync(root) : [];
  return versions.toSorted((a, b) => Number(b) - Number(a)).map((version) => path.join(root, version, 'bin'));
}

/** Returns why the installation failed, or null if it succeeded. */
async function install(packages: readonly string[]): Promise<string | null> {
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
