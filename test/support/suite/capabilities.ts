/**
 * What tests can need from the machine. A test names a capability as a tag, and is skipped if the machine
 * lacks it.
 */
import { mkdtemp, rmdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { MachineRoom } from '../../faults/powercuts/disks.ts';
import { run } from '../engine/command.ts';
import {
  COMPILER,
  CONTAINER_RUNTIME,
  DISK_TOOLS,
  HAPROXY,
  howToInstall,
  missingOf,
  NAMESPACE_TOOLS,
  NETWORK_TOOLS,
  POSTGRES_TOOLS,
  type Requirement,
} from '../engine/system-packages.ts';
import { MemoryLimit } from '../harness/memory-limit.ts';
import {
  CLIENTS_OF_ETCD,
  HELM,
  KUBERNETES,
  OBJECT_STORAGE,
  provideFromConda,
} from '../programs/conda-programs.ts';
import { GO } from '../programs/go-programs.ts';
import { provideRuntimes } from '../programs/javascript-runtimes.ts';
import { etcdToCompareAccess, newestEtcdctl } from '../programs/newest-etcd.ts';
import { earlierVersions, provideEarlierBuild } from '../versions/earlier-builds.ts';

export interface Capability {
  readonly offers: string;
  /** `root` means root on Linux. */
  readonly requires?: 'linux' | 'root';
  /** The programs that must be present. A run as root on Debian installs them. */
  readonly programs?: readonly Requirement[];
  /** Fills a cache directory, and rejects with the reason if that fails. */
  readonly download?: () => Promise<unknown>;
  /** Uses the capability once, and rejects with the reason if that fails. */
  readonly probe?: () => Promise<unknown>;
  /** Only long tests need the capability, so `npm test` neither installs nor checks it. */
  readonly onlyFull?: true;
}

export type CapabilityName = keyof typeof TABLE;

/** For each missing capability, the reason and how to get it. */
export type Lacks = Readonly<Partial<Record<CapabilityName, string>>>;

const TABLE = {
  linux: {
    offers: '/proc, the address 127.0.0.2, script and pkill',
    requires: 'linux',
    programs: [
      { program: 'script', packages: ['bsdutils'] },
      { program: 'pkill', packages: ['procps'] },
    ],
  },
  cc: {
    offers: 'a C compiler, to simulate failing disks and clocks',
    requires: 'linux',
    programs: [COMPILER],
  },
  mount: { offers: 'small disks that fill up', requires: 'root', probe: mountOnce, onlyFull: true },
  cgroups: {
    offers: 'a limit on the memory of a node',
    requires: 'root',
    probe: async () => await (await MemoryLimit.of(64)).remove(),
    onlyFull: true,
  },
  'power-cuts': {
    offers: 'disks whose power can be cut (loop devices, XFS)',
    requires: 'root',
    programs: [...DISK_TOOLS, COMPILER],
    probe: async () => await (await MachineRoom.open('ext4')).close(),
  },
  shells: {
    offers: 'zsh and fish, for the completion of commands',
    programs: [
      { program: 'zsh', packages: ['zsh'] },
      { program: 'fish', packages: ['fish'] },
    ],
    onlyFull: true,
  },
  curl: {
    offers: 'the commands of the docs',
    programs: [{ program: 'curl', packages: ['curl'] }],
    onlyFull: true,
  },
  etcd: {
    offers: 'etcdctl as a client, and etcd to compare with',
    programs: [
      { program: 'etcdctl', packages: ['etcd-client'] },
      { program: 'etcd', packages: ['etcd-server'] },
    ],
  },
  'newest-etcd': {
    offers: 'etcd 3.5, unpacked into a cache directory, to compare users, roles and permissions with',
    requires: 'linux',
    download: etcdToCompareAccess,
    onlyFull: true,
  },
  'clients-of-etcd': {
    offers: 'Vault, CoreDNS and Traefik, from conda-forge into a cache directory',
    download: async () => await provideFromConda(CLIENTS_OF_ETCD),
    onlyFull: true,
  },
  runtimes: {
    offers: 'Bun, Deno, workerd, Next.js, Jest and bundlers, from npm into a cache directory',
    download: provideRuntimes,
    onlyFull: true,
  },
  'earlier-builds': {
    offers: "earlier versions, built from this clone's history into a cache directory",
    programs: [{ program: 'git', packages: ['git'] }],
    download: async () => await Promise.all(earlierVersions().map(provideEarlierBuild)),
    onlyFull: true,
  },
  go: { offers: "etcd's Go client", programs: GO, onlyFull: true },
  python: {
    offers: "etcd's Python client",
    programs: [{ program: '/usr/lib/python3/dist-packages/etcd3', packages: ['python3-etcd3'] }],
    onlyFull: true,
  },
  chromium: {
    offers: 'the console in a browser',
    programs: [{ program: 'chromium', packages: ['chromium'] }],
  },
  // test/support/engine finds or starts the engine, and says what is missing.
  docker: { offers: 'nodes in containers, and partitions between them' },
  compose: {
    offers: 'cluster/compose.yaml',
    programs: [{ program: 'docker-compose', packages: ['docker-compose'] }],
    onlyFull: true,
  },
  systemd: {
    offers: 'the installation on machines with systemd and ssh',
    requires: 'linux',
    programs: [
      { program: 'systemd-analyze', packages: ['systemd'] },
      { program: 'ip', packages: ['iproute2'] },
      { program: 'ssh', packages: ['openssh-client'] },
      // Unlike openssh-server, these packages start no server on this machine.
      { program: 'dropbear', packages: ['dropbear-bin'] },
      { program: '/usr/lib/sftp-server', packages: ['openssh-sftp-server'] },
    ],
    onlyFull: true,
  },
  'object-storage': {
    offers: "off-site backups: Debian's rclone, and MinIO and the newest rclone in a cache directory",
    programs: [
      { program: 'rclone', packages: ['rclone'] },
      { program: 'busybox', packages: ['busybox'] },
    ],
    download: async () => await provideFromConda(OBJECT_STORAGE),
    onlyFull: true,
  },
  haproxy: { offers: 'a load balancer in front of the nodes', programs: [HAPROXY], onlyFull: true },
  nginx: {
    offers: 'a reverse proxy in front of the nodes',
    programs: [{ program: 'nginx', packages: ['nginx'] }],
    onlyFull: true,
  },
  redis: {
    offers: 'Redis, to compare the stores with those that they replace',
    programs: [{ program: 'redis-server', packages: ['redis-server'] }],
    onlyFull: true,
  },
  prometheus: {
    offers: 'the metrics and the alert rules',
    programs: [{ program: 'prometheus', packages: ['prometheus'] }],
    onlyFull: true,
  },
  namespaces: {
    offers: 'hosts with their own networks, for a virtual IP',
    requires: 'root',
    programs: NAMESPACE_TOOLS,
    probe: async () => await run('unshare', ['--net', '--pid', '--fork', '--mount-proc', 'true']),
    onlyFull: true,
  },
  kubernetes: {
    offers: 'Kubernetes and etcd 3.5 in cache directories, and hosts with their own networks for them',
    requires: 'root',
    programs: NETWORK_TOOLS,
    download: async () =>
      await Promise.all([provideFromConda(KUBERNETES), etcdToCompareAccess(), newestEtcdctl()]),
    probe: async () => await run('unshare', ['--net', 'ip', 'link', 'add', 'bridge0', 'type', 'bridge']),
    onlyFull: true,
  },
  helm: {
    offers: 'Helm, from conda-forge into a cache directory',
    download: async () => await provideFromConda(HELM),
    onlyFull: true,
  },
  kubelets: {
    offers: 'pods, for cluster/helm',
    requires: 'root',
    programs: CONTAINER_RUNTIME,
    probe: async () => await run('unshare', ['--mount', '--uts', '--pid', '--fork', '--mount-proc', 'true']),
    onlyFull: true,
  },
  postgres: { offers: 'PostgreSQL that fails over with Patroni', programs: POSTGRES_TOOLS, onlyFull: true },
} satisfies Record<string, Capability>;

export const CAPABILITIES: Readonly<Record<CapabilityName, Capability>> = TABLE;

/**
 * Returns why this machine lacks the capability and how to get it, or null if it has it. Installs no package.
 */
export async function missingReason({
  requires,
  programs = [],
  download,
  probe,
}: Capability): Promise<string | null> {
  if (requires !== undefined && process.platform !== 'linux') return 'It needs Linux.';
  if (requires === 'root' && process.getuid?.() !== 0) return 'Run the tests as root.';
  const missing = missingOf(programs);
  if (missing.length > 0) return howToInstall(missing);
  const notDownloaded = await failureOf(download);
  if (notDownloaded !== null) return notDownloaded;
  const rejection = await failureOf(probe);
  return rejection === null
    ? null
    : `This machine rejects it (${rejection}). In a container, add --privileged.`;
}

/** Returns the error of the action on one line, or null. */
async function failureOf(action: (() => Promise<unknown>) | undefined): Promise<string | null> {
  try {
    await action?.();
    return null;
  } catch (error) {
    return (error instanceof Error ? error.message : String(error)).replaceAll(/\s+/gu, ' ');
  }
}

async function mountOnce(): Promise<void> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-mount-'));
  try {
    await run('mount', ['-t', 'tmpfs', 'tmpfs', dir]);
    await run('umount', [dir]);
  } finally {
    await rmdir(dir);
  }
}
