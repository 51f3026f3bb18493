import path from 'node:path';

import { Cluster } from '../../support/harness/cluster.mjs';

/**
 * @typedef {import('./disks.mjs').MachineRoom} MachineRoom
 * @typedef {import('./disks.mjs').Rack} Rack
 * @typedef {Readonly<Record<string, string>>} Env
 */

/** A cluster on disks that can lose power. */
export class Site {
  /** @readonly */ cluster;
  /** @readonly */ rack;
  #room;
  #env;

  /** @param {MachineRoom} room @param {Rack} rack @param {Cluster} cluster @param {Env} env */
  constructor(room, rack, cluster, env) {
    this.cluster = cluster;
    this.rack = rack;
    this.#room = room;
    this.#env = env;
  }

  /**
   * Creates one node per disk, without starting them.
   * @param {MachineRoom} room
   * @param {Rack} rack
   * @param {Env} env for
   * every node
   */
  static async on(room, rack, env) {
    const dataDirs = rack.disks.map(({ dir }) => path.join(dir, 'data'));
    const cluster = await Cluster.plan({ name: 'powercuts', nodes: dataDirs.length, dataDirs, env });
    return new Site(room, rack, cluster, env);
  }

  /**
   * Returns a copy of the cluster after a power cut at this moment, with other ports. The original continues.
   */
  async afterPowerCut() {
    return await Site.on(this.#room, await this.#room.afterPowerCut(this.rack), this.#env);
  }

  async dispose() {
    await this.cluster.dispose();
    await this.#room.discard(this.rack);
  }
}
