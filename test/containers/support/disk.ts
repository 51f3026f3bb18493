/**
 * The disk of one host: a volume of the engine. Its files are changed from inside the host (in-pod/disk.mjs).
 */
import { mkdtemp } from 'node:fs/promises';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

import { DATA_DIRECTORY } from '../../../src/testing/containers/node-command.ts';
import type { Pod, PodOptions } from '../../../src/testing/containers/pod.ts';
import { run } from '../../support/engine/command.ts';

/** The mount point of the repository's test directory in a host. */
const TESTS = '/test';
/** Its files last as long as a container has it mounted, which the host does. */
const SMALL = { type: 'tmpfs', device: 'tmpfs', o: 'size=512m' };

/**
 * Returns what a host needs for a `Disk`. An ordinary volume really syncs. A small one is in memory, and can
 * become full.
 */
export function diskOptions({ small }: { readonly small: boolean }): PodOptions {
  const source = fileURLToPath(new URL('../..', import.meta.url));
  return { mounts: [{ source, target: TESTS, mode: 'ro' }], volume: small ? SMALL : {} };
}

export class Disk {
  readonly #pod: Pod;
  readonly #dir: string;
  #filled = false;

  /** Copies are put into `dir`. */
  constructor(pod: Pod, dir: string) {
    this.#pod = pod;
    this.#dir = dir;
  }

  /** Copies the data directory to this machine, and returns the path. The files belong to this user. */
  async copy(): Promise<string> {
    const copy = await mkdtemp(path.join(this.#dir, 'data-'));
    await run('docker', ['cp', `${this.#pod.containerId}:${DATA_DIRECTORY}/.`, copy]);
    return copy;
  }

  async wipe(): Promise<void> {
    await this.#change('wipe');
  }

  /** Truncates every file to its length in `synced`. */
  async discardUnsynced(synced: ReadonlyMap<string, number>): Promise<void> {
    await this.#change('forget-unsynced', [], JSON.stringify([...synced]));
  }

  /** Fills the disk completely, or except for this number of bytes. The volume must be a small one. */
  async fill(leavingBytes: number): Promise<void> {
    this.#filled = true;
    await this.#change('fill', [leavingBytes]);
  }

  async free(): Promise<void> {
    if (!this.#filled) return;
    this.#filled = false;
    await this.#change('free');
  }

  async #change(action: string, numbers: readonly number[] = [], input = ''): Promise<void> {
    await this.#pod.run(
      'node',
      [`${TESTS}/containers/support/in-pod/disk.mjs`, action, DATA_DIRECTORY, ...numbers.map(String)],
      input,
    );
  }
}
