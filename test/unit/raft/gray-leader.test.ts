import { expect, test } from 'vitest';

import { nodeId } from '../../property/raft/ids.ts';
import { Cluster } from './cluster.ts';

test('a leader whose disk hangs transfers leadership after three election timeouts', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.stallDisk('A');
  cluster.propose('A', 'x');
  cluster.run(1_799);
  expect(cluster.status('A').role).toBe('leader');
  cluster.takeTrace();
  cluster.run(1);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    " 2100 A → B term 1: timeout now (leadership transfer), log ends at 2@1
     2100 B is a candidate in term 2
     2100 B has on disk write #4: term 2, vote for B
     2100 B → A term 2: vote request (leadership transfer), log ends at 2@1
     2100 A follows no leader in term 2
     2100 B → C term 2: vote request (leadership transfer), log ends at 2@1
     2100 C follows no leader in term 2
     2100 C has on disk write #4: term 2, vote for B
     2100 C → B term 2: vote granted
     2100 B leads term 2
     2100 B has on disk write #5: append 3@2 noop
     2100 B → A term 2: append after 2@1: 3@2 noop, commit 2
     2100 A follows B in term 2
     2100 B → C term 2: append after 2@1: 3@2 noop, commit 2
     2100 C follows B in term 2
     2100 C has on disk write #5: append 3@2 noop
     2100 C → B term 2: log matches up to 2
     2100 C → B term 2: log matches up to 3
     2100 B applies 3@2 noop
     2100 B → C term 2: append after 3@2: no entries, commit 3
     2100 C applies 3@2 noop"
  `);
});

test('a leader that cannot commit and finds no successor steps down and starts no elections', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.stallDisk('B', 'C');
  cluster.propose('A', 'x');
  cluster.run(12_400);
  expect(cluster.takeTrace(/ A (follows|starts a pre-vote|is a)/u)).toMatchInlineSnapshot(
    `"12700 A follows no leader in term 1"`,
  );
  expect(cluster.wakeAt('A')).toBeGreaterThan(cluster.now + 300);
});

test('a leader that cannot commit steps down even while data keeps arriving from its followers', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.stallDisk('B', 'C');
  cluster.propose('A', 'x');
  for (let ms = 0; ms < 12_400; ms += 50) {
    for (const peer of ['B', 'C']) cluster.input('A', { type: 'arriving', peer: nodeId(peer) });
    cluster.run(50);
  }
  expect(cluster.status('A').role).toBe('follower');
});

test('a single node remains the leader while its disk hangs, and commits when the disk works again', () => {
  const cluster = new Cluster('A').start();
  cluster.run(300);
  cluster.stallDisk('A');
  cluster.propose('A', 'x');
  cluster.run(10_000);
  cluster.resumeDisk('A');
  expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1, commitIndex: 2 });
});

test('a leader that cannot commit yet stays the leader while a follower that lags far behind catches up', () => {
  const cluster = new Cluster('AB', { windowMessages: 1, maxAppendBytes: 1 });
  cluster.preload('A', ...Array.from({ length: 300 }, () => 1));
  cluster.start();
  cluster.hold(({ to }) => to === 'A');
  cluster.run(300);
  for (let ms = 0; ms < 3_600; ms += 40) {
    for (const message of cluster.intercept(({ to }) => to === 'A')) cluster.deliver(message);
    cluster.run(40);
  }
  expect(cluster.status('A')).toMatchObject({
    role: 'leader',
    term: 2,
    commitIndex: 0,
    transferTarget: null,
  });
});

test('a leader stays the leader while a large entry is being sent over a slow link, however long that takes', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.hold(({ from }) => from === 'A');
  cluster.propose('A', 'x');
  for (let ms = 0; ms < 5_000; ms += 50) {
    for (const peer of ['B', 'C']) {
      cluster.input(peer, { type: 'arriving', peer: nodeId('A') });
      cluster.input('A', { type: 'arriving', peer: nodeId(peer) });
    }
    cluster.run(50);
  }
  cluster.release();
  expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1, commitIndex: 2 });
});

test('a node whose disk hangs starts no election, because its vote could not become durable', () => {
  const cluster = new Cluster('ABC').start();
  cluster.stallDisk('A');
  cluster.cut('A-C', 'A-B');
  cluster.deliver({
    type: 'append',
    from: cluster.status('B').id,
    to: cluster.status('A').id,
    term: 3,
    prevLog: { index: 0, term: 0 },
    entries: [],
    leaderCommit: 0,
    readSeq: 0,
    sentAt: 0,
    clusterTimeMs: 0,
    quorumWriteLatencyMs: 0,
  });
  cluster.run(2_000);
  // The first timeout comes before the write counts as stuck. No later one starts a pre-vote.
  expect(cluster.takeTrace(/ A starts a pre-vote/u)).toBe('  300 A starts a pre-vote for term 4');
});
