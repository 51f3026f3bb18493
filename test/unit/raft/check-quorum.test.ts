import { expect, test } from 'vitest';

import type { Message } from '../../../src/raft/index.ts';
import { Cluster } from './cluster.ts';

// Guarantees: SAFETY-4, PARTITION-2
test('a leader without a quorum steps down and rejects its reads, and the majority elects another leader', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(350);
  cluster.takeTrace();
  cluster.cut('A-B', 'A-C');
  cluster.input('A', { type: 'read', ref: 1 });
  cluster.run(650);
  cluster.propose('A', 'x');
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  350 A → B term 1: append after 1@1: no entries, commit 1, read barrier 1 (lost)
      350 A → C term 1: append after 1@1: no entries, commit 1, read barrier 1 (lost)
      750 B starts a pre-vote for term 2
      750 B → A term 2: pre-vote request, log ends at 1@1 (lost)
      750 B → C term 2: pre-vote request, log ends at 1@1
      750 C → B term 2: pre-vote granted
      750 B is a candidate in term 2
      750 B has on disk write #3: term 2, vote for B
      750 B → A term 2: vote request, log ends at 1@1 (lost)
      750 B → C term 2: vote request, log ends at 1@1
      750 C follows no leader in term 2
      750 C has on disk write #3: term 2, vote for B
      750 C → B term 2: vote granted
      750 B leads term 2
      750 B has on disk write #4: append 2@2 noop
      750 B → A term 2: append after 1@1: 2@2 noop, commit 1 (lost)
      750 B → C term 2: append after 1@1: 2@2 noop, commit 1
      750 C follows B in term 2
      750 C has on disk write #4: append 2@2 noop
      750 C → B term 2: log matches up to 1
      750 C → B term 2: log matches up to 2
      750 B applies 2@2 noop
      750 B → C term 2: append after 2@2: no entries, commit 2
      750 C applies 2@2 noop
      800 B → A term 2: append after 1@1: no entries, commit 2 (lost)
      950 A follows no leader in term 1
      950 A read 1 must be retried
     1000 A proposal 1000 rejected: not-leader"
  `);
});

// Guarantees: SAFETY-4, PARTITION-2
test('a leader that can send but not receive steps down, and its followers are free to elect another one', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(350);
  cluster.takeTrace();
  cluster.cut('B>A', 'C>A');
  cluster.run(1_100);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  400 B → A term 1: log matches up to 1 (lost)
      400 C → A term 1: log matches up to 1 (lost)
      950 A follows no leader in term 1
     1250 A starts a pre-vote for term 2
     1250 A → B term 2: pre-vote request, log ends at 1@1
     1250 A → C term 2: pre-vote request, log ends at 1@1
     1250 B → A term 2: pre-vote granted (lost)
     1250 C → A term 2: pre-vote granted (lost)
     1300 B starts a pre-vote for term 2
     1300 B → A term 2: pre-vote request, log ends at 1@1 (lost)
     1300 B → C term 2: pre-vote request, log ends at 1@1
     1300 C → B term 2: pre-vote granted
     1300 B is a candidate in term 2
     1300 B has on disk write #3: term 2, vote for B
     1300 B → A term 2: vote request, log ends at 1@1 (lost)
     1300 B → C term 2: vote request, log ends at 1@1
     1300 C follows no leader in term 2
     1300 C has on disk write #3: term 2, vote for B
     1300 C → B term 2: vote granted
     1300 B leads term 2
     1300 B has on disk write #4: append 2@2 noop
     1300 B → A term 2: append after 1@1: 2@2 noop, commit 1 (lost)
     1300 B → C term 2: append after 1@1: 2@2 noop, commit 1
     1300 C follows B in term 2
     1300 C has on disk write #4: append 2@2 noop
     1300 C → B term 2: log matches up to 1
     1300 C → B term 2: log matches up to 2
     1300 B applies 2@2 noop
     1300 B → C term 2: append after 2@2: no entries, commit 2
     1300 C applies 2@2 noop
     1350 B → A term 2: append after 1@1: no entries, commit 2 (lost)"
  `);
});

