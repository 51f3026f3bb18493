/**
 * Runs one simulation. An operator founds the cluster, and clients send requests. Phases with faults alternate with
 * fault-free phases, in which the cluster must recover. An invariant violation ends the run with an error.
 *
 * checks/all-histories.ts applies throughout. checks/one-history.ts applies until the faults make a second history
 * possible; from then on checks/fork-audit.ts takes its place.
 */
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import type { QuorateError } from '../../wire/errors.ts';
import { Kernel } from '../kernel/kernel.ts';
import { RandomSource } from '../kernel/random.ts';
import { TraceHash } from '../kernel/trace-hash.ts';
import { LawBroken } from '../laws/model/law.ts';
import type { Observation } from '../laws/model/law.ts';
import type { LeaseTimes } from '../laws/service/lease-times.ts';
import { livenessOptions } from '../laws/service/liveness.ts';
import { LockBook } from '../laws/service/locks.ts';
import type { ClientOperation } from '../linearizability/index.ts';
import { Narrator } from '../narrate/narrator.ts';
import { Network } from '../network/network.ts';
import { Weather } from '../network/weather.ts';
import { SimulatedNode } from '../node/simulated-node.ts';
import { openIn, type AllClients } from '../workload/all-clients.ts';
import { BY_DEADLINE, RESOLVE_MS } from '../workload/recording/recorded-caller.ts';
import type { Recording } from '../workload/recording/recorded-caller.ts';
import { AllHistories } from './checks/all-histories.ts';
import { ForkAudit } from './checks/fork-audit.ts';
import { allLeasesEnded } from './checks/lease-audit.ts';
import { locksAreFree } from './checks/lock-audit.ts';
import { changesAreOver, changesLastMs, presentIn, readyHasVote } from './checks/member-changes.ts';
import { OneHistory } from './checks/one-history.ts';
import { ServiceAudit } from './checks/service-audit.ts';
import { watchRejections } from './checks/stray-rejections.ts';
import { DamagedNodes } from './faults/damaged-nodes.ts';
import { OlderCopies } from './faults/directory-copies.ts';
import { InitOperator } from './faults/init-operator.ts';
import { MixedVersions } from './faults/mixed-versions.ts';
import { Nemesis } from './faults/nemesis.ts';
import { Restores } from './faults/restores.ts';
import { ANSWER_MS_MAX, crewOf } from './plan-clients.ts';
import { aheadMs } from './plan/clock-grace.ts';
import type { Plan } from './plan/plan.ts';
import { hostsOf, settingsOf } from './plan/settings.ts';
import { countsOf } from './run-result.ts';
import type { RunResult, Situation } from './run-result.ts';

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

