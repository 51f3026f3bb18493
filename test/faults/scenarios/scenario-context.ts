/** The environment of a scenario: the cluster, the clients' history, and the measurements. */

import type { FaultableCluster, FaultNode, Proof } from '../../support/faults/faultable-cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import type { LeaderTrace } from './leader-trace.ts';
import type { NodesOf } from './nodes-of.ts';
import { slowedBytes, stoppedBytes } from './proof-counts.ts';
import type { Recorded, RecordedRequest, Recorder } from './recorder.ts';
import { hasResponse, isAcknowledgedWrite } from './recorder.ts';
import type { RecordingClientOptions } from './recording-client.ts';
import { RecordingClient } from './recording-client.ts';
import type { Measure } from './scenario.ts';
import { E_MS } from './scenario.ts';
import { longestGapMs } from './service.ts';
import type { TimerLag } from './timer-lag.ts';
import type { Watchers } from './watchers.ts';

/** Not a guarantee, only a timeout. The longest bound for a change of leader is 3000 ms. */
const WAIT_TIMEOUT_MS = 25 * E_MS;
/** Service may also have to wait for processes to start. */
const SERVICE_TIMEOUT_MS = 30_000;
/** A client's deadline is a timer in a process that shares two processors with the cluster. */
const DEADLINE_SLACK_MS = 400;

/**
 * The steps of a failover that can each be delayed by waiting for a CPU: failure detection, election, vote
 * and commit.
 */
export const LATE_STEPS = 4;

interface Limits {
  readonly atMost?: number;
  readonly atLeast?: number;
}

type Happened = (before: Proof, after: Proof) => boolean;

export interface ScenarioContextOptions {
  readonly cluster: FaultableCluster;
  readonly recorder: Recorder;
  readonly trace: LeaderTrace;
  readonly watchers: Watchers;
  readonly lateness: TimerLag;
  readonly timeoutMs: number;
}

export class ScenarioContext {
  readonly cluster: FaultableCluster;
  readonly trace: LeaderTrace;
  readonly watchers: Watchers;
  readonly measures: Measure[] = [];
  readonly violations: string[] = [];
  readonly misses: string[] = [];
  readonly expectedEffects: { readonly what: string; readonly happened: Happened }[] = [];
  readonly #recorder: Recorder;
  readonly #timeoutMs: number;
  readonly #lateness: TimerLag;

  constructor({ cluster, recorder, trace, watchers, lateness, timeoutMs }: ScenarioContextOptions) {
    this.cluster = cluster;
    this.#recorder = recorder;
    this.trace = trace;
    this.watchers = watchers;
    this.#lateness = lateness;
    this.#timeoutMs = timeoutMs;
  }

