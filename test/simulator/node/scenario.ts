/**
 * What the runs with a cluster of their own (simulator/access, simulator/import, simulator/swarm/queue,
 * simulator/swarm/transact, simulator/swarm/progress) have in common.
 */

import { RandomSource } from '../../../src/base/seeded-random.ts';
import type { NodeSettings } from '../../../src/server/config/settings.ts';
import type { QuorateError } from '../../../src/wire/errors.ts';
import { InvariantViolation, type Observation } from '../invariants/model/invariant.ts';
import { Kernel } from '../kernel/kernel.ts';
import { TraceHash } from '../kernel/trace-hash.ts';
import { TracePrinter } from '../narrate/trace-printer.ts';
import { Network } from '../network/network.ts';
import { type LinkQuality, NetworkConditions } from '../network/network-conditions.ts';
import type { NodeTuning } from './simulated-host.ts';
import type { SimulatedNode, SimulationContext } from './simulated-node.ts';

export interface ScenarioPlan {
  readonly seed: number;
  readonly tuning: NodeTuning;
  readonly linkQuality: LinkQuality;
  /** Returns the settings of a cluster of this size, followed by those of nodes that may join it. */
  readonly settingsOf: (size: number, spares?: number) => readonly NodeSettings[];
  readonly note: ((line: string) => void) | undefined;
}

export interface ScenarioStats {
  readonly hash: string;
  readonly simulatedMs: number;
  readonly operations: number;
  readonly committed: number;
  /** How often the run has reached each situation of interest. */
  readonly situations: Readonly<Record<string, number>>;
}

export abstract class ScenarioRun implements SimulationContext {
  readonly kernel = new Kernel();
  readonly random: RandomSource;
  readonly network: Network;
  isOver = false;
  readonly #trace = new TraceHash();
  readonly #printer: TracePrinter | null;

  constructor({ seed, linkQuality, note }: ScenarioPlan) {
    this.random = new RandomSource(seed);
    this.#printer = note === undefined ? null : new TracePrinter(note);
    const conditions = new NetworkConditions(this.random);
    conditions.linkQuality = linkQuality;
    this.network = new Network({ kernel: this.kernel, conditions, trace: this.#trace });
  }

  /** The script of the run, which ends when this resolves. */
  protected abstract play(): Promise<void>;
  /** Throws if the observation breaks an invariant. */
  protected abstract check(seen: Observation): void;
  protected abstract counts(): Omit<ScenarioStats, 'hash' | 'simulatedMs'>;

  async run(): Promise<ScenarioStats> {
    this.play().then(() => (this.isOver = true), this.kernel.fail);
    while (!this.isOver) await this.kernel.run(this.kernel.now() + 1_000);
    return { hash: this.#trace.hex(), simulatedMs: this.kernel.now(), ...this.counts() };
  }

  note(line: () => string): void {
    this.#printer?.printEvent(line(), this.kernel.now());
  }

  observe(seen: Observation): void {
    this.#printer?.observe(seen, this.kernel.now());
    try {
      this.check(seen);
    } catch (error) {
      this.kernel.fail(error);
    }
  }

  ended(node: SimulatedNode, error: QuorateError | null): void {
    const detail = `${node.id} ended with ${error?.code}: ${error?.message}`;
    this.kernel.fail(
      new InvariantViolation('a node without faults keeps running', node.member, this.kernel.now(), detail),
    );
  }
}
