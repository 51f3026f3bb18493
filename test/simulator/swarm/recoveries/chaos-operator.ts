/**
 * The fault `recover`. The operator runs the command whether or not it is needed, with any addresses, and
 * confirms whatever it asks for without looking. Commands are killed and repeated, also after the lost nodes
 * have returned.
 */
import type { RandomSource, RandomStream } from '../../../../src/base/seeded-random.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import type { ActiveFault } from '../faults/active-fault.ts';
import { afterDiskSteps } from '../faults/triggered-faults.ts';
import type { FaultSpec } from '../plan/faults.ts';
import { OPERATOR_HOSTS } from '../plan/link-faults.ts';
import {
  type CommandLine,
  type CommandOutcome,
  RecoverCommand,
  type RecoverCommandDeps,
  sleep,
} from './recover-command.ts';

export type RecoverFault = Extract<FaultSpec, { kind: 'recover' }>;

/** The operator on one side of a fault. */
interface Site {
  readonly host: string;
  readonly nodes: readonly SimulatedNode[];
  readonly active: ActiveFault;
  readonly draws: RandomStream;
}

export class ChaosOperator {
  commandCount = 0;
  readonly #world: RecoverCommandDeps;
  readonly #random: RandomSource;
  readonly #running = new Set<RecoverCommand>();
  #isOn = true;

  constructor(world: RecoverCommandDeps, random: RandomSource) {
    this.#world = world;
    this.#random = random;
  }

  get isIdle(): boolean {
    return this.#running.size === 0;
  }

  /** The commands that are running go on, but the faults begin no further one. */
  stop(): void {
    this.#isOn = false;
  }

  watchMajorities(): void {
    for (const { majority } of this.#running) majority.update();
  }

  begin({ group, others, crashAfterMs, isOnBothSides }: RecoverFault, active: ActiveFault): void {
    const { nodes, kernel } = this.#world;
    const draws = this.#random.stream(`operator at ${active.fault.atMs}`);
    const inside = nodes.filter((_, at) => group.includes(at));
    const outside = nodes.filter((node) => !inside.includes(node));
    if (others === 'kill' || others === 'power cut') {
      for (const node of outside) {
        active.cleanups.push(
          kernel.schedule(crashAfterMs, () => node.crash(others)),
          () => node.start(),
        );
      }
    }
    this.#work({ host: OPERATOR_HOSTS.inside, nodes: inside, active, draws }).catch(kernel.fail);
    if (isOnBothSides && outside.length > 0) {
      this.#work({ host: OPERATOR_HOSTS.outside, nodes: outside, active, draws }).catch(kernel.fail);
    }
  }

  async run(line: CommandLine): Promise<CommandOutcome> {
    this.commandCount += 1;
    const command = new RecoverCommand(
      this.#world,
      line,
      this.#random.stream(`command ${this.commandCount}`),
    );
    this.#running.add(command);
    const outcome = await command.run();
    this.#running.delete(command);
    return outcome;
  }

  async #work(site: Site): Promise<void> {
    const { kernel } = this.#world;
    const { active, draws } = site;
    const leftMs = (): number => Math.max(0, active.sinceMs + active.fault.forMs - kernel.now());
    let last: CommandOutcome | null = null;
    for (
      let attempts = draws.between(2, 5);
      attempts > 0 || (leftMs() > 0 && last?.error !== null);
      attempts -= 1
    ) {
      const awaitsReturn = last?.error?.code === 'ABORTED' && draws.chance(30);
      await sleep(
        kernel,
        awaitsReturn ? leftMs() + draws.below(5_000) : draws.below(attempts > 0 ? 2_000 : 6_000),
      );
      if (!this.#isOn) return;
      if (leftMs() > 0 && draws.chance(35)) this.#crashInAStep(site);
      const lines = Array.from(
        { length: draws.chance(15) ? 2 : 1 },
        this.#generateLine.bind(this, site, last),
      );
      const outcomes: readonly CommandOutcome[] = await Promise.all(lines.map((line) => this.run(line)));
      last = outcomes[0] ?? null;
    }
  }

  #generateLine({ host: near, nodes, draws }: Site, last: CommandOutcome | null): CommandLine {
    const host = draws.chance(70) ? near : OPERATOR_HOSTS.everywhere;
    const some = [draws.pick(nodes), ...this.#world.nodes.filter(() => draws.chance(25))];
    const { missing = [], missingInitialMembers = [] } = last?.assessment ?? {};
    const unseen = this.#world.members().flatMap((node) => (nodes.includes(node) ? [] : node.id));
    // Often run the command without mistakes or interruption, so that a recovery completes on both sides of a
    // partition.
    if (draws.chance(last === null ? 50 : 25)) {
      return { host, endpoints: nodes, acceptsLoss: true, without: unseen, killAfterSteps: Infinity };
    }
    return {
      host,
      endpoints: draws.chance(60) ? nodes : some,
      acceptsLoss: draws.chance(80),
      without: draws.pick([[], unseen, unseen, missing, [...missing, ...missingInitialMembers]]),
      killAfterSteps: draws.chance(40) ? draws.between(1, 2 * nodes.length + 1) : Infinity,
    };
  }

  #crashInAStep({ nodes, active, draws }: Site): void {
    const node = draws.pick(nodes);
    const crash = (): void => {
      node.crash(draws.pick(['kill', 'power cut']));
      active.cleanups.push(
        this.#world.kernel.schedule(draws.between(50, 3_000), () => node.start()),
        () => node.start(),
      );
    };
    active.cleanups.push(afterDiskSteps(node, draws.between(1, draws.pick([10, 30, 80])), crash));
  }
}
