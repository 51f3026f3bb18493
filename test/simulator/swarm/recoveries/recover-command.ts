/**
 * One run of the procedure of `quorate recover` against simulated nodes. A request outlives a command that is
 * killed.
 */

import type { SurvivorReport } from '../../../../src/admin/survivor-report.ts';
import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type { RecoveryAssessment } from '../../../../src/restore/recovery/assessment.ts';
import { type RecoveryDeps, recover } from '../../../../src/restore/recovery/procedure.ts';
import { parseRecoveryRequest, type RecoveryRequest } from '../../../../src/server/recovery/steps.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import type { Kernel } from '../../kernel/kernel.ts';
import { SIMULATION_EPOCH_MS } from '../../model/time-of-day.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { ReachableMajority, type ReachableMajorityDeps } from './reachable-majority.ts';
import type { BootstrapRequestContext, RecoveryInvariants } from './recovery-invariants.ts';

const COMMAND_MS = 30_000;
/** How often the command looks whether the process that has its request is still there. */
const CONNECTION_CHECK_MS = 200;
const EXPECTED_CODES: ReadonlySet<string> = new Set([
  'ABORTED',
  'RECOVERY_REJECTED',
  'WRONG_CLUSTER',
  'INVALID_ARGUMENT',
  'TIMEOUT',
  'UNAVAILABLE',
  'IO_FAILED',
  'NO_SPACE',
]);

export interface RecoverCommandDeps extends ReachableMajorityDeps {
  readonly kernel: Kernel;
  readonly invariants: RecoveryInvariants;
  members(this: void): readonly SimulatedNode[];
  note(this: void, line: () => string): void;
}

export interface CommandLine {
  /** The machine on which the command runs. */
  readonly host: string;
  readonly endpoints: readonly SimulatedNode[];
  readonly acceptsLoss: boolean;
  readonly without: readonly string[];
  /** The command is killed once it has sent this many requests that change a node. */
  readonly killAfterSteps: number;
}

export interface CommandOutcome {
  /** null if the command has succeeded. */
  readonly error: QuorateError | null;
  /** What the command has printed about the nodes. */
  readonly assessment: RecoveryAssessment | null;
}

export class RecoverCommand {
  readonly majority: ReachableMajority;
  readonly #world: RecoverCommandDeps;
  readonly #line: CommandLine;
  readonly #draws: RandomStream;
  /** The latest report of each node. */
  readonly #reports = new Map<SimulatedNode, SurvivorReport>();
  #steps = 0;

  constructor(world: RecoverCommandDeps, line: CommandLine, draws: RandomStream) {
    this.#world = world;
    this.#line = line;
    this.#draws = draws;
    this.majority = new ReachableMajority(world, line.host);
  }

  async run(): Promise<CommandOutcome> {
    const { kernel } = this.#world;
    const { host, acceptsLoss, without } = this.#line;
    const note = (text: string): void => this.#world.note(() => `recover on ${host}: ${text}`);
    let assessment: RecoveryAssessment | null = null;
    const deps: RecoveryDeps = {
      ask: (client, request, timeoutMs) => this.#ask(client, request, timeoutMs),
      sleep: (ms) => sleep(kernel, ms),
      now: () => kernel.now(),
      timeOfDayMs: () => SIMULATION_EPOCH_MS + Math.floor(kernel.now()),
      assessed: (found) => void (assessment = found),
      progress: note,
    };
    const endpoints = this.#line.endpoints.map(({ settings }) => formatEndpoint(settings.clientListen));
    const options = { endpoints, acceptsLoss, without };
    note(`begins with ${JSON.stringify(options)}`);
    for (const name of without) this.#world.invariants.givenUp.add(name);
    try {
      await recover({ ...options, isDryRun: false, bumpRevision: null, timeoutMs: COMMAND_MS }, deps);
      note('has finished');
      return { error: null, assessment };
    } catch (error) {
      if (!QuorateError.is(error) || !EXPECTED_CODES.has(error.code)) throw error;
      note(`${error.code} ${error.message}`);
      return { error, assessment };
    }
  }

  async #ask(client: string, request: RecoveryRequest, timeoutMs: number): Promise<SurvivorReport | null> {
    const { nodes, network, kernel } = this.#world;
    if (this.#steps >= this.#line.killAfterSteps) throw new QuorateError('ABORTED', 'the command is killed');
    if (request.step !== 'survey') this.#steps += 1;
    const node = nodes.find(({ settings }) => formatEndpoint(settings.clientListen) === client);
    const deadline = kernel.now() + timeoutMs;
    await sleep(kernel, this.#draws.below(this.#draws.pick([5, 5, 50, 400])));
    const process = node?.listening?.self;
    if (node === undefined || process === undefined) return null;
    const response: { outcome: SurvivorReport | QuorateError | null } = { outcome: null };
    const answered = network.conditions.isBlocked(this.#line.host, node.id)
      ? new Promise<void>(() => {})
      : this.#deliver(node, request).then((result) => void (response.outcome = result));
    while (process.isAlive && kernel.now() < deadline) {
      await Promise.race([answered, sleep(kernel, CONNECTION_CHECK_MS)]);
      const { outcome } = response;
      if (QuorateError.is(outcome)) throw outcome;
      if (outcome === null || !process.isAlive) continue;
      this.#reports.set(node, outcome);
      return outcome;
    }
    return null;
  }

  #deliver(node: SimulatedNode, request: RecoveryRequest): Promise<SurvivorReport | QuorateError> {
    const { kernel, invariants } = this.#world;
    const { listening, running } = node;
    const { step, ...fields } = request;
    const order = request.step === 'bootstrap' ? this.#orderFor(node, request) : null;
    return new Promise((resolve) => {
      if (listening === null || running === null) return;
      const { self } = listening;
      const handle = async (): Promise<SurvivorReport | QuorateError> => {
        if (order !== null) invariants.orders.add(order);
        try {
          const report = await running.survivor.handle(parseRecoveryRequest(step, JSON.stringify(fields)));
          if (self.isAlive && report.state.kind === 'retired') {
            invariants.onRetired(report.member, report.clusterId);
          }
          return report;
        } catch (error) {
          if (!QuorateError.is(error)) throw error;
          if (order !== null && error.code !== 'IO_FAILED') invariants.orders.delete(order);
          return error;
        } finally {
          self.openCalls -= 1;
        }
      };
      self.openCalls += 1;
      self.run(() => void handle().then(resolve, kernel.fail));
    });
  }

  #orderFor(
    initialMember: SimulatedNode,
    { clusterId, invited }: Extract<RecoveryRequest, { step: 'bootstrap' }>,
  ): BootstrapRequestContext {
    const { host } = this.#line;
    const names = [initialMember.id, ...invited.map(({ id }) => id)];
    const survivors = [...this.#reports.values()].filter(
      (each) => each.state.kind === 'retired' && each.clusterId === clusterId && names.includes(each.id),
    );
    this.majority.update();
    const majorities = this.majority.reachedBy([host, ...survivors.map(({ id }) => id)]);
    return { initialMember: initialMember.member, survivors, majorities };
  }
}

export function sleep(kernel: Kernel, ms: number): Promise<void> {
  return new Promise((resolve) => {
    kernel.schedule(ms, () => {
      kernel.expectMicrotasks();
      resolve();
    });
  });
}
