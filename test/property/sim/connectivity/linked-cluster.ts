/**
 * A cluster of complete nodes with clients, for tests that determine which nodes are connected. It uses the
 * simulator's parts and checks all invariants, with no other faults than those of the test.
 */

import { RandomSource } from '../../../../src/base/seeded-random.ts';
import { writePayload } from '../../../../src/client/engine/rules/request-payload.ts';
import type { WatchParams, WatchUpdate } from '../../../../src/client/engine/state/open-watch.ts';
import type { EngineDriver } from '../../../../src/client/requests/driver.ts';
import type { Operation } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { HistoryRetention } from '../../../../src/kv/history/compaction.ts';
import type { ScrubSchedule } from '../../../../src/server/host/node-host.ts';
import { SNAPSHOT_CHUNK_BYTES } from '../../../../src/storage/index.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import { HEALTHY_DISK, type LatencyRange } from '../../../simulator/disk/index.ts';
import { Invariants } from '../../../simulator/invariants/all-invariants.ts';
import { InvariantViolation, type Observation } from '../../../simulator/invariants/model/invariant.ts';
import { Kernel } from '../../../simulator/kernel/kernel.ts';
import { TraceHash } from '../../../simulator/kernel/trace-hash.ts';
import type { ClientOperation } from '../../../simulator/linearizability/index.ts';
import { Network } from '../../../simulator/network/network.ts';
import { type DirectedLink, NetworkConditions } from '../../../simulator/network/network-conditions.ts';
import type { SimulationContext } from '../../../simulator/node/simulated-node.ts';
import { SimulatedNode } from '../../../simulator/node/simulated-node.ts';
import { CommittedArchive } from '../../../simulator/swarm/checks/committed-archive.ts';
import { generatePlan } from '../../../simulator/swarm/plan/generate-plan.ts';
import { hostsOf, nodeSettingsOf } from '../../../simulator/swarm/plan/node-settings.ts';
import type { RaftTiming } from '../../../simulator/swarm/plan/plan.ts';
import { createClients } from '../../../simulator/workload/all-clients.ts';
import type { HistorySink } from '../../../simulator/workload/recording/call-recorder.ts';
import { ClientHost, simulatedDriver } from '../../../simulator/workload/recording/simulated-client.ts';
import type { Links } from '../../../support/connectivity.ts';
import { allLinks, link } from '../../../support/connectivity.ts';

export const E_MS = 300;
export const TIMING: RaftTiming = {
  heartbeatMs: 30,
  minElectionTimeoutMs: E_MS / 2,
  maxElectionTimeoutMs: E_MS,
};
const RECENT_TRACE_LINES = 120;
const CALL = { timeoutMs: 60_000, signal: undefined };

export interface LinkedClusterOptions {
  /** @default the simulator's small limits */
  readonly history?: HistoryRetention;
  /** The zone of each node. @default none */
  readonly zones?: readonly string[];
  /** Leaves out the clients that read and write all the time. @default false */
  readonly isIdle?: boolean;
  /** @default the timing that belongs to E_MS */
  readonly timing?: RaftTiming;
  /** The duration of syncs by the position of the node. @default as on a healthy disk */
  readonly syncMs?: (place: number) => LatencyRange;
  /** The free space that every disk reports. @default none is reported, and disks are not monitored */
  readonly freeBytes?: number;
  /** The rate at which nodes check their disks. @default that of the product, which begins after a minute */
  readonly scrubPace?: ScrubSchedule;
  /**
   * Uses real sizes for limits and snapshot chunks, and this amount of log between two snapshots.
   * @default small,
   * random sizes
   */
  readonly realSizes?: { readonly snapshotLogBytes: number };
}

const REAL_SIZES = { runtimeTuning: {}, snapshotChunkBytes: SNAPSHOT_CHUNK_BYTES };

export interface Put {
  readonly key: string;
  readonly value: Uint8Array;
}

interface Rejection {
  readonly code: string;
  readonly afterMs: number;
}

/** The current leader according to the node itself. */
export interface Leadership {
  readonly leader: string;
  readonly term: number;
}

/** An answered request that only a leader with a quorum can answer. */
interface Served {
  readonly callMs: number;
  readonly returnMs: number;
}

export class LinkedCluster implements SimulationContext {
  readonly kernel = new Kernel();
  readonly random: RandomSource;
  readonly network: Network;
  readonly nodes: readonly SimulatedNode[];
  readonly served: Served[] = [];
  /** Lost links, as reported by either end. */
  readonly lostLinks: string[] = [];
  /** All requests and answers of the clients. */
  readonly recorded: ClientOperation[] = [];
  /** The names of invariants that the test itself violates. */
  readonly suspended = new Set<string>();
  readonly #invariants: Invariants;
  readonly #archive = new CommittedArchive();
  readonly #trace: string[] = [];
  readonly #loader: EngineDriver;
  readonly #stopped = new Set<SimulatedNode>();
  #callIds = 0;