test('a follower that can send but not receive keeps requesting pre-votes, and all are rejected', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(350);
  cluster.takeTrace();
  cluster.cut('A>C', 'B>C');
  cluster.run(1_200);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  400 A → C term 1: append after 1@1: no entries, commit 1 (lost)
      850 C starts a pre-vote for term 2
      850 C → A term 2: pre-vote request, log ends at 1@1
      850 C → B term 2: pre-vote request, log ends at 1@1
      850 A → C term 1: pre-vote rejected (lost)
      850 B → C term 1: pre-vote rejected (lost)
      900 A → C term 1: append after 1@1: no entries, commit 1 (lost)
     1350 A → C term 1: pre-vote rejected (lost)
     1400 A → C term 1: append after 1@1: no entries, commit 1 (lost)"
  `);
  expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1 });
});

test('a leader that resumes after a long pause steps down before it sends or accepts anything', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(350);
  cluster.takeTrace();
  cluster.pause('A');
  cluster.input('A', { type: 'propose', ref: 1, payloads: [new Uint8Array(1)] });
  cluster.input('A', { type: 'read', ref: 2 });
  cluster.run(700);
  cluster.propose('B', 'y');
  cluster.settle();
  cluster.annotate('what A finds first in its queue: a proposal and a read, and old news');
  cluster.resume('A');
  cluster.settle();
  cluster.run(50);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  350 A is stopped
      750 B starts a pre-vote for term 2
      750 B → A term 2: pre-vote request, log ends at 1@1
      750 B → C term 2: pre-vote request, log ends at 1@1
      750 C → B term 2: pre-vote granted
      750 B is a candidate in term 2
      750 B has on disk write #3: term 2, vote for B
      750 B → A term 2: vote request, log ends at 1@1
      750 B → C term 2: vote request, log ends at 1@1
      750 C follows no leader in term 2
      750 C has on disk write #3: term 2, vote for B
      750 C → B term 2: vote granted
      750 B leads term 2
      750 B has on disk write #4: append 2@2 noop
      750 B → A term 2: append after 1@1: 2@2 noop, commit 1
      750 B → C term 2: append after 1@1: 2@2 noop, commit 1
      750 C follows B in term 2
      750 C has on disk write #4: append 2@2 noop
      750 C → B term 2: log matches up to 1
      750 C → B term 2: log matches up to 2
      750 B applies 2@2 noop
      750 B → C term 2: append after 2@2: no entries, commit 2
      750 C applies 2@2 noop
      800 B → A term 2: append after 1@1: no entries, commit 2
     1050 B proposal 1050 appended at 3@2
     1050 B has on disk write #5: append 3@2 command
     1050 B → C term 2: append after 2@2: 3@2 command, commit 2
     1050 C has on disk write #5: append 3@2 command
     1050 C → B term 2: log matches up to 3
     1050 B applies 3@2 y
     1050 B → C term 2: append after 3@2: no entries, commit 3
     1050 C applies 3@2 y
    — what A finds first in its queue: a proposal and a read, and old news
     1050 A goes on
     1050 A follows no leader in term 1
     1050 A proposal 1 rejected: not-leader
     1050 A read 2 must be retried
     1050 A follows no leader in term 2
     1050 A follows B in term 2
     1050 A has on disk write #3: term 2, vote for B
     1050 A has on disk write #4: append 2@2 noop
     1050 A applies 2@2 noop
     1050 A → B term 2: pre-vote granted
     1050 A → B term 2: vote granted
     1050 A → B term 2: log matches up to 2
     1050 B → A term 2: append after 2@2: 3@2 command, commit 3
     1050 A has on disk write #5: append 3@2 command
     1050 A applies 3@2 y
     1050 A → B term 2: log matches up to 3
     1100 B → A term 2: append after 3@2: no entries, commit 3"
  `);
});

test('a response that arrives late counts for the quorum check from the time when its append was sent', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(350);
  cluster.hold(({ to }) => to === 'A');
  cluster.run(100);
  const [late] = cluster.intercept(({ to }) => to === 'A');
  cluster.takeTrace();
  cluster.run(490);
  if (late !== undefined) cluster.deliver(late);
  cluster.annotate('the response was given to an append of 400, so it holds until 1000 and no longer');
  cluster.run(60);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "— the response was given to an append of 400, so it holds until 1000 and no longer
     1000 A follows no leader in term 1"
  `);
});

test('a follower with a slow disk counts as reachable, also while every append contains new entries', () => {
  const cluster = new Cluster('AB', { windowMessages: 64 }).start();
  cluster.run(350);
  cluster.stallDisk('B');
  for (let ms = 0; ms < 1_000; ms += 40) {
    cluster.propose('A', 'x');
    cluster.run(40);
  }
  expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1, commitIndex: 1 });
});

test('a follower on a slow link counts as reachable while it processes old appends one after the other', () => {
  const cluster = new Cluster('AB', { windowMessages: 64, maxAppendBytes: 1 }).start();
  cluster.run(350);
  cluster.hold(({ to }) => to === 'B');
  cluster.propose('A', ...Array.from({ length: 40 }, () => 'x'));
  const link: Message[] = [];
  for (let ms = 0; ms < 1_900; ms += 50) {
    link.push(...cluster.intercept(({ to }) => to === 'B'));
    const next = link.shift();
    if (next !== undefined) cluster.deliver(next);
    cluster.run(50);
  }
  expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1, commitIndex: 39 });
});

test('old messages of a leader that arrive late over a slow link do not prevent an election', () => {
  const cluster = new Cluster('ABC', { windowMessages: 64, maxAppendBytes: 1 }).start();
  cluster.run(350);
  cluster.hold(({ from, to }) => from === 'A' && to === 'C');
  cluster.propose('A', ...Array.from({ length: 60 }, () => 'x'));
  const link: Message[] = [...cluster.intercept(({ from, to }) => from === 'A' && to === 'C')];
  cluster.pause('A');
  let ms = 0;
  for (; ms < 30_000 && !cluster.takeTrace(/B leads/u); ms += 50) {
    const next = ms % 500 === 0 ? link.shift() : undefined;
    if (next === undefined) cluster.input('C', { type: 'arriving', peer: cluster.status('A').id });
    else cluster.deliver(next);
    cluster.run(50);
  }
  expect(ms).toBeLessThan(5 * 600);
});
