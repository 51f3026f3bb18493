import { expect, test } from 'vitest';

import { Cluster } from './cluster.ts';

/**
 * A is the leader. C has 1@1 and was disconnected after that. A and B have five more entries and are
 * compacted up to 5.
 */
function lagging(): Cluster {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.cut('A-C', 'B-C');
  cluster.propose('A', 'a', 'b', 'c', 'd', 'e');
  cluster.settle();
  cluster.compact('A', 5);
  cluster.run(100);
  cluster.takeTrace();
  return cluster;
}

/** C is connected again, and A reads entries 2 and 3 for it from a disk that has not answered yet. */
function readingForC(): Cluster {
  const cluster = new Cluster('ABC', { maxTailBytes: 0, maxAppendBytes: 2 }).start();
  cluster.run(300);
  cluster.cut('A-C', 'B-C');
  cluster.propose('A', 'a', 'b', 'c', 'd');
  cluster.settle();
  cluster.run(100);
  cluster.heal();
  cluster.holdFetches('A');
  cluster.run(50);
  cluster.takeTrace();
  return cluster;
}

test('a follower that lacks compacted entries fetches a snapshot, restarts from it and continues with the log', () => {
  const cluster = lagging();
  cluster.heal();
  cluster.run(100);
  cluster.annotate('C has the snapshot');
  cluster.install('C', cluster.disk('A').snapshot);
  cluster.run(50);
  cluster.propose('A', 'f');
  cluster.settle();
  expect(cluster.takeTrace(/—| C /u)).toMatchInlineSnapshot(`
    "  450 A → C term 1: append after 6@1: no entries, commit 6
      450 C → A term 1: log does not match at 6, try 1@1
      500 A → C term 1: snapshot offer, log begins after 5@1
      500 C is to fetch a snapshot from A
      500 C → A term 1: log matches up to 1
    — C has the snapshot
      500 C crashes
      500 C starts again with a snapshot up to 6@1
      550 C follows A in term 1
      550 C → A term 1: log matches up to 6
      550 A → C term 1: append after 6@1: no entries, commit 6
      550 A → C term 1: append after 6@1: 7@1 command, commit 6
      550 C has on disk write #1: append 7@1 command
      550 C → A term 1: log matches up to 7
      550 A → C term 1: append after 7@1: no entries, commit 7
      550 C applies 7@1 f"
  `);
  expect(cluster.applied('C')).toEqual(['7@1 f']);
  expect(cluster.disk('C').base).toEqual({ index: 6, term: 1 });
});

test('a follower that needs a snapshot still counts for the quorum check and for confirming reads', () => {
  const cluster = lagging();
  cluster.heal();
  cluster.cut('A-B', 'B-C');
  cluster.run(100);
  cluster.propose('A', 'f');
  cluster.input('A', { type: 'read', ref: 7 });
  cluster.settle();
  expect(cluster.takeTrace(/A → C|C → A| A (read|applies)/u)).toMatchInlineSnapshot(`
    "  450 A → C term 1: append after 6@1: no entries, commit 6
      450 C → A term 1: log does not match at 6, try 1@1
      500 A → C term 1: snapshot offer, log begins after 5@1
      500 C → A term 1: log matches up to 1
      500 A → C term 1: snapshot offer, log begins after 5@1, read barrier 1
      500 C → A term 1: log matches up to 1, read barrier 1
      500 A read 7 can be served at index 6"
  `);
  cluster.run(1_500);
  expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1, commitIndex: 6, last: { index: 7 } });
  expect(
    cluster.status('A').peers.map(({ id, state, matchIndex }) => ({ id, state, matchIndex: matchIndex })),
  ).toEqual([
    { id: 'B', state: 'replicate', matchIndex: 6 },
    { id: 'C', state: 'snapshot', matchIndex: 1 },
  ]);
});

