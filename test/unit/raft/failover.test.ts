import { expect, test } from 'vitest';

import type { Message } from '../../../src/raft/index.ts';
import { nodeId } from '../../property/raft/ids.ts';
import { Cluster } from './cluster.ts';

test('after the link to the leader has closed, an election starts within a heartbeat instead of a timeout', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(350);
  cluster.takeTrace();
  cluster.crash('A');
  cluster.linkDown('B', 'A');
  cluster.linkDown('C', 'A');
  cluster.run(50);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  350 A crashes
      366 B starts a pre-vote for term 2
      366 B → A term 2: pre-vote request, log ends at 1@1 (lost)
      366 B → C term 2: pre-vote request, log ends at 1@1
      366 C → B term 2: pre-vote granted
      366 B is a candidate in term 2
      366 B has on disk write #3: term 2, vote for B
      366 B → A term 2: vote request, log ends at 1@1 (lost)
      366 B → C term 2: vote request, log ends at 1@1
      366 C follows no leader in term 2
      366 C has on disk write #3: term 2, vote for B
      366 C → B term 2: vote granted
      366 B leads term 2
      366 B has on disk write #4: append 2@2 noop
      366 B → A term 2: append after 1@1: 2@2 noop, commit 1 (lost)
      366 B → C term 2: append after 1@1: 2@2 noop, commit 1
      366 C follows B in term 2
      366 C has on disk write #4: append 2@2 noop
      366 C → B term 2: log matches up to 1
      366 C → B term 2: log matches up to 2
      366 B applies 2@2 noop
      366 B → C term 2: append after 2@2: no entries, commit 2
      366 C applies 2@2 noop"
  `);
});

test('one follower that loses its link does not replace the leader, because the others still receive its messages', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(350);
  cluster.takeTrace();
  cluster.cut('A-C');
  cluster.linkDown('C', 'A');
  cluster.run(50);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  383 C starts a pre-vote for term 2
      383 C → A term 2: pre-vote request, log ends at 1@1 (lost)
      383 C → B term 2: pre-vote request, log ends at 1@1
      383 B → C term 1: pre-vote rejected
      400 A → C term 1: append after 1@1: no entries, commit 1 (lost)"
  `);
  expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1 });
});

test('a link to the leader that closes and reopens immediately causes no election', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(340);
  cluster.takeTrace();
  cluster.linkDown('C', 'A');
  cluster.linkUp('C', 'A');
  cluster.run(500);
  expect(cluster.takeTrace()).toBe('');
});

