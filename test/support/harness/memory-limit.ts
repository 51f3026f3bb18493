/** Limits the memory of processes, including the system's cache of their files. Needs Linux and root. */
import { existsSync } from 'node:fs';
import { mkdir, rmdir, writeFile } from 'node:fs/promises';
import path from 'node:path';

const MIB = 1_024 * 1_024;
/** The directories of cgroups version 1 and version 2. */
const PLACES = [
  { root: '/sys/fs/cgroup/memory', limit: 'memory.limit_in_bytes' },
  { root: '/sys/fs/cgroup', limit: 'memory.max' },
];

export class MemoryLimit {
  readonly #dir: string;

  constructor(dir: string) {
    this.#dir = dir;
  }

  static async of(mib: number): Promise<MemoryLimit> {
    const place = PLACES.find(({ root }) => existsSync(path.join(root, 'cgroup.procs')));
    if (place === undefined) throw new Error('there are no cgroups here');
    const dir = path.join(place.root, `quorate-bench-${process.pid}`);
    await mkdir(dir);
    const made = new MemoryLimit(dir);
    try {
      await writeFile(path.join(dir, place.limit), String(mib * MIB));
      return made;
    } catch (cause) {
      await made.remove();
      throw new Error(`no bound on memory can be set in ${place.root}`, { cause });
    }
  }

  /** The control group's directory. */
  get dir(): string {
    return this.#dir;
  }

  /** Moves the process into the group. Memory that it already has does not count. */
  async addProcess(pid: number): Promise<void> {
    await writeFile(path.join(this.#dir, 'cgroup.procs'), String(pid));
  }

  /** Removes the group. No process may be in it any more. */
  async remove(): Promise<void> {
    await rmdir(this.#dir);
  }
}
