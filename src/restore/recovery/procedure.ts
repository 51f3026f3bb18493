/**
 * The procedure of `quorate recover`. It keeps no state of its own: it asks all nodes, takes the first step
 * that their reports still call for, and asks again. So it can be rerun after an interruption at any point.
 *
 *   retire     every survivor stops permanently. Only from then on is its log final
 *   choose     every survivor records the one with the newest log, so that a retry cannot bootstrap a second cluster
 *   bootstrap  the chosen node bootstraps the recovered cluster, and invites the others
 *   join       the procedure waits until they vote
 *
 * The conditions are checked before every step. `retire` and `bootstrap` cannot be undone, so a search
 * directly precedes each: the command asks every member at its last known address, and every node that
 * responds polls its peers. The caller supplies network and clocks, so the simulator runs this code.
 */

import { ChangeTracker } from '../../admin/failures.ts';
import type { SurvivorReport } from '../../admin/survivor-report.ts';
import type { Millis } from '../../base/clock.ts';
import { shellQuote } from '../../base/printable.ts';
import { firstRevision } from '../../server/recovery/restored-directories.ts';
import {
  type LossEstimate,
  type RecoveryRequest,
  type RecoveryStep,
  recoveryNotNeededError,
} from '../../server/recovery/steps.ts';
import { errorWithHint, invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import type { RecoveryOrigin } from '../../wire/messages/peer-protocol.ts';
import {
  assessRecovery,
  initialMemberOf,
  type NodeResponse,
  type RecoveryAssessment,
  type SurvivorWithLog,
} from './assessment.ts';
import { discoverSurvivors } from './search.ts';

/** How long a node may take to report. One that misses this timeout in the first search counts as lost. */
const RESPONSE_TIMEOUT_MS: Millis = 2_000;
/** The same for a request for which the node first asks its peers. */
const PEER_POLL_MS: Millis = 3 * RESPONSE_TIMEOUT_MS;
const POLL_MS: Millis = 100;
/**
 * How long the survivors may still name a leader that has lost its majority, or a link to a node that is
 * gone.
 */
const STALE_LEADER_MS: Millis = 3_000;

export interface RecoveryOptions {
  /** The client addresses to begin with. The nodes there name further ones. */
  readonly endpoints: readonly string[];
  readonly isDryRun: boolean;
  readonly acceptsLoss: boolean;
  /**
   * The names of nodes that take no part. The operator confirms that they are off, and are not recovered too.
   */
  readonly without: readonly string[];
  readonly bumpRevision: number | null;
  readonly timeoutMs: Millis;
}

export interface RecoveryDeps {
  /**
   * Sends a request to the node at a client address. Resolves with null if none responds; rejects with its
   * error.
   */
  ask(client: string, request: RecoveryRequest, timeoutMs: Millis): Promise<SurvivorReport | null>;
  sleep(ms: Millis): Promise<void>;
  /** Returns the time of a monotonic clock. */
  now(): Millis;
  timeOfDayMs(): number;
  /** Called once, before anything is changed or rejected. */
  assessed(assessment: RecoveryAssessment): void | Promise<void>;
  /** Called with a sentence whenever the procedure begins a step, or waits for something else than before. */
  progress(text: string): void;
}

export type RecoveryResult =
  | { readonly kind: 'possible' }
  | {
      readonly kind: 'recovered';
      readonly clusterId: string;
      readonly recoveryOrigin: RecoveryOrigin;
      readonly members: readonly string[];
      /**
       * What the initial member was told; null if an earlier command has bootstrapped the recovered cluster.
       */
      readonly lossEstimate: LossEstimate | null;
    };

/** Rejects with RECOVERY_REJECTED, WRONG_CLUSTER, UNAVAILABLE, TIMEOUT, or the error of a node. */
export async function recover(options: RecoveryOptions, deps: RecoveryDeps): Promise<RecoveryResult> {
  const recovery = new Recovery(options, deps);
  return await recovery.run().catch((error: unknown) => {
    throw recovery.changes.errorFor(error);
  });
}

class Recovery {
  readonly changes = new ChangeTracker();
  readonly #options: RecoveryOptions;
  readonly #deps: RecoveryDeps;
  readonly #deadline: Millis;
  /**
   * The nodes that responded to a search. If one becomes unresponsive, the procedure waits: its log may be
   * the newest.
   */
  #participants: readonly NodeResponse[] = [];
  #bootstrapping: { readonly originalCluster: string; readonly lossEstimate: LossEstimate } | null = null;
  #isAssessed = false;
  /** Whether the current responses come from a search, or the next ones must. */
  #searchState: 'fresh' | 'stale' | 'due' = 'due';
  #hasDroppedInitialMember = false;
  #activity = '';

  constructor(options: RecoveryOptions, deps: RecoveryDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#deadline = deps.now() + options.timeoutMs;
  }

  async run(): Promise<RecoveryResult> {
    let assessment = await this.#search();
    const staleLeaderDeadline = this.#deps.now() + STALE_LEADER_MS;
    for (;;) {
      const result = await this.#advance(assessment, staleLeaderDeadline);
      if (result !== null) return result;
      if (this.#deps.now() >= this.#deadline) {
        const hint = 'rerun quorate recover to resume the recovery';
        throw errorWithHint('TIMEOUT', `recovery timed out: ${this.#activity}`, hint);
      }
      assessment = this.#searchState === 'due' ? await this.#search() : await this.#survey();
    }
  }

  async #search(): Promise<RecoveryAssessment> {
    const { endpoints, without } = this.#options;
    const known = this.#participants;
    const { found, tried, asked } = await discoverSurvivors(endpoints, known, (client, step) =>
      this.#ask(client, step),
    );
    const responses = found.filter(({ id }) => !without.includes(id));
    if (known.length === 0) {
      requireKnownNames(without, found);
      if (responses.length === 0) {
        throw new QuorateError('UNAVAILABLE', `no survivor is reachable (tried ${tried.join(', ')})`);
      }
    }
    const unresponsive = known.filter(
      ({ id, client }) => !responses.some((each) => each.id === id || each.client === client),
    );
    this.#participants = [...responses, ...unresponsive];
    this.#searchState = 'fresh';
    return assessRecovery(responses, { excluded: found.filter(({ id }) => without.includes(id)), asked });
  }

  async #survey(): Promise<RecoveryAssessment> {
    this.#searchState = 'stale';
    const responses = await Promise.all(
      this.#participants.map(async ({ client }) => {
        const report = await this.#ask(client, { step: 'survey' });
        return report === null ? [] : [{ ...report, client }];
      }),
    );
    return assessRecovery(responses.flat());
  }

  /** Takes the next step, or waits a moment. Returns null if the procedure must go on. */
  async #advance(
    assessment: RecoveryAssessment,
    staleLeaderDeadline: Millis,
  ): Promise<RecoveryResult | null> {
    const { clusterId, recoveryOrigin, responses, blocker, hasMajority } = assessment;
    if (clusterId !== null && recoveryOrigin !== null && this.#isRecovered(assessment, recoveryOrigin)) {
      return await this.#awaitSurvivors(assessment, clusterId, recoveryOrigin);
    }
    const unresponsive = this.#participants.find(
      ({ client }) => !responses.some((each) => each.client === client),
    );
    if (unresponsive !== undefined) {
      return await this.#wait(`waiting for ${unresponsive.id}, which stopped responding`);
    }
    for (const { id, state } of responses) {
      if (state.kind === 'busy') return await this.#wait(`waiting for ${id}: ${state.reason}`);
    }
    if (blocker !== null && !hasMajority && this.#deps.now() < staleLeaderDeadline) {
      return await this.#wait(`checking whether the cluster is still available: ${blocker}`);
    }
    if (this.#searchState === 'fresh' || (this.#isAssessed && isChoosing(assessment))) {
      return await this.#decide(assessment);
    }
    this.#searchState = 'due';
    return null;
  }

  async #decide(assessment: RecoveryAssessment): Promise<RecoveryResult | null> {
    if (!this.#isAssessed) await this.#deps.assessed(assessment);
    this.#isAssessed = true;
    const chosen = requireRecoverable(assessment, this.#options);
    const bumpRevision = this.#options.bumpRevision ?? undefined;
    firstRevision(chosen.state.log.revision, { timeOfDayMs: this.#deps.timeOfDayMs(), bumpRevision });
    if (this.#options.isDryRun) return { kind: 'possible' };
    if (!assessment.isLossless && !this.#options.acceptsLoss) throw lossError(assessment);
    requireOtherHalfOff(assessment, this.#options);
    this.#hasDroppedInitialMember ||= assessment.missingInitialMembers.length > 0;
    const isTaken = await this.#takeStep(assessment, chosen, assessment.clusterId ?? '');
    if (!isTaken) await this.#deps.sleep(POLL_MS);
    return null;
  }

  /**
   * Whether the cluster is the recovered cluster that this command has bootstrapped, or one that only the
   * survivors have joined.
   */
  #isRecovered({ survivors, hasMajority }: RecoveryAssessment, recoveryOrigin: RecoveryOrigin): boolean {
    if (
      this.#bootstrapping !== null &&
      recoveryOrigin.originalClusters.includes(this.#bootstrapping.originalCluster)
    ) {
      return true;
    }
    const names = survivors[0]?.state.log.names ?? [];
    return hasMajority && names.every((name) => recoveryOrigin.survivors.includes(name));
  }

  async #awaitSurvivors(
    { survivors, missing }: RecoveryAssessment,
    clusterId: string,
    recoveryOrigin: RecoveryOrigin,
  ): Promise<RecoveryResult | null> {
    const leading = survivors.find(({ id, state }) => state.kind === 'running' && state.leader === id)?.state;
    if (leading?.kind !== 'running') {
      return await this.#wait('waiting until the recovered cluster has a leader');
    }
    const members = leading.log.names.toSorted();
    if (leading.isSettled || this.#options.isDryRun) {
      return {
        kind: 'recovered',
        clusterId,
        recoveryOrigin,
        members,
        lossEstimate: this.#bootstrapping?.lossEstimate ?? null,
      };
    }
    const lost = missing.find((name) => this.#options.without.includes(name));
    if (lost !== undefined) throw lostSurvivorError(clusterId, lost);
    const unresponsive = missing.length === 0 ? '' : `. No response from ${missing.join(', ')}`;
    return await this.#wait(
      `cluster ${clusterId} is serving; waiting for ${members.join(', ')} to become voters. Until then, writes may not be replicated${unresponsive}`,
    );
  }

  /** Returns false if a node has not taken the step. The next survey then shows why. */
  async #takeStep(
    assessment: RecoveryAssessment,
    chosen: SurvivorWithLog,
    clusterId: string,
  ): Promise<boolean> {
    const { survivors, empty, isLossless, completeUntilMs, leaderLostAtMs, outageMs } = assessment;
    const running = survivors.filter(({ state }) => state.kind === 'running');
    if (running.length > 0) {
      this.#report(`detaching ${namesOf(running)} from the original cluster`);
      const clients = this.#participants.map(({ client }) => client);
      return await this.#askAll(running, () => ({ step: 'retire', clusterId, clients }));
    }
    const undecided = survivors.filter((each) => initialMemberOf(each) !== chosen.member);
    if (undecided.length > 0) {
      this.#report(`choosing the log of ${chosen.id}`);
      // An earlier initial member withdraws first. Until it has, the others must remember that it may have
      // bootstrapped.
      const earlier = undecided.filter(({ member }) =>
        survivors.some((each) => initialMemberOf(each) === member),
      );
      const initialMember = { id: chosen.member, address: chosen.peer };
      const choose = (each: SurvivorWithLog): RecoveryStep => ({
        step: 'choose',
        clusterId,
        initialMember,
        replaces: initialMemberOf(each),
      });
      return await this.#askAll(earlier.length > 0 ? earlier : undecided, choose);
    }
    this.#report(`bootstrapping the recovered cluster on ${chosen.id}`);
    const lossEstimate = {
      isLossless: isLossless && !this.#hasDroppedInitialMember,
      completeUntilMs,
      leaderLostAtMs,
      outageMs,
    };
    this.#bootstrapping = { originalCluster: clusterId, lossEstimate };
    const invited = [...survivors, ...empty].flatMap(({ id, zone }) =>
      id === chosen.id ? [] : { id, zone },
    );
    const { bumpRevision } = this.#options;
    return await this.#askAll([chosen], () => ({
      step: 'bootstrap',
      clusterId,
      invited,
      bumpRevision,
      ...lossEstimate,
    }));
  }

  async #askAll(
    nodes: readonly SurvivorWithLog[],
    stepFor: (node: SurvivorWithLog) => RecoveryStep,
  ): Promise<boolean> {
    const reports = await this.changes.all(nodes.map((node) => this.#ask(node.client, stepFor(node))));
    return !reports.includes(null);
  }

  /** Resolves with null if the node does not respond, or if its state has changed since its last report. */
  async #ask(client: string, step: RecoveryStep): Promise<SurvivorReport | null> {
    const isQuick = step.step === 'choose' || (step.step === 'survey' && step.asksPeers !== true);
    const responseTimeoutMs = isQuick ? RESPONSE_TIMEOUT_MS : PEER_POLL_MS;
    // Bootstrapping takes as long as the state is large, and only its response says why it has failed.
    const timeoutMs =
      step.step === 'bootstrap'
        ? Math.max(responseTimeoutMs, this.#deadline - this.#deps.now())
        : responseTimeoutMs;
    try {
      return await this.#deps.ask(client, { ...step, timeOfDayMs: this.#deps.timeOfDayMs() }, timeoutMs);
    } catch (error) {
      if (QuorateError.is(error) && step.step !== 'survey' && PASSING_CODES.has(error.code)) return null;
      throw error;
    }
  }

  async #wait(activity: string): Promise<null> {
    this.#report(activity);
    await this.#deps.sleep(POLL_MS);
    return null;
  }

  #report(activity: string): void {
    if (activity !== this.#activity) this.#deps.progress(activity);
    this.#activity = activity;
  }
}

