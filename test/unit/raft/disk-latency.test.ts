/**
 * Elections with syncs that take about as long as an election timeout. No node may start an election while a
 * vote is being written.
 */
import { describe, expect, test } from 'vitest';

import type { VoteResponse } from '../../../src/raft/contract/message.ts';
import type { RaftOptions } from '../../../src/raft/index.ts';
import { DiskLatencyEstimator } from '../../../src/raft/state/disk-latency.ts';
import { nodeId } from '../../property/raft/ids.ts';
import { Cluster } from './cluster.ts';

const OPTIONS: RaftOptions = {
  id: nodeId('A'),
  heartbeatMs: 50,
  minElectionTimeoutMs: 300,
  maxElectionTimeoutMs: 600,
  maxWritesInFlight: 1,
  windowMessages: 1,
  windowBytes: 1,
  maxAppendBytes: 1,
  maxUncommittedBytes: 1,
  maxTailBytes: 1,
  random: () => 0,
};

/** Every pending write completes after this time. Then messages are delivered until nothing changes. */
function runWithSlowDisks(cluster: Cluster, names: readonly string[], syncMs: number, rounds: number): void {
  cluster.stallDisk(...names);
  for (let round = 0; round < rounds; round += 1) {
    cluster.run(syncMs);
    for (const name of names) cluster.persistOne(name);
    cluster.settle();
  }
}

describe('the extra election time for slow disks', () => {
  test('is zero while syncing a vote takes no longer than a heartbeat', () => {
    const pace = new DiskLatencyEstimator(OPTIONS);
    for (const tookMs of [1, 10, 50]) pace.recordPeak(tookMs, 'first', 0);
    expect(pace.excessLatencyMs(0)).toBe(0);
  });

  test('follows the slowest recent sync, and decreases by 100 ms per second', () => {
    const pace = new DiskLatencyEstimator(OPTIONS);
    pace.recordPeak(450, 'first', 1_000);
    pace.recordPeak(2, 'first', 1_000);
    expect(pace.excessLatencyMs(1_000)).toBe(400);
    expect(pace.excessLatencyMs(3_000)).toBe(200);
    pace.recordPeak(300, 'first', 3_000);
    expect(pace.excessLatencyMs(3_000)).toBe(250);
    pace.recordPeak(100, 'first', 3_000);
    expect(pace.excessLatencyMs(3_000)).toBe(250);
    expect(pace.excessLatencyMs(60_000)).toBe(0);
  });

  test('is at most one election timeout, however long a disk was stuck', () => {
    const pace = new DiskLatencyEstimator(OPTIONS);
    pace.recordPeak(3_600_000, 'first', 0);
    expect(pace.excessLatencyMs(0)).toBe(600);
  });

  test('rises to five seconds after a failed vote round, until the first write under a leader', () => {
    const pace = new DiskLatencyEstimator(OPTIONS);
    pace.recordPeak(3_600_000, 'retry', 0);
    expect(pace.excessLatencyMs(0)).toBe(4_950);
    pace.recordPeak(5_000, 'first', 0);
    expect(pace.excessLatencyMs(0)).toBe(600);
  });
});

