/**
 * One run in which the leader and a majority stay healthy, while the other nodes have lasting or repeating
 * faults. The run allows no outage, so all its bounds are in the simulator's time.
 */
import { invariant } from '../../../../src/base/assert.ts';
import { createDb } from '../../../../src/client/db.ts';
import type { EngineDriver } from '../../../../src/client/requests/driver.ts';
import { DEFAULT_TIMEOUT_MS } from '../../../../src/wire/defaults.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { InvariantViolation } from '../../invariants/model/invariant.ts';
import { gracePeriodMs, maxGraceDelayMs, maxMinorityDelayMs } from '../../invariants/service/grace-bounds.ts';
import { ABANDONED_TTL_MS } from '../../invariants/service/impaired-leases.ts';
import type { ScenarioPlan } from '../../node/scenario.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { ClientHost, simulatedDriver } from '../../workload/recording/simulated-client.ts';
import { WorkerHost } from '../queue/worker-host.ts';
import { BalancedRoute } from './balanced-route.ts';
import {
  CONNECTIVITY_FAULTS,
  impairDisk,
  MINORITY_FAULTS,
  type MinorityFault,
  MinorityFaults,
} from './minority-faults.ts';
import { ProgressScenario } from './progress-scenario.ts';

// Guarantees: LEASE-7
const EXPIRY_ON_TIME = 'a faulty minority delays no expiry by more than seconds';
const LEADER_STAYS = 'a faulty minority does not depose the leader';

/** The faults begin this long after the election, which had no clients and so a short grace period. */
const ELECTION_GRACE_MS = 10_000;
/** The time that a healthy leader needs to notice a deadline and to commit the expiry. */
const COMMIT_MS = 150;
/** The time that a waiting worker needs to claim a job, including a failover from a silent node. */
const CLAIM_MS = 1_500;

const SMALL_FLEETS = [
  { clientCount: 5, leasesPerClient: 1, faultyMs: 60_000 },
  { clientCount: 50, leasesPerClient: 1, faultyMs: 30_000 },
];
const LARGE_FLEETS = [
  { clientCount: 50, leasesPerClient: 40, faultyMs: 30_000 },
  { clientCount: 500, leasesPerClient: 1, faultyMs: 30_000 },
];
const LARGE_FLEET_PERCENT = 20;
/** How long each fault lasts, and how long the node is then healthy. */
const CYCLES = [
  { downMs: 1_000, upMs: 4_000 },
  { downMs: 2_000, upMs: 1_000 },
  { downMs: 6_000, upMs: 3_000 },
  { downMs: Infinity, upMs: 0 },
];
/** The default election timeouts, with half the heartbeats to save CPU time. */
const TIMING = { heartbeatMs: 100, minElectionTimeoutMs: 300, maxElectionTimeoutMs: 600 };
const MAX_HEALTH_CHECK_DELAY_MS = 1_000;
const POLL_MS = 100;
const WORKER_HOST = 'worker';
const JOB_TTL_MS = 5_000;
const SESSIONS = { sessions: true, sessionTtlMs: 60_000 };

export class MinorityRun extends ProgressScenario {
  protected override readonly probeAfterMs = 4_000;
  protected override readonly leaseInvariant = EXPIRY_ON_TIME;
  /** The last node is a spare, which may join as a learner or a replica. */
  readonly #voters = this.nodes.slice(0, -1);
  /** The nodes that get faults, and the faults that each can have. */
  readonly #faulty = new Map<SimulatedNode, readonly MinorityFault[]>();
  readonly #routes: BalancedRoute[] = [];

  constructor(plan: ScenarioPlan) {
    const settingsOf: ScenarioPlan['settingsOf'] = (size) =>
      plan.settingsOf(size, 1).map((settings) => ({ ...settings, ...TIMING }));
    super({ ...plan, settingsOf, tuning: { ...plan.tuning, runtimeTuning: {} } }, 'faulty minority');
  }

