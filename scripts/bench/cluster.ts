/** One cluster of a contender, with its load generator. */
import { WarmGenerator } from './generator.mjs';
import { KEY_COUNT } from './keys.mjs';
import { fill } from './scenarios/fill.mjs';
import { assertSecured } from './scenarios/secured.mjs';
import { PHASES } from './workloads.mjs';

/**
 * @typedef {import('./workloads.mjs').Workload} Workload
 * @typedef {import('./workloads.mjs').Trial} Trial
 * @typedef {Omit<Trial, 'instance' | 'generator'>} Entrant a contender with the settings of the run
 */

export class Cluster {
  #entrant;
  #generator;
  /** @type {Trial['instance'] | undefined} */
  #instance;
  #isFilled = false;

  /** @param {Entrant} entrant */
  constructor(entrant) {
    this.#entrant = entrant;
    this.#generator = new WarmGenerator(entrant.name);
  }

  /**
   * Starts the cluster for its first workload, and fills it for the first one that needs keys.
   * @param {Workload} workload @returns {Promise<Trial>}
   */
  async prepare({ phase, nodes = 3, canDelayFsync = false, hasQuorateTimeouts = false, plain }) {
    const { contender, scale } = this.#entrant;
    const isSecured = plain !== undefined;
    this.#instance ??= await contender.start(nodes, { canDelayFsync, hasQuorateTimeouts, isSecured });
    const trial = { ...this.#entrant, generator: this.#generator, instance: this.#instance };
    if (!this.#isFilled && PHASES.indexOf(phase) >= PHASES.indexOf('gets')) {
      await fill(trial, Math.ceil(KEY_COUNT * scale));
      if (isSecured) await assertSecured(trial);
      this.#isFilled = true;
    }
    return trial;
  }

  pause() {
    for (const server of this.#instance?.servers ?? []) server.pause();
  }

  resume() {
    for (const server of this.#instance?.servers ?? []) server.resume();
  }

  async close() {
    await this.#generator.close();
    await this.#instance?.stop();
  }
}
