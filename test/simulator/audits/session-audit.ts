/**
 * Checks that writes in client sessions take effect exactly once. Clients increment one counter while the
 * simulator drops responses and kills the leader every five seconds. Afterwards the counter must equal the
 * number of increments, and the outcome of every increment must be known.
 *
 *   requested   1   2   3        the response to 2 is lost, and 2 is sent again to another node
 *   the log     1   2   2   3    the responses are 1, 2, 2, 3
 */

import { RandomSource } from '../../../src/base/seeded-random.ts';
import { STATE_LIMITS } from '../../../src/kv/cost/limits.ts';
import type { Entry } from '../../../src/raft/contract/entry.ts';
import { decodeEnvelope } from '../../../src/wire/log/envelope.ts';
import { formatEndpoint } from '../../../src/wire/names/endpoints.ts';
import { Invariants } from '../invariants/all-invariants.ts';
import type { Observation } from '../invariants/model/invariant.ts';
import { InvariantViolation } from '../invariants/model/invariant.ts';
import { Kernel } from '../kernel/kernel.ts';
import { TraceHash } from '../kernel/trace-hash.ts';
import { Network } from '../network/network.ts';
import { NetworkConditions } from '../network/network-conditions.ts';
import type { SimulationContext } from '../node/simulated-node.ts';
import { SimulatedNode } from '../node/simulated-node.ts';
import { CommittedArchive } from '../swarm/checks/committed-archive.ts';
import { generatePlan } from '../swarm/plan/generate-plan.ts';
import { hostsOf, nodeSettingsOf } from '../swarm/plan/node-settings.ts';
import { ClientHost, simulatedDriver } from '../workload/recording/simulated-client.ts';
import type { IncrementCounts } from './counting-client.ts';
import { CountingClient } from './counting-client.ts';

export interface SessionAuditOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly increments: number;
  /** The percentage of frames from nodes to clients that are lost. @default 30 */
  readonly lostPercent?: number;
  /** The interval at which the leader's process is killed. @default 5,000 */
  readonly killEveryMs?: number;
}

export interface SessionAudit {
  /** A hash of the run's network traffic. Two runs of one seed have the same hash. */
  readonly hash: string;
  readonly simulatedMs: number;
  /** The final value of the counter. */
  readonly counted: bigint;
  /** The number of frames from nodes to clients that the simulator dropped. */
  readonly lostResponses: number;
  /** The number of times that the simulator killed the leader. */
  readonly kills: number;
  /** The number of duplicate increments that retries added to the log. The state machine must ignore them. */
  readonly copies: number;
  /**
   * The number of increments whose outcome was unknown at first and was then resolved by asking the cluster.
   */
  readonly resolved: number;
}

const MACHINES = 4;
const CLIENTS_PER_MACHINE = 8;
const DOWN_MS = 1_000;
const SESSION_TTL_MS = 60_000;
/**
 * The virtual time allowed for each increment before the audit fails: about twenty times what an increment
 * needs.
 */
const MAX_MS_PER_INCREMENT = 400;
// Guarantees: SAFETY-3, SESSION-1
const INVARIANT = 'each increment takes effect once';

/**
 * Simulates a cluster and checks that every increment takes effect exactly once. Rejects with
 * `InvariantViolation` if an invariant is violated, or with any error that a node or the SDK throws.
 */
export async function auditSessions(options: SessionAuditOptions): Promise<SessionAudit> {
  return await new SessionAuditRun(options).run();
}

class SessionAuditRun implements SimulationContext {
  readonly kernel = new Kernel();
  readonly random: RandomSource;
  readonly network: Network;
  readonly #nodes: readonly SimulatedNode[];
  readonly #options: Required<SessionAuditOptions>;
  readonly #invariants: Invariants;
  readonly #trace = new TraceHash();
  readonly #archive = new CommittedArchive();
  readonly #clients: readonly CountingClient[];
  readonly #counts: IncrementCounts = { values: [], resolved: 0, again: 0, lost: [] };
  #kills = 0;
  #finished = false;
  /** The number of increment requests in the applied log entries, including duplicates. */
  #inLog = 0;
  #appliedThrough = 0;

