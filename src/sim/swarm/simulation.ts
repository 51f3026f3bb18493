/**
 * Runs one simulation. The cluster forms, and clients send requests. Phases with faults alternate with fault-free
 * phases, in which the cluster must recover. An invariant violation ends the run with an error.
 */
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import type { QuorateError } from '../../wire/errors.ts';
import { Kernel } from '../kernel/kernel.ts';
import { RandomSource } from '../kernel/random.ts';
import { TraceHash } from '../kernel/trace-hash.ts';
import { Laws } from '../laws/all-laws.ts';
import { BoundedAge } from '../laws/service/bounded-age.ts';
import { LawBroken } from '../laws/model/law.ts';
import type { Observation } from '../laws/model/law.ts';
import type { LeaseTimes } from '../laws/service/lease-times.ts';
import { Liveness, livenessOptions } from '../laws/service/liveness.ts';
import { LockBook } from '../laws/service/locks.ts';
import type { ClientOperation } from '../linearizability/index.ts';
import { Narrator } from '../narrate/narrator.ts';
import { Network } from '../network/network.ts';
import { Weather } from '../network/weather.ts';
import { SimulatedNode } from '../node/simulated-node.ts';
import { openIn, type AllClients } from '../workload/all-clients.ts';
import { RESOLVE_MS } from '../workload/recording/recorded-caller.ts';
import type { Recording } from '../workload/recording/recorded-caller.ts';
import { Archive } from './checks/archive.ts';
import { behindMs } from './plan/clock-grace.ts';
import { ANSWER_MS_MAX, crewOf } from './plan-clients.ts';
import { judgeRun } from './checks/judge-run.ts';
import type { Calm } from './checks/judge-run.ts';
import { allLeasesEnded } from './checks/lease-audit.ts';
import { locksAreFree } from './checks/lock-audit.ts';
import { DamagedNodes } from './faults/damaged-nodes.ts';
import { changesAreOver, changesLastMs, presentIn } from './checks/member-changes.ts';
import { MixedVersions } from './faults/mixed-versions.ts';
import { Nemesis } from './faults/nemesis.ts';
import { ServiceAudit } from './checks/service-audit.ts';
import { hostsOf, settingsOf } from './plan/settings.ts';
import { watchRejections } from './checks/stray-rejections.ts';
import type { Plan } from './plan/plan.ts';
import { countsOf } from './run-result.ts';
import type { RunResult } from './run-result.ts';

export interface RunOptions {
  /** Called with every line of a human-readable trace. Setting it slows the run down. */
  readonly note?: (line: string) => void;
}

/**
 * Runs one simulation. Rejects with `LawBroken` if an invariant is violated, or with any error that a node or the SDK
 * throws.
 */
export async function runPlan(plan: Plan, options: RunOptions = {}): Promise<RunResult> {
  const simulation = new Simulation(plan, options);
  return await watchRejections(simulation.kernel, () => simulation.run());
}

/** The delay after which the simulator, like a supervisor, restarts a process that has exited. */
const RESTART_MS = 500;
const CHECK_EVERY_MS = 250;
const INIT_AGAIN_MS = 500;

