/**
 * A small disk for one node, in memory (tmpfs). Needs root on Linux. Its size can be changed while it is in
 * use.
 */
import { spawnSync } from 'node:child_process';
import { mkdir, statfs } from 'node:fs/promises';
import path from 'node:path';

import { waitFor } from './harness/wait-for.ts';

const MIB = 1_024 * 1_024;
/** Far more than a test writes. */
const ROOMY_BYTES = 512 * MIB;

export class SmallDisk {
  /** The path at which it is mounted. */
  readonly path: string;

  private constructor(mountPoint: string) {
    this.path = mountPoint;
  }

  /**
   * Mounts one disk per name in `dir`, or returns the reason why that is not possible. `Leftovers` unmounts
   * them when it removes `dir`.
   */
  static async mountAll(
    names: readonly string[],
    dir: string,
  ): Promise<ReadonlyMap<string, SmallDisk> | string> {
    const disks = new Map<string, SmallDisk>();
    for (const name of names) {
      const mountPoint = path.join(dir, `disk-${name}`);
      await mkdir(mountPoint);
      const rejection = mount('-t', 'tmpfs', '-o', `size=${ROOMY_BYTES},mode=700`, 'tmpfs', mountPoint);
      if (rejection !== null) return `a disk for each node takes root on Linux: ${rejection}`;
      disks.set(name, new SmallDisk(mountPoint));
    }
    return disks;
  }

  /** Resizes the disk so that this amount of space is free. */
  async leaveFree(bytes: number): Promise<void> {
    // A disk cannot be smaller than its content, so this fails and is repeated if a process has written in
    // the meantime.
    await waitFor(`a disk with ${bytes} bytes left`, async () => {
      const { blocks, bfree, bsize } = await statfs(this.path);
      const size = (blocks - bfree) * bsize + bytes;
      return mount('-o', `remount,size=${size}`, this.path) === null ? true : undefined;
    });
  }

  async free(): Promise<void> {
    await this.leaveFree(ROOMY_BYTES);
  }
}

/** Returns the error message, or null on success. */
function mount(...args: readonly string[]): string | null {
  const { status, stderr, error } = spawnSync('mount', args, { encoding: 'utf8' });
  return status === 0 ? null : (error?.message ?? stderr.trim());
}
