import { rm, writeFile } from 'node:fs/promises';

import type { SmallDisk } from '../small-disk.ts';
import type { Machine } from './backend.ts';
import type { LocalNode } from './local-node.ts';

export interface HostParts {
  readonly machine?: Machine | null;
  readonly disk?: SmallDisk | null;
  /** The file that tells busy-loop.mjs how long to keep the event loop busy. */
  readonly busyFile?: string;
}

/** The simulated machine below one process. Without parts, only `wipe` is possible. */
export class ProcessHost {
  readonly node: LocalNode;
  readonly machine: Machine | null;
  readonly #disk: SmallDisk | null;
  readonly #busyFile: string | undefined;

  constructor(node: LocalNode, { machine = null, disk = null, busyFile }: HostParts = {}) {
    this.node = node;
    this.machine = machine;
    this.#disk = disk;
    this.#busyFile = busyFile;
  }

  async dataDirectory(): Promise<string> {
    return this.node.dataDir;
  }

  async busyLoop(ms: number): Promise<void> {
    if (this.#busyFile === undefined) throw new Error(`${this.node.id} has not loaded busy-loop.mjs`);
    await writeFile(this.#busyFile, String(ms));
    this.node.signal('SIGUSR2');
    this.node.wasFaulted();
  }

  async fillDisk(leavingBytes: number): Promise<void> {
    if (this.#disk === null) throw new Error(`${this.node.id} has no disk of its own`);
    await this.#disk.leaveFree(leavingBytes);
    this.node.wasFaulted();
  }

  async powerCut(): Promise<void> {
    if (this.machine === null) throw new Error(`the machine of ${this.node.id} cannot be made to fail here`);
    if (this.node.alive) await this.node.kill9();
    await this.machine.discardUnsynced(this.node.dataDir);
    this.node.wasFaulted();
  }

  async wipe(): Promise<void> {
    if (this.node.alive) await this.node.kill9();
    await rm(this.node.dataDir, { recursive: true });
    this.node.wasFaulted();
  }

  async heal(): Promise<void> {
    if (this.node.paused) this.node.resume();
    this.machine?.heal();
    await this.#disk?.free();
  }
}