describe('the election timeout', () => {
  test('of a node with a leader does not depend on its own disk, so it detects a dead leader as early as usual', () => {
    for (const syncMs of [0, 150, 250]) {
      const cluster = new Cluster('ABC').start();
      cluster.stallDisk('A');
      cluster.deliver({
        type: 'voteResponse',
        from: nodeId('B'),
        to: nodeId('A'),
        term: 1,
        granted: false,
        clusterTime: null,
      });
      cluster.run(syncMs);
      cluster.persistOne('A');
      const heardAt = cluster.now;
      cluster.deliver({
        type: 'append',
        from: nodeId('C'),
        to: nodeId('A'),
        term: 1,
        prevLog: { index: 0, term: 0 },
        entries: [],
        leaderCommit: 0,
        readSeq: 0,
        sentAt: 0,
        clusterTimeMs: 0,
        quorumWriteLatencyMs: 0,
      });
      expect(cluster.wakeAt('A') - heardAt, `syncs of ${syncMs} ms`).toBe(300);
    }
  });

  test('of a candidate begins when its vote is on disk, and is extended by the duration of that write', () => {
    const cluster = new Cluster('AB').start();
    cluster.stallDisk('A');
    cluster.run(300);
    cluster.cut('B>A');
    cluster.run(400);
    expect(cluster.status('A')).toMatchObject({ role: 'candidate', term: 1 });
    cluster.persistOne('A');
    cluster.run(1_000);
    expect(cluster.takeTrace(/A (?:is|starts a pre-vote|has)|vote request/u)).toMatchInlineSnapshot(`
      "  300 A starts a pre-vote for term 1
        300 A → B term 1: pre-vote request, log ends at 0@0
        300 A is a candidate in term 1
        400 B → A term 1: pre-vote request, log ends at 0@0 (lost)
        700 A has on disk write #1: term 1, vote for A
        700 A → B term 1: vote request, log ends at 0@0
       1100 B → A term 2: pre-vote request, log ends at 0@0 (lost)
       1700 A starts a pre-vote for term 2
       1700 A → B term 2: pre-vote request, log ends at 0@0"
    `);
  });

  test('of a voter begins when its vote is on disk, so it starts no election before that', () => {
    const cluster = new Cluster('ABC').start();
    cluster.stallDisk('B');
    cluster.crash('C');
    cluster.run(300);
    cluster.crash('A');
    cluster.run(500);
    expect(cluster.status('B')).toMatchObject({ role: 'follower', term: 1 });
    cluster.persistOne('B');
    cluster.run(1_600);
    expect(cluster.takeTrace(/B (?:is|starts a pre-vote|has)/u)).toMatchInlineSnapshot(`
      "  800 B has on disk write #1: term 1, vote for A
       2400 B starts a pre-vote for term 2"
    `);
  });
});

/** Returns a cluster in which C is down, and A's vote round has timed out while B still writes its vote. */
function awaitSlowVoter(): Cluster {
  const cluster = new Cluster('ABC').start();
  cluster.crash('C');
  cluster.stallDisk('B');
  cluster.run(10_000);
  expect(cluster.status('A')).toMatchObject({ role: 'preCandidate', term: 1 });
  return cluster;
}

const grant = (term: number): VoteResponse => ({
  type: 'voteResponse',
  from: nodeId('B'),
  to: nodeId('A'),
  term,
  granted: true,
  clusterTime: null,
});

describe('a vote that arrives after the election timeout', () => {
  test('still elects the candidate, because the voter rejects pre-votes until its vote is durable', () => {
    const cluster = awaitSlowVoter();
    cluster.resumeDisk('B');
    cluster.settle();
    expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1 });
  });

  test('does not count in a later term', () => {
    const cluster = awaitSlowVoter();
    cluster.deliver({ ...grant(2), granted: false });
    cluster.deliver(grant(1));
    cluster.deliver(grant(2));
    expect(cluster.status('A')).toMatchObject({ role: 'follower', term: 2 });
  });

  test('does not let a node lead the same term again after it has stepped down', () => {
    const cluster = awaitSlowVoter();
    cluster.resumeDisk('B');
    cluster.settle();
    cluster.crash('B');
    cluster.run(2_000);
    cluster.deliver(grant(1));
    expect(cluster.status('A')).toMatchObject({ role: 'preCandidate', term: 1 });
  });
});

describe.each([250, 450, 800, 2_500, 5_000])('where every sync takes %i ms', (syncMs) => {
  test.each(['ABC', 'ABCDE'])('the nodes %s elect a leader, and that leader stays', (letters) => {
    const names = letters.split('');
    const cluster = new Cluster(letters, { maxWritesInFlight: 1 }).start();
    runWithSlowDisks(cluster, names, syncMs, 12);
    const terms = cluster.takeTrace(/leads term/u);
    expect(terms).toMatch(/ [A-E] leads term \d+$/u);
    const leader = names.find((name) => cluster.status(name).role === 'leader');
    runWithSlowDisks(cluster, names, syncMs, 20);
    expect(cluster.takeTrace(/leads term/u)).toBe('');
    expect(cluster.status(leader ?? '').role).toBe('leader');
  });
});
