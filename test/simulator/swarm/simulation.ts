/**
 * Runs one simulation. An operator bootstraps the cluster, and clients send requests. Phases with faults
 * alternate with fault-free phases, in which the cluster must recover. An invariant violation ends the run
 * with an error.
 *
 * checks/fork-tolerant-checks.ts applies throughout. checks/single-history-checks.ts applies until the faults
 * make a second history possible; from then on checks/fork-audit.ts takes its place. After a recovery, the
 * invariants of Raft go on for each cluster by itself (recoveries/).
 */

import { RandomSource } from '../../../src/base/seeded-random.ts';
import type { MemberId } from '../../../src/raft/index.ts';
import type { QuorateError } from '../../../src/wire/errors.ts';
import { formatEndpoint } from '../../../src/wire/names/endpoints.ts';
import type { Observation } from '../invariants/model/invariant.ts';
import { InvariantViolation } from '../invariants/model/invariant.ts';
import { livenessOptions } from '../invariants/service/liveness.ts';
import { LockChecker } from '../invariants/service/locks.ts';
import { Kernel } from '../kernel/kernel.ts';
import { TraceHash } from '../kernel/trace-hash.ts';
import type { ClientOperation, History } from '../linearizability/index.ts';
import { TracePrinter } from '../narrate/trace-printer.ts';
import { Network } from '../network/network.ts';
import { NetworkConditions } from '../network/network-conditions.ts';
import { observeClients } from '../node/observed-clients.ts';
import { SimulatedNode } from '../node/simulated-node.ts';
import { type AllClients, countInFlight } from '../workload/all-clients.ts';
import type { HistorySink } from '../workload/recording/call-recorder.ts';
import { CALL_DEADLINE_INVARIANT, RESOLVE_TIMEOUT_MS } from '../workload/recording/call-recorder.ts';
import { ArchiveAudit } from './checks/archive-audit.ts';
import { AvailabilityAudit } from './checks/availability-audit.ts';
import type { CommittedArchive } from './checks/committed-archive.ts';
import type { FinalStats } from './checks/final-checks.ts';
import { checkLocksReleased, checkNoLeasesRemain, checkNothingPending } from './checks/final-checks.ts';
import { ForkAudit } from './checks/fork-audit.ts';
import { ForkTolerantChecks } from './checks/fork-tolerant-checks.ts';
import { HealthAudit } from './checks/health-audit.ts';
import {
  checkMemberChangesDone,
  checkReadyNodeIsVoter,
  currentMembers,
  maxMemberChangeMs,
} from './checks/member-changes.ts';
import { awaitPlacement, stalenessObservations } from './checks/placement-audit.ts';
import { SingleHistoryChecks } from './checks/single-history-checks.ts';
import { failOnUnhandledRejection } from './checks/unhandled-rejections.ts';
import { BackupRestorer } from './faults/backup-restorer.ts';
import { CorruptNodes } from './faults/corrupt-nodes.ts';
import { RolledBackNodes } from './faults/directory-copies.ts';
import { SimulatedFaultInjector } from './faults/fault-injector.ts';
import { InitOperator } from './faults/init-operator.ts';
import { MixedVersions } from './faults/mixed-versions.ts';
import { maxClockGainMs, maxClockLossMs } from './plan/clock-drift.ts';
import { zoneLinks } from './plan/link-faults.ts';
import { hostsOf, nodeSettingsOf } from './plan/node-settings.ts';
import type { RunPlan } from './plan/plan.ts';
import { createPlanClients, MAX_RESPONSE_MS } from './plan-clients.ts';
import { Recoveries } from './recoveries/recoveries.ts';
import type { LifecycleEvent, RunResult } from './run-result.ts';

export interface RunOptions {
  /** Called with every line of a human-readable trace. Setting it slows the run down. */
  readonly note?: (line: string) => void;
}

