/**
 * Provides programs that Debian lacks from conda-forge. Each set of packages gets a cache directory, and
 * nothing is installed on the machine. Delete that directory to look for newer versions.
 */
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import path from 'node:path';

import { run } from '../engine/command.ts';
import { findProgram } from '../engine/system-packages.ts';
import { CACHE } from './cache-directory.ts';

export interface CondaPrograms {
  /** The name of the cache directory. */
  readonly name: string;
  /** The packages as conda names them, such as `vault` or `kubernetes-server>=1.34`. */
  readonly packages: readonly string[];
  /** The files that the packages put into `bin`. */
  readonly programs: readonly string[];
}

const INSTALLERS = ['micromamba', 'mamba', 'conda'];
const INSTALL_TIMEOUT_MS = 600_000;

/**
 * Returns the directory that contains the programs, and downloads them first if one is missing. Rejects with
 * the reason if that is impossible. Two processes must not download the same set at once, so the test command
 * does it before the tests.
 */
export async function provideFromConda({ name, packages, programs }: CondaPrograms): Promise<string> {
  const dir = path.join(CACHE, name);
  const bin = path.join(dir, 'bin');
  const missing = () => programs.filter((program) => !existsSync(path.join(bin, program))).join(', ');
  if (missing() === '') return bin;
  const installer = INSTALLERS.map(findProgram).find((found) => found !== null);
  if (installer === undefined) {
    throw new Error(
      `Not found in ${bin}: ${missing()}. Put the programs there, or put one of ${INSTALLERS.join(', ')} on the PATH, which then gets them from conda-forge.`,
    );
  }
  // Packages can contain the path of their directory, so it cannot be filled elsewhere and renamed.
  await rm(dir, { recursive: true, force: true });
  const args = ['create', '-y', '-q', '-p', dir, '--override-channels', '-c', 'conda-forge', ...packages];
  try {
    await run(installer, args, { timeoutMs: INSTALL_TIMEOUT_MS });
  } catch (error) {
    await rm(dir, { recursive: true, force: true });
    throw error;
  }
  if (missing() !== '') throw new Error(`The packages ${packages.join(', ')} do not contain ${missing()}.`);
  return bin;
}

/** The programs of `test/etcd/programs`. */
export const CLIENTS_OF_ETCD: CondaPrograms = {
  name: 'clients-of-etcd',
  packages: ['vault', 'coredns', 'traefik'],
  programs: ['vault', 'coredns', 'traefik'],
};

/** An S3-compatible server, its admin client, and the newest rclone. */
export const OBJECT_STORAGE: CondaPrograms = {
  name: 'object-storage',
  packages: ['minio-server', 'minio-client', 'rclone'],
  programs: ['minio', 'mc', 'rclone'],
};

/** Installs `cluster/helm`. */
export const HELM: CondaPrograms = { name: 'helm', packages: ['kubernetes-helm=4'], programs: ['helm'] };

/** The programs of `test/etcd/kubernetes`. */
export const KUBERNETES: CondaPrograms = {
  name: 'kubernetes',
  packages: ['kubernetes-server=1.34', 'kubernetes-node=1.34', 'kubernetes-client=1.34', 'coredns'],
  programs: [
    'kube-apiserver',
    'kube-controller-manager',
    'kube-scheduler',
    'kubelet',
    'kube-proxy',
    'kubeadm',
    'kubectl',
    'coredns',
  ],
};
