/** A simulated cluster with the default timing, which records its leader changes and leadership transfers. */
import { describe } from 'vitest';

import { parsePlacement } from '../../../../src/server/cluster/placement/check-placement.ts';
import type { TransferOutcome } from '../../../../src/server/contract/loop-types.ts';
import { nodeNameOf } from '../../../../src/wire/names/member-id.ts';
import { HEALTHY_DISK } from '../../../simulator/disk/index.ts';
import type { Observation } from '../../../simulator/invariants/model/invariant.ts';
import type { SimulatedNode } from '../../../simulator/node/simulated-node.ts';
import { FRESH_SEED } from '../../../support/runs.ts';
import { median } from '../../../support/trials/figures.ts';
import { LinkedCluster } from '../connectivity/linked-cluster.ts';

const TIMING = { heartbeatMs: 50, minElectionTimeoutMs: 300, maxElectionTimeoutMs: 600 };
const PUT_INTERVAL_MS = 100;
const PUT_TIMEOUT_MS = 10_000;
const SEEDS = 6;
/** How long `restartWithSlowReplay` keeps a node from applying its log. */
export const REPLAY_MS = 20_000;

/** Defines tests for several seeds and cluster sizes. Only the first seed runs in `npm test`. */
export function forEachSeed(define: (seed: number, size: number) => void): void {
  for (let count = 0; count < SEEDS; count += 1) {
    const seed = (FRESH_SEED ?? 1) + count;
    const size = count % 3 === 2 ? 5 : 3;
    describe(`seed ${seed}, ${size} nodes`, { tags: count === 0 ? [] : ['long'] }, () => {
      define(seed, size);
    });
  }
}

/** Makes each fsync of the node take `delayMs` longer than on a healthy disk. */
export function setFsyncDelay({ disk }: SimulatedNode, delayMs: number): void {
  const { minMs, maxMs } = HEALTHY_DISK.syncMs;
  disk.setFaults({ syncMs: { minMs: minMs + delayMs, maxMs: maxMs + delayMs } });
}

export class ObservedCluster extends LinkedCluster {
  /** The winner of each election since the setup. */
  readonly newLeaders: string[] = [];
  /** The target of each transfer since the setup, including failed transfers. */
  readonly transferTargets: string[] = [];
  #term = 0;
  #transferTarget: string | null = null;

  /** Starts a cluster in which each node has its own zone, named like the node. */
  static async start(seed: number, size: number): Promise<ObservedCluster> {
    const cluster = new ObservedCluster(seed, size, {
      zones: Array.from({ length: size }, (_, at) => `n${at + 1}`),
      timing: TIMING,
      isIdle: true,
      realSizes: { snapshotLogBytes: 2 ** 30 },
    });
    await cluster.put([{ key: 'first', value: Buffer.from('x') }]);
    await cluster.runWithPuts(2_000);
    cluster.newLeaders.length = 0;
    return cluster;
  }

  get leader(): SimulatedNode {
    if (this.leadership === null) throw new Error(`there is no leader:\n${this.recentTrace}`);
    return this.node(this.leadership.leader);
  }

  get followers(): readonly SimulatedNode[] {
    return this.nodes.filter((node) => node !== this.leader);
  }

  /** Makes the zone of the current leader the preferred one. */
  async preferLeaderZone(): Promise<void> {
    const voters = this.ids.map((zone) => `${zone}=1`).join(',');
    const placement = parsePlacement({ voters, leader: this.leader.id, replaceAfterMs: 60_000 });
    this.leader.changeMembers({ type: 'place', placement });
    await this.run(1_000);
  }

  /**
   * Sends puts at a fixed rate, and returns the median latency of those that complete. A failed put fails the
   * run.
   */
  async runWithPuts(forMs: number, timeoutMs = PUT_TIMEOUT_MS): Promise<number> {
    const latenciesMs: number[] = [];
    for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += PUT_INTERVAL_MS) {
      this.timePut({ key: 'load', value: Buffer.from('x') }, timeoutMs, (ms) => latenciesMs.push(ms));
      await this.run(PUT_INTERVAL_MS);
    }
    return median(latenciesMs);
  }

  /** Requests a transfer, as `POST /v1/transfer` does. */
  async transfer(to: string | null): Promise<TransferOutcome | undefined> {
    const outcomes: TransferOutcome[] = [];
    this.leader.running?.runtime?.post({ type: 'transfer', to, respond: (each) => outcomes.push(each) });
    await this.run(1_000);
    return outcomes[0];
  }

  /**
   * Restarts a node whose first log read takes `REPLAY_MS`. Meanwhile it stores new entries, but applies
   * none.
   */
  async restartWithSlowReplay(node: SimulatedNode): Promise<void> {
    node.crash('kill');
    await this.run(1_000);
    node.logReadDelayMs = REPLAY_MS;
    node.start();
    await this.runWithPuts(2_000);
    node.logReadDelayMs = 0;
    await this.run(500);
    const status = node.running?.runtime?.raft.status();
    if (status?.lastApplied !== 0 || status.commitIndex !== this.committed.length) {
      throw new Error(`${node.id} is not replaying a complete log: ${JSON.stringify(status)}`);
    }
  }

  override observe(seen: Observation): void {
    super.observe(seen);
    if (seen.type !== 'turned' || seen.status.role !== 'leader' || seen.status.term < this.#term) return;
    const { term, transferTarget } = seen.status;
    if (term > this.#term) this.newLeaders.push(nodeNameOf(seen.node));
    if (transferTarget !== null && transferTarget !== this.#transferTarget) {
      this.transferTargets.push(nodeNameOf(transferTarget));
    }
    this.#term = term;
    this.#transferTarget = transferTarget;
  }
}