/** Runs the plan's cluster with its faults. run-plan.ts has the entry point. */
export async function simulate(plan: RunPlan, options: RunOptions): Promise<RunResult> {
  const simulation = new Simulation(plan, options);
  return await failOnUnhandledRejection(simulation.kernel, () => simulation.run());
}

/** The delay after which the simulator, like a supervisor, restarts a process that has exited. */
const RESTART_MS = 500;
const CHECK_INTERVAL_MS = 250;

class Simulation {
  readonly kernel = new Kernel();
  readonly random: RandomSource;
  readonly network: Network;
  readonly nodes: readonly SimulatedNode[];
  readonly #plan: RunPlan;
  readonly #printer: TracePrinter | null;
  readonly #trace = new TraceHash();
  readonly #singleHistory: SingleHistoryChecks;
  readonly #forkTolerant: ForkTolerantChecks;
  readonly #forks: ForkAudit;
  readonly #injector: SimulatedFaultInjector;
  readonly #locks = new LockChecker(() => this.kernel.now());
  readonly #clients: AllClients;
  readonly #availability: AvailabilityAudit;
  readonly #health: HealthAudit;
  readonly #inits: InitOperator;
  readonly #corrupt: CorruptNodes;
  readonly #rolledBack: RolledBackNodes;
  readonly #restores: BackupRestorer;
  readonly #versions: MixedVersions;
  readonly #logArchive: ArchiveAudit | null;
  readonly #recoveries: Recoveries | null;
  readonly #situations: Partial<Record<LifecycleEvent, number>> = {};
  #callIds = 0;
  readonly #recording: HistorySink = {
    kernel: this.kernel,
    sent: (operation) => this.#singleHistory.sent(operation),
    record: (operation) => this.#recordClientOperation(operation),
    nextCallId: () => {
      this.#callIds += 1;
      return this.#callIds;
    },
    note: (line) => this.note(line),
    rejected: () => {
      this.#rejected += 1;
    },
    fail: (error) => {
      if (!this.#singleHistory.isExpectedError(error)) this.kernel.fail(error);
    },
  };
  #rejected = 0;
  #isHealed = false;
  /** True once a cluster can have two histories, or a restore has made an unrelated one. */
  #isBeyondRaft = false;
  /**
   * The number of fault phases so far. A delayed check uses it to detect that a new fault phase has begun.
   */
  #faultPhases = 0;
  #settledAtMs = 0;

