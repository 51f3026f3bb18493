/** One cluster of a contender, with its load generator. */
import type { Instance, Server } from './contenders/contract.ts';
import { WarmGenerator } from './generator.ts';
import { KEY_COUNT } from './keys.ts';
import { PHASES, type Trial, type Workload } from './scenarios/contract.ts';
import { fill } from './scenarios/fill.ts';
import { assertSecured } from './scenarios/secured.ts';

/** A contender with the settings of the run. */
export type Entrant = Omit<Trial, 'instance' | 'generator'>;

export class Cluster {
  readonly #entrant: Entrant;
  readonly #generator: WarmGenerator;
  #instance: Instance | undefined;
  #isFilled = false;

  constructor(entrant: Entrant) {
    this.#entrant = entrant;
    this.#generator = new WarmGenerator(entrant.name);
  }

  /** Starts the cluster for its first workload, and fills it for the first one that needs keys. */
  async prepare({
    phase,
    nodes = 3,
    canDelayFsync = false,
    hasQuorateTimeouts = false,
    plain,
  }: Workload): Promise<Trial> {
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

  /** A server that has exited, as on a full volume, fails its cluster's turns and not the whole run. */
  get #liveServers(): readonly Server[] {
    return this.#instance?.servers.filter(({ alive }) => alive) ?? [];
  }

  pause(): void {
    for (const server of this.#liveServers) server.pause();
  }

  resume(): void {
    for (const server of this.#liveServers) server.resume();
  }

  async close(): Promise<void> {
    await this.#generator.close();
    await this.#instance?.stop();
  }
}
