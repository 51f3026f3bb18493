/**
 * A run with a cluster of its own and an operator, in which one node at a time fails (simulator/access,
 * import, queue, transact, progress).
 */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import { ROOT } from '../../../src/kv/access/rules.ts';
import { STATE_LIMITS } from '../../../src/kv/cost/limits.ts';
import { formatEndpoint } from '../../../src/wire/names/endpoints.ts';
import { userPrincipal } from '../../../src/wire/names/principals.ts';
import { InvariantViolation } from '../invariants/model/invariant.ts';
import { type ScenarioPlan, ScenarioRun } from '../node/scenario.ts';
import { SimulatedNode } from '../node/simulated-node.ts';
import { ClientRuntime } from './recording/client-runtime.ts';
import { ClientHost, simulatedDriver } from './recording/simulated-client.ts';

const SETTLE_WITHIN_MS = 90_000;

export abstract class OperatorScenario extends ScenarioRun {
  readonly nodes: readonly SimulatedNode[];
  protected readonly draws: RandomStream;
  protected readonly operator: ClientRuntime;
  /** How often `count` has been called with each situation. */
  protected readonly situations = new Map<string, number>();

  /** `name` names the random streams. */
  constructor(plan: ScenarioPlan, name: string, stateLimits = STATE_LIMITS) {
    super(plan);
    const { tuning, settingsOf } = plan;
    this.draws = this.random.stream(name);
    const own = { ...tuning, stateLimits };
    this.nodes = settingsOf(this.draws.pick([3, 3, 5])).map((each) => new SimulatedNode(each, own, this));
    const seeds = this.nodes.map(({ settings }) => formatEndpoint(settings.clientListen));
    const machine = new ClientHost('operator', this.kernel, { principal: () => userPrincipal(ROOT) });
    const reach = { seeds, discover: true, sessions: false, sessionTtlMs: 60_000 };
    const driver = simulatedDriver(machine, this, this.random.stream(`${name} operator`), reach);
    this.operator = new ClientRuntime(driver, this.kernel);
  }

  protected count(situation: string): void {
    this.situations.set(situation, (this.situations.get(situation) ?? 0) + 1);
  }

  protected async bootstrap(members = this.nodes): Promise<void> {
    for (const node of members) node.start();
    members[0]?.init({ minUptimeMs: 0 });
    await this.settle(members);
  }

  protected async injectFault(kind: 'crash' | 'cut' | 'sleep' | 'empty'): Promise<void> {
    const draws = this.draws;
    const leader = draws.chance(50) ? this.nodes.find(({ isLeader }) => isLeader) : undefined;
    const node = leader ?? draws.pick(this.nodes);
    const forMs = draws.between(100, 2_000);
    if (kind === 'cut') this.#cutOff(node);
    else if (kind === 'sleep') node.pause(forMs);
    else node.crash(draws.pick(['kill', 'power cut'] as const));
    if (kind === 'empty') node.emptyDirectory();
    await this.operator.pause(forMs);
    this.network.conditions.setBlocked([]);
    node.start();
    if (kind === 'empty') await this.settle();
  }

  /** Other clients still reach the node. */
  #cutOff({ id }: SimulatedNode): void {
    this.note(() => `the network separates ${id} from the other nodes and the operator`);
    const others = ['operator', ...this.nodes.map((node) => node.id)].filter((other) => other !== id);
    this.network.conditions.setBlocked(
      others.flatMap((other) => [
        { from: id, to: other },
        { from: other, to: id },
      ]),
    );
  }

  protected async settle(members = this.nodes): Promise<void> {
    await this.until(() => members.every(hasVote) && members.some(({ isLeader }) => isLeader));
  }

  protected async until(
    holds: () => boolean,
    step = (): Promise<void> => this.operator.pause(250),
  ): Promise<void> {
    const deadlineMs = this.kernel.now() + SETTLE_WITHIN_MS;
    while (!holds()) {
      if (this.kernel.now() > deadlineMs) {
        throw new InvariantViolation(
          'a cluster recovers from its faults',
          null,
          this.kernel.now(),
          'it has not settled',
        );
      }
      await step();
    }
  }
}

function hasVote({ running }: SimulatedNode): boolean {
  return running?.status().hasVote === true;
}
