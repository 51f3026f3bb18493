/** Adds the chaos operator, its clients and its checks to a simulation whose plan has the fault `recover`. */

import type { RandomSource } from '../../../../src/base/seeded-random.ts';
import type { StateMachine } from '../../../../src/kv/index.ts';
import type { MemberId } from '../../../../src/raft/index.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import { nodeNameOf } from '../../../../src/wire/names/member-id.ts';
import type { Observation } from '../../invariants/model/invariant.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { type HistorySink, RESOLVE_TIMEOUT_MS } from '../../workload/recording/call-recorder.ts';
import { CALL_TIMEOUT_MS } from '../../workload/recording/client-runtime.ts';
import {
  ClientHost,
  type SimulatedClientSettings,
  simulatedDriver,
} from '../../workload/recording/simulated-client.ts';
import { inheritedStateOf, RestoredClusterClient } from '../../workload/restored-cluster-client.ts';
import type { ForkTolerantChecks } from '../checks/fork-tolerant-checks.ts';
import type { SingleHistoryChecks } from '../checks/single-history-checks.ts';
import { maxClockGainMs } from '../plan/clock-drift.ts';
import { OPERATOR_HOSTS } from '../plan/link-faults.ts';
import type { RunPlan } from '../plan/plan.ts';
import { ChaosOperator } from './chaos-operator.ts';
import { ClusterHistories, type ClusterHistory } from './cluster-histories.ts';
import { LastCopyTracker } from './last-copy-tracker.ts';
import { RECONVERGENCE_INVARIANT, Reconvergence, type ReconvergenceDeps } from './reconvergence.ts';
import { NO_FAILBACK_INVARIANT, RecoveryInvariants } from './recovery-invariants.ts';
import { RecoveryWriter } from './recovery-writer.ts';

/** What the summary of a run counts. */
export const RECOVERY_EVENTS = [
  'runs of quorate recover',
  'recovered clusters bootstrapped',
  'conflicting recovered clusters',
  'recoveries checked to the end',
  'writes that only lost/ has',
  'recoveries without a loss',
] as const;

const FOLLOW_WITHIN_MS = 20_000;

export interface RecoveriesDeps extends Omit<ReconvergenceDeps, 'invariants' | 'histories' | 'operator'> {
  readonly plan: RunPlan;
  readonly random: RandomSource;
  readonly recording: HistorySink;
  readonly firstHistory: SingleHistoryChecks;
  readonly forkTolerant: ForkTolerantChecks;
  count(situation: (typeof RECOVERY_EVENTS)[number], times?: number): void;
  /** Called whenever a retired node opens its log. */
  onRetired(node: SimulatedNode): void;
  onRecoveredCluster(): void;
}

export class Recoveries {
  readonly histories: ClusterHistories;
  readonly operator: ChaosOperator;
  readonly copies: LastCopyTracker;
  readonly #world: RecoveriesDeps;
  readonly #invariants: RecoveryInvariants;
  readonly #reconvergence: Reconvergence;
  readonly #writers: readonly RecoveryWriter[];
  #probe: RestoredClusterClient | null = null;

  constructor(world: RecoveriesDeps) {
    const now = (): number => world.kernel.now();
    const histories = new ClusterHistories(world.plan, world.firstHistory);
    const invariants = new RecoveryInvariants(world.plan, histories, now);
    this.#world = world;
    this.histories = histories;
    this.#invariants = invariants;
    this.copies = new LastCopyTracker(world.nodes, histories, now);
    this.operator = new ChaosOperator({ ...world, invariants }, world.random);
    this.#reconvergence = new Reconvergence({ ...world, invariants, histories, operator: this.operator });
    this.#writers = Object.values(OPERATOR_HOSTS).map((host) => this.#createWriter(host));
  }