  constructor(options: SessionAuditOptions) {
    this.#options = { lostPercent: 30, killEveryMs: 5_000, ...options };
    const { seed, nodes: size } = options;
    // Use the default session limits instead of the low limits that `generatePlan` may choose. With low
    // limits some clients get no session, and a client without a session cannot determine the outcome of its
    // writes.
    const own = { clients: MACHINES, faults: [], stateLimits: STATE_LIMITS };
    const plan = { ...generatePlan(seed, { size }), spares: 0, ...own };
    this.random = new RandomSource(seed);
    this.network = new Network({
      kernel: this.kernel,
      conditions: new NetworkConditions(this.random),
      trace: this.#trace,
    });
    this.network.conditions.linkQuality = plan.linkQuality;
    this.network.conditions.responsesLostPercent = this.#options.lostPercent;
    const settings = nodeSettingsOf(plan);
    this.#nodes = settings.map((each) => new SimulatedNode(each, plan, this));
    this.#invariants = new Invariants(
      this.#nodes.map(({ member }) => member),
      plan.timing,
    );
    const endpoints = settings.map(({ clientListen }) => formatEndpoint(clientListen));
    this.#clients = hostsOf(plan).clients.flatMap((host) => this.#createClients(host, endpoints));
  }

  async run(): Promise<SessionAudit> {
    const { increments } = this.#options;
    for (const node of this.#nodes) node.start();
    this.#nodes[0]?.init({ minUptimeMs: 0 });
    this.#scheduleLeaderKill();
    let left = increments;
    const next = (): boolean => {
      left -= 1;
      return left >= 0;
    };
    const whole = Promise.all(this.#clients.map((client) => client.incrementWhile(next)));
    whole.then(() => this.#finish()).catch((error: unknown) => this.kernel.fail(error));
    const endMs = increments * MAX_MS_PER_INCREMENT + 60_000;
    while (!this.#finished && this.kernel.now() < endMs) await this.kernel.run(this.kernel.now() + 1_000);
    if (!this.#finished) this.#fail(`clients are still waiting after ${endMs} ms`);
    return this.#checkResult();
  }

  observe(seen: Observation): void {
    const observation = this.#archive.observeAndFillCompacted(seen);
    try {
      this.#invariants.observe(observation, this.kernel.now());
    } catch (error) {
      this.kernel.fail(error);
    }
    if (observation.type !== 'applied') return;
    this.#archive.add(observation.entry, this.kernel.now());
    this.#countLoggedIncrements(observation.entry);
  }

  note(): void {}

  ended(node: SimulatedNode, error: Error | null): void {
    if (error !== null) this.kernel.fail(new Error(`${node.id} exited unexpectedly`, { cause: error }));
  }

  #createClients(host: string, endpoints: readonly string[]): CountingClient[] {
    const machine = new ClientHost(host, this.kernel);
    const reach = { seeds: endpoints, discover: true, sessions: true, sessionTtlMs: SESSION_TTL_MS };
    const driver = simulatedDriver(machine, this, this.random.stream(`client ${host} engine`), reach);
    return Array.from({ length: CLIENTS_PER_MACHINE }, (_, turn) => {
      const draws = this.random.stream(`client ${host} caller ${turn}`);
      return new CountingClient({ driver, draws, kernel: this.kernel, counts: this.#counts });
    });
  }

  #scheduleLeaderKill(): void {
    this.kernel.schedule(this.#options.killEveryMs, () => {
      const leader = this.#nodes.find(({ isLeader }) => isLeader);
      if (leader !== undefined) {
        this.#kills += 1;
        leader.crash('kill');
        this.kernel.schedule(DOWN_MS, () => leader.start());
      }
      this.#scheduleLeaderKill();
    });
  }

  /**
   * Counts the increment requests in an applied log entry. Each log index is counted only once, when the
   * first node applies it. Other checks verify that all nodes apply the same entries.
   */
  #countLoggedIncrements(entry: Entry): void {
    if (entry.index <= this.#appliedThrough) return;
    this.#appliedThrough = entry.index;
    if (entry.kind !== 'command') return;
    const { requests } = decodeEnvelope(entry.data);
    this.#inLog += requests.filter(({ operation }) => operation.type === 'increment').length;
  }

  #finish(): void {
    this.#finished = true;
  }

  #checkResult(): SessionAudit {
    const { values, lost, resolved } = this.#counts;
    const { increments } = this.#options;
    if (lost.length > 0) this.#fail(`the results of ${lost.length} writes stay unknown: ${lost[0]}`);
    // Each increment returns the new value of the counter, so the sorted responses must be 1, 2, 3, … without
    // a gap.
    const missing = values
      .toSorted((a, b) => (a < b ? -1 : 1))
      .findIndex((value, at) => value !== BigInt(at) + 1n);
    if (missing >= 0) {
      this.#fail(`${increments} increments were requested, but no response contains ${missing + 1}`);
    }
    const revisions = this.#nodes.map(({ running }) => running?.runtime?.machine.revision ?? 0);
    const counted = BigInt(Math.max(...revisions)) - 1n;
    if (counted !== BigInt(increments)) {
      this.#fail(`${increments} increments were requested, but ${counted} took effect`);
    }
    const audit = {
      hash: this.#trace.hex(),
      simulatedMs: this.kernel.now(),
      counted,
      lostResponses: this.network.counts.responsesLost,
      kills: this.#kills,
      copies: this.#inLog - increments,
      resolved,
    };
    const { lostResponses, kills, copies } = audit;
    if (Math.min(lostResponses, kills, copies, resolved) === 0) {
      throw new Error('one of the faults never occurred, so this run proves nothing');
    }
    return audit;
  }

  #fail(detail: string): never {
    throw new InvariantViolation(INVARIANT, null, this.kernel.now(), detail);
  }
}