test('a follower that needs a snapshot gets one offer per heartbeat, regardless of its response', () => {
  const cluster = lagging();
  cluster.heal();
  cluster.run(100);
  cluster.hold(({ to }) => to === 'C');
  for (let heartbeat = 1; heartbeat <= 4; heartbeat += 1) {
    cluster.run(50);
    const words = cluster.intercept(({ to }) => to === 'C');
    expect(words.map(({ type }) => type)).toEqual(['installSnapshot']);
    for (const word of words) cluster.deliver(word);
    cluster.settle();
  }
});

test('a follower must fetch a second snapshot if the leader has compacted beyond the first one in the meantime', () => {
  const cluster = lagging();
  cluster.heal();
  cluster.run(100);
  const { snapshot } = cluster.disk('A');
  cluster.propose('A', 'f', 'g');
  cluster.settle();
  cluster.compact('A', 8);
  cluster.takeTrace();
  cluster.install('C', snapshot);
  cluster.run(100);
  cluster.install('C', cluster.disk('A').snapshot);
  cluster.run(50);
  expect(cluster.takeTrace(/—| C | C$/u)).toMatchInlineSnapshot(`
    "  500 C crashes
      500 C starts again with a snapshot up to 6@1
      550 A → C term 1: snapshot offer, log begins after 8@1
      550 C follows A in term 1
      550 C is to fetch a snapshot from A
      550 C → A term 1: log matches up to 6
      600 C is to fetch a snapshot from A
      600 C crashes
      600 C starts again with a snapshot up to 8@1
      650 C follows A in term 1
      650 C → A term 1: log matches up to 8
      650 A → C term 1: append after 8@1: no entries, commit 8"
  `);
});

test('a follower is offered a snapshot if the entries that the leader is reading for it are compacted', () => {
  const cluster = readingForC();
  cluster.annotate('A reads 2 and 3 for C, and they go before the disk answers');
  cluster.compact('A', 3);
  cluster.respondToFetches('A');
  cluster.run(50);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "— A reads 2 and 3 for C, and they go before the disk answers
      450 A has compacted its log up to 3@1
      450 A finds 2 gone from disk
      500 A → C term 1: snapshot offer, log begins after 3@1
      500 C is to fetch a snapshot from A"
  `);
});

test('a follower that already has the last compacted entry commits up to it instead of fetching the snapshot', () => {
  const cluster = new Cluster('ABC');
  cluster.preload('A', 1, 1, 1);
  cluster.preload('B', 1, 1, 1);
  cluster.preload('C', 1, 1, 1);
  cluster.start();
  cluster.cut('A-C', 'B-C');
  cluster.run(300);
  cluster.compact('A', 3);
  const from = cluster.status('A').id;
  const to = cluster.status('C').id;
  cluster.takeTrace();
  cluster.deliver({
    type: 'installSnapshot',
    from,
    to,
    term: 2,
    base: { index: 3, term: 1 },
    readSeq: 0,
    sentAt: 300,
  });
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A → C term 2: snapshot offer, log begins after 3@1
      300 C follows A in term 2
      300 C reads 1 to 3 from disk
      300 C applies 1@1 e1
      300 C applies 2@1 e2
      300 C applies 3@1 e3
      300 C has on disk write #1: term 2, no vote
      300 C → A term 2: log matches up to 3 (lost)"
  `);
  expect(cluster.status('C')).toMatchObject({ commitIndex: 3, base: { index: 0 } });
});

test('a late or repeated snapshot offer has no effect on a follower that has caught up', () => {
  const cluster = lagging();
  cluster.heal();
  cluster.run(50);
  cluster.hold(({ type }) => type === 'installSnapshot');
  cluster.run(50);
  const [word] = cluster.intercept(({ type }) => type === 'installSnapshot');
  if (word === undefined) throw new Error('A has said nothing');
  cluster.release();
  cluster.install('C', cluster.disk('A').snapshot);
  cluster.run(50);
  const before = cluster.status('C');
  cluster.takeTrace();
  cluster.deliver(word);
  cluster.deliver(word);
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(
    `"  550 A → C term 1: snapshot offer, log begins after 5@1"`,
  );
  expect(cluster.status('C')).toEqual(before);
  expect(cluster.status('A').peers[1]).toMatchObject({ state: 'replicate', matchIndex: 6, nextIndex: 7 });
});

