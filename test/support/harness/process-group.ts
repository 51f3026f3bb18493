import type { ChildProcess } from 'node:child_process';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { Leftovers } from './leftovers.ts';

/**
 * A temporary directory and the processes that use it. Both are removed by `close`, and also if the owner
 * crashes.
 */
export class ProcessGroup {
  readonly dir: string;
  readonly #leftovers = new Leftovers();
  /** The promise of each running process's end. */
  readonly #running = new Map<ChildProcess, Promise<void>>();

  constructor(dir: string) {
    this.dir = dir;
    this.#leftovers.addDirectory(dir);
  }

  static async create(): Promise<ProcessGroup> {
    return new ProcessGroup(await mkdtemp(path.join(tmpdir(), 'quorate-')));
  }

  /** Creates another temporary directory, such as one on another disk. It is removed with the first. */
  async createDirectoryIn(parent: string): Promise<string> {
    const dir = await mkdtemp(path.join(parent, 'quorate-'));
    this.#leftovers.addDirectory(dir);
    return dir;
  }

  /** Registers a process that was just spawned. */
  add(child: ChildProcess): void {
    this.#leftovers.addProcess(child.pid);
    const ended = new Promise<void>((resolve) => {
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
  async close(): Promise<void> {
    for (const child of this.#running.keys()) child.kill('SIGKILL');
    await Promise.all(this.#running.values());
    await this.#leftovers.close();
  }
}
