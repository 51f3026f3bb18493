import { expect, test } from 'vitest';

import { nodeId } from '../../property/raft/ids.ts';
import { Cluster } from './cluster.ts';

test('a first election has a pre-vote, persists its votes and ends with a committed no-op', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A starts a pre-vote for term 1
      300 A → B term 1: pre-vote request, log ends at 0@0
      300 A → C term 1: pre-vote request, log ends at 0@0
      300 B → A term 1: pre-vote granted
      300 A is a candidate in term 1
      300 C → A term 1: pre-vote granted
      300 A has on disk write #1: term 1, vote for A
      300 A → B term 1: vote request, log ends at 0@0
      300 B follows no leader in term 1
      300 A → C term 1: vote request, log ends at 0@0
      300 C follows no leader in term 1
      300 B has on disk write #1: term 1, vote for A
      300 C has on disk write #1: term 1, vote for A
      300 B → A term 1: vote granted
      300 A leads term 1
      300 C → A term 1: vote granted
      300 A has on disk write #2: append 1@1 noop
      300 A → B term 1: append after 0@0: 1@1 noop, commit 0
      300 B follows A in term 1
      300 A → C term 1: append after 0@0: 1@1 noop, commit 0
      300 C follows A in term 1
      300 B has on disk write #2: append 1@1 noop
      300 C has on disk write #2: append 1@1 noop
      300 B → A term 1: log matches up to 1
      300 A applies 1@1 noop
      300 C → A term 1: log matches up to 1
      300 A → B term 1: append after 1@1: no entries, commit 1
      300 B applies 1@1 noop
      300 A → C term 1: append after 1@1: no entries, commit 1
      300 C applies 1@1 noop"
  `);
});

test('an idle cluster exchanges only heartbeats and keeps its leader and term', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(350);
  cluster.takeTrace();
  cluster.run(10_000);
  expect(cluster.takeTrace()).toBe('');
  expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1 });
});

test('a vote is sent only when it is durable', () => {
  const cluster = new Cluster('ABC').start();
  cluster.stallDisk('B', 'C');
  cluster.run(310);
  cluster.annotate('the votes of B and C are not on disk, so A has not heard of them');
  cluster.resumeDisk('B');
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A starts a pre-vote for term 1
      300 A → B term 1: pre-vote request, log ends at 0@0
      300 A → C term 1: pre-vote request, log ends at 0@0
      300 B → A term 1: pre-vote granted
      300 A is a candidate in term 1
      300 C → A term 1: pre-vote granted
      300 A has on disk write #1: term 1, vote for A
      300 A → B term 1: vote request, log ends at 0@0
      300 B follows no leader in term 1
      300 A → C term 1: vote request, log ends at 0@0
      300 C follows no leader in term 1
    — the votes of B and C are not on disk, so A has not heard of them
      310 B has on disk write #1: term 1, vote for A
      310 B → A term 1: vote granted
      310 A leads term 1
      310 A has on disk write #2: append 1@1 noop
      310 A → B term 1: append after 0@0: 1@1 noop, commit 0
      310 B follows A in term 1
      310 A → C term 1: append after 0@0: 1@1 noop, commit 0
      310 C follows A in term 1
      310 B has on disk write #2: append 1@1 noop
      310 B → A term 1: log matches up to 1
      310 A applies 1@1 noop
      310 A → B term 1: append after 1@1: no entries, commit 1
      310 B applies 1@1 noop"
  `);
});

