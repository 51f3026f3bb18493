import { rm, writeFile } from 'node:fs/promises';

/**
 * @typedef {object} HostParts
 * @property {import('./backend.ts').Machine | null} [machine]
 * @property {import('../small-disk.ts').SmallDisk | null} [disk]
 * @property {string} [busyFile] tells busy-loop.mjs how long to keep the event loop busy
 */

/** The simulated machine below one process. Without parts, only `wipe` is possible. */
export class ProcessHost {
  /** @readonly */ node;
  /** @readonly */ machine;
  #disk;
  #busyFile;

  /** @param {import('./local-node.mjs').LocalNode} node @param {HostParts} [parts] */
  constructor(node, { machine = null, disk = null, busyFile } = {}) {
    this.node = node;
    this.machine = machine;
    this.#disk = disk;
    this.#busyFile = busyFile;
  }

  async dataDirectory() {
    return this.node.dataDir;
  }

  /** @param {number} ms */
  async busyLoop(ms) {
    if (this.#busyFile === undefined) throw new Error(`${this.node.id} has not loaded busy-loop.mjs`);
    await writeFile(this.#busyFile, String(ms));
    this.node.signal('SIGUSR2');
    this.node.wasFaulted();
  }

  /** @param {number} leavingBytes */
  async fillDisk(leavingBytes) {
    if (this.#disk === null) throw new Error(`${this.node.id} has no disk of its own`);
    await this.#disk.leaveFree(leavingBytes);
    this.node.wasFaulted();
  }

  async powerCut() {
    if (this.machine === null) throw new Error(`the machine of ${this.node.id} cannot be made to fail here`);
    if (this.node.alive) await this.node.kill9();
    await this.machine.discardUnsynced(this.node.dataDir);
    this.node.wasFaulted();
  }

  async wipe() {
    if (this.node.alive) await this.node.kill9();
    await rm(this.node.dataDir, { recursive: true });
    this.node.wasFaulted();
  }

  async heal() {
    if (this.node.paused) this.node.resume();
    this.machine?.heal();
    await this.#disk?.free();
  }
}
