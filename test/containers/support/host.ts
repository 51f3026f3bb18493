/** One machine of a cluster: a host with an address, a disk, a clock and a node. */
import { chmod, copyFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

import type { Deployment } from '../../../src/testing/containers/deployment.ts';
import type { NodeContainer } from '../../../src/testing/containers/node-container.ts';
import type { Pod } from '../../../src/testing/containers/pod.ts';
import { Machine } from '../../support/faults/machine.ts';
import { Disk } from './disk.ts';

const BUSY_LOOP = fileURLToPath(new URL('../../support/faults/busy-loop.mjs', import.meta.url));

export interface HostPlan {
  readonly id: string;
  readonly deployment: Deployment;
  readonly pod: Pod;
  readonly args: readonly string[];
  /** The cluster's directory on this machine, which its nodes can use under the same path. */
  readonly dir: string;
  /** The path of the compiled machine-faults.c, or null if it could not be compiled. */
  readonly library: string | null;
}

interface HostParts {
  readonly node: NodeContainer;
  readonly disk: Disk;
  readonly machine: Machine | null;
  /** The file that tells busy-loop.mjs how long to keep the event loop busy. */
  readonly busyFile: string;
}

export class ContainerHost {
  readonly id: string;
  readonly pod: Pod;
  readonly node: NodeContainer;
  readonly #disk: Disk;
  readonly machine: Machine | null;
  readonly #busyFile: string;

  private constructor(plan: HostPlan, parts: HostParts) {
    this.id = plan.id;
    this.pod = plan.pod;
    this.node = parts.node;
    this.#disk = parts.disk;
    this.machine = parts.machine;
    this.#busyFile = parts.busyFile;
  }

  static async make(plan: HostPlan): Promise<ContainerHost> {
    const shared = plan.dir;
    const disk = new Disk(plan.pod, shared);
    const machine = plan.library === null ? null : await machineFor(plan.id, plan.library, shared);
    const busyFile = path.join(shared, `${plan.id}.busy`);
    const script = path.join(shared, `${plan.id}.mjs`);
    await copyFile(BUSY_LOOP, script);
    for (const file of [script, busyFile]) await share(file);
    const node = plan.deployment.newNode(plan.id, plan.pod, plan.args, {
      env: { ...machine?.env, NODE_OPTIONS: `--import=${script}`, QUORATE_TEST_BUSY: busyFile },
      beforeStart: () => machine?.clearCrash(),
      mounts: [{ source: shared, target: shared, mode: 'rw' }],
    });
    return new ContainerHost(plan, { node, disk, machine, busyFile });
  }

  /** Returns a copy of the data directory on this machine. The node must be down. */
  async dataDirectory(): Promise<string> {
    return await this.#disk.copy();
  }

  /** Sends the signal for busy-loop.mjs. */
  async busyLoop(ms: number): Promise<void> {
    await writeFile(this.#busyFile, String(ms));
    await this.node.signal('SIGUSR2');
    this.node.wasFaulted();
  }

  async fillDisk(leavingBytes: number): Promise<void> {
    await this.#disk.fill(leavingBytes);
    this.node.wasFaulted();
  }

  async powerCut(): Promise<void> {
    const machine = this.#breakable();
    if (this.node.alive) await this.node.kill9();
    await this.#disk.discardUnsynced(await machine.syncedSizes());
    this.node.wasFaulted();
  }

  async wipe(): Promise<void> {
    if (this.node.alive) await this.node.kill9();
    await this.#disk.wipe();
    this.node.wasFaulted();
  }

  async heal(): Promise<void> {
    await this.node.resume();
    await this.#disk.free();
    this.machine?.heal();
  }

  #breakable(): Machine {
    if (this.machine === null) throw new Error(`the machine of ${this.id} cannot be made to fail here`);
    return this.machine;
  }
}

/** Prepares the files through which the node's user reads faults and counts them. */
async function machineFor(id: string, library: string, dir: string): Promise<Machine> {
  const machine = new Machine(library, dir, id);
  for (const file of Object.values(machine.env)) await share(file);
  return machine;
}

/**
 * Creates the file if it is missing, and lets the node's user read and write it. The file stays this user's.
 */
async function share(file: string): Promise<void> {
  await writeFile(file, '', { flag: 'a' });
  await chmod(file, 0o666);
}
