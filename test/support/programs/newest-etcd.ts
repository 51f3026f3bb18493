/**
 * Provides the newest etcd that Debian has. The package of Debian's unstable release is unpacked into a cache
 * directory, and nothing is installed. Delete that directory to look for a newer version.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';

import { linesOf, run } from '../engine/command.ts';
import { findProgram } from '../engine/system-packages.ts';
import { CACHE } from './cache-directory.ts';
import { unpackFromSid } from './debian-sid.ts';

export interface Etcd {
  /** The path of the executable. */
  readonly program: string;
  /** The version, such as `3.5.30`. */
  readonly version: string;
  /** Why the download failed. Set only if `program` is the installed etcd. */
  readonly whyNotNewest?: string;
}

const UNPACKED = path.join(CACHE, 'etcd');
const UNPACKED_CLIENT = path.join(CACHE, 'etcd-client');

/** Falls back to the installed etcd, and rejects if there is none. */
export async function newestEtcd(): Promise<Etcd> {
  try {
    if (!existsSync(UNPACKED)) await unpackFromSid(['etcd-server'], UNPACKED);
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
export async function newestEtcdctl(): Promise<string> {
  if (!existsSync(UNPACKED_CLIENT)) await unpackFromSid(['etcd-client'], UNPACKED_CLIENT);
  return path.join(UNPACKED_CLIENT, 'usr/bin/etcdctl');
}

/**
 * Returns the path of etcd 3.5 or later. etcd 3.4 checks too few permissions to compare access control with.
 */
export async function etcdToCompareAccess(): Promise<string> {
  const { program, version, whyNotNewest } = await newestEtcd();
  if (/^3\.[0-4]\./u.test(version)) {
    throw new Error(`only etcd ${version} is there: ${whyNotNewest ?? `delete ${UNPACKED}`}`);
  }
  return program;
}

export async function describeEtcd(program: string): Promise<Etcd> {
  const [, version] = /^etcd Version: (\S+)/u.exec(await run(program, ['--version'])) ?? [];
  if (version === undefined) throw new Error(`${program} --version does not print a version of etcd`);
  return { program, version };
}
