/** Runs the procedure of `quorate recover` against simulated nodes. A request outlives a command that is killed. */
import type { Assessment } from '../../server/recovery/assessment.ts';
import { recover, type RecoveryPorts } from '../../server/recovery/procedure.ts';
import {
  parseRecoveryRequest,
  type RecoveryRequest,
  type SurvivorReport,
} from '../../server/recovery/steps.ts';
import { QuorateError } from '../../wire/errors.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import type { RandomStream } from '../kernel/random.ts';
import type { SimulatedNode, SimulationContext } from '../node/simulated-node.ts';
import type { RecoveryLaws } from './recovery-laws.ts';

/** The operator's machine, for the faults of the network. */
export const OPERATOR = 'operator';
const COMMAND_MS = 15_000;
/** How often the operator looks whether the process that has its request is still there. */
const CONNECTION_CHECK_MS = 200;

export interface OperatorWorld extends Pick<SimulationContext, 'kernel' | 'network' | 'note'> {
  readonly nodes: readonly SimulatedNode[];
  readonly laws: RecoveryLaws;
  sleep(ms: number): Promise<void>;
  timeOfDayMs(): number;
}

export interface Attempt {
  readonly survivors: readonly SimulatedNode[];
  readonly acceptsLoss: boolean;
  /** The command is killed once it has sent this many requests. */
  readonly killAfterRequests: number;
}

export type AttemptOutcome = 'recovered' | 'not needed' | 'needs --accept-loss' | 'interrupted';

export class RecoveryOperator {
  readonly #world: OperatorWorld;
  readonly #draws: RandomStream;

  constructor(world: OperatorWorld, draws: RandomStream) {
    this.#world = world;
    this.#draws = draws;
  }

  async attempt({ survivors, acceptsLoss, killAfterRequests }: Attempt): Promise<AttemptOutcome> {
    const world = this.#world;
    const note = (text: string): void => world.note(() => `recover: ${text}`);
    let assessment: Assessment | undefined;
    let requests = 0;
    const ports: RecoveryPorts = {
      ask: async (client, request, timeoutMs) => {
        requests += 1;
        if (requests > killAfterRequests) throw new QuorateError('ABORTED', 'the command is killed');
        return await this.#ask(client, request, timeoutMs);
      },
      sleep: (ms) => world.sleep(ms),
      now: () => world.kernel.now(),
      timeOfDayMs: () => world.timeOfDayMs(),
      assessed: (found) => {
        assessment = found;
        this.#checkAllAnswer(found, survivors);
      },
      progress: note,
    };
    const endpoints = survivors.map(({ settings }) => formatEndpoint(settings.clientListen));
    note(`begins at ${endpoints.join()}${acceptsLoss ? ' with --accept-loss' : ''}`);
    try {
      await recover(
        { endpoints, acceptsLoss, isDryRun: false, without: [], bumpRevision: null, timeoutMs: COMMAND_MS },
        ports,
      );
      note('has finished');
      return 'recovered';
    } catch (error) {
      if (!QuorateError.is(error) || !EXPECTED_CODES.has(error.code)) throw error;
      note(`${error.code} ${error.message}`);
      if (error.code !== 'RECOVERY_REJECTED' || assessment === undefined) return 'interrupted';
      if (assessment.leader !== null) return 'not needed';
      return assessment.isLossless || acceptsLoss ? 'interrupted' : 'needs --accept-loss';
    }
  }

  /**
   * Ends the command if a survivor is missing before any has founded a successor. Otherwise two commands could reach
   * survivors that have none in common, and each would rightly found a successor.
   */
  #checkAllAnswer({ clusterId, answers }: Assessment, survivors: readonly SimulatedNode[]): void {
    const isFounded = this.#world.nodes.some(
      ({ disk }) => disk.identity?.genesis?.succession?.predecessors[0] === clusterId,
    );
    if (!isFounded && !survivors.every(({ id }) => answers.some((answer) => answer.id === id)))
      throw new QuorateError('ABORTED', 'the operator waits for a missing survivor');
  }

  async #ask(client: string, request: RecoveryRequest, timeoutMs: number): Promise<SurvivorReport | null> {
    const { nodes, network, kernel } = this.#world;
    const node = nodes.find(({ settings }) => formatEndpoint(settings.clientListen) === client);
    const deadline = kernel.now() + timeoutMs;
    await this.#world.sleep(this.#draws.below(this.#draws.pick([5, 5, 50, 400])));
    const process = node?.listening?.self;
    if (node === undefined || process === undefined) return null;
    let outcome: SurvivorReport | Error | null = null;
    const answered = network.conditions.isBlocked(OPERATOR, node.id)
      ? new Promise<void>(() => {})
      : this.#deliver(node, request).then((result) => void (outcome = result));
    while (process.isAlive && kernel.now() < deadline) {
      await Promise.race([answered, this.#world.sleep(CONNECTION_CHECK_MS)]);
      if (QuorateError.is(outcome)) throw outcome;
      if (outcome !== null && process.isAlive) return outcome;
    }
    return null;
  }

  #deliver(
    { listening, running }: SimulatedNode,
    { step, ...fields }: RecoveryRequest,
  ): Promise<SurvivorReport | QuorateError> {
    const { kernel, laws } = this.#world;
    return new Promise((resolve) => {
      if (listening === null || running === null) return;
      const { self } = listening;
      const handle = async (): Promise<SurvivorReport | QuorateError> => {
        try {
          const report = await running.survivor.handle(parseRecoveryRequest(step, JSON.stringify(fields)));
          if (self.isAlive && report.state.kind === 'retired')
            laws.onRetired(report.id, report.clusterId ?? '');
          return report;
        } catch (error) {
          if (QuorateError.is(error)) return error;
          throw error;
        } finally {
          self.openCalls -= 1;
        }
      };
      self.openCalls += 1;
      self.run(() => void handle().then(resolve, kernel.fail));
    });
  }
}

const EXPECTED_CODES: ReadonlySet<string> = new Set([
  'ABORTED',
  'RECOVERY_REJECTED',
  'TIMEOUT',
  'UNAVAILABLE',
  'IO_FAILED',
  'NO_SPACE',
]);
