/** Limits the memory of processes, including the system's cache of their files. Needs Linux and root. */
import { existsSync } from 'node:fs';
import { mkdir, rmdir, writeFile } from 'node:fs/promises';
import path from 'node:path';

const MIB = 1_024 * 1_024;
/** The folders of cgroups version 1 and version 2. */
const PLACES = [
  { root: '/sys/fs/cgroup/memory', limit: 'memory.limit_in_bytes' },
  { root: '/sys/fs/cgroup', limit: 'memory.max' },
];

export class MemoryLimit {
  #folder;

  /** @param {string} folder */
  constructor(folder) {
    this.#folder = folder;
  }

  /** @param {number} mib */
  static async of(mib) {
    const place = PLACES.find(({ root }) => existsSync(path.join(root, 'cgroup.procs')));
    if (place === undefined) throw new Error('there are no cgroups here');
    const folder = path.join(place.root, `quorate-bench-${process.pid}`);
    await mkdir(folder);
    const made = new MemoryLimit(folder);
    try {
      await writeFile(path.join(folder, place.limit), String(mib * MIB));
      return made;
    } catch (cause) {
      await made.lift();
      throw new Error(`no bound on memory can be set in ${place.root}`, { cause });
    }
  }

  /** The control group's folder. */
  get folder() {
    return this.#folder;
  }

  /** Applies to the process from now on. Memory that it already has does not count. @param {number} pid */
  async holds(pid) {
    await writeFile(path.join(this.#folder, 'cgroup.procs'), String(pid));
  }

  /** Removes the group. No process may be in it any more. */
  async lift() {
    await rmdir(this.#folder);
  }
}