test("a node votes once per term, and repeats that vote only while the candidate's log is still sufficient", () => {
  const cluster = new Cluster('ABC').start();
  cluster.hold(({ type }) => type === 'voteResponse');
  cluster.run(300);
  cluster.takeTrace();
  const vote = { type: 'vote', term: 1, reason: 'election', lastLog: { index: 0, term: 0 } } as const;
  const a = cluster.status('A').id;
  const b = cluster.status('B').id;
  const c = cluster.status('C').id;
  cluster.deliver({ ...vote, from: c, to: b });
  cluster.deliver({ ...vote, from: a, to: b });
  cluster.release();
  cluster.annotate('B has stored entries of A by now; a late copy of the request of A is rejected');
  cluster.deliver({ ...vote, from: a, to: b });
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 C → B term 1: vote request, log ends at 0@0
      300 B → A term 1: vote granted
      300 A leads term 1
      300 C → A term 1: vote granted
      300 B → C term 1: vote rejected
      300 A has on disk write #2: append 1@1 noop
      300 A → B term 1: append after 0@0: 1@1 noop, commit 0
      300 B follows A in term 1
      300 A → C term 1: append after 0@0: 1@1 noop, commit 0
      300 C follows A in term 1
      300 B has on disk write #2: append 1@1 noop
      300 C has on disk write #2: append 1@1 noop
      300 B → A term 1: log matches up to 1
      300 A applies 1@1 noop
      300 C → A term 1: log matches up to 1
      300 A → B term 1: append after 1@1: no entries, commit 1
      300 B applies 1@1 noop
      300 A → C term 1: append after 1@1: no entries, commit 1
      300 C applies 1@1 noop
    — B has stored entries of A by now; a late copy of the request of A is rejected
      300 A → B term 1: vote request, log ends at 0@0
      300 B → A term 1: vote rejected"
  `);
});

test('a node that already has the term on disk still persists its vote in that term and then sends it', () => {
  const cluster = new Cluster('ABC').start();
  const a = cluster.status('A').id;
  const b = cluster.status('B').id;
  cluster.deliver({ type: 'voteResponse', from: a, to: b, term: 1, granted: false, clusterTime: null });
  cluster.settle();
  cluster.deliver({
    type: 'vote',
    from: a,
    to: b,
    term: 1,
    lastLog: { index: 0, term: 0 },
    reason: 'election',
  });
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "    0 A → B term 1: vote rejected
        0 B follows no leader in term 1
        0 B has on disk write #1: term 1, no vote
        0 A → B term 1: vote request, log ends at 0@0
        0 B has on disk write #2: term 1, vote for A
        0 B → A term 1: vote granted
        0 A follows no leader in term 1
        0 A has on disk write #1: term 1, no vote"
  `);
});

test('a candidate counts its own vote when that vote is on disk, not when an older write completes', () => {
  const cluster = new Cluster('A').start();
  cluster.stallDisk('A');
  cluster.deliver({
    type: 'voteResponse',
    from: nodeId('B'),
    to: nodeId('A'),
    term: 1,
    granted: false,
    clusterTime: null,
  });
  cluster.run(300);
  cluster.persistOne('A');
  cluster.annotate('the term before is on disk, the own vote is not');
  cluster.settle();
  cluster.persistOne('A');
  expect(cluster.takeTrace(/—|disk|leads|candidate/u)).toMatchInlineSnapshot(`
    "    0 A is a candidate in term 2
      300 A has on disk write #1: term 1, no vote
    — the term before is on disk, the own vote is not
      300 A has on disk write #2: term 2, vote for A
      300 A leads term 2"
  `);
});

test('rejecting vote requests does not reset the election timer of a node, however many there are', () => {
  const cluster = new Cluster('ABC');
  cluster.preload('A', 1);
  cluster.start();
  const campaignAt = cluster.wakeAt('A');
  for (const term of [2, 3, 4]) {
    cluster.run(90);
    cluster.deliver({
      type: 'vote',
      from: nodeId('C'),
      to: nodeId('A'),
      term,
      lastLog: { index: 0, term: 0 },
      reason: 'election',
    });
    expect(cluster.wakeAt('A')).toBe(campaignAt);
  }
});