  start(): void {
    for (const writer of this.#writers) writer.start();
  }

  /** Whether a node has retired from the cluster whose log this member has had. */
  hasRetirements(member: MemberId): boolean {
    const history = this.histories.of(member);
    const hasRetired = this.histories.all.some(({ retiredLogs }) => retiredLogs.has(member));
    return hasRetired || (history?.retiredLogs.size ?? 0) > 0;
  }

  /** Takes every event before the other checks do. @throws InvariantViolation */
  observe(seen: Observation): void {
    if (seen.type === 'sent' || seen.type === 'turned') return;
    const world = this.#world;
    const node = world.nodes.find(({ id }) => id === nodeNameOf(seen.node));
    if (node === undefined) return;
    if (seen.type === 'ended') this.operator.watchMajorities();
    const recoveredCluster = this.histories.observe(seen, node);
    if (recoveredCluster !== null) this.#onRecoveredCluster(recoveredCluster, seen.node);
    this.copies.observe(seen, node);
    const history = this.histories.of(seen.node);
    if (history === undefined) return;
    if (seen.type === 'started' && node.disk.identity?.retired?.kind === 'survivor') {
      history.retiredLogs.set(seen.node, seen.recovered);
      if (this.#reconvergence.members.length === 0) this.#reconvergence.members = world.members();
      world.onRetired(node);
    }
    const machine = node.running?.runtime?.machine;
    if (history.revisions === null && machine !== undefined) this.#onFirstState(history, machine);
    if (world.isChecked()) this.#invariants.observe(seen, node, history);
  }

  /**
   * Call it regularly. Between the faults, the operator adds the nodes that have returned.
   * @throws InvariantViolation
   */
  check({ isHealed }: { readonly isHealed: boolean }): void {
    if (!this.#world.isChecked()) {
      this.#probe?.stop();
      return this.operator.stop();
    }
    this.operator.watchMajorities();
    this.copies.checkDeletions();
    if (isHealed) this.#reconvergence.addMissingNodes();
  }

  /** Ends a run whose faults have ended. @throws InvariantViolation */
  async finish(): Promise<void> {
    const world = this.#world;
    const { kernel } = world;
    this.operator.stop();
    while (!this.operator.isIdle) await kernel.run(kernel.now() + 500);
    const hasRetired = this.#reconvergence.members.length > 0;
    const leader = hasRetired ? await this.#reconvergence.run() : null;
    // The clients of a cluster that the operator has abandoned do not follow the other one.
    if (leader !== null && this.#hasOneLineage(leader)) await this.#awaitWriters();
    for (const client of [...this.#writers, this.#probe]) client?.stop();
    world.count('runs of quorate recover', this.operator.commandCount);
    world.count('recoveries without a loss', this.#invariants.losslessCount);
    if (world.isChecked()) world.count('conflicting recovered clusters', this.histories.current.length - 1);
    if (!hasRetired) return;
    await kernel.run(kernel.now() + CALL_TIMEOUT_MS + RESOLVE_TIMEOUT_MS);
    if (!world.isChecked()) return;
    this.#invariants.checkRegisters();
    if (leader === null && this.copies.hasDestroyedData) return;
    if (leader === null) {
      this.#invariants.fail(
        RECONVERGENCE_INVARIANT,
        'no node has usable data, although no fault has destroyed any',
      );
    }
    this.#invariants.checkFinalState(leader);
    world.count('recoveries checked to the end');
    world.count('writes that only lost/ has', this.copies.checkServedOrReported(leader));
  }

  #hasOneLineage({ member }: SimulatedNode): boolean {
    return this.histories.current.every((each) => each === this.histories.of(member));
  }

  async #awaitWriters(): Promise<void> {
    const before = this.#writers.map(({ acknowledgedCount }) => acknowledgedCount);
    await this.#reconvergence.until(RECONVERGENCE_INVARIANT, FOLLOW_WITHIN_MS, () => {
      const stuck = this.#writers.findIndex(({ acknowledgedCount }, at) => acknowledgedCount === before[at]);
      return stuck === -1 ? null : `the client on ${Object.values(OPERATOR_HOSTS)[stuck]} cannot write`;
    });
  }

  #onRecoveredCluster(recoveredCluster: ClusterHistory, initialMember: MemberId): void {
    const world = this.#world;
    world.count('recovered clusters bootstrapped');
    world.forkTolerant.creation.onClusterRestored(recoveredCluster.id);
    world.onRecoveredCluster();
    if (world.isChecked()) this.#invariants.onBootstrapped(recoveredCluster, initialMember);
  }

  #onFirstState(history: ClusterHistory, machine: StateMachine): void {
    const { kernel, plan, isChecked, forkTolerant } = this.#world;
    const { id: cluster, recoveryOrigin } = history;
    history.revisions = { first: machine.revision, last: machine.revision };
    if (recoveryOrigin === null) return;
    forkTolerant.views.onRecoveredCluster(machine.revision, recoveryOrigin.revision);
    if (!isChecked()) return;
    this.#invariants.onFirstState(history, machine);
    this.#probe?.stop();
    this.#probe = new RestoredClusterClient({
      driver: this.#connect(`probe-${cluster.slice(0, 8)}`, { cluster }),
      // The other clients follow the recovered cluster, and give these keys new deadlines.
      inheritance: { cluster, ...inheritedStateOf(machine), expiringKeys: [] },
      invariant: this.#invariants.restores,
      recording: {
        kernel,
        fail: (error) => {
          if (isChecked()) kernel.fail(error);
        },
      },
      aheadMs: (fromMs, toMs) => maxClockGainMs(plan, fromMs, toMs),
    });
    kernel.expectMicrotasks();
    this.#probe.start();
  }

  #createWriter(name: string): RecoveryWriter {
    const { random, recording, isChecked } = this.#world;
    const draws = random.stream(`writer ${name}`);
    return new RecoveryWriter({
      name,
      driver: this.#connect(name, { sessions: draws.chance(40) }),
      recording,
      draws,
      onAcknowledged: (write) => {
        this.copies.onAcknowledged(write.key);
        if (isChecked()) this.#invariants.onAcknowledged(write);
      },
      onRegisterCall: (clusterId, call) => this.#invariants.onRegisterCall(clusterId, call),
      onConflict: (message) => {
        if (isChecked() && this.histories.current.length === 1) {
          this.#invariants.fail(NO_FAILBACK_INVARIANT, `${name} reports: ${message}`);
        }
      },
    });
  }

  #connect(host: string, settings: Partial<SimulatedClientSettings>): ReturnType<typeof simulatedDriver> {
    const { nodes, kernel, random } = this.#world;
    const seeds = nodes.map((node) => formatEndpoint(node.settings.clientListen));
    const reach = { seeds, discover: true, sessions: true, sessionTtlMs: 60_000, ...settings };
    return simulatedDriver(new ClientHost(host, kernel), this.#world, random.stream(`client ${host}`), reach);
  }
}