test('a new leader with a longer log can send entries that the old leader had compacted', () => {
  const cluster = lagging();
  cluster.compact('B', 1);
  cluster.heal();
  cluster.run(100);
  expect(cluster.status('A').peers[1]).toMatchObject({ state: 'snapshot', matchIndex: 1 });
  cluster.takeTrace();
  cluster.input('A', { type: 'transfer', ref: 1, to: cluster.status('B').id });
  cluster.run(50);
  expect(cluster.takeTrace(/B → C.*after| C (has|is)/u)).toMatchInlineSnapshot(`
    "  500 C has on disk write #3: term 2, vote for B
      500 B → C term 2: append after 6@1: 7@2 noop, commit 6
      500 B → C term 2: append after 1@1: 2@1 command … 7@2 noop, commit 6
      500 C has on disk write #4: append 2@1 command … 7@2 noop
      500 B → C term 2: append after 7@2: no entries, commit 7"
  `);
  expect(cluster.applied('C')).toEqual(['1@1 noop', '2@1 a', '3@1 b', '4@1 c', '5@1 d', '6@1 e', '7@2 noop']);
});

test('a follower whose log conflicts only after the compacted entries is repaired without a snapshot', () => {
  const cluster = parting([1, 1, 1, 2, 2]);
  expect(cluster.takeTrace(/[AC] → [AC]| C has/u)).toMatchInlineSnapshot(`
    "  350 A → C term 4: append after 4@3: no entries, commit 5
      350 C has on disk write #1: term 4, no vote
      350 C → A term 4: log does not match at 4, try 4@2
      350 A → C term 4: append after 3@1: no entries, commit 5
      350 C → A term 4: log matches up to 3
      350 A → C term 4: append after 3@1: 4@3 command, commit 5
      350 A → C term 4: append after 4@3: 5@4 noop, commit 5
      350 C has on disk write #2: truncate from 4; append 4@3 command
      350 C has on disk write #3: append 5@4 noop
      350 C → A term 4: log matches up to 5
      400 A → C term 4: append after 5@4: no entries, commit 5"
  `);
});

test('a follower whose log conflicts within the compacted entries is repaired with a snapshot', () => {
  const cluster = parting([1, 2, 2, 2]);
  cluster.install('C', cluster.disk('A').snapshot);
  cluster.run(50);
  expect(cluster.takeTrace(/[AC] → [AC]| C (has|is|starts)/u)).toMatchInlineSnapshot(`
    "  350 A → C term 4: append after 4@3: no entries, commit 5
      350 C has on disk write #1: term 4, no vote
      350 C → A term 4: log does not match at 4, try 4@2
      350 A → C term 4: append after 3@1: no entries, commit 5
      350 C → A term 4: log does not match at 3, try 1@1
      400 A → C term 4: snapshot offer, log begins after 3@1
      400 C is to fetch a snapshot from A
      400 C → A term 4: log matches up to 0
      400 C starts again with a snapshot up to 5@4
      450 C → A term 4: log matches up to 5
      450 A → C term 4: append after 5@4: no entries, commit 5"
  `);
  expect(cluster.disk('C')).toMatchObject({ base: { index: 5, term: 4 }, entries: [] });
});

/**
 * A leads with 1@1 2@1 3@1 4@3 and its no-op, trimmed up to 3. Then it is connected again with C, whose log
 * has these terms.
 */
function parting(terms: readonly number[]): Cluster {
  const cluster = new Cluster('ABC');
  cluster.preload('A', 1, 1, 1, 3);
  cluster.preload('B', 1, 1, 1, 3);
  cluster.preload('C', ...terms);
  cluster.start();
  cluster.cut('A-C', 'B-C');
  cluster.run(300);
  cluster.compact('A', 3);
  cluster.takeTrace();
  cluster.heal();
  cluster.run(100);
  return cluster;
}