  constructor(plan: RunPlan, options: RunOptions) {
    this.#plan = plan;
    this.#printer = options.note === undefined ? null : new TracePrinter(options.note);
    this.random = new RandomSource(plan.seed);
    this.network = new Network({
      kernel: this.kernel,
      conditions: new NetworkConditions(this.random),
      trace: this.#trace,
      socketScale: plan.socketScale,
    });
    const settings = nodeSettingsOf(plan);
    this.nodes = settings.map((each) => new SimulatedNode(each, plan, this));
    for (const node of this.nodes) {
      node.levels = { ...node.levels, max: plan.firstMaxLevel };
      node.onReady.add(() => this.#onNodeReady(node));
    }
    const initialMembers = this.nodes.slice(0, plan.size);
    this.#singleHistory = new SingleHistoryChecks(
      plan,
      initialMembers.map(({ member }) => member),
    );
    this.#forkTolerant = new ForkTolerantChecks(this.nodes, {
      isInitRunning: () => this.#inits.isRunning,
      isLost: (member) => this.#corrupt.isLost(member),
    });
    this.#inits = new InitOperator(this.kernel, initialMembers, (cluster) =>
      this.#runCheck(() => this.#forkTolerant.creation.onInitResponse(cluster, this.kernel.now())),
    );
    this.#corrupt = new CorruptNodes(this.nodes, () => this.#currentArchives);
    this.#rolledBack = new RolledBackNodes(this.nodes);
    this.#versions = new MixedVersions(this.nodes, () => this.#members);
    this.#forks = new ForkAudit(
      this.nodes,
      (name) => this.#forkTolerant.committedEntries.lastCommittedOf(name),
      2 * maxMemberChangeMs(plan, true),
    );
    this.#health = this.#createHealthAudit();
    this.#restores = this.#createRestorer();
    this.#recoveries = this.#createRecoveries();
    this.#injector = this.#createInjector();
    this.#logArchive = plan.hasArchive ? new ArchiveAudit(plan, this, this.#singleHistory) : null;
    const endpoints = settings.map(({ clientListen }) => formatEndpoint(clientListen));
    const isMember = (endpoint: string): boolean =>
      this.#members.some((node) => formatEndpoint(node.settings.clientListen) === endpoint);
    this.#clients = createPlanClients(plan, this, { endpoints, isMember }, this.#locks, this.#recording);
    // The simulator checks that healthy nodes answer probe requests in time. With membership changes
    // (`plan.spares > 0`) there is no fixed majority to check. All nodes then count as unhealthy, and are
    // probed only at the end of the run. `init` needs every initial member, so no node has to serve before
    // all of them have joined.
    const isExempt = (node: SimulatedNode): boolean =>
      plan.spares > 0 ||
      this.#singleHistory.tolerance !== 'intact majority' ||
      !this.#forkTolerant.creation.haveJoined(initialMembers.length) ||
      this.#corrupt.isRepairing(node);
    this.#availability = new AvailabilityAudit(
      {
        kernel: this.kernel,
        network: this.network,
        random: this.random,
        nodes: this.nodes,
        endpoints,
        isImpaired: (node) => isExempt(node) || this.#injector.isImpaired(node),
        maxWriteMs: (node) => (isExempt(node) ? Infinity : this.#injector.maxWriteMs(node)),
        log: () => this.#singleHistory.archive.committed.map(({ entry }) => entry),
        isMajority: (nodes) => this.#isMajority(nodes),
        highestAppliedIndex: () => this.#singleHistory.archive.committed.length,
      },
      { ...this.#recording, record: (operation) => this.#singleHistory.record(operation) },
      plan,
    );
  }

  /**
   * With a placement the voters change, so the nodes must be a majority of every list that may be in force.
   */
  #isMajority(nodes: readonly SimulatedNode[]): boolean {
    if (this.#plan.zoning === null) return 2 * nodes.length > this.nodes.length;
    return this.#singleHistory.archive.requiredVoterSets.every(
      (voters) => 2 * nodes.filter(({ member }) => voters.includes(member)).length > voters.length,
    );
  }

  #createHealthAudit(): HealthAudit {
    const { archive } = this.#singleHistory;
    return new HealthAudit({
      nodes: this.nodes,
      conditions: this.network.conditions,
      members: () => this.#members,
      highestAppliedIndex: () => archive.committed.length,
      isIntact: ({ member }) => !this.#corrupt.isLost(member) && archive.settledMembers.includes(member),
      clockLossMs: (fromMs, toMs) => maxClockLossMs(this.#plan, fromMs, toMs),
    });
  }

  #createRestorer(): BackupRestorer {
    return new BackupRestorer({
      kernel: this.kernel,
      network: this.network,
      random: this.random,
      nodes: this.nodes,
      stateLimits: this.#plan.stateLimits,
      snapshotChunkBytes: this.#plan.snapshotChunkBytes,
      recording: { ...this.#recording, fail: this.kernel.fail },
      aheadMs: (fromMs, toMs) => maxClockGainMs(this.#plan, fromMs, toMs),
      log: () => this.#singleHistory.archive.committed.map(({ entry }) => entry),
      restored: (restored, hosts) => {
        this.#countLifecycleEvent('backups restored');
        this.#endSingleHistoryChecks('a backup is restored');
        this.#forkTolerant.restored(restored, hosts);
      },
    });
  }

  #createRecoveries(): Recoveries | null {
    if (!this.#plan.faults.some(({ spec }) => spec.kind === 'recover')) return null;
    return new Recoveries({
      plan: this.#plan,
      kernel: this.kernel,
      network: this.network,
      random: this.random,
      nodes: this.nodes,
      recording: this.#recording,
      firstHistory: this.#singleHistory,
      forkTolerant: this.#forkTolerant,
      members: () => this.#members,
      note: (line) => this.note(line),
      count: (...counted) => this.#countLifecycleEvent(...counted),
      isImpaired: (node) => this.#injector.isImpaired(node),
      isChecked: () => !this.#isBeyondRaft,
      wipe: (node) => this.#wipe(node),
      onRetired: (node) => {
        if (this.#rolledBack.has(node)) this.#endSingleHistoryChecks(`${node.id} retires on an older copy`);
        if (this.#singleHistory.tolerance === 'intact majority') {
          this.#singleHistory.onMajorityLost(this.kernel.now());
        }
      },
      onRecoveredCluster: () => this.#checkFirstHistory(),
    });
  }

  #createInjector(): SimulatedFaultInjector {
    return new SimulatedFaultInjector({
      kernel: this.kernel,
      network: this.network,
      nodes: this.nodes,
      hosts: hostsOf(this.#plan),
      linkQuality: this.#plan.linkQuality,
      corrupt: this.#corrupt,
      inits: this.#inits,
      restores: this.#restores,
      recover: (spec, active) => this.#recoveries?.operator.begin(spec, active),
      members: () => this.#members,
      note: (line) => this.note(line),
      onDataLost: (node) => this.#onDataLost(node),
      onRollback: (node, member, copy) => {
        this.#countLifecycleEvent('older copies put back');
        this.#rolledBack.recordRollback(node, member, copy);
        this.#forkTolerant.committedEntries.allowFork();
        if (this.#recoveries?.hasRetirements(member) === true) {
          this.#endSingleHistoryChecks(`the older copy of ${member} has forgotten a recovery`);
        }
      },
      restart: (node) => node.start(),
      flood: (everyMs) => {
        for (const crowd of this.#clients.floodMachines) crowd.setFloodInterval(everyMs);
      },
      onFaultsChanged: () => {
        this.#availability.refreshHealthyMajority();
        this.#recoveries?.operator.watchMajorities();
      },
    });
  }

  async run(): Promise<RunResult> {
    const { rounds, faults, seed } = this.#plan;
    this.network.conditions.linkQuality = this.#plan.linkQuality;
    const hosts = hostsOf(this.#plan);
    const distant = hosts.zones.flatMap((_, zone) => zoneLinks(zone, hosts));
    this.network.conditions.setDistance(distant, this.#plan.zoning?.delayMs ?? 0);
    for (const node of this.nodes) node.start();
    this.#inits.retryInitUntilSuccess(seed);
    for (const worker of this.#allClients()) worker.start();
    this.#recoveries?.start();
    for (const fault of faults) {
      this.kernel.schedule(fault.atMs, () => {
        if (!this.#isHealed) this.#injector.begin(fault);
      });
    }
    this.#checkPeriodically();
    for (const round of rounds) {
      this.#beginFaultPhase();
      await this.kernel.run(round.healAtMs);
      this.#healAllFaults();
      await this.kernel.run(round.untilMs);
    }
    await this.#stopClients();
    if (this.#plan.zoning !== null) {
      await awaitPlacement(this, this.#singleHistory.archive, () => this.#recheckIntactMajority());
    }
    const hasRecovered = await this.#checkRecovery();
    if (!hasRecovered) {
      await this.#forks.wipeForkedNodesAndWait(this.kernel, (node) => this.#wipeForkedNode(node));
    }
    await this.#logArchive?.check({ hasRecovered }, (...counted) => this.#countLifecycleEvent(...counted));
    const clients = observeClients(this);
    const state = { nodes: this.#members, clients, watchers: this.#clients.watchers, hasRecovered };
    return this.#buildResult(this.#singleHistory.finishAndRunFinalChecks(state, this.kernel.now()));
  }

  get #members(): readonly SimulatedNode[] {
    return currentMembers(this.#currentArchives.at(-1)?.membership ?? null, this.nodes, this.#plan);
  }

  /** The committed log of each cluster that has no recovered cluster. */
  get #currentArchives(): readonly CommittedArchive[] {
    const archives = this.#recoveries?.histories.current.map(({ checks }) => checks.archive) ?? [];
    return archives.length > 0 ? archives : [this.#singleHistory.archive];
  }

  #checksOf(member: MemberId): SingleHistoryChecks {
    return this.#recoveries?.histories.of(member)?.checks ?? this.#singleHistory;
  }

  #allClients(): readonly { start(): void; stop(): void }[] {
    const audits = [this.#logArchive, this.#availability.impairments].filter((each) => each !== null);
    return [...Object.values(this.#clients).flat(), ...this.#restores.clients, ...audits];
  }

  note(line: () => string): void {
    this.#printer?.printEvent(line(), this.kernel.now());
  }

  observe(seen: Observation): void {
    const nowMs = this.kernel.now();
    const isOlder = this.#rolledBack.isFromRolledBackNode(seen);
    const why = isOlder && !this.#isBeyondRaft ? this.#rolledBack.findForkRisk(seen) : null;
    if (why !== null) this.#endSingleHistoryChecks(why);
    this.#runCheck(() => {
      this.#recoveries?.observe(seen);
      this.#forkTolerant.observe(seen, nowMs);
    });
    if (this.#forkTolerant.creation.bootstrappedClusterCount > 1) {
      this.#endSingleHistoryChecks('all directories were lost during init, and it was repeated');
    }
    const isChecked = !isOlder && !this.#isBeyondRaft;
    const checks = this.#checksOf(seen.node);
    const observation = isChecked ? checks.archive.observeAndFillCompacted(seen) : seen;
    this.#printer?.observe(observation, nowMs);
    if (this.#singleHistory.tolerance === 'over') this.#versions.trackLevel(observation);
    if (!isChecked) return;
    this.#runCheck(() => {
      const { level } = this.#versions;
      this.#versions.observe(observation, nowMs);
      if (level === this.#plan.firstMaxLevel && this.#versions.level > level) {
        this.#countLifecycleEvent(this.#isHealed ? 'upgrades between faults' : 'upgrades during faults');
      }
      checks.observe(observation, nowMs);
    });
  }

  /** Runs a check from inside a node, whose code could swallow an error. */
  #runCheck(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.kernel.fail(error);
    }
  }

  #onNodeReady(node: SimulatedNode): void {
    if (this.#isBeyondRaft || this.#rolledBack.has(node)) return;
    this.#runCheck(() => checkReadyNodeIsVoter(node, this.#checksOf(node.member).archive, this.kernel.now()));
  }

  #onDataLost(node: SimulatedNode): void {
    this.#countLifecycleEvent('directories emptied or corrupt');
    this.#corrupt.add(node);
    this.#recoveries?.copies.onDataLost(node);
    this.#forkTolerant.committedEntries.onDataLost(node.id);
  }

  /** Ends the checks that assume one history. */
  #endSingleHistoryChecks(why: string): void {
    if (this.#isBeyondRaft) return;
    this.#isBeyondRaft = true;
    this.note(() => `two histories are possible from now on: ${why}`);
    this.#countLifecycleEvent('runs beyond what Raft tolerates');
    this.#checkFirstHistory();
  }

  /** Checks the responses so far, because later ones may come from another history. */
  #checkFirstHistory(): void {
    this.#logArchive?.onSingleHistoryOver();
    const clients = observeClients(this);
    const state = { nodes: [], clients, watchers: this.#clients.watchers, hasRecovered: false };
    this.#runCheck(() => this.#singleHistory.finishAndRunFinalChecks(state, this.kernel.now()));
  }

  #countLifecycleEvent(situation: LifecycleEvent, times = 1): void {
    if (times > 0) this.#situations[situation] = (this.#situations[situation] ?? 0) + times;
  }

  /** Handles the exit of a process: restarts it if a fault explains the exit, and otherwise fails the run. */
  ended(node: SimulatedNode, error: QuorateError | null): void {
    if (error === null) {
      if (this.#isHealed) this.#scheduleRestart(node);
      return;
    }
    if (this.#versions.upgradeIfTooOld(node, error.code)) return this.#scheduleRestart(node);
    if (error.code === 'IO_FAILED' && node.hasHadDiskFault) return this.#scheduleRestart(node);
    if (this.#corrupt.isExpectedExit(node, error.code)) {
      node.emptyDirectory();
      return this.#scheduleRestart(node);
    }
    const detail = `${node.id} ended with ${error.code}: ${error.message}`;
    this.kernel.fail(
      new InvariantViolation('a node without faults keeps running', node.member, this.kernel.now(), detail),
    );
  }

  #scheduleRestart(node: SimulatedNode): void {
    this.kernel.schedule(RESTART_MS, () => node.start());
  }

  #healAllFaults(): void {
    this.note(() => 'all faults have ended');
    this.#isHealed = true;
    this.#versions.upgradeOutdatedNodes();
    // A repaired node already counts as a voter while the membership is still joint.
    const isJoint = (this.#singleHistory.archive.membership?.outgoing.length ?? 0) > 0;
    const settlesMs =
      this.#injector.healAll() + maxMemberChangeMs(this.#plan, this.#corrupt.isAnyRepairing || isJoint);
    const phase = this.#faultPhases;
    this.#settledAtMs = this.kernel.now() + settlesMs;
    const { leaderWithinMs } = livenessOptions(this.#plan.timing.maxElectionTimeoutMs);
    this.#singleHistory.markFaultFreeFrom(this.#settledAtMs + leaderWithinMs);
    this.kernel.schedule(settlesMs, () => {
      if (this.#faultPhases !== phase || !this.#recheckIntactMajority()) return;
      // With zones, the voters may change for longer. `awaitPlacement` checks the result.
      if (this.#plan.zoning === null) {
        checkMemberChangesDone(this.#singleHistory.archive.membership, this.kernel.now());
      }
      this.#singleHistory.liveness.onHealed(
        this.#members.map(({ member }) => member),
        this.kernel.now(),
      );
    });
  }

  #beginFaultPhase(): void {
    this.#isHealed = false;
    this.#faultPhases += 1;
    this.#singleHistory.onFaultsBegin(this.kernel.now());
    this.#forks.resetDeadlines();
  }

  /**
   * Returns whether the cluster has one history and an intact majority, and notes when it has lost that
   * majority.
   */
  #recheckIntactMajority(): boolean {
    if (this.#singleHistory.tolerance !== 'intact majority') return false;
    if (this.#forkTolerant.creation.bootstrappedClusterCount === 0 || this.#corrupt.hasIntactMajority) {
      return true;
    }
    this.note(() => 'a majority of the voters has lost its data: the cluster need not serve any more');
    this.#countLifecycleEvent('clusters that lost their majority');
    this.#singleHistory.onMajorityLost(this.kernel.now());
    return false;
  }

  #checkPeriodically(): void {
    this.kernel.schedule(CHECK_INTERVAL_MS, () => {
      const nowMs = this.kernel.now();
      for (const age of stalenessObservations(this.nodes)) this.observe(age);
      this.#recoveries?.check({ isHealed: this.#isHealed });
      if (this.#recheckIntactMajority()) {
        this.#singleHistory.liveness.check(nowMs);
        this.#availability.check();
      } else if (this.#isHealed) {
        this.#forks.check(nowMs);
      }
      const { tolerance } = this.#singleHistory;
      const isFaultFree = this.#isHealed && tolerance === 'intact majority';
      if (tolerance !== 'over') this.#health.check(nowMs, isFaultFree ? this.#settledAtMs : Infinity);
      this.#checkPeriodically();
    });
  }

  /** Stops the clients, and waits until all their requests have ended. */
  async #stopClients(): Promise<void> {
    await this.kernel.run(Math.max(this.kernel.now(), this.#settledAtMs));
    for (const worker of this.#allClients()) worker.stop();
    this.#singleHistory.liveness.loadStopped(this.kernel.now());
    await this.#recoveries?.finish();
    await this.kernel.run(this.kernel.now() + MAX_RESPONSE_MS + RESOLVE_TIMEOUT_MS + 1_000);
    const open = countInFlight(this.#clients);
    if (open > 0) {
      throw new InvariantViolation(
        CALL_DEADLINE_INVARIANT,
        null,
        this.kernel.now(),
        `${open} calls are still open`,
      );
    }
  }

  /**
   * Checks the final state of a cluster that must have recovered by itself. Returns false for any other
   * cluster.
   */
  async #checkRecovery(): Promise<boolean> {
    if (!this.#recheckIntactMajority()) return false;
    const restFromMs = this.kernel.now();
    this.#availability.beginFinalCheck(this.#members);
    await this.kernel.run(this.kernel.now() + 4 * this.#plan.timing.maxElectionTimeoutMs);
    if (!this.#recheckIntactMajority()) return false;
    this.#rolledBack.checkAllDetected(this.#members, this.kernel.now());
    this.#corrupt.checkRepaired(this.#members, this.kernel.now());
    this.#availability.checkAllServed();
    this.#singleHistory.liveness.check(this.kernel.now());
    checkNothingPending(this.#members, restFromMs, this.kernel.now());
    checkNoLeasesRemain(this.#members, this.kernel.now());
    checkLocksReleased(this.#members, this.#locks);
    return true;
  }

  /** Does what the alarm says: empties a node that a fork has stopped. */
  #wipeForkedNode(node: SimulatedNode): void {
    this.#countLifecycleEvent('nodes stopped by a fork');
    this.#wipe(node);
  }

  #wipe(node: SimulatedNode): void {
    node.crash('kill');
    this.#onDataLost(node);
    node.emptyDirectory();
    node.start();
  }

  #recordClientOperation(operation: ClientOperation): void {
    this.#singleHistory.record(operation);
    this.#runCheck(() => this.#forkTolerant.views.onResponse(operation, this.kernel.now()));
    if (operation.type === 'write' && operation.outcome.type === 'ok') {
      this.#singleHistory.liveness.onWriteAcknowledged();
    }
  }

  #buildResult({ leases, limitEvents }: FinalStats): RunResult {
    const { size } = this.#plan;
    this.#countLifecycleEvent('clusters bootstrapped by one node', Number(size === 1));
    this.#countLifecycleEvent('clusters that grew', Number(this.#singleHistory.archive.voters.length > size));
    this.#countLifecycleEvent(
      'restored clusters that served',
      this.#restores.clients.filter(({ isServed }) => isServed).length,
    );
    this.#countLifecycleEvent('second histories', this.#forkTolerant.committedEntries.forkCount);
    return {
      seed: this.#plan.seed,
      hash: this.#trace.hex(),
      simulatedMs: this.kernel.now(),
      events: this.kernel.events,
      ...countOutcomes(this.#singleHistory.history),
      rejected: this.#rejected,
      committed: this.#singleHistory.archive.committed.length,
      watched: this.#clients.watchers.reduce((sum, { revisionCount }) => sum + revisionCount, 0),
      leases,
      locks: this.#locks.stats,
      terms: Math.max(...this.nodes.map(({ term }) => term)),
      faults: Object.fromEntries(this.#injector.counts),
      situations: { ...this.#situations, ...limitEvents, ...this.#availability.impairments?.counts },
    };
  }
}

/** Counts the operations of clients by outcome. */
function countOutcomes(history: History): Pick<RunResult, 'operations' | 'unknown' | 'failed'> {
  const count = (type: string): number => history.filter(({ outcome }) => outcome.type === type).length;
  return { operations: history.length, unknown: count('unknown'), failed: count('failed') };
}
