import { expect, test } from 'vitest';

import { nodeId } from '../../property/raft/ids.ts';
import { Cluster } from './cluster.ts';

test('the target of a leadership transfer becomes the leader once it has all entries, without a timeout', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.hold(({ type }) => type === 'append');
  cluster.propose('A', 'x');
  cluster.input('A', { type: 'transfer', ref: 7, to: nodeId('C') });
  cluster.propose('A', 'y');
  cluster.release();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A proposal 300 appended at 2@1
      300 A proposal 300 rejected: transferring, leader C
      300 A has on disk write #3: append 2@1 command
      300 A → B term 1: append after 1@1: 2@1 command, commit 1
      300 A → C term 1: append after 1@1: 2@1 command, commit 1
      300 B has on disk write #3: append 2@1 command
      300 C has on disk write #3: append 2@1 command
      300 B → A term 1: log matches up to 2
      300 A applies 2@1 x
      300 C → A term 1: log matches up to 2
      300 A → B term 1: append after 2@1: no entries, commit 2
      300 B applies 2@1 x
      300 A → C term 1: append after 2@1: no entries, commit 2
      300 C applies 2@1 x
      300 A → C term 1: timeout now (leadership transfer), log ends at 2@1
      300 C is a candidate in term 2
      300 C has on disk write #4: term 2, vote for C
      300 C → A term 2: vote request (leadership transfer), log ends at 2@1
      300 A follows no leader in term 2
      300 C → B term 2: vote request (leadership transfer), log ends at 2@1
      300 B follows no leader in term 2
      300 A has on disk write #4: term 2, vote for C
      300 B has on disk write #4: term 2, vote for C
      300 A → C term 2: vote granted
      300 C leads term 2
      300 B → C term 2: vote granted
      300 C has on disk write #5: append 3@2 noop
      300 C → A term 2: append after 2@1: 3@2 noop, commit 2
      300 A follows C in term 2
      300 A transfer 7 succeeded
      300 C → B term 2: append after 2@1: 3@2 noop, commit 2
      300 B follows C in term 2
      300 A has on disk write #5: append 3@2 noop
      300 B has on disk write #5: append 3@2 noop
      300 A → C term 2: log matches up to 2
      300 B → C term 2: log matches up to 2
      300 A → C term 2: log matches up to 3
      300 C applies 3@2 noop
      300 B → C term 2: log matches up to 3
      300 C → A term 2: append after 3@2: no entries, commit 3
      300 A applies 3@2 noop
      300 C → B term 2: append after 3@2: no entries, commit 3
      300 B applies 3@2 noop"
  `);
});

test('a leadership transfer without a target chooses the reachable voter with the most entries', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.cut('A-B');
  cluster.propose('A', 'x');
  cluster.settle();
  cluster.input('A', { type: 'transfer', ref: 7, to: null });
  expect(cluster.status('A').transferTarget).toBe('C');
  cluster.settle();
  expect(cluster.status('C').role).toBe('leader');
});

test('a transfer to an unreachable node fails after an election timeout, and proposals are accepted again', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.cut('A-C');
  cluster.input('A', { type: 'transfer', ref: 7, to: nodeId('C') });
  cluster.run(590);
  cluster.propose('A', 'x');
  cluster.run(20);
  cluster.propose('A', 'y');
  cluster.settle();
  expect(cluster.takeTrace(/ A (transfer|proposal)/u)).toMatchInlineSnapshot(`
    "  890 A proposal 890 rejected: transferring, leader C
      900 A transfer 7 failed
      910 A proposal 910 appended at 2@1"
  `);
});

test('a new transfer replaces a pending one; one to a learner or unknown node fails, one to the leader succeeds', () => {
  const cluster = new Cluster(
    'ABCD',
    {},
    { voters: ['A', 'B', 'C'].map(nodeId), outgoing: [], learners: [nodeId('D')] },
  ).start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.hold(({ type }) => type === 'timeoutNow');
  cluster.input('A', { type: 'transfer', ref: 1, to: nodeId('D') });
  cluster.input('A', { type: 'transfer', ref: 2, to: nodeId('E') });
  cluster.input('A', { type: 'transfer', ref: 3, to: nodeId('A') });
  cluster.input('B', { type: 'transfer', ref: 4, to: nodeId('C') });
  cluster.input('A', { type: 'transfer', ref: 5, to: nodeId('B') });
  cluster.input('A', { type: 'transfer', ref: 6, to: nodeId('B') });
  cluster.input('A', { type: 'transfer', ref: 7, to: nodeId('C') });
  cluster.intercept(({ type, to }) => type === 'timeoutNow' && to === 'B');
  cluster.release();
  expect(cluster.takeTrace(/ transfer \d|leads/u)).toMatchInlineSnapshot(`
    "  300 A transfer 1 failed
      300 A transfer 2 failed
      300 A transfer 3 succeeded
      300 B transfer 4 failed
      300 A transfer 5 failed
      300 A transfer 6 failed
      300 C leads term 2
      300 A transfer 7 succeeded"
  `);
});

test('a late transfer message is ignored if the log has changed', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.hold(({ type }) => type === 'timeoutNow');
  cluster.input('A', { type: 'transfer', ref: 7, to: nodeId('C') });
  const [late] = cluster.intercept(({ type }) => type === 'timeoutNow');
  cluster.run(40);
  cluster.hold(({ type }) => type === 'timeoutNow');
  cluster.run(650);
  cluster.intercept(({ type }) => type === 'timeoutNow');
  cluster.propose('A', 'x');
  cluster.settle();
  cluster.takeTrace();
  if (late !== undefined) cluster.deliver(late);
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(
    `"  990 A → C term 1: timeout now (leadership transfer), log ends at 1@1"`,
  );
  expect(cluster.status('A').role).toBe('leader');
});

test('a leader that learns of the term of its successor from a response still announces a transfer', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.hold(({ type }) => type === 'vote');
  cluster.input('A', { type: 'transfer', ref: 7, to: nodeId('C') });
  cluster.run(60);
  expect(cluster.status('A')).toMatchObject({ term: 2, leader: null });
  expect(cluster.isTransfer('A')).toBe(true);
});

test('a vote request of a timed-out transfer is rejected if the target lacks a later write', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  // C becomes a candidate, but its stalled disk delays the vote requests until A has resumed writes.
  cluster.stallDisk('C');
  cluster.input('A', { type: 'transfer', ref: 7, to: nodeId('C') });
  cluster.settle();
  cluster.cut('A-C');
  cluster.run(600);
  cluster.propose('A', 'x');
  cluster.settle();
  expect(cluster.status('A')).toMatchObject({ role: 'leader', transferTarget: null, commitIndex: 2 });
  expect(cluster.status('C')).toMatchObject({ role: 'candidate', term: 2, last: { index: 1 } });

  cluster.heal();
  cluster.hold(({ type }) => type === 'voteResponse');
  cluster.resumeDisk('C');
  const responses = cluster.intercept(({ type }) => type === 'voteResponse');
  for (const response of responses) cluster.deliver(response);
  expect(responses).toMatchObject([
    { from: 'A', term: 2, granted: false },
    { from: 'B', term: 2, granted: false },
  ]);

  cluster.release();
  cluster.run(1_000);
  for (const name of 'ABC') expect(cluster.applied(name)).toContain('2@1 x');
});

test('a vote request of a transfer is rejected by a node that has already voted in that term', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  // The second transfer replaces the first, but both targets become candidates in term 2.
  cluster.input('A', { type: 'transfer', ref: 1, to: nodeId('B') });
  cluster.input('A', { type: 'transfer', ref: 2, to: nodeId('C') });
  cluster.hold(({ type }) => type === 'voteResponse');
  cluster.settle();
  expect(cluster.intercept(({ type, from }) => type === 'voteResponse' && from === 'A')).toMatchObject([
    { to: 'C', term: 2, granted: false },
    { to: 'B', term: 2, granted: true },
  ]);
});

test('a transfer rejects proposals, and sends timeoutNow only once the target has acknowledged the whole log', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.propose('A', 'x');
  cluster.input('A', { type: 'transfer', ref: 7, to: nodeId('C') });
  cluster.propose('A', 'y');
  expect(cluster.status('A').last.index).toBe(2);
  expect(cluster.intercept(({ type }) => type === 'timeoutNow')).toEqual([]);
  expect(cluster.capture('timeoutNow', 'C').lastLog).toEqual({ index: 2, term: 1 });
});