  /** Returns an additional client whose operations are checked with all others. The caller must close it. */
  client(options: Omit<RecordingClientOptions, 'nodes' | 'pinnedTo'>): RecordingClient {
    return new RecordingClient({ ...options, nodes: this.cluster.nodes, pinnedTo: null }, this.#recorder);
  }

  /** Records an operation that another process sends. Its outcome is recorded as unknown. */
  recordUnknown(client: string, asked: RecordedRequest): void {
    this.#recorder.begin(client, null, asked);
  }

  get now(): number {
    return performance.now();
  }

  get recorded(): readonly Recorded[] {
    return this.#recorder.recorded;
  }

  /** Waits until the clients have begun `count` more operations. */
  async untilMoreOperations(count: number): Promise<void> {
    const total = this.recorded.length + count;
    await waitFor(`${count} more operations`, () => (this.recorded.length >= total ? true : undefined));
  }

  /** Returns the leader when all nodes know it, and the other nodes in order. */
  async roles(): Promise<{ readonly leader: FaultNode; readonly followers: readonly FaultNode[] }> {
    const leader = await waitFor('a leader that all nodes know', async () => {
      const statuses = await Promise.all(this.cluster.nodes.map((node) => this.cluster.status(node)));
      const known = new Set(statuses.map((status) => status.leader));
      return known.size === 1 ? this.cluster.nodes.find(({ id }) => known.has(id)) : undefined;
    });
    return { leader, followers: this.cluster.nodes.filter((node) => node !== leader) };
  }

  /** Waits while the clients continue. */
  async sleep(ms: number): Promise<void> {
    await new Promise((resolve) => setTimeout(resolve, ms));
  }

  /**
   * Waits for the first acknowledgement of a write that begins after this call. Returns the time from
   * `sinceMs` to it. An earlier write does not count, because it may have been served before the fault took
   * effect.
   */
  async timeToService(sinceMs: number): Promise<number> {
    const calledMs = this.now;
    const served = await waitFor(
      'an acknowledged write',
      () => this.recorded.find((each) => each.operation.callMs >= calledMs && isAcknowledgedWrite(each)),
      SERVICE_TIMEOUT_MS,
    );
    return served.operation.returnMs - sinceMs;
  }

  /**
   * Waits until each node has served the client that uses only this node. Returns the time from `sinceMs` to
   * the last.
   */
  async timeToServiceOnAll(sinceMs: number): Promise<number> {
    const calledMs = this.now;
    const served = this.cluster.nodes.map(({ id }) =>
      waitFor(
        `${id} serves its client`,
        () =>
          this.recorded.find(
            (each) => each.pinnedTo === id && hasResponse(each) && each.operation.returnMs >= calledMs,
          ),
        SERVICE_TIMEOUT_MS,
      ),
    );
    return Math.max(...(await Promise.all(served)).map(({ operation }) => operation.returnMs)) - sinceMs;
  }

  /** Returns the time from `sinceMs` until another node was the leader. */
  async timeToOtherLeader(sinceMs: number, not: FaultNode | null): Promise<number> {
    const atMs = await waitFor(
      'another leader',
      () => this.trace.firstLeaderAfter(sinceMs, not) ?? undefined,
      WAIT_TIMEOUT_MS,
    );
    return atMs - sinceMs;
  }

  /** Returns the time from `sinceMs` until this node was the leader. */
  async timeToLeader(sinceMs: number, node: FaultNode): Promise<number> {
    const atMs = await waitFor(
      `${node.id} leads`,
      () => this.trace.ledAfter(sinceMs, node) ?? undefined,
      WAIT_TIMEOUT_MS,
    );
    return atMs - sinceMs;
  }

  /** Returns the time from `sinceMs` until this node was no longer the leader. */
  async timeToStepDown(sinceMs: number, node: FaultNode): Promise<number> {
    const atMs = await waitFor(
      `${node.id} steps down`,
      () => this.trace.steppedDownAfter(sinceMs, node) ?? undefined,
      WAIT_TIMEOUT_MS,
    );
    return atMs - sinceMs;
  }

  async untilDown(node: FaultNode): Promise<void> {
    await waitFor(
      `${node.id} is down`,
      async () => {
        const { nodes } = await this.cluster.proof();
        return nodes.find(({ id }) => id === node.id)?.state === 'down' ? true : undefined;
      },
      WAIT_TIMEOUT_MS,
    );
  }

  /** The longest time without an acknowledged write between `sinceMs` and now. */
  gapSince(sinceMs: number): number {
    return longestGapMs(this.recorded, sinceMs, this.now);
  }

  /** The percentage of seconds since then with an acknowledged write. */
  servedSeconds(sinceMs: number): number {
    const seconds = Math.floor((this.now - sinceMs) / 1_000);
    const served = this.recorded
      .filter((each) => isAcknowledgedWrite(each) && each.operation.returnMs >= sinceMs)
      .map(({ operation }) => Math.floor((operation.returnMs - sinceMs) / 1_000))
      .filter((second) => second < seconds);
    return (new Set(served).size / seconds) * 100;
  }

  /** The median of the acknowledged writes that began since then. */
  medianWriteMs(sinceMs: number): number {
    const tookMs = this.recorded
      .filter((each) => isAcknowledgedWrite(each) && each.operation.callMs >= sinceMs)
      .map(({ operation }) => operation.returnMs - operation.callMs)
      .toSorted((a, b) => a - b);
    return tookMs[Math.floor(tookMs.length / 2)] ?? Infinity;
  }

  /**
   * Waits until the first node reports this state of its link to the second one, and returns how long that
   * took.
   */
  async untilLinked(one: FaultNode, other: FaultNode, linked: boolean): Promise<number> {
    const sinceMs = this.now;
    await waitFor(
      `${one.id} is ${linked ? '' : 'not '}linked to ${other.id}`,
      async () => {
        const { members } = await this.cluster.status(one);
        return members.find(({ id }) => id === other.id)?.linked === linked ? true : undefined;
      },
      WAIT_TIMEOUT_MS,
    );
    return this.now - sinceMs;
  }

  /** The number of operations that were both started and completed between the two moments. */
  completedWithin(fromMs: number, toMs: number): number {
    return this.recorded.filter(
      (each) => hasResponse(each) && each.operation.callMs >= fromMs && each.operation.returnMs <= toMs,
    ).length;
  }

  /** Returns the first `count` nodes. Throws if there are fewer, because the scenario is then wrong. */
  take<Count extends number>(nodes: readonly FaultNode[], count: Count): NodesOf<Count>;
  take(nodes: readonly FaultNode[], count: number): readonly FaultNode[] {
    if (nodes.length < count) throw new Error(`${count} nodes of ${nodes.length}`);
    return nodes.slice(0, count);
  }

  /** Records a value for the published table. Its limits hold in every run, however slow the machine is. */
  require(what: string, value: number, limits: Limits): void {
    this.violations.push(...this.#add(what, value, '', limits));
  }

  /**
   * Records a value for the published table. Chance can break its bounds, so they are checked over several
   * trials.
   */
  measure(what: string, value: number, bounds: Limits = {}): void {
    this.misses.push(...this.#add(what, value, '', bounds));
  }

  measureMs(what: string, value: number, bounds: Pick<Limits, 'atMost'> = {}): void {
    this.misses.push(...this.#add(what, value, 'ms', bounds));
  }

  measurePercent(what: string, value: number, bounds: Pick<Limits, 'atLeast'> = {}): void {
    this.misses.push(...this.#add(what, value, '%', bounds));
  }

  addViolation(sentence: string): void {
    this.violations.push(sentence);
  }

  /**
   * Requires that a fault took effect: the run fails unless `happened` accepts the fault counters from before
   * and after the scenario.
   */
  prove(what: string, happened: Happened): void {
    this.expectedEffects.push({ what, happened });
  }

  /** Requires that a fault blocked bytes from each node of the first list to each node of the second one. */
  proveStopped(from: readonly FaultNode[], to: readonly FaultNode[]): void {
    for (const a of from) {
      for (const b of to) {
        this.prove(
          `nothing from ${a.id} reached ${b.id}`,
          (before, after) => stoppedBytes(after, a, b) > stoppedBytes(before, a, b),
        );
      }
    }
  }

  provePartitioned(one: readonly FaultNode[], other: readonly FaultNode[]): void {
    this.proveStopped(one, other);
    this.proveStopped(other, one);
  }

  /** Requires that some data was delayed. */
  proveSlowed(): void {
    this.prove('links were slowed', (before, after) => slowedBytes(after) > slowedBytes(before));
  }

  proveKills(count: number): void {
    this.#proveCount('kills', count);
  }

  provePauses(count: number): void {
    this.#proveCount('pauses', count);
  }

  /** Requires faults of clocks, disks or event loops. */
  proveFaults(count: number): void {
    this.#proveCount('faulted', count);
  }

  /** Requires that operations that used only these nodes between the two moments were rejected in time. */
  async requireRejections(nodes: readonly FaultNode[], fromMs: number, toMs: number): Promise<void> {
    const ids = new Set(nodes.map(({ id }) => id));
    const opened = (): readonly Recorded[] =>
      this.recorded.filter(
        ({ pinnedTo, operation, settledMs }) =>
          pinnedTo !== null &&
          ids.has(pinnedTo) &&
          operation.callMs < toMs &&
          (settledMs === null || settledMs > fromMs),
      );
    const isAnySettled = (): true | undefined =>
      opened().some(({ settledMs }) => settledMs !== null) || undefined;
    await waitFor('a response to a client of the minority', isAnySettled, WAIT_TIMEOUT_MS);
    const open = opened();
    // Operations that were in progress at the first moment may have been committed before it.
    const asked = open.filter(({ operation }) => operation.callMs >= fromMs);
    const served = asked.filter((each) => hasResponse(each) && each.operation.returnMs < toMs);
    this.measure('requests to the minority', asked.length, { atLeast: 1 });
    if (served.length > 0) this.addViolation(`${served.length} operations were served by a minority`);
    const waitedMs = open.flatMap(({ operation, settledMs }) =>
      settledMs === null ? [] : [settledMs - operation.callMs],
    );
    const latestMs = Math.max(0, ...waitedMs);
    this.measureMs('longest wait for a rejection by the minority', latestMs, {
      atMost: this.#timeoutMs + DEADLINE_SLACK_MS,
    });
  }

  #proveCount(counter: 'kills' | 'pauses' | 'faulted', count: number): void {
    const sum = (proof: Proof): number => proof.nodes.reduce((total, node) => total + node[counter], 0);
    this.prove(`${counter}: ${count}`, (before, after) => sum(after) - sum(before) >= count);
  }

  /** Records a measure and returns one sentence for each limit that it breaks. */
  #add(what: string, value: number, unit: Measure['unit'], { atMost, atLeast }: Limits): readonly string[] {
    if (Number.isNaN(value) || (atLeast === 0 && atMost === undefined)) {
      throw new Error(`the check "${what}" cannot fail: its value is ${value}, its lower limit ${atLeast}`);
    }
    this.measures.push({ what, value, unit, atMost: atMost ?? null, atLeast: atLeast ?? null });
    const shown = `${what}: ${Math.round(value)} ${unit}`.trimEnd();
    const allowance = unit === 'ms' ? LATE_STEPS * this.#lateness.worstMs : 0;
    if (atMost !== undefined && value > atMost + allowance) return [`${shown}, promised at most ${atMost}`];
    if (atLeast !== undefined && value < atLeast) return [`${shown}, promised at least ${atLeast}`];
    return [];
  }
}