  protected override async play(): Promise<void> {
    const { draws, kernel } = this;
    await this.bootstrap(this.#voters);
    const graceEndsAtMs = kernel.now() + ELECTION_GRACE_MS;
    const leader = this.nodes.find(({ isLeader }) => isLeader);
    invariant(leader !== undefined, 'the cluster must have a leader');
    await this.#chooseFaultyNodes(leader);

    const { clientCount, leasesPerClient, faultyMs } = draws.pick(
      draws.chance(LARGE_FLEET_PERCENT) ? LARGE_FLEETS : SMALL_FLEETS,
    );
    this.count(`faulty minorities with ${clientCount} clients and ${clientCount * leasesPerClient} leases`);
    const hosts = Array.from({ length: clientCount }, (_, i) => `f${i + 1}`);
    const keys = await this.#registerFleet(hosts, leasesPerClient);
    await this.operator.pause(graceEndsAtMs - kernel.now());
    invariant(runtimeOf(leader).machine.leaseCount === keys.length, 'the fleet must hold its leases');

    Promise.all([this.#monitorLeader(leader), this.#checkSessionExpiry(), this.#checkRedelivery()]).catch(
      kernel.fail,
    );
    this.startChecks(keys, this.#healthy);
    const faults = new MinorityFaults(
      this.network.conditions,
      this.nodes.map(({ id }) => id),
      [...hosts, WORKER_HOST],
    );
    const untilMs = kernel.now() + faultyMs;
    await Promise.all(
      [...this.#faulty].map(([node, kinds]) => this.#keepFailing(faults, node, kinds, untilMs)),
    );
  }

  get #healthy(): readonly SimulatedNode[] {
    return this.#voters.filter((node) => !this.#faulty.has(node));
  }

  async #chooseFaultyNodes(leader: SimulatedNode): Promise<void> {
    const { draws } = this;
    const role = draws.pick([null, null, 'learner', 'replica'] as const);
    const voterCount =
      role !== null && draws.chance(50) ? 0 : draws.between(1, Math.floor(this.#voters.length / 2));
    while (this.#faulty.size < voterCount) {
      this.#faulty.set(draws.pick(this.#healthy.filter((node) => node !== leader)), MINORITY_FAULTS);
    }
    if (role !== null) await this.#addFaultyNonVoter(leader, role);
  }

  async #addFaultyNonVoter(leader: SimulatedNode, role: 'learner' | 'replica'): Promise<void> {
    const spare = this.nodes.at(-1);
    invariant(spare !== undefined, 'the run must have a spare node');
    leader.changeMembers({ type: 'add', id: spare.id, isReplica: role === 'replica' });
    spare.start();
    await this.until(
      () => (spare.running?.runtime ?? null) !== null,
      () => this.operator.pause(1),
    );
    // A learner gets a vote as soon as it has caught up. A hung disk prevents that for the whole run.
    if (role === 'learner') impairDisk(spare, { stuck: true });
    await this.until(() => runtimeOf(leader).raft.status().membership.learners.includes(spare.member));
    this.#faulty.set(spare, role === 'learner' ? CONNECTIVITY_FAULTS : MINORITY_FAULTS);
    this.count(`faulty ${role}s`);
  }

  /** Starts the clients one by one, so that their renewals are spread out, and returns their keys. */
  async #registerFleet(hosts: readonly string[], leasesPerClient: number): Promise<readonly string[]> {
    const balancedPercent = this.draws.pick([0, 0, 20, 100]);
    const keysOf = (host: string) => Array.from({ length: leasesPerClient }, (_, i) => `${host}/${i}`);
    for (const host of hosts) {
      const driver = this.draws.chance(balancedPercent)
        ? this.#connectThroughBalancer(host)
        : this.#connectDirectly(new ClientHost(host, this.kernel));
      this.register(host, driver, keysOf(host));
      await this.operator.pause(ELECTION_GRACE_MS / 3 / hosts.length);
    }
    return hosts.flatMap(keysOf);
  }

  #connectDirectly(machine: ClientHost, instance = 0): EngineDriver {
    const seeds = this.#voters.map(({ settings }) => formatEndpoint(settings.clientListen));
    const draws = this.random.stream(`${machine.host} ${instance}`);
    return simulatedDriver(machine, this, draws, { ...SESSIONS, seeds, discover: true });
  }

  #connectThroughBalancer(host: string): EngineDriver {
    const { kernel } = this;
    const route = new BalancedRoute(this.network, this.draws.pick(this.#voters));
    this.#routes.push(route);
    const reach = { ...SESSIONS, seeds: ['balancer:7400'], discover: false };
    return simulatedDriver(
      new ClientHost(host, kernel),
      { kernel, network: route },
      this.random.stream(host),
      reach,
    );
  }

  /** Repeats one fault or a mix of faults. The node's balanced clients leave and return each time. */
  async #keepFailing(
    faults: MinorityFaults,
    node: SimulatedNode,
    kinds: readonly MinorityFault[],
    untilMs: number,
  ): Promise<void> {
    const { kernel, operator } = this;
    const draws = this.random.stream(`faults of ${node.id}`);
    const mix = draws.chance(25) ? kinds : [draws.pick(kinds)];
    const { downMs, upMs } = draws.pick(CYCLES);
    const routes = this.#routes.filter(({ home }) => home === node);
    await operator.pause(draws.below(ABANDONED_TTL_MS));
    while (kernel.now() < untilMs) {
      const fault = draws.pick(mix);
      const forMs = Math.min(downMs, untilMs - kernel.now());
      this.note(() => `fault: ${fault} for ${forMs.toFixed(0)} ms, on ${node.id}`);
      this.count(`minority faults: ${fault}`);
      const endFault = faults.begin(fault, node, forMs);
      const healthCheckMs = draws.below(MAX_HEALTH_CHECK_DELAY_MS);
      kernel.schedule(healthCheckMs, () => {
        for (const route of routes) route.moveTo(draws.pick(this.#healthy));
        if (routes.length > 0) this.count('failovers of a load balancer');
      });
      await operator.pause(forMs);
      endFault();
      kernel.schedule(healthCheckMs, () => {
        for (const route of routes) route.moveTo(node);
      });
      await operator.pause(upMs);
    }
  }

  /** Checks the guarantee's preconditions. */
  async #monitorLeader(leader: SimulatedNode): Promise<void> {
    const { term } = leader;
    const { raft } = runtimeOf(leader);
    while (!this.isOver) {
      invariant(raft.status().membership.voters.length === this.#voters.length, 'the voters must not change');
      if (!leader.isLeader || leader.term !== term) {
        throw new InvariantViolation(LEADER_STAYS, leader.id, this.kernel.now(), `term ${term} has ended`);
      }
      await this.operator.pause(POLL_MS);
    }
  }

  /** Clients that have lost their only connection get a grace period, in which only they count. */
  protected override maxLeaseLatenessMs(): number {
    const clientCount = this.nodes.find(({ isLeader }) => isLeader)?.peakClientCount ?? 0;
    const sinceReconnectMs = this.kernel.now() - (this.network.reconnectTimesMs.at(-1) ?? -Infinity);
    const movedCount = this.#routes.filter(({ home }) => this.#faulty.has(home)).length;
    const areReturning = movedCount > 0 && sinceReconnectMs <= gracePeriodMs(clientCount) + COMMIT_MS;
    const graceMs = areReturning ? maxGraceDelayMs(movedCount, 'reconnects') : 0;
    return Math.max(maxMinorityDelayMs(clientCount), graceMs) + COMMIT_MS;
  }

  async #checkSessionExpiry(): Promise<void> {
    const operation = encodeOperation({ type: 'sessionOpen', ttlMs: ABANDONED_TTL_MS });
    while (!this.isOver) {
      const opened = await this.operator.sendUnrecorded({ kind: 'repeat', operation });
      invariant(
        opened?.type === 'writeResponse' && opened.response.type === 'sessionOpen',
        'the session must open',
      );
      const { session } = opened.response;
      await this.awaitExpiry(
        EXPIRY_ON_TIME,
        () => this.maxLeaseLatenessMs(),
        (machine) => machine.lifetimeOf('sessions', session) !== null,
      );
      this.count('sessions expired with a faulty minority');
    }
  }

  /** Passes one job from worker to worker. Each dies as soon as it has the job. */
  async #checkRedelivery(): Promise<void> {
    const { kernel } = this;
    for (let attempt = 1; !this.isOver; attempt += 1) {
      const dueMs = kernel.now() + JOB_TTL_MS;
      const worker = new WorkerHost(WORKER_HOST, kernel);
      const driver = this.#connectDirectly(worker, attempt);
      const queue = createDb(driver, DEFAULT_TIMEOUT_MS, WORKER_HOST).queue('jobs', {
        maxAttempts: 100,
        backoffMs: 0,
      });
      if (attempt === 1) await queue.push('job');
      queue.take({ ttlMs: JOB_TTL_MS }).then(() => worker.kill(), kernel.fail);
      // The bound drops when a grace period ends, and the worker still needs time for its claim after that.
      let maxLateMs = 0;
      while (worker.isAlive) {
        maxLateMs = Math.max(maxLateMs, this.maxLeaseLatenessMs() + CLAIM_MS);
        const lateMs = kernel.now() - dueMs;
        if (lateMs > maxLateMs) {
          const detail = `a job is still not redelivered ${lateMs.toFixed(0)} ms after its dead worker's TTL`;
          throw new InvariantViolation(EXPIRY_ON_TIME, null, kernel.now(), detail);
        }
        await this.operator.pause(POLL_MS);
      }
      this.network.closeConnectionsOf(worker);
      if (attempt > 1) this.count('jobs redelivered with a faulty minority');
    }
  }
}

function runtimeOf({ running }: SimulatedNode) {
  const runtime = running?.runtime ?? null;
  invariant(runtime !== null, 'the node must be running');
  return runtime;
}