  /** Starts the nodes and the clients. The seed also determines delays and windows. */
  constructor(
    seed: number,
    size: number,
    {
      timing = TIMING,
      syncMs,
      freeBytes,
      realSizes,
      scrubPace,
      zones,
      history,
      isIdle = false,
    }: LinkedClusterOptions = {},
  ) {
    // Without the extras, the limits are never scaled down.
    const { stateLimits } = generatePlan(seed, { extras: 'never' });
    const drawn = {
      ...generatePlan(seed, { size }),
      timing,
      stateLimits,
      clients: 2,
      spares: 0,
      zoning: null,
    };
    const plan = realSizes === undefined ? drawn : { ...drawn, ...REAL_SIZES, ...realSizes };
    this.random = new RandomSource(seed);
    this.network = new Network({
      kernel: this.kernel,
      conditions: new NetworkConditions(this.random),
      trace: new TraceHash(),
    });
    this.network.conditions.linkQuality = plan.linkQuality;
    const settings = nodeSettingsOf(plan).map((each, place) => ({
      ...each,
      history: history ?? each.history,
      zone: zones?.[place] ?? null,
    }));
    this.nodes = settings.map(
      (each) => new SimulatedNode(each, { ...plan, ...(scrubPace === undefined ? {} : { scrubPace }) }, this),
    );
    this.#invariants = new Invariants(
      this.nodes.map(({ member }) => member),
      timing,
    );
    const endpoints = settings.map(({ clientListen }) => formatEndpoint(clientListen));
    for (const [place, node] of this.nodes.entries()) {
      node.disk.setFaults({ syncMs: syncMs?.(place) ?? HEALTHY_DISK.syncMs });
      node.freeBytes = freeBytes ?? null;
      node.start();
    }
    this.nodes[0]?.init({ minUptimeMs: 0 });
    this.#loader = simulatedDriver(
      new ClientHost('loader', this.kernel),
      this,
      this.random.stream('loader'),
      {
        seeds: endpoints,
        discover: true,
        sessions: true,
        sessionTtlMs: 60_000,
      },
    );
    if (!isIdle) this.#startClients(endpoints, hostsOf(plan).clients, timing.maxElectionTimeoutMs);
  }

  get ids(): readonly string[] {
    return this.nodes.map(({ id }) => id);
  }

  get committed(): CommittedArchive['committed'] {
    return this.#archive.committed;
  }

  get nowMs(): number {
    return this.kernel.now();
  }

  /** Of the nodes that consider themselves leader, the one with the highest term. */
  get leadership(): Leadership | null {
    const [first] = this.leaders.toSorted((a, b) => b.term - a.term);
    return first === undefined ? null : { leader: first.id, term: first.term };
  }

  get leaders(): readonly SimulatedNode[] {
    return this.nodes.filter((node) => node.isLeader);
  }

  /** The last recorded events, for the message of a failure. */
  get recentTrace(): string {
    return this.#trace.slice(-RECENT_TRACE_LINES).join('\n');
  }

  node(id: string): SimulatedNode {
    const found = this.nodes.find((node) => node.id === id);
    if (found === undefined) throw new RangeError(`no node ${id}`);
    return found;
  }

  async run(forMs: number): Promise<void> {
    await this.kernel.run(this.nowMs + forMs);
  }

  /** From now on, nodes are only connected by these links. Clients reach all nodes. */
  setLinks(links: Links): void {
    const blocked = this.ids.flatMap((from) =>
      this.ids.filter((to) => to !== from && !links.has(link(from, to))).map((to) => ({ from, to })),
    );
    this.note(() => `these links work: ${[...links].join(' ')}`);
    this.network.conditions.setBlocked(blocked);
  }

  /** Limits the bandwidth between nodes from now on. Clients are not affected. */
  limitBandwidth(bytesPerMs: number): void {
    this.note(() => `links carry ${bytesPerMs} bytes in a millisecond`);
    this.network.conditions.setThrottled(this.#pairs.map((each) => ({ ...each, bytesPerMs })));
  }

  /** Sets the round-trip time between nodes from now on. Clients are not affected. */
  setRoundTrip(roundTripMs: number): void {
    this.note(() => `a round trip takes ${roundTripMs} ms`);
    const late = { lateMs: roundTripMs / 2, sinceMs: Number.NEGATIVE_INFINITY };
    this.network.conditions.setDelayed(this.#pairs.map((each) => ({ ...each, ...late })));
  }

  get #pairs(): readonly DirectedLink[] {
    return this.ids.flatMap((from) => this.ids.filter((to) => to !== from).map((to) => ({ from, to })));
  }

  /** An additional client puts the values one after the other. */
  async put(values: readonly Put[]): Promise<void> {
    const left = new Set(values);
    const putAll = async (): Promise<void> => {
      for (const each of values) {
        await this.#putOne(each);
        left.delete(each);
      }
    };
    this.kernel.expectMicrotasks();
    putAll().catch(this.kernel.fail);
    while (left.size > 0) await this.run(100);
  }

  /** An additional client puts all values at once. */
  async burst(values: readonly Put[]): Promise<void> {
    const left = new Set(values);
    this.kernel.expectMicrotasks();
    for (const each of values) this.#putOne(each).then(() => left.delete(each), this.kernel.fail);
    while (left.size > 0) await this.run(100);
  }

  /**
   * The additional client makes a put that must fail. Returns the code of its error and the time until then.
   */
  async rejection(timeoutMs: number): Promise<Rejection> {
    const sinceMs = this.nowMs;
    const rejections: Rejection[] = [];
    this.kernel.expectMicrotasks();
    this.#putOne({ key: 'rejected', value: new Uint8Array() }, timeoutMs).then(
      () => this.kernel.fail(new Error('the put has succeeded')),
      (error: unknown) =>
        QuorateError.is(error)
          ? rejections.push({ code: error.code, afterMs: this.nowMs - sinceMs })
          : this.kernel.fail(error),
    );
    while (rejections[0] === undefined) await this.run(100);
    return rejections[0];
  }

  /** The additional client sends a write, and does not wait for its response. */
  send(operation: Operation): void {
    this.kernel.expectMicrotasks();
    this.#loader.call(writePayload(operation), CALL).catch(this.kernel.fail);
  }

  /** Sends a put from the additional client, and reports its latency. A failed put fails the run. */
  timePut(put: Put, timeoutMs: number, record: (latencyMs: number) => void): void {
    const sinceMs = this.nowMs;
    this.kernel.expectMicrotasks();
    this.#putOne(put, timeoutMs).then(() => record(this.nowMs - sinceMs), this.kernel.fail);
  }

  /** Opens a watch of the additional client. */
  watch(terms: WatchParams, onUpdate: (update: WatchUpdate) => void): ReturnType<EngineDriver['watch']> {
    this.kernel.expectMicrotasks();
    return this.#loader.watch(terms, CALL.timeoutMs, onUpdate);
  }

  /** Stops a node gracefully. */
  stop(node: SimulatedNode): void {
    this.#stopped.add(node);
    node.stop();
  }

  async #putOne({ key, value }: Put, timeoutMs = CALL.timeoutMs): Promise<void> {
    const put = { type: 'put', conditions: [], returnPrevious: false } as const;
    const write = writePayload({ ...put, key: Buffer.from(key), value });
    await this.#loader.call(write, { ...CALL, timeoutMs });
  }

  /** From now on, no sync of the node's disk completes. */
  stallDisk(id: string): void {
    this.note(() => `the disk of ${id} is stuck`);
    this.node(id).disk.setFaults({ ...HEALTHY_DISK, stuck: true });
  }

  /**
   * Isolates these nodes and runs for `forMs`, so that their logs lag. They stay isolated until the next
   * `setLinks`.
   */
  async isolateFor(ids: readonly string[], forMs: number): Promise<void> {
    const left = [...allLinks(this.ids)].filter((each) => !ids.some((id) => each.split('>').includes(id)));
    this.setLinks(new Set(left));
    await this.run(forMs);
  }

  note(line: () => string): void {
    const text = `${this.nowMs.toFixed(1)} ${line()}`;
    this.#trace.push(text);
    if (text.includes('logs: link down')) this.lostLinks.push(text);
  }

  observe(seen: Observation): void {
    const observation = this.#archive.observeAndFillCompacted(seen);
    if (observation.type === 'applied') this.#archive.add(observation.entry, this.nowMs);
    try {
      this.#invariants.observe(observation, this.nowMs);
    } catch (error) {
      if (!(error instanceof InvariantViolation && this.suspended.has(error.invariant))) {
        this.kernel.fail(error);
      }
    }
  }

  /** Fails the run if a node exits, unless the test has stopped it. */
  ended(node: SimulatedNode, error: QuorateError | null): void {
    if (error === null && this.#stopped.has(node)) return;
    this.kernel.fail(error ?? new Error(`${node.id} ended`));
  }

  #startClients(endpoints: readonly string[], hosts: readonly string[], timeoutMs: number): void {
    const timing = { maxThinkMs: 80, timeoutsMs: [timeoutMs / 2, timeoutMs, 4 * timeoutMs] };
    const { kernel, network, random } = this;
    const recording: HistorySink = {
      kernel,
      record: (operation) => {
        const { callMs, returnMs } = operation;
        this.recorded.push(operation);
        if (neededLeader(operation)) this.served.push({ callMs, returnMs });
      },
      nextCallId: () => {
        this.#callIds += 1;
        return this.#callIds;
      },
      note: (line) => this.note(line),
      rejected: () => {},
      fail: kernel.fail,
    };
    const options = { hosts, endpoints, watchers: [], timing, aheadMs: () => 0 };
    const { clients } = createClients({ kernel, network }, random, options, recording);
    for (const client of clients) client.start();
  }
}

function neededLeader(operation: ClientOperation): boolean {
  if (operation.outcome.type !== 'ok') return false;
  return operation.type === 'write' || operation.outcome.output.level === 'linearizable';
}