test('a follower whose link to the leader is reported closed starts a pre-vote only after two missed heartbeats', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(340);
  cluster.takeTrace();
  cluster.linkDown('C', 'A');
  cluster.run(300);
  expect(cluster.takeTrace()).toBe('');
  cluster.annotate('now it falls silent; the link of B has not told it yet, so B rejects');
  cluster.crash('A');
  cluster.run(100);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "— now it falls silent; the link of B has not told it yet, so B rejects
      640 A crashes
      733 C starts a pre-vote for term 2
      733 C → A term 2: pre-vote request, log ends at 1@1 (lost)
      733 C → B term 2: pre-vote request, log ends at 1@1
      733 B → C term 1: pre-vote rejected"
  `);
});

test('a vote that becomes durable after the link to its winner has closed does not delay the next election', () => {
  const cluster = new Cluster('ABC').start();
  cluster.stallDisk('B');
  cluster.run(350);
  expect(cluster.status('B').leader).toBe('A');
  cluster.crash('A');
  cluster.linkDown('B', 'A');
  cluster.resumeDisk('B');
  cluster.run(50);
  expect(cluster.takeTrace(/ B starts a pre-vote/u)).toBe('  366 B starts a pre-vote for term 2');
});

test('a higher term cancels an early campaign, and the election timeout applies as before', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(350);
  cluster.crash('A', 'C');
  const timeoutAt = cluster.wakeAt('B');
  cluster.linkDown('B', 'A');
  expect(cluster.wakeAt('B')).toBe(366);
  cluster.deliver({
    type: 'voteResponse',
    from: nodeId('C'),
    to: nodeId('B'),
    term: 2,
    granted: false,
    clusterTime: null,
  });
  cluster.settle();
  expect(cluster.wakeAt('B')).toBe(timeoutAt);
});

test('a starting cluster has a leader soon after its nodes have connected, not after an election timeout', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(50);
  for (const [one, other] of ['AB', 'AC', 'BC']) meet(cluster, one, other);
  cluster.run(100);
  expect(cluster.takeTrace(/leads|candidate/u)).toMatchInlineSnapshot(`
    "  150 A is a candidate in term 1
      150 A leads term 1"
  `);
});

test('if the first node of a starting cluster is down, the second one starts the election a heartbeat later', () => {
  const cluster = new Cluster('ABC').start();
  cluster.crash('A');
  cluster.run(50);
  meet(cluster, 'B', 'C');
  cluster.run(200);
  expect(cluster.takeTrace(/leads|candidate/u)).toMatchInlineSnapshot(`
    "  216 B is a candidate in term 1
      216 B leads term 1"
  `);
});

test('a starting node whose early pre-vote requests are lost tries again at its normal election timeout', () => {
  const cluster = new Cluster('ABC').start();
  cluster.cut('A-B', 'A-C', 'B-C');
  for (const [one, other] of ['AB', 'AC', 'BC']) meet(cluster, one, other);
  cluster.run(250);
  cluster.heal();
  cluster.run(250);
  expect(cluster.takeTrace(/starts a pre-vote|leads/u)).toMatchInlineSnapshot(`
    "  100 A starts a pre-vote for term 1
      166 B starts a pre-vote for term 1
      233 C starts a pre-vote for term 1
      300 A leads term 1"
  `);
});

test('a restarted node gets the messages of an existing leader, and starts no election', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(350);
  cluster.crash('C');
  cluster.restart('C');
  cluster.takeTrace();
  for (const peer of ['A', 'B']) meet(cluster, peer, 'C');
  cluster.run(250);
  expect(cluster.takeTrace(/starts a pre-vote|candidate/u)).toBe('');
});

test('when a restarted node with a shorter log requests a pre-vote, the other node starts its own election immediately', () => {
  const cluster = new Cluster('AB').start();
  cluster.run(350);
  cluster.crash('B');
  cluster.propose('A', 'x');
  cluster.run(1_810);
  cluster.restart('B');
  meet(cluster, 'A', 'B');
  cluster.takeTrace();
  cluster.run(290);
  expect(cluster.takeTrace(/starts a pre-vote|pre-vote request|leads/u)).toMatchInlineSnapshot(`
    " 2326 B starts a pre-vote for term 2
     2326 B → A term 2: pre-vote request, log ends at 1@1
     2326 A → B term 2: pre-vote request, log ends at 2@1
     2326 A leads term 2"
  `);
});

test("replayed heartbeats of a crashed leader do not delay its successor's election", () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(350);
  const old: Message[] = [];
  cluster.hold((message) => {
    if (message.type === 'append' && old.length < 2) old.push(message);
    return false;
  });
  cluster.run(1_000);
  expect(old.map(({ to }) => to)).toEqual(['B', 'C']);
  cluster.crash('A');
  cluster.takeTrace();
  // Each replay arrives well within the shortest election timeout.
  for (let elapsedMs = 0; elapsedMs < 700; elapsedMs += 100) {
    for (const message of old) cluster.deliver(message);
    cluster.run(100);
  }
  expect(cluster.takeTrace(/leads/u)).toMatch(/[BC] leads term 2/u);
});

function meet(cluster: Cluster, one = '', other = ''): void {
  cluster.linkUp(one, other);
  cluster.linkUp(other, one);
}
