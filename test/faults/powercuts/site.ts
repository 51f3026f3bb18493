import path from 'node:path';

import { Cluster } from '../../support/harness/cluster.ts';
import type { MachineRoom, Rack } from './disks.ts';

export type Env = Readonly<Record<string, string>>;

/** A cluster on disks that can lose power. */
export class Site {
  readonly cluster: Cluster;
  readonly rack: Rack;
  readonly #room: MachineRoom;
  readonly #env: Env;

  constructor(room: MachineRoom, rack: Rack, cluster: Cluster, env: Env) {
    this.cluster = cluster;
    this.rack = rack;
    this.#room = room;
    this.#env = env;
  }

  /** Creates one node per disk, without starting them. Every node gets the variables of `env`. */
  static async on(room: MachineRoom, rack: Rack, env: Env): Promise<Site> {
    const dataDirs = rack.disks.map(({ dir }) => path.join(dir, 'data'));
    const cluster = await Cluster.plan({ name: 'powercuts', nodes: dataDirs.length, dataDirs, env });
    return new Site(room, rack, cluster, env);
  }

  /**
   * Returns a copy of the cluster after a power cut at this moment, with other ports. The original continues.
   */
  async afterPowerCut(): Promise<Site> {
    return await Site.on(this.#room, await this.#room.afterPowerCut(this.rack), this.#env);
  }

  async dispose(): Promise<void> {
    await this.cluster.dispose();
    await this.#room.discard(this.rack);
  }
}