/**
 * The errors after which the node's next report differs: it has changed, restarts, or has found its data
 * corrupt.
 */
const PASSING_CODES: ReadonlySet<string> = new Set([
  'CONFLICT',
  'UNAVAILABLE',
  'SHUTTING_DOWN',
  'CORRUPT',
  'REPAIRING',
]);

/**
 * Returns the survivor that must bootstrap the recovered cluster. Throws RECOVERY_REJECTED if no recovery may
 * take place.
 */
function requireRecoverable(assessment: RecoveryAssessment, { without }: RecoveryOptions): SurvivorWithLog {
  const { chosen, blocker, missingInitialMembers } = assessment;
  if (blocker !== null) throw recoveryNotNeededError(blocker);
  if (chosen === null) throw noDataError(assessment);
  const name = missingInitialMembers.find((each) => !without.includes(each));
  if (name !== undefined) {
    throw rejection(
      `an earlier attempt chose ${name}, which may have bootstrapped a recovered cluster and is unreachable or has no data`,
      `start ${name} and rerun the command. If it is permanently lost, keep it shut down and add --without ${name} --accept-loss`,
    );
  }
  return chosen;
}

/** Whether the next step is `choose`, which a later one can undo. */
function isChoosing({ survivors, chosen }: RecoveryAssessment): boolean {
  return (
    survivors.every(({ state }) => state.kind === 'retired') &&
    survivors.some((each) => initialMemberOf(each) !== chosen?.member)
  );
}

