/** @module-tag long */
import { expect, test } from 'vitest';

import { QuorateError } from '../../../src/client/index.ts';
import { caughtUp, stateOf } from '../../support/agreement.ts';
import { type Cluster, type LocalNode, startCluster } from '../../support/cluster.ts';
import { type Milestone, Milestones } from '../../support/milestones.ts';
import { milliseconds, report } from '../../support/report.ts';
import { WireClient } from '../../support/wire-client.ts';
import { get, increment, valueIn } from '../../support/wire-requests.ts';

const ROUNDS = 10_000;
const LANES = 64;
const KEY = 'hits';
const WAIT_TIMEOUT_MS = 20_000;

// Guarantees: SAFETY-1, READ-1
test('after each of ten thousand acknowledged increments, a linearizable get through another node returns the new value', async () => {
  await using cluster = await startCluster({ nodes: 3 });
  const nodes = new Connections(cluster.nodes);
  const faults = new Milestones([killLeader(cluster, 1 / 3), killLeader(cluster, 2 / 3)], ROUNDS, LANES);
  const acknowledged = new Set<number>();
  const violations: string[] = [];
  let issued = 0;
  let unknown = 0;
  let highest = 0;
  const startedAt = performance.now();

  /** Sends one increment through node number `through`, and repeats it until it is acknowledged. */
  const incrementOnce = async (
    round: number,
  ): Promise<{ readonly value: number; readonly through: number }> => {
    const deadline = performance.now() + WAIT_TIMEOUT_MS;
    for (let through = round; ; through += 1) {
      try {
        const { response } = await (await nodes.connection(through)).write(increment(KEY));
        if (response.type !== 'increment') throw new Error(`answered with ${response.type}`);
        return { value: Number(response.value), through };
      } catch (error) {
        if (!QuorateError.is(error) || performance.now() > deadline) throw error;
        if (error.outcome === 'unknown') unknown += 1;
      }
    }
  };

  const readThroughAnother = async (writer: number): Promise<number> => {
    const deadline = performance.now() + WAIT_TIMEOUT_MS;
    for (let attempt = 0; ; attempt += 1) {
      try {
        const reader = await nodes.connection(writer + 1 + (attempt % (cluster.nodes.length - 1)));
        return Number(valueIn(await reader.read(get(KEY))));
      } catch (error) {
        if (!QuorateError.is(error) || performance.now() > deadline) throw error;
      }
    }
  };

  const lane = async (): Promise<void> => {
    while (issued < ROUNDS) {
      issued += 1;
      const round = issued;
      await faults.before(round);
      const { value, through } = await incrementOnce(round);
      if (acknowledged.has(value)) violations.push(`round ${round}: ${value} was acknowledged twice`);
      acknowledged.add(value);
      highest = Math.max(highest, value);
      faults.acknowledged(acknowledged.size);
      const lowerBound = highest;
      const seen = await readThroughAnother(through);
      if (seen < lowerBound) {
        violations.push(`round ${round}: read ${seen} after ${lowerBound} was acknowledged`);
      }
    }
  };
  await Promise.all(Array.from({ length: LANES }, lane));
  await faults.done();

  report(
    `${ROUNDS} increments and gets in ${milliseconds(performance.now() - startedAt)}, leader killed at ` +
      `${faults.reachedAt.join(' and ')}, ${unknown} unknown outcomes, counter at ${highest}`,
  );
  expect(violations).toEqual([]);
  expect(acknowledged.size).toBe(ROUNDS);
  const final = await readThroughAnother(0);
  expect(final).toBeGreaterThanOrEqual(ROUNDS);
  expect(final).toBeLessThanOrEqual(ROUNDS + unknown);
  const states = (await caughtUp(cluster)).map(stateOf);
  expect(new Set(states).size, states.join('\n')).toBe(1);
  nodes.close();
});

function killLeader(cluster: Cluster, share: number): Milestone {
  return {
    share,
    async act() {
      const leader = await cluster.leader();
      await leader.kill9();
      await cluster.leader();
      await leader.start();
    },
  };
}

/** One connection per node. It is opened when it is first needed, and again after it has failed. */
class Connections {
  readonly #nodes: readonly LocalNode[];
  readonly #open = new Map<LocalNode, Promise<WireClient>>();

  constructor(nodes: readonly LocalNode[]) {
    this.#nodes = nodes;
  }

  /** Consecutive numbers give different nodes. */
  async connection(number: number): Promise<WireClient> {
    const node = this.#nodes[number % this.#nodes.length];
    if (node === undefined) throw new Error('no nodes');
    const current = this.#open.get(node);
    const known = await current?.catch(() => null);
    if (known?.open) return known;
    // Another lane may have replaced the broken connection already.
    if (this.#open.get(node) !== current) return await this.connection(number);
    const fresh = WireClient.open(node);
    this.#open.set(node, fresh);
    return await fresh;
  }

  close(): void {
    for (const client of this.#open.values()) void client.then((each) => each.close()).catch(() => {});
  }
}