test('when two candidates split the votes, neither wins, and the next round decides', () => {
  const cluster = new Cluster('AB', { random: () => 0 }).start();
  cluster.hold(({ type }) => type === 'preVoteResponse');
  cluster.run(300);
  cluster.release();
  cluster.run(300);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A starts a pre-vote for term 1
      300 A → B term 1: pre-vote request, log ends at 0@0
      300 B starts a pre-vote for term 1
      300 B → A term 1: pre-vote request, log ends at 0@0
      300 B → A term 1: pre-vote granted
      300 A is a candidate in term 1
      300 A → B term 1: pre-vote granted
      300 B is a candidate in term 1
      300 A has on disk write #1: term 1, vote for A
      300 B has on disk write #1: term 1, vote for B
      300 A → B term 1: vote request, log ends at 0@0
      300 B → A term 1: vote request, log ends at 0@0
      300 B → A term 1: vote rejected
      300 A follows no leader in term 1
      300 A → B term 1: vote rejected
      300 B follows no leader in term 1
      600 A starts a pre-vote for term 2
      600 A → B term 2: pre-vote request, log ends at 0@0
      600 B → A term 2: pre-vote granted
      600 A is a candidate in term 2
      600 A has on disk write #2: term 2, vote for A
      600 A → B term 2: vote request, log ends at 0@0
      600 B follows no leader in term 2
      600 B has on disk write #2: term 2, vote for A
      600 B → A term 2: vote granted
      600 A leads term 2
      600 A has on disk write #3: append 1@2 noop
      600 A → B term 2: append after 0@0: 1@2 noop, commit 0
      600 B follows A in term 2
      600 B has on disk write #3: append 1@2 noop
      600 B → A term 2: log matches up to 1
      600 A applies 1@2 noop
      600 A → B term 2: append after 1@2: no entries, commit 1
      600 B applies 1@2 noop"
  `);
});

test('a candidate with a shorter log is rejected, and the one with the longer log wins', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.cut('A-C', 'B-C');
  cluster.propose('A', 'x');
  cluster.settle();
  cluster.crash('A');
  cluster.heal();
  cluster.cut('B>C');
  cluster.takeTrace();
  cluster.annotate('B cannot ask C, but it can answer; C asks first');
  cluster.run(600);
  cluster.heal();
  cluster.run(400);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "— B cannot ask C, but it can answer; C asks first
      700 B starts a pre-vote for term 2
      700 B → A term 2: pre-vote request, log ends at 2@1 (lost)
      700 B → C term 2: pre-vote request, log ends at 2@1 (lost)
      800 C starts a pre-vote for term 2
      800 C → A term 2: pre-vote request, log ends at 1@1 (lost)
      800 C → B term 2: pre-vote request, log ends at 1@1
      800 B → C term 1: pre-vote rejected, log ends at 2@1 (lost)
      800 B → C term 2: pre-vote request, log ends at 2@1 (lost)
     1100 B → C term 2: pre-vote request, log ends at 2@1
     1100 C follows no leader in term 1
     1100 C → B term 2: pre-vote granted
     1100 B is a candidate in term 2
     1100 B has on disk write #4: term 2, vote for B
     1100 B → A term 2: vote request, log ends at 2@1 (lost)
     1100 B → C term 2: vote request, log ends at 2@1
     1100 C follows no leader in term 2
     1100 C has on disk write #3: term 2, vote for B
     1100 C → B term 2: vote granted
     1100 B leads term 2
     1100 B has on disk write #5: append 3@2 noop
     1100 B → A term 2: append after 2@1: 3@2 noop, commit 2 (lost)
     1100 B → C term 2: append after 2@1: 3@2 noop, commit 2
     1100 C follows B in term 2
     1100 C → B term 2: log does not match at 2, try 1@1
     1100 B → C term 2: append after 1@1: 2@1 command … 3@2 noop, commit 2
     1100 C has on disk write #4: append 2@1 command … 3@2 noop
     1100 C applies 2@1 x
     1100 C → B term 2: log matches up to 1
     1100 C → B term 2: log matches up to 3
     1100 B applies 3@2 noop
     1100 B → C term 2: append after 3@2: no entries, commit 3
     1100 C applies 3@2 noop
     1150 B → A term 2: append after 2@1: no entries, commit 3 (lost)"
  `);
});

test('a follower that cannot store an entry starts no pre-vote', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.stallDisk('B');
  cluster.propose('A', 'x');
  cluster.run(600);
  cluster.cut('A-B');
  cluster.run(600);
  expect(cluster.takeTrace(/B starts a pre-vote/u)).toBe('');
});

test('granting a vote restarts the election timer', () => {
  const cluster = new Cluster('ABC').start();
  cluster.deliver(cluster.capture('vote', 'B', 300));
  expect(cluster.wakeAt('B')).toBe(700);
});