class Simulation {
  readonly kernel = new Kernel();
  readonly random: RandomSource;
  readonly network: Network;
  readonly nodes: readonly SimulatedNode[];
  readonly #plan: Plan;
  readonly #narrator: Narrator | null;
  readonly #trace = new TraceHash();
  readonly #one: OneHistory;
  readonly #all: AllHistories;
  readonly #forks: ForkAudit;
  readonly #nemesis: Nemesis;
  readonly #locks = new LockBook(() => this.kernel.now());
  readonly #crew: AllClients;
  readonly #service: ServiceAudit;
  readonly #inits: InitOperator;
  readonly #damaged: DamagedNodes;
  readonly #older: OlderCopies;
  readonly #restores: Restores;
  readonly #versions: MixedVersions;
  readonly #situations: Partial<Record<Situation, number>> = {};
  #callIds = 0;
  readonly #recording: Recording = {
    kernel: this.kernel,
    sent: (operation) => this.#one.sent(operation),
    record: (operation) => this.#record(operation),
    nextCallId: () => {
      this.#callIds += 1;
      return this.#callIds;
    },
    note: (line) => this.note(line),
    refused: () => {
      this.#refused += 1;
    },
    broken: (error) => {
      if (!this.#one.excuses(error)) this.kernel.fail(error);
    },
  };
  #refused = 0;
  #calm = false;
  /** The number of fault phases so far. A delayed check uses it to detect that a new fault phase has begun. */
  #troubles = 0;
  #settledAtMs = 0;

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
    for (const node of this.nodes) node.onReady.add(() => this.#ready(node));
    const founders = this.nodes.slice(0, plan.size);
    this.#one = new OneHistory(
      plan,
      founders.map(({ member }) => member),
    );
    this.#all = new AllHistories(this.nodes, {
      isInitRunning: () => this.#inits.isRunning,
      isLost: (member) => this.#damaged.isLost(member),
    });
    this.#inits = new InitOperator(this.kernel, founders, (cluster) =>
      this.#checked(() => this.#all.beginnings.initAnswers(cluster, this.kernel.now())),
    );
    this.#damaged = new DamagedNodes(this.nodes, this.#one.archive);
    this.#older = new OlderCopies(this.nodes);
    this.#versions = new MixedVersions(this.nodes, () => this.#members);
    this.#forks = new ForkAudit(
      this.nodes,
      (name) => this.#all.pasts.pastOf(name),
      2 * changesLastMs(plan, true),
    );
    this.#restores = this.#newRestores();
    this.#nemesis = this.#newNemesis();
    const endpoints = settings.map(({ clientListen }) => formatEndpoint(clientListen));
    this.#crew = crewOf(plan, this, endpoints, this.#locks, this.#recording);
    // The simulator checks that healthy nodes answer probe requests in time. With membership changes (`plan.spares >
    // 0`) there is no fixed majority to check. All nodes then count as unhealthy, and are probed only at the end of the
    // run. `init` needs every founder, so no node has to serve before all of them have joined.
    const isAiling = (node: SimulatedNode): boolean =>
      plan.spares > 0 ||
      this.#one.standing !== 'intact majority' ||
      !this.#all.beginnings.haveJoined(founders.length) ||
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
      { ...this.#recording, record: (operation) => this.#one.record(operation) },
      livenessOptions(plan.timing.electionTimeoutMaxMs),
    );
  }

  #newRestores(): Restores {
    return new Restores({
      kernel: this.kernel,
      network: this.network,
      random: this.random,
      nodes: this.nodes,
      sessionLimits: this.#plan.sessionLimits,
      snapshotChunkBytes: this.#plan.snapshotChunkBytes,
      recording: { ...this.#recording, broken: this.kernel.fail },
      aheadMs: (fromMs, toMs) => aheadMs(this.#plan, fromMs, toMs),
      log: () => this.#one.archive.committed.map(({ entry }) => entry),
      restored: (restored, hosts) => {
        this.#count('backups restored');
        this.#goBeyond('a backup is restored');
        this.#all.restored(restored, hosts);
      },
    });
  }

  #newNemesis(): Nemesis {
    return new Nemesis({
      kernel: this.kernel,
      network: this.network,
      nodes: this.nodes,
      hosts: hostsOf(this.#plan),
      climate: this.#plan.climate,
      damaged: this.#damaged,
      inits: this.#inits,
      restores: this.#restores,
      members: () => this.#members,
      note: (line) => this.note(line),
      lose: (node) => this.#lose(node),
      putBack: (node, member, copy) => {
        this.#count('older copies put back');
        this.#older.putBack(node, member, copy);
        this.#all.pasts.mayFork();
      },
      revive: (node) => node.start(),
      flood: (everyMs) => {
        for (const crowd of this.#crew.crowds) crowd.flood(everyMs);
      },
      changed: () => this.#service.look(),
    });
  }

  async run(): Promise<RunResult> {
    const { rounds, faults, seed } = this.#plan;
    this.network.weather.climate = this.#plan.climate;
    for (const node of this.nodes) node.start();
    this.#inits.begin(seed);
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
    await this.#stopClients();
    const hasRecovered = await this.#checkRecovery();
    if (!hasRecovered) await this.#forks.repair(this.kernel, (node) => this.#replace(node));
    const state = { nodes: this.#members, watchers: this.#crew.watchers, hasRecovered };
    return this.#result(this.#one.end(state, this.kernel.now()));
  }

  get #members(): readonly SimulatedNode[] {
    return presentIn(this.#one.archive.membership, this.nodes, this.#plan);
  }

  #workers(): readonly { work(): void; rest(): void }[] {
    return [...Object.values(this.#crew).flat(), ...this.#restores.clients];
  }

  note(line: () => string): void {
    this.#narrator?.happens(line(), this.kernel.now());
  }

  observe(seen: Observation): void {
    const nowMs = this.kernel.now();
    const isOlder = this.#older.isFromOne(seen);
    const why = isOlder && this.#one.standing !== 'over' ? this.#older.whyBelieved(seen) : null;
    if (why !== null) this.#goBeyond(why);
    this.#checked(() => this.#all.observe(seen, nowMs));
    if (this.#all.beginnings.founded > 1)
      this.#goBeyond('all directories were lost during init, and it was repeated');
    const isJudged = !isOlder && this.#one.standing !== 'over';
    const observation = isJudged ? this.#one.archive.completed(seen) : seen;
    this.#narrator?.observe(observation, nowMs);
    if (this.#one.standing === 'over') this.#versions.follow(observation);
    if (!isJudged) return;
    this.#checked(() => {
      this.#versions.observe(observation, nowMs);
      this.#one.observe(observation, nowMs);
    });
  }

  /** Runs a check from inside a node, whose code could swallow an error. */
  #checked(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.kernel.fail(error);
    }
  }

  #ready(node: SimulatedNode): void {
    if (this.#one.standing === 'over' || this.#older.has(node)) return;
    this.#checked(() => readyHasVote(node, this.#one.archive, this.kernel.now()));
  }

  #lose(node: SimulatedNode): void {
    this.#count('directories emptied or damaged');
    this.#damaged.add(node);
    this.#all.pasts.lostItsData(node.id);
  }

  /** Ends the checks that assume one history. */
  #goBeyond(why: string): void {
    if (this.#one.standing === 'over') return;
    this.note(() => `two histories are possible from now on: ${why}`);
    this.#count('runs beyond what Raft tolerates');
    const state = { nodes: [], watchers: this.#crew.watchers, hasRecovered: false };
    this.#checked(() => this.#one.end(state, this.kernel.now()));
  }

  #count(situation: Situation, times = 1): void {
    if (times > 0) this.#situations[situation] = (this.#situations[situation] ?? 0) + times;
  }

  /** Handles the exit of a process: restarts it if a fault explains the exit, and otherwise fails the run. */
  ended(node: SimulatedNode, error: QuorateError | null): void {
    if (error === null) {
      if (this.#calm) this.#startSoon(node);
      return;
    }
    if (this.#versions.excuses(node, error.code)) return this.#startSoon(node);
    if (error.code === 'IO_FAILED' && node.hasHadDiskTrouble) return this.#startSoon(node);
    if (this.#damaged.excuses(node, error.code)) {
      node.emptyDirectory();
      return this.#startSoon(node);
    }
    const sentence = `${node.id} ended with ${error.code}: ${error.message}`;
    this.kernel.fail(
      new LawBroken('a node without faults keeps running', node.member, this.kernel.now(), sentence),
    );
  }

  #startSoon(node: SimulatedNode): void {
    this.kernel.schedule(RESTART_MS, () => node.start());
  }

  #heal(): void {
    this.note(() => 'all faults have ended');
    this.#calm = true;
    this.#versions.upgradeRefused();
    const settlesMs = this.#nemesis.calm() + changesLastMs(this.#plan, this.#damaged.areSome);
    const trouble = this.#troubles;
    this.#settledAtMs = this.kernel.now() + settlesMs;
    const { leaderWithinMs } = livenessOptions(this.#plan.timing.electionTimeoutMaxMs);
    this.#one.calmFrom(this.#settledAtMs + leaderWithinMs);
    this.kernel.schedule(settlesMs, () => {
      if (this.#troubles !== trouble || !this.#mustServe()) return;
      changesAreOver(this.#one.archive.membership, this.kernel.now());
      this.#one.liveness.healed(
        this.#members.map(({ member }) => member),
        this.kernel.now(),
      );
    });
  }

  #disturb(): void {
    this.#calm = false;
    this.#troubles += 1;
    this.#one.disturbed(this.kernel.now());
    this.#forks.disturbed();
  }

  /** Returns whether the cluster has one history and an intact majority, and notes when it has lost that majority. */
  #mustServe(): boolean {
    if (this.#one.standing !== 'intact majority') return false;
    if (this.#all.beginnings.founded === 0 || this.#damaged.leaveMajority) return true;
    this.note(() => 'a majority of the voters has lost its data: the cluster need not serve any more');
    this.#count('clusters that lost their majority');
    this.#one.lostMajority(this.kernel.now());
    return false;
  }

  #checkNowAndThen(): void {
    this.kernel.schedule(CHECK_EVERY_MS, () => {
      const nowMs = this.kernel.now();
      if (this.#mustServe()) {
        this.#one.liveness.check(nowMs);
        this.#service.check();
      } else if (this.#calm) {
        this.#forks.check(nowMs);
      }
      this.#checkNowAndThen();
    });
  }

  /** Stops the clients, and waits until all their requests have ended. */
  async #stopClients(): Promise<void> {
    await this.kernel.run(Math.max(this.kernel.now(), this.#settledAtMs));
    for (const worker of this.#workers()) worker.rest();
    this.#one.liveness.loadStopped(this.kernel.now());
    await this.kernel.run(this.kernel.now() + ANSWER_MS_MAX + RESOLVE_MS + 1_000);
    const open = openIn(this.#crew);
    if (open > 0) throw new LawBroken(BY_DEADLINE, null, this.kernel.now(), `${open} are still open`);
  }

  /** Checks the final state of a cluster that must have recovered by itself. Returns false for any other cluster. */
  async #checkRecovery(): Promise<boolean> {
    if (!this.#mustServe()) return false;
    this.#service.healed(this.#members);
    await this.kernel.run(this.kernel.now() + 4 * this.#plan.timing.electionTimeoutMaxMs);
    if (!this.#mustServe()) return false;
    this.#older.areDetected(this.#members, this.kernel.now());
    this.#damaged.areBack(this.#members, this.kernel.now());
    this.#service.allServe();
    this.#one.liveness.check(this.kernel.now());
    allLeasesEnded(this.#members, this.kernel.now());
    locksAreFree(this.#members, this.#locks);
    return true;
  }

  /** Does what the alarm says: empties a node that a fork has stopped. */
  #replace(node: SimulatedNode): void {
    this.#count('nodes stopped by a fork');
    node.crash('kill');
    this.#lose(node);
    node.emptyDirectory();
    node.start();
  }

  #record(operation: ClientOperation): void {
    this.#one.record(operation);
    this.#checked(() => this.#all.views.answered(operation, this.kernel.now()));
    if (operation.type === 'write' && operation.outcome.type === 'ok') this.#one.liveness.acknowledged();
  }

  #result(leases: LeaseTimes): RunResult {
    const { size } = this.#plan;
    this.#count('clusters founded by one node', Number(size === 1));
    this.#count('clusters that grew', Number(this.#one.archive.voters.length > size));
    this.#count(
      'restored clusters that served',
      this.#restores.clients.filter(({ isServed }) => isServed).length,
    );
    this.#count('second histories', this.#all.pasts.forks);
    return {
      seed: this.#plan.seed,
      hash: this.#trace.hex(),
      simulatedMs: this.kernel.now(),
      events: this.kernel.events,
      ...countsOf(this.#one.history),
      refused: this.#refused,
      committed: this.#one.archive.committed.length,
      watched: this.#crew.watchers.reduce((sum, { told }) => sum + told, 0),
      leases,
      locks: this.#locks.figures,
      terms: Math.max(...this.nodes.map(({ term }) => term)),
      faults: Object.fromEntries(this.#nemesis.counts),
      situations: this.#situations,
    };
  }
}
