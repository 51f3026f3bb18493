/**
 * Upgrades the nodes of a queue run from version 0.3 while its workers are busy. Other faults come between the
 * steps, some nodes are rolled back, and one more fault strikes when the leader proposes the new level.
 */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import { INITIAL_FEATURE_LEVEL, LEVEL_0_5 } from '../../../../src/wire/versions.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import type { MixedVersions } from '../faults/mixed-versions.ts';
import type { QueueInvariants } from './queue-invariants.ts';

/** The level rises ten seconds after the last link has come up. The rest allows for elections. */
const RAISED_WITHIN_MS = 40_000;
const FAULT_INTERVAL_MS = 2_000;

interface UpgradeContext {
  readonly nodes: readonly SimulatedNode[];
  readonly versions: MixedVersions;
  readonly invariants: QueueInvariants;
  readonly draws: RandomStream;
  readonly pause: (ms: number) => Promise<void>;
  readonly injectNodeFault: () => Promise<void>;
  readonly injectWorkerFault: () => void;
}

export class RollingUpgrade {
  readonly #run: UpgradeContext;

  /** Create it before the nodes start. */
  constructor(run: UpgradeContext) {
    this.#run = run;
    for (const node of run.nodes) node.levels = { ...node.levels, max: INITIAL_FEATURE_LEVEL };
  }

  async run(): Promise<void> {
    const { nodes, versions, invariants, draws, pause, injectNodeFault, injectWorkerFault } = this.#run;
    for (const node of nodes) {
      injectWorkerFault();
      await injectNodeFault();
      await this.#restart(node, LEVEL_0_5);
      if (draws.chance(70)) continue;
      await this.#restart(node, INITIAL_FEATURE_LEVEL);
      invariants.count('rollbacks with a queue');
      await this.#restart(node, LEVEL_0_5);
    }
    // A crash would restart the ten seconds, so only workers fail and leaders change until the proposal.
    for (let waitedMs = 0; versions.level < LEVEL_0_5; waitedMs += FAULT_INTERVAL_MS) {
      if (waitedMs > RAISED_WITHIN_MS) {
        invariants.violated('an upgraded cluster raises its level', `it has not after ${waitedMs} ms`);
      }
      injectWorkerFault();
      if (draws.chance(30)) nodes.find(({ isLeader }) => isLeader)?.transferLeadership(draws.pick(nodes).id);
      await pause(FAULT_INTERVAL_MS);
    }
    invariants.count('upgrades with a queue');
  }

  /** Kills a node, or rolls one back at the last moment, while the raise is not committed yet. */
  async onRaiseProposed(): Promise<void> {
    const { nodes, draws, pause } = this.#run;
    await pause(draws.pick([0, 1, 5]));
    const node = draws.pick([...nodes, ...nodes.filter(({ isLeader }) => isLeader)]);
    if (draws.chance(50)) await this.#restart(node, INITIAL_FEATURE_LEVEL);
    await this.#restart(node, LEVEL_0_5);
  }

  async #restart(node: SimulatedNode, maxLevel: number): Promise<void> {
    const { draws, pause } = this.#run;
    node.crash('kill');
    node.levels = { ...node.levels, max: maxLevel };
    await pause(draws.pick([0, 300]));
    node.start();
    await pause(draws.pick([300, 1_000]));
  }
}
