import { describe, expect, test } from 'vitest';

import { Cluster } from './cluster.ts';

const NAMES = ['A', 'B', 'C'];
const TICK_MS = 20;

function startCluster(warnings: string[] = []): Cluster {
  const cluster = new Cluster(NAMES, {
    maxWritesInFlight: 1,
    warn: (_, text) => warnings.push(text),
  }).start();
  cluster.run(300);
  return cluster;
}

/**
 * Writes to A continuously. Each listed disk completes one write per given latency, and is fast again
 * afterwards.
 */
function runLoad(cluster: Cluster, forMs: number, latenciesMs: Readonly<Record<string, number>> = {}): void {
  cluster.stallDisk(...Object.keys(latenciesMs));
  for (let ms = TICK_MS; ms <= forMs; ms += TICK_MS) {
    cluster.propose('A', 'x');
    cluster.run(TICK_MS);
    for (const [name, latencyMs] of Object.entries(latenciesMs)) {
      if (ms % latencyMs === 0) cluster.persistOne(name);
    }
  }
  cluster.resumeDisk(...Object.keys(latenciesMs));
}

function healthOf(cluster: Cluster, name: string, { seenBy = 'A' } = {}) {
  return cluster.status(seenBy).peers.find(({ id }) => id === name)?.health;
}

describe('a slow disk', () => {
  test.each([200, 1_500])('makes the leader transfer leadership and log why (%i ms)', (latencyMs) => {
    const warnings: string[] = [];
    const cluster = startCluster(warnings);
    runLoad(cluster, 7_000, { A: latencyMs });
    expect(cluster.status('B')).toMatchObject({ role: 'leader', term: 2 });
    expect(warnings).toContainEqual(expect.stringContaining('transferring leadership: slow disk'));
    expect(healthOf(cluster, 'A', { seenBy: 'B' })?.isDiskDegraded).toBe(true);
  });

  test.each([
    { A: 200, B: 200, C: 200 },
    { A: 3_000, B: 2_900, C: 3_100 },
    { A: 2_500, B: 2_500 },
    { B: 2_500, C: 2_500 },
  ])('causes no transfer if every quorum has one: %o', (latenciesMs) => {
    const cluster = startCluster();
    runLoad(cluster, 15_000, latenciesMs);
    expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1 });
  });

  test('causes no transfer while a follower is down', () => {
    for (const latenciesMs of [
      { A: 200 },
      { A: 1_500 },
      { A: 2_500 },
      { A: 5_000 },
      { B: 2_500 },
      { B: 5_000 },
    ]) {
      const cluster = startCluster();
      cluster.crash('C');
      runLoad(cluster, 10_000, latenciesMs);
      expect(cluster.status('A'), JSON.stringify(latenciesMs)).toMatchObject({ role: 'leader', term: 1 });
    }
  });

  test('is not inferred from stalls that fill a third of the time', () => {
    const cluster = startCluster();
    for (let round = 0; round < 6; round += 1) {
      runLoad(cluster, 1_500, { A: 1_500 });
      runLoad(cluster, 100);
      runLoad(cluster, 600, { A: 200 });
      runLoad(cluster, 4_100);
    }
    expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1 });
  });

  test('is inferred from stalls that fill most of the time', () => {
    const patterns = [
      { stallMs: 1_500, periodMs: 2_000 },
      { stallMs: 700, periodMs: 1_000 },
      { stallMs: 300, periodMs: 400 },
    ];
    for (const { stallMs, periodMs } of patterns) {
      const cluster = startCluster();
      for (let ms = 0; ms < 14_000; ms += periodMs) {
        runLoad(cluster, stallMs, { A: stallMs });
        runLoad(cluster, periodMs - stallMs);
      }
      expect(cluster.status('B'), `stalls of ${stallMs} ms`).toMatchObject({ role: 'leader', term: 2 });
    }
  });

  test('is detected although it is fast for a tenth of the time', () => {
    const cluster = startCluster();
    runLoad(cluster, 3_600, { A: 200 });
    runLoad(cluster, 400);
    runLoad(cluster, 3_600, { A: 200 });
    expect(cluster.status('B').role).toBe('leader');
  });

  test('that hangs ends leadership within 12 s even if the leader reaches only one follower', () => {
    const cluster = startCluster();
    cluster.cut('A-C');
    runLoad(cluster, 12_000, { A: 60_000 });
    expect(cluster.status('B').role).toBe('leader');
  });

  test('moves leadership directly to the preferred follower', () => {
    const cluster = new Cluster(NAMES, {
      maxWritesInFlight: 1,
      leaderRankOf: (_, id) => Number(id === 'B'),
    }).start();
    cluster.run(300);
    runLoad(cluster, 7_000, { A: 200 });
    expect(cluster.status('C')).toMatchObject({ role: 'leader', term: 2 });
  });

  test('is not inferred from a busy event loop', () => {
    const cluster = startCluster();
    for (let round = 0; round < 50; round += 1) {
      cluster.propose('A', 'x');
      cluster.pause('A');
      cluster.run(140);
      cluster.resume('A');
      cluster.run(0);
    }
    expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1 });
  });

  test('recovers in an idle cluster, and is then no longer probed', () => {
    const cluster = startCluster();
    runLoad(cluster, 6_000, { B: 200 });
    cluster.run(3_000);
    expect(healthOf(cluster, 'B')?.isDiskDegraded).toBe(true);
    cluster.run(4_000);
    expect(healthOf(cluster, 'B')?.isDiskDegraded).toBe(false);
    cluster.takeTrace();
    cluster.run(5_000);
    expect(cluster.takeTrace(/has on disk/u)).toBe('');
  });

  test('leaves the leader in place if the transfer fails, without repeating it immediately', () => {
    const warnings: string[] = [];
    const cluster = startCluster(warnings);
    cluster.hold(({ type }) => type === 'timeoutNow');
    runLoad(cluster, 12_000, { A: 200 });
    expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1 });
    expect(warnings.filter((text) => text.startsWith('transferring'))).toHaveLength(1);
  });
});