test('after a reconnection, the leader probes a peer that has never responded at the last compacted entry', () => {
  const cluster = new Cluster('ABC');
  for (const name of 'ABC') cluster.preload(name, 1, 1, 1);
  cluster.start();
  cluster.cut('A-C', 'B-C');
  cluster.run(300);
  cluster.compact('A', 2);
  cluster.takeTrace();
  cluster.heal();
  cluster.linkUp('A', 'C');
  cluster.settle();
  expect(cluster.takeTrace(/[AC] → [AC]/u)).toMatchInlineSnapshot(`
    "  300 A → C term 2: append after 2@1: no entries, commit 4
      300 C → A term 2: log matches up to 2
      300 A → C term 2: append after 2@1: 3@1 command, commit 4
      300 A → C term 2: append after 3@1: 4@2 noop, commit 4
      300 C → A term 2: log matches up to 3
      300 C → A term 2: log matches up to 4"
  `);
});

test('a node starts with the state of its snapshot, reads only the entries after it, and keeps its log', () => {
  const cluster = lagging();
  cluster.propose('A', 'f');
  cluster.settle();
  cluster.disk('A').commitHint = 0;
  cluster.crash('A');
  cluster.restart('A');
  expect(cluster.status('A')).toMatchObject({
    base: { index: 5, term: 1 },
    commitIndex: 6,
    lastApplied: 6,
    last: { index: 7, term: 1 },
  });
  cluster.takeTrace();
  cluster.run(400);
  expect(cluster.takeTrace(/ A (reads|applies)/u)).toMatchInlineSnapshot(`
    "  700 A reads 7 to 7 from disk
      700 A applies 7@1 f
      700 A applies 8@2 noop"
  `);
});

test('compaction removes entries from memory, and keeps the later ones', () => {
  const cluster = lagging();
  expect(cluster.status('A')).toMatchObject({ base: { index: 5, term: 1 }, tailFirst: 6, tailBytes: 33 });
  cluster.compact('A', 6);
  expect(cluster.status('A')).toMatchObject({ base: { index: 6, term: 1 }, tailFirst: 7, tailBytes: 0 });
  cluster.propose('A', 'f');
  cluster.settle();
  expect(cluster.applied('B')).toContain('7@1 f');
});

test('a late or repeated report of a compaction is ignored, and one beyond the applied index throws', () => {
  const cluster = lagging();
  const { base } = cluster.status('A');
  cluster.input('A', { type: 'compacted', base: 5 }, { type: 'compacted', base: 3 });
  expect(cluster.status('A').base).toEqual(base);
  cluster.cut('A-B');
  cluster.propose('A', 'f');
  expect(() => cluster.input('A', { type: 'compacted', base: 7 })).toThrow(
    'entries must be applied before they are compacted',
  );
});

test('a snapshot offer or an append with an impossible log position is counted as malformed and ignored', () => {
  const cluster = lagging();
  const a = cluster.status('A').id;
  const b = cluster.status('B').id;
  cluster.compact('B', 6);
  const head = { from: a, to: b, term: 1, readSeq: 0, sentAt: 600 };
  cluster.deliver({ type: 'installSnapshot', ...head, base: { index: 9, term: 2 } });
  cluster.deliver({
    type: 'append',
    quorumWriteLatencyMs: 0,
    ...head,
    prevLog: { index: 9, term: 0 },
    entries: [],
    leaderCommit: 0,
    clusterTimeMs: 0,
  });
  expect(cluster.status('B')).toMatchObject({ malformed: 2, last: { index: 6, term: 1 } });
});

test('a leader that finds entries gone from its disk does not read them again, and later offers a snapshot', () => {
  const cluster = readingForC();
  cluster.disk('A').compact(cluster.status('A'), 3);
  cluster.respondToFetches('A');
  cluster.run(200);
  expect(cluster.takeTrace(/ disk$/u)).toMatchInlineSnapshot(`"  450 A finds 2 gone from disk"`);
  cluster.input('A', { type: 'compacted', base: 3 });
  cluster.run(50);
  expect(cluster.takeTrace(/snapshot/u)).toMatchInlineSnapshot(`
    "  700 A → C term 1: snapshot offer, log begins after 3@1
      700 C is to fetch a snapshot from A"
  `);
});
