import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { Leftovers } from './leftovers.mjs';

/**
 * A temporary directory and the processes that use it. Both are removed by `close`, and also if the owner
 * crashes.
 */
export class ProcessGroup {
  /** @readonly */ dir;
  #leftovers = new Leftovers();
  /**
   * The promise of each running process's end.
   * @type {Map<import('node:child_process').ChildProcess, Promise<void>>}
   */
  #running = new Map();

  /** @param {string} dir */
  constructor(dir) {
    this.dir = dir;
    this.#leftovers.addDirectory(dir);
  }

  static async create() {
    return new ProcessGroup(await mkdtemp(path.join(tmpdir(), 'quorate-')));
  }

  /** @param {import('node:child_process').ChildProcess} child a process that was just spawned */
  add(child) {
    this.#leftovers.addProcess(child.pid);
    /** @type {Promise<void>} */
    const ended = new Promise((resolve) => {
      child.once('close', () => {
        this.#leftovers.removeProcess(child.pid);
        this.#running.delete(child);
        resolve();
      });
    });
    this.#running.set(child, ended);
  }

  /**
   * Kills all processes that still run, including paused ones, and removes the directory. Can be called
   * twice.
   */
  async close() {
    for (const child of this.#running.keys()) child.kill('SIGKILL');
    await Promise.all(this.#running.values());
    await this.#leftovers.close();
  }
}