/** Restarts the nodes, and keeps them from reading their logs. */
function beginReplay(cluster: Cluster, ...names: readonly string[]): void {
  runLoad(cluster, 100);
  for (const name of names) {
    cluster.crash(name);
    cluster.holdFetches(name);
    cluster.restart(name);
  }
  cluster.run(100);
}

describe.each([
  ['is replaying its log', (cluster: Cluster) => beginReplay(cluster, 'B')],
  ['had a stalled write', (cluster: Cluster) => runLoad(cluster, 2_000, { B: 2_000 })],
])('a node that %s', (_, impairB) => {
  test('is not chosen as the transfer target', () => {
    const cluster = startCluster();
    impairB(cluster);
    cluster.input('A', { type: 'transfer', ref: 1, to: null });
    cluster.settle();
    expect(cluster.status('C').role).toBe('leader');
  });

  test('lets a ready node campaign first', () => {
    const cluster = startCluster();
    impairB(cluster);
    cluster.crash('A');
    cluster.run(500);
    expect(cluster.status('C')).toMatchObject({ role: 'leader', term: 2 });
  });

  test('still wins if no other node can', () => {
    const cluster = startCluster();
    impairB(cluster);
    cluster.hold(({ type, from }) => type === 'preVote' && from === 'C');
    cluster.crash('A');
    cluster.run(1_000);
    expect(cluster.status('B').role).toBe('leader');
  });
});

test('a slow leader waits for a follower to finish replaying', () => {
  const cluster = startCluster();
  beginReplay(cluster, 'B', 'C');
  runLoad(cluster, 7_000, { A: 200 });
  expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1 });
  cluster.respondToFetches('C');
  expect(healthOf(cluster, 'C')?.isCaughtUp).toBe(true);
  runLoad(cluster, 1_500, { A: 200 });
  expect(cluster.status('C').role).toBe('leader');
});

test('a running follower stops being caught up when it cannot apply for two election timeouts', () => {
  const cluster = startCluster();
  cluster.stallDisk('B');
  runLoad(cluster, 500);
  expect(healthOf(cluster, 'B')?.isCaughtUp).toBe(true);
  runLoad(cluster, 900);
  expect(healthOf(cluster, 'B')?.isCaughtUp).toBe(false);
});
