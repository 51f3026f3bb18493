/**
 * A replica has a state that differs from what the log produces. Other nodes detect it by the digests,
 * clients are not affected, and the replica repairs itself.
 */
import { describe, expect, test } from 'vitest';

import type { CommittedRequest } from '../../../src/kv/index.ts';
import type { SimulatedNode } from '../../simulator/node/simulated-node.ts';
import { runs } from '../../support/runs.ts';
import { LinkedCluster } from './connectivity/linked-cluster.ts';

const WORKING_MS = 3_000;
/** A second of cluster time, plus the time for messages. */
const FOUND_WITHIN_MS = 3_000;
const REPAIRED_WITHIN_MS = 10_000;
/** A value that no client has written. */
const ROT = 'rotten';

function rotten(request: CommittedRequest): CommittedRequest {
  const { operation } = request;
  if (operation.type !== 'put') return request;
  return { ...request, operation: { ...operation, value: Buffer.from(ROT) } };
}

/** Changes the value of every put on this node, until it gets another state machine. */
function spoil(node: SimulatedNode): void {
  const machine = node.running?.runtime?.machine;
  if (machine === undefined) throw new Error(`${node.id} has no state`);
  const begin = machine.begin.bind(machine);
  machine.begin = (position, batch) => begin(position, { ...batch, requests: batch.requests.map(rotten) });
}

function serves({ running }: SimulatedNode): boolean {
  return running?.status().phase === 'serving';
}

async function until(cluster: LinkedCluster, withinMs: number, done: () => boolean): Promise<void> {
  const endMs = cluster.nowMs + withinMs;
  while (!done()) {
    if (cluster.nowMs > endMs) throw new Error(`it did not come about\n${cluster.recentTrace}`);
    await cluster.run(1);
  }
}

/** Returns true if all nodes have applied the same entries and have equal states. */
function areEqual({ nodes }: LinkedCluster): boolean {
  const states = nodes.map(({ running }) => running?.runtime?.machine);
  const [first] = states;
  return (
    first !== undefined &&
    states.every((each) => each?.appliedIndex === first.appliedIndex && each.digest() === first.digest())
  );
}

async function workingCluster(seed: number, size: number): Promise<LinkedCluster> {
  const cluster = new LinkedCluster(seed, size);
  await cluster.run(WORKING_MS);
  // This test violates the invariant on purpose.
  cluster.suspended.add('equal digests');
  return cluster;
}

function rotSeenSince(cluster: LinkedCluster, sinceMs: number): readonly unknown[] {
  const rot = Buffer.from(ROT);
  return cluster.recorded.filter(
    ({ type, callMs, outcome }) =>
      type === 'read' && callMs >= sinceMs && outcome.type === 'ok' && holds(outcome.output, rot),
  );
}

function holds(value: unknown, bytes: Uint8Array): boolean {
  if (value instanceof Uint8Array) return Buffer.compare(value, bytes) === 0;
  return (
    typeof value === 'object' && value !== null && Object.values(value).some((each) => holds(each, bytes))
  );
}

function saysSo({ running }: SimulatedNode): boolean {
  return /node states diverge at index \d+/.test(running?.status().integrity.undecided ?? '');
}

describe.each([1, 2].slice(0, runs(2)))('seed %i', (seed) => {
  // Guarantees: LIMIT-3
  test.each(['follower', 'leader'])(
    'a %s with a corrupted state stops serving, gets a new state, and works normally again',
    async (who) => {
      const cluster = await workingCluster(seed, 3);
      const wrong = cluster.nodes.find(({ isLeader }) => isLeader === (who === 'leader'));
      if (wrong === undefined) throw new Error(`there is no ${who}\n${cluster.recentTrace}`);
      const { term } = wrong;
      spoil(wrong);
      await until(cluster, FOUND_WITHIN_MS, () => !serves(wrong));
      const foundMs = cluster.nowMs;
      expect(wrong.running?.status()).toMatchObject({
        phase: 'repairing',
        waitingFor: expect.stringMatching(/its state at index \d+ differs from that of n\d and n\d; /),
      });
      await until(cluster, REPAIRED_WITHIN_MS, () => serves(wrong) && areEqual(cluster));
      await cluster.run(WORKING_MS);
      expect(rotSeenSince(cluster, foundMs), cluster.recentTrace).toEqual([]);
      // No other node was affected, and no vote was lost.
      expect(cluster.nodes.every(serves), cluster.recentTrace).toBe(true);
      if (who === 'follower') expect(cluster.leadership?.term).toBe(term);
    },
  );

  test('two of five nodes with wrong states are repaired while the others continue to serve', {
    tags: ['long'],
  }, async () => {
    const cluster = await workingCluster(seed, 5);
    const [first, second, ...others] = cluster.nodes;
    if (first === undefined || second === undefined) throw new Error('there are five');
    spoil(first);
    spoil(second);
    const found = new Set<string>();
    await until(cluster, FOUND_WITHIN_MS + REPAIRED_WITHIN_MS, () => {
      for (const node of cluster.nodes) if (!serves(node)) found.add(node.id);
      return found.size === 2 && cluster.nodes.every(serves) && areEqual(cluster);
    });
    expect([...found].toSorted()).toEqual([first.id, second.id]);
    expect(others.every(serves)).toBe(true);
  });

  test('if only two nodes are up and their states differ, both report it, and the repair waits for the third node', async () => {
    const cluster = await workingCluster(seed, 3);
    const away = cluster.nodes.find(({ isLeader }) => !isLeader);
    away?.crash('power cut');
    await cluster.run(WORKING_MS);
    const left = cluster.nodes.filter((node) => node !== away);
    const [wrong] = left;
    if (wrong === undefined) throw new Error('two are left');
    spoil(wrong);
    await until(cluster, FOUND_WITHIN_MS, () => left.every(saysSo));
    expect(left.every(serves), cluster.recentTrace).toBe(true);
    // With the third node, a majority has the same state.
    away?.start();
    await until(cluster, REPAIRED_WITHIN_MS, () => !serves(wrong));
    await until(cluster, REPAIRED_WITHIN_MS, () => cluster.nodes.every(serves) && areEqual(cluster));
  });

  test('a node with a wrong state serves nothing after a restart until it has a new state', async () => {
    const cluster = await workingCluster(seed, 3);
    const wrong = cluster.nodes.find(({ isLeader }) => !isLeader);
    if (wrong === undefined) throw new Error('there is a follower');
    spoil(wrong);
    await until(cluster, FOUND_WITHIN_MS, () => !serves(wrong));
    const foundMs = cluster.nowMs;
    // Enough time to write the mark of the wrong state to the disk.
    await cluster.run(20);
    wrong.crash('power cut');
    wrong.start();
    await until(cluster, REPAIRED_WITHIN_MS, () => serves(wrong) && areEqual(cluster));
    expect(rotSeenSince(cluster, foundMs), cluster.recentTrace).toEqual([]);
  });
});