class Simulation {
  readonly kernel = new Kernel();
  readonly random: RandomSource;
  readonly network: Network;
  readonly nodes: readonly SimulatedNode[];
  readonly #plan: Plan;
  readonly #narrator: Narrator | null;
  readonly #trace = new TraceHash();
  readonly #laws: Laws;
  readonly #liveness: Liveness;
  readonly #nemesis: Nemesis;
  readonly #locks = new LockBook(() => this.kernel.now());
  readonly #crew: AllClients;
  readonly #service: ServiceAudit;
  readonly #history: ClientOperation[] = [];
  readonly #archive = new Archive();
  readonly #damaged: DamagedNodes;
  readonly #versions: MixedVersions;
  #callIds = 0;
  readonly #recording: Recording = {
    kernel: this.kernel,
    record: (operation) => this.#record(operation),
    nextCallId: () => {
      this.#callIds += 1;
      return this.#callIds;
    },
    note: (line) => this.note(line),
    refused: () => {
      this.#refused += 1;
    },
    broken: this.kernel.fail,
  };
  #refused = 0;
  #calm = false;
  /** The number of fault phases so far. A delayed check uses it to detect that a new fault phase has begun. */
  #troubles = 0;
  #settledAtMs = 0;
  readonly #calms: Calm[] = [];

  constructor(plan: Plan, options: RunOptions) {
    this.#plan = plan;
    this.#narrator = options.note === undefined ? null : new Narrator(options.note);
    this.random = new RandomSource(plan.seed);
    this.network = new Network({
      kernel: this.kernel,
      weather: new Weather(this.random),
      trace: this.#trace,
      socketScale: plan.socketScale,
    });
    const settings = settingsOf(plan);
    this.nodes = settings.map((each) => new SimulatedNode(each, plan, this));
    const founders = this.nodes.slice(0, plan.size).map(({ member }) => member);
    this.#damaged = new DamagedNodes(
      this.nodes,
      () => this.#archive.membership?.voters ?? this.#archive.founders ?? founders,
      () => this.#archive.isChanging,
    );
    this.#versions = new MixedVersions(this.nodes, () => this.#members);
    const boundedAge = new BoundedAge((fromMs, toMs) => behindMs(plan, fromMs, toMs));
    this.#laws = new Laws(founders, { ...plan.timing, others: plan.spares }, [boundedAge]);
    const bounds = livenessOptions(plan.timing.electionTimeoutMaxMs);
    this.#liveness = new Liveness(bounds);
    const hosts = hostsOf(plan);
    this.#nemesis = new Nemesis({
      kernel: this.kernel,
      network: this.network,
      nodes: this.nodes,
      hosts,
      climate: plan.climate,
      note: (line) => this.note(line),
      mayDestroy: (node) => this.#damaged.mayAdd(node),
      mayRemove: (node) => this.#damaged.mayRemove(node),
      putBack: (node, member) => this.#damaged.putBack(node, member),
      revive: (node) => this.#revive(node),
      flood: (everyMs) => {
        for (const crowd of this.#crew.crowds) crowd.flood(everyMs);
      },
      changed: () => this.#service.look(),
    });
    const endpoints = settings.map(({ clientListen }) => formatEndpoint(clientListen));
    this.#crew = crewOf(plan, this, endpoints, this.#locks, this.#recording);
    // The simulator checks that healthy nodes answer probe requests in time. With membership changes (`plan.spares >
    // 0`) there is no fixed majority to check. All nodes then count as unhealthy, and are probed only at the end of the
    // run.
    const isAiling = (node: SimulatedNode): boolean =>
      plan.spares > 0 ||
      !this.#damaged.areFounded ||
      this.#damaged.isRecovering(node) ||
      this.#nemesis.isAiling(node);
    this.#service = new ServiceAudit(
      {
        kernel: this.kernel,
        network: this.network,
        random: this.random,
        nodes: this.nodes,
        endpoints,
        isAiling,
      },
      { ...this.#recording, record: (operation) => this.#history.push(operation) },
      bounds,
    );
  }

  async run(): Promise<RunResult> {
    const { rounds, faults } = this.#plan;
    this.network.weather.climate = this.#plan.climate;
    for (const node of this.nodes) node.start();
    this.#initUntilFounded(this.#plan.seed);
    for (const worker of this.#workers()) worker.work();
    for (const fault of faults) {
      this.kernel.schedule(fault.atMs, () => {
        if (!this.#calm) this.#nemesis.begin(fault);
      });
    }
    this.#checkNowAndThen();
    for (const round of rounds) {
      this.#disturb();
      await this.kernel.run(round.calmFromMs);
      this.#heal();
      await this.kernel.run(round.untilMs);
    }
    await this.#settle();
    const story = {
      history: this.#history,
      committed: this.#archive.committed,
      nodes: this.#members,
      calm: this.#calms,
      watchers: this.#crew.watchers,
    };
    return this.#result(judgeRun(this.#plan, story, this.kernel.now()));
  }

  get #members(): readonly SimulatedNode[] {
    return presentIn(this.#archive.membership, this.nodes, this.#plan);
  }

  #workers(): readonly { work(): void; rest(): void }[] {
    return Object.values(this.#crew).flat();
  }

  note(line: () => string): void {
    this.#narrator?.happens(line(), this.kernel.now());
  }

  observe(seen: Observation): void {
    if (seen.type === 'opened') this.#damaged.opened(seen.node);
    if (this.#damaged.countsForNothing(seen)) return;
    const observation = this.#archive.completed(seen);
    this.#narrator?.observe(observation, this.kernel.now());
    try {
      this.#laws.observe(observation, this.kernel.now());
      this.#liveness.observe(observation, this.kernel.now());
      this.#versions.observe(observation, this.kernel.now());
    } catch (error) {
      this.kernel.fail(error);
    }
    if (observation.type === 'applied') this.#archive.keep(observation.entry, this.kernel.now());
    const { type, node } = observation;
    if (type === 'started') this.#damaged.started(node);
  }

  /** Handles the exit of a process: restarts it if a fault explains the exit, and otherwise fails the run. */
  ended(node: SimulatedNode, error: QuorateError | null): void {
    if (error === null) {
      if (this.#calm) this.#reviveSoon(node);
      return;
    }
    if (this.#versions.excuses(node, error.code)) return this.#reviveSoon(node);
    const isExcused =
      error.code === 'IO_FAILED' ? node.hasHadDiskTrouble : this.#damaged.excuses(node, error.code);
    if (isExcused) return this.#reviveSoon(node);
    const sentence = `${node.id} ended with ${error.code}: ${error.message}`;
    this.kernel.fail(
      new LawBroken('a node without faults keeps running', node.member, this.kernel.now(), sentence),
    );
  }

  /** Runs `init` as an operator does: at one founder, and again at the next until one of them has a cluster. */
  #initUntilFounded(turn: number): void {
    const founders = this.nodes.slice(0, this.#plan.size);
    if (founders.some(({ running }) => (running?.core ?? null) !== null)) return;
    // Requests overlap, so that some runs have two at once.
    founders[turn % founders.length]?.init({ timeoutMs: 4 * INIT_AGAIN_MS });
    this.kernel.schedule(INIT_AGAIN_MS, () => this.#initUntilFounded(turn + 1));
  }

  #reviveSoon(node: SimulatedNode): void {
    this.kernel.schedule(RESTART_MS, () => this.#revive(node));
  }

  #revive(node: SimulatedNode): void {
    if (!node.isRunning) node.start();
  }

  #heal(): void {
    this.note(() => 'all faults have ended');
    this.#calm = true;
    this.#versions.upgradeRefused();
    const settlesMs = this.#nemesis.calm() + changesLastMs(this.#plan, this.#damaged.areSome);
    const trouble = this.#troubles;
    this.#settledAtMs = this.kernel.now() + settlesMs;
    const { leaderWithinMs } = livenessOptions(this.#plan.timing.electionTimeoutMaxMs);
    this.#calms.push({ fromMs: this.#settledAtMs + leaderWithinMs, untilMs: Number.POSITIVE_INFINITY });
    this.kernel.schedule(settlesMs, () => {
      if (this.#troubles !== trouble) return;
      changesAreOver(this.#archive.membership, this.kernel.now());
      this.#liveness.healed(
        this.#members.map(({ member }) => member),
        this.kernel.now(),
      );
    });
  }

  #disturb(): void {
    this.#calm = false;
    this.#troubles += 1;
    const calm = this.#calms.pop();
    if (calm !== undefined) this.#calms.push({ ...calm, untilMs: this.kernel.now() });
    this.#liveness.disturbed();
  }

  #checkNowAndThen(): void {
    this.kernel.schedule(CHECK_EVERY_MS, () => {
      this.#liveness.check(this.kernel.now());
      this.#service.check();
      this.#checkNowAndThen();
    });
  }

  /**
   * Stops the clients, waits until all requests have ended and the nodes have converged, and checks the final state.
   */
  async #settle(): Promise<void> {
    await this.kernel.run(Math.max(this.kernel.now(), this.#settledAtMs));
    for (const worker of this.#workers()) worker.rest();
    this.#liveness.loadStopped(this.kernel.now());
    await this.kernel.run(this.kernel.now() + ANSWER_MS_MAX + RESOLVE_MS + 1_000);
    const open = openIn(this.#crew);
    const sentence = `${open} are still open`;
    if (open > 0) throw new LawBroken('every call ends by its deadline', null, this.kernel.now(), sentence);
    this.#service.healed(this.#members);
    await this.kernel.run(this.kernel.now() + 4 * this.#plan.timing.electionTimeoutMaxMs);
    this.#damaged.areBack(this.#members, this.kernel.now());
    this.#service.allServe();
    this.#liveness.check(this.kernel.now());
    allLeasesEnded(this.#members, this.kernel.now());
    locksAreFree(this.#members, this.#locks);
  }

  #record(operation: ClientOperation): void {
    this.#history.push(operation);
    if (operation.type === 'write' && operation.outcome.type === 'ok') this.#liveness.acknowledged();
  }

  #result(leases: LeaseTimes): RunResult {
    return {
      seed: this.#plan.seed,
      hash: this.#trace.hex(),
      simulatedMs: this.kernel.now(),
      events: this.kernel.events,
      ...countsOf(this.#history),
      refused: this.#refused,
      committed: this.#archive.committed.length,
      watched: this.#crew.watchers.reduce((sum, { told }) => sum + told, 0),
      leases,
      locks: this.#locks.figures,
      terms: Math.max(...this.nodes.map(({ term }) => term)),
      faults: Object.fromEntries(this.#nemesis.counts),
    };
  }
}