function requireKnownNames(without: readonly string[], found: readonly NodeResponse[]): void {
  const names = found.flatMap(({ id, state }) => [id, ...('log' in state ? state.log.names : [])]);
  const unknown = without.find((name) => !names.includes(name));
  // A node that is starting knows no names yet. A recovered cluster no longer has those of a command that is
  // repeated.
  const isFormer = found.some(({ recoveryOrigin }) =>
    recoveryOrigin?.formerPeers.some(({ id }) => id === unknown),
  );
  if (unknown !== undefined && !isFormer && found.some(({ state }) => 'log' in state)) {
    throw invalidArgumentError(`unknown member "${unknown}" in --without`);
  }
}

function requireOtherHalfOff({ otherHalf }: RecoveryAssessment, { without }: RecoveryOptions): void {
  if (otherHalf.every((name) => without.includes(name))) return;
  throw rejection(
    `the other half of the voters (${otherHalf.join(', ')}) may still be running behind a partition; recovering both halves would cause split brain`,
    `make sure that those nodes are shut down, and confirm with --without ${[...new Set([...without, ...otherHalf])].join(',')}`,
  );
}

/**
 * A restore replaces the data of every member, so the hint suggests one only if every known member has
 * responded.
 */
function noDataError({ recoveryOrigin, clusterId, missing }: RecoveryAssessment): QuorateError {
  const data = recoveryOrigin === null ? 'usable data' : `the data of the recovered cluster ${clusterId}`;
  const message = `no reachable node has ${data}`;
  const names = missing.join(', ');
  if (missing.length > 0) {
    return rejection(
      `${message}, but ${names} could not be asked and may have the only copy`,
      `do not delete or replace any data. Rerun the command with ${names} running, listed in --endpoints and not in --without. ` +
        'For a node that cannot start, see docs/operate/disaster-recovery.md#save-the-data-of-a-stopped-node',
    );
  }
  const dir = recoveryOrigin === null ? 'DIR' : 'DIR/lost';
  return rejection(
    message,
    `start a node with intact data; otherwise run quorate snapshot save --data ${shellQuote(dir)} on each stopped node, then quorate snapshot restore with the newest snapshot or a backup`,
  );
}

function lossError({ survivors }: RecoveryAssessment): QuorateError {
  return rejection(
    `acknowledged writes may be lost: the survivors (${namesOf(survivors)}) may have incomplete logs`,
    'start more voters if possible. Otherwise make sure that the other nodes are shut down, and confirm with --accept-loss',
  );
}

/**
 * The recovered cluster would wait for the node for ever. With a placement, the other survivors get no vote
 * until then.
 */
function lostSurvivorError(clusterId: string, name: string): QuorateError {
  return rejection(
    `the recovered cluster ${clusterId} is already serving, and is waiting for ${name}: writes may not be replicated`,
    `run quorate member remove ${shellQuote(name)}. If a placement policy is configured, first update it to not require ${name}`,
  );
}

function rejection(message: string, hint: string): QuorateError {
  return errorWithHint('RECOVERY_REJECTED', message, hint);
}

function namesOf(nodes: readonly NodeResponse[]): string {
  return nodes
    .map(({ id }) => id)
    .toSorted()
    .join(', ');
}
