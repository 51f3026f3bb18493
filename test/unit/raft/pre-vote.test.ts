import { expect, test } from 'vitest';

import { Cluster } from './cluster.ts';

test('a disconnected node requests pre-votes in vain, keeps its term, and does not disturb the others when it returns', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.cut('A-C', 'B-C');
  cluster.run(1_000);
  cluster.annotate('C is back');
  cluster.heal();
  cluster.run(100);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  350 A → C term 1: append after 1@1: no entries, commit 1 (lost)
      800 C starts a pre-vote for term 2
      800 C → A term 2: pre-vote request, log ends at 1@1 (lost)
      800 C → B term 2: pre-vote request, log ends at 1@1 (lost)
    — C is back
     1350 A → C term 1: append after 1@1: no entries, commit 1
     1350 C follows A in term 1
     1350 C → A term 1: log matches up to 1"
  `);
});

test('followers with a leader reject a pre-vote, and their term does not increase', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.annotate('only the link between A and C is cut, so C asks B, who hears A');
  cluster.cut('A-C');
  cluster.run(550);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "— only the link between A and C is cut, so C asks B, who hears A
      350 A → C term 1: append after 1@1: no entries, commit 1 (lost)
      800 C starts a pre-vote for term 2
      800 C → A term 2: pre-vote request, log ends at 1@1 (lost)
      800 C → B term 2: pre-vote request, log ends at 1@1
      800 B → C term 1: pre-vote rejected"
  `);
  const vote = { type: 'vote', term: 9, reason: 'election', lastLog: { index: 9, term: 8 } } as const;
  cluster.annotate(
    'even a real vote request of a higher term is not heard, by the follower or by the leader itself',
  );
  cluster.deliver({ ...vote, from: cluster.status('C').id, to: cluster.status('B').id });
  cluster.deliver({ ...vote, from: cluster.status('C').id, to: cluster.status('A').id });
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "— even a real vote request of a higher term is not heard, by the follower or by the leader itself
      850 C → B term 9: vote request, log ends at 9@8
      850 C → A term 9: vote request, log ends at 9@8"
  `);
  expect(cluster.status('B').term).toBe(1);
});

test('a follower grants a pre-vote to its own leader immediately, because the request shows that it no longer leads', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(310);
  cluster.takeTrace();
  const a = cluster.status('A').id;
  const b = cluster.status('B').id;
  const c = cluster.status('C').id;
  cluster.deliver({ type: 'preVote', from: c, to: b, term: 2, lastLog: { index: 1, term: 1 } });
  cluster.deliver({ type: 'preVote', from: a, to: b, term: 2, lastLog: { index: 1, term: 1 } });
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  310 C → B term 2: pre-vote request, log ends at 1@1
      310 A → B term 2: pre-vote request, log ends at 1@1
      310 B → C term 1: pre-vote rejected
      310 B → A term 2: pre-vote granted"
  `);
});

test('a returning node with a higher term makes the leader step down, and rejoins after the next election', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.cut('A-C', 'B-C');
  cluster.deliver({
    type: 'vote',
    from: cluster.status('B').id,
    to: cluster.status('C').id,
    term: 5,
    lastLog: { index: 0, term: 0 },
    reason: 'transfer',
  });
  cluster.settle();
  cluster.takeTrace();
  cluster.annotate('C was taken to term 5 and is back');
  cluster.heal();
  cluster.run(400);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "— C was taken to term 5 and is back
      350 C → A term 5: log does not match at 0, try 0@0
      350 A follows no leader in term 5
      350 A has on disk write #3: term 5, no vote
      650 A starts a pre-vote for term 6
      650 A → B term 6: pre-vote request, log ends at 1@1
      650 A → C term 6: pre-vote request, log ends at 1@1
      650 B → A term 6: pre-vote granted
      650 A is a candidate in term 6
      650 C → A term 6: pre-vote granted
      650 A has on disk write #4: term 6, vote for A
      650 A → B term 6: vote request, log ends at 1@1
      650 B follows no leader in term 6
      650 A → C term 6: vote request, log ends at 1@1
      650 C follows no leader in term 6
      650 B has on disk write #3: term 6, vote for A
      650 C has on disk write #4: term 6, vote for A
      650 B → A term 6: vote granted
      650 A leads term 6
      650 C → A term 6: vote granted
      650 A has on disk write #5: append 2@6 noop
      650 A → B term 6: append after 1@1: 2@6 noop, commit 1
      650 B follows A in term 6
      650 A → C term 6: append after 1@1: 2@6 noop, commit 1
      650 C follows A in term 6
      650 B has on disk write #4: append 2@6 noop
      650 C has on disk write #5: append 2@6 noop
      650 B → A term 6: log matches up to 1
      650 C → A term 6: log matches up to 1
      650 B → A term 6: log matches up to 2
      650 A applies 2@6 noop
      650 C → A term 6: log matches up to 2
      650 A → B term 6: append after 2@6: no entries, commit 2
      650 B applies 2@6 noop
      650 A → C term 6: append after 2@6: no entries, commit 2
      650 C applies 2@6 noop"
  `);
});
