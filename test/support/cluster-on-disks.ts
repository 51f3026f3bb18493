/** Three nodes, each on its own small disk. */
import { mkdtemp, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { type Cluster, type LocalNode, planCluster } from './cluster.ts';
import { Leftovers } from './harness/leftovers.ts';
import { SmallDisk } from './small-disk.ts';

export class ClusterOnDisks implements AsyncDisposable {
  readonly cluster: Cluster;
  readonly #disks: ReadonlyMap<string, SmallDisk>;
  readonly #leftovers: Leftovers;

  private constructor(cluster: Cluster, disks: ReadonlyMap<string, SmallDisk>, leftovers: Leftovers) {
    this.cluster = cluster;
    this.#disks = disks;
    this.#leftovers = leftovers;
  }

  /** Resolves when all nodes are ready. */
  static async start(...args: readonly string[]): Promise<ClusterOnDisks> {
    const dir = await mkdtemp(path.join(tmpdir(), 'quorate-disks-'));
    const leftovers = new Leftovers();
    leftovers.addDirectory(dir);
    const disks = await SmallDisk.mountAll(['n1', 'n2', 'n3'], dir);
    if (typeof disks === 'string') {
      await leftovers.close();
      throw new Error(disks);
    }
    const made = new ClusterOnDisks(await planCluster({ args }), disks, leftovers);
    try {
      for (const node of made.cluster.nodes) await symlink(made.diskOf(node).path, node.dataDir);
      await made.cluster.startAll();
      return made;
    } catch (error) {
      await made[Symbol.asyncDispose]();
      throw error;
    }
  }

  diskOf({ id }: LocalNode): SmallDisk {
    const disk = this.#disks.get(id);
    if (disk === undefined) throw new Error(`no disk of ${id}`);
    return disk;
  }

  async freeAll(): Promise<void> {
    for (const disk of this.#disks.values()) await disk.free();
  }

  /** The nodes must end before their disks are unmounted. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
    await this.#leftovers.close();
  }
}
