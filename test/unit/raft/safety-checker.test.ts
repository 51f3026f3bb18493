/**
 * Shows that the test cluster detects a violation of each property of Figure 3, caused by forged messages or
 * disks.
 */
import { expect, test } from 'vitest';

import { nodeId } from '../../property/raft/ids.ts';
import { bytes, Cluster } from './cluster.ts';

/** Makes the node win an election in the next term, with forged votes. */
function forceElection(cluster: Cluster, name: string, voter: string): void {
  const { id, term, last, leader } = cluster.status(name);
  const from = nodeId(voter);
  cluster.deliver({ type: 'timeoutNow', from: leader ?? from, to: id, term, lastLog: last });
  cluster.persistOne(name);
  cluster.deliver({ type: 'voteResponse', from, to: id, term: term + 1, granted: true, clusterTime: null });
}

/** Returns a cluster in which A leads term 1. */
function electA(): Cluster {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  return cluster;
}

test('two leaders in one term violate Election Safety', () => {
  const cluster = electA();
  forceElection(cluster, 'B', 'A');
  expect(() => forceElection(cluster, 'C', 'A')).toThrow('election safety is broken by C');
});

test('a leader that truncates its log violates Leader Append-Only', () => {
  // The core asserts this property itself, so no input can cause the write.
  const write = { seq: 3, hardState: null, truncateFrom: 1, append: [], commitHint: 0 };
  const { safety } = electA();
  expect(() => safety.observe({ type: 'persist', node: nodeId('A'), write }, 0)).toThrow(
    'leader append-only is broken by A',
  );
});

test('two entries with the same index and term violate Log Matching', () => {
  const cluster = electA();
  cluster.propose('A', 'x');
  const append = cluster.capture('append', 'B');
  const entries = [{ kind: 'command', index: 2, term: 1, data: bytes('y') }] as const;
  expect(() => cluster.deliver({ ...append, entries })).toThrow('log matching is broken by B');
});

test('a leader without a committed entry violates Leader Completeness', () => {
  const cluster = electA();
  cluster.cut('A-C');
  cluster.propose('A', 'x');
  cluster.settle();
  expect(() => forceElection(cluster, 'C', 'B')).toThrow('leader completeness is broken by C');
});

test('two entries that are applied at the same index violate State Machine Safety', () => {
  const cluster = new Cluster('AB');
  cluster.preload('A', 1);
  cluster.preload('B', 2);
  for (const name of 'AB') cluster.disk(name).commitHint = 1;
  expect(() => cluster.start()).toThrow('state-machine safety is broken by B');
});
