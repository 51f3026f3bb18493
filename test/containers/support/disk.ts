/** The disk of one host: a volume of the engine. Its files are changed from inside the host (in-pod/disk.mjs). */
import { mkdtemp } from 'node:fs/promises';
import path from 'node:path';

import { run } from '../../support/engine/command.mjs';
import { engine, LABEL } from './engine.ts';
import { DATA_DIRECTORY, NODE_UID } from './node-command.ts';
import { SUPPORT } from './pod.ts';
import type { Pod } from './pod.ts';

/** Its files last as long as a container has it mounted, which the host does. */
const SMALL = { type: 'tmpfs', device: 'tmpfs', o: 'size=512m' };

/** An ordinary volume really syncs. A small one is in memory, and can become full. */
export async function makeVolume(
  name: string,
  cluster: string,
  { small }: { readonly small: boolean },
): Promise<void> {
  const { dockerode: docker } = (await engine()).container;
  await docker.createVolume({ Name: name, Labels: { [LABEL]: cluster }, DriverOpts: small ? SMALL : {} });
}

export class Disk {
  readonly #pod: Pod;
  readonly #folder: string;
  #filled = false;

  private constructor(pod: Pod, folder: string) {
    this.#pod = pod;
    this.#folder = folder;
  }

  /** Creates the data directory on the host's empty volume. Copies are put into `folder`. */
  static async make(pod: Pod, folder: string): Promise<Disk> {
    const disk = new Disk(pod, folder);
    await disk.#change('prepare', [NODE_UID]);
    return disk;
  }

  /** Copies the data directory to this machine, and returns the path. The files belong to this user. */
  async copy(): Promise<string> {
    const copy = await mkdtemp(path.join(this.#folder, 'data-'));
    await run('docker', ['cp', `${this.#pod.containerId}:${DATA_DIRECTORY}/.`, copy]);
    return copy;
  }

  async wipe(): Promise<void> {
    await this.#change('wipe');
  }

  /** Truncates every file to its length in `synced`. */
  async forgetUnsynced(synced: ReadonlyMap<string, number>): Promise<void> {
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
      [`${SUPPORT}/in-pod/disk.mjs`, action, DATA_DIRECTORY, ...numbers.map(String)],
      input,
    );
  }
}
