import { expect, test } from 'vitest';

import { Cluster } from './cluster.ts';

test('a restarted node applies entries up to its stored commit index immediately, without waiting for a leader', () => {
  const cluster = new Cluster('ABC', { maxAppendBytes: 1 });
  cluster.preload('A', 1, 1, 1, 1, 1, 1);
  cluster.disk('A').commitHint = 5;
  cluster.start();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "    0 A reads 1 to 4 from disk
        0 A applies 1@1 e1
        0 A applies 2@1 e2
        0 A applies 3@1 e3
        0 A applies 4@1 e4
        0 A reads 5 to 5 from disk
        0 A applies 5@1 e5"
  `);
  expect(cluster.status('A')).toMatchObject({ commitIndex: 5, lastApplied: 5, leader: null });
});

test('after a restart of all nodes, a tail that was not known to be committed is committed with the next no-op', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.hold(({ type }) => type === 'appendResponse');
  cluster.propose('A', 'x');
  cluster.settle();
  cluster.crash('A', 'B', 'C');
  cluster.release();
  cluster.takeTrace();
  cluster.restart('A', 'B', 'C');
  cluster.run(300);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A starts again
      300 A reads 1 to 1 from disk
      300 A applies 1@1 noop
      300 B starts again
      300 B reads 1 to 1 from disk
      300 B applies 1@1 noop
      300 C starts again
      300 C reads 1 to 1 from disk
      300 C applies 1@1 noop
      600 A starts a pre-vote for term 2
      600 A → B term 2: pre-vote request, log ends at 2@1
      600 A → C term 2: pre-vote request, log ends at 2@1
      600 B → A term 2: pre-vote granted
      600 A is a candidate in term 2
      600 C → A term 2: pre-vote granted
      600 A has on disk write #1: term 2, vote for A
      600 A → B term 2: vote request, log ends at 2@1
      600 B follows no leader in term 2
      600 A → C term 2: vote request, log ends at 2@1
      600 C follows no leader in term 2
      600 B has on disk write #1: term 2, vote for A
      600 C has on disk write #1: term 2, vote for A
      600 B → A term 2: vote granted
      600 A leads term 2
      600 C → A term 2: vote granted
      600 A has on disk write #2: append 3@2 noop
      600 A → B term 2: append after 2@1: 3@2 noop, commit 1
      600 B follows A in term 2
      600 A → C term 2: append after 2@1: 3@2 noop, commit 1
      600 C follows A in term 2
      600 B has on disk write #2: append 3@2 noop
      600 C has on disk write #2: append 3@2 noop
      600 B → A term 2: log matches up to 2
      600 C → A term 2: log matches up to 2
      600 B → A term 2: log matches up to 3
      600 A reads 2 to 2 from disk
      600 A applies 2@1 x
      600 A applies 3@2 noop
      600 C → A term 2: log matches up to 3
      600 A → B term 2: append after 3@2: no entries, commit 3
      600 B reads 2 to 2 from disk
      600 B applies 2@1 x
      600 B applies 3@2 noop
      600 A → C term 2: append after 3@2: no entries, commit 3
      600 C reads 2 to 2 from disk
      600 C applies 2@1 x
      600 C applies 3@2 noop"
  `);
  expect(cluster.applied('C')).toEqual(['1@1 noop', '2@1 x', '3@2 noop']);
});

test('a vote survives a crash, so the node cannot vote again in the same term', () => {
  const cluster = new Cluster('ABC').start();
  cluster.hold(({ type }) => type === 'voteResponse');
  cluster.run(300);
  cluster.crash('B');
  cluster.restart('B');
  cluster.takeTrace();
  const a = cluster.status('A').id;
  const b = cluster.status('B').id;
  const c = cluster.status('C').id;
  const vote = { type: 'vote', term: 1, reason: 'election', lastLog: { index: 0, term: 0 } } as const;
  cluster.deliver({ ...vote, from: c, to: b });
  cluster.deliver({ ...vote, from: a, to: b });
  cluster.release();
  expect(cluster.takeTrace(/B →/u)).toMatchInlineSnapshot(`
    "  300 B → A term 1: vote granted
      300 B → C term 1: vote rejected
      300 B → A term 1: log matches up to 1"
  `);
});

test('disk reads for a peer and for the state machine are not confused, also after the leader steps down', () => {
  const cluster = new Cluster('ABC');
  for (const name of 'AB') cluster.preload(name, 1, 1, 1);
  cluster.preload('C', 1);
  cluster.holdFetches('A');
  cluster.hold(({ type, to }) => type === 'append' && to === 'B');
  cluster.start().run(300);
  cluster.release();
  cluster.cut('A-B', 'A-C');
  cluster.run(700);
  cluster.respondToFetches('A');
  expect(cluster.takeTrace(/A reads/u)).toMatch(/reads 2 to 3.*reads 1 to 3/su);
  expect(cluster.applied('A')).toEqual(['1@1 e1', '2@1 e2', '3@1 e3', '4@2 noop']);
});

test('a restarted node does not apply the entries of its snapshot again, although its log still has them', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.propose('A', 'x');
  cluster.settle();
  cluster.compact('B', 1);
  cluster.crash('B');
  cluster.restart('B');
  cluster.propose('A', 'y');
  cluster.run(50);
  expect(cluster.applied('B')).toEqual(['3@1 y']);
});
