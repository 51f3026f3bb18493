import { expect, test } from 'vitest';

import { HEALTHY } from '../../../src/raft/contract/message.ts';
import type { RaftInput } from '../../../src/raft/index.ts';
import { bytes, Cluster } from './cluster.ts';

const propose = (ref: number, value: string): RaftInput => ({
  type: 'propose',
  ref,
  payloads: [bytes(value)],
});

test('proposals that arrive together are sent in one append, and the appends in flight per follower are limited', () => {
  const cluster = new Cluster('ABC', { windowMessages: 2 }).start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.hold(({ to }) => to === 'C');
  cluster.input('A', ...['a', 'b', 'c'].map((value, ref) => propose(ref, value)));
  cluster.input('A', propose(3, 'd'));
  cluster.input('A', propose(4, 'e'));
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A proposal 0 appended at 2@1
      300 A proposal 1 appended at 3@1
      300 A proposal 2 appended at 4@1
      300 A proposal 3 appended at 5@1
      300 A proposal 4 appended at 6@1
      300 A has on disk write #3: append 2@1 command … 4@1 command
      300 A has on disk write #4: append 5@1 command
      300 A has on disk write #5: append 6@1 command
      300 A → B term 1: append after 1@1: 2@1 command … 4@1 command, commit 1
      300 A → B term 1: append after 4@1: 5@1 command, commit 1
      300 B has on disk write #3: append 2@1 command … 4@1 command
      300 B has on disk write #4: append 5@1 command
      300 B → A term 1: log matches up to 5
      300 A applies 2@1 a
      300 A applies 3@1 b
      300 A applies 4@1 c
      300 A applies 5@1 d
      300 A → B term 1: append after 5@1: 6@1 command, commit 5
      300 B applies 2@1 a
      300 B applies 3@1 b
      300 B applies 4@1 c
      300 B applies 5@1 d
      300 B has on disk write #5: append 6@1 command
      300 B → A term 1: log matches up to 6
      300 A applies 6@1 e
      300 A → B term 1: append after 6@1: no entries, commit 6
      300 B applies 6@1 e"
  `);
  expect(
    cluster.status('A').peers.map(({ id, nextIndex, inFlight }) => ({ id, nextIndex: nextIndex, inFlight })),
  ).toEqual([
    { id: 'B', nextIndex: 7, inFlight: 0 },
    { id: 'C', nextIndex: 6, inFlight: 2 },
  ]);
  cluster.annotate('C may be reached again');
  cluster.release();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "— C may be reached again
      300 A → C term 1: append after 1@1: 2@1 command … 4@1 command, commit 1
      300 A → C term 1: append after 4@1: 5@1 command, commit 1
      300 A → C term 1: append after 5@1: no entries, commit 5
      300 A → C term 1: append after 5@1: no entries, commit 6
      300 C has on disk write #3: append 2@1 command … 4@1 command
      300 C has on disk write #4: append 5@1 command
      300 C applies 2@1 a
      300 C applies 3@1 b
      300 C applies 4@1 c
      300 C applies 5@1 d
      300 C → A term 1: log matches up to 5
      300 A → C term 1: append after 5@1: 6@1 command, commit 6
      300 C has on disk write #5: append 6@1 command
      300 C applies 6@1 e
      300 C → A term 1: log matches up to 6"
  `);
});

test('an append is limited in bytes, but an entry above the limit is still sent on its own', () => {
  const cluster = new Cluster('AB', { maxAppendBytes: 80, windowBytes: 70 }).start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.hold(({ to }) => to === 'B');
  cluster.propose(
    'A',
    'a',
    'b',
    'c',
    'd',
    'a very long value, which is larger than all of the limit together',
  );
  cluster.release();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A proposal 300 appended at 2@1
      300 A has on disk write #3: append 2@1 command … 6@1 command
      300 A → B term 1: append after 1@1: 2@1 command … 3@1 command, commit 1
      300 A → B term 1: append after 3@1: 4@1 command … 5@1 command, commit 1
      300 B has on disk write #3: append 2@1 command … 3@1 command
      300 B has on disk write #4: append 4@1 command … 5@1 command
      300 B → A term 1: log matches up to 5
      300 A applies 2@1 a
      300 A applies 3@1 b
      300 A applies 4@1 c
      300 A applies 5@1 d
      300 A → B term 1: append after 5@1: 6@1 command, commit 5
      300 B applies 2@1 a
      300 B applies 3@1 b
      300 B applies 4@1 c
      300 B applies 5@1 d
      300 B has on disk write #5: append 6@1 command
      300 B → A term 1: log matches up to 6
      300 A applies 6@1 a very long value, which is larger than all of the limit together
      300 A → B term 1: append after 6@1: no entries, commit 6
      300 B applies 6@1 a very long value, which is larger than all of the limit together"
  `);
});

test('if all appends in flight are lost, the next heartbeat detects it and the entries are sent again', () => {
  const cluster = new Cluster('AB', { windowMessages: 2 }).start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.cut('A-B');
  for (const value of ['a', 'b', 'c']) cluster.propose('A', value);
  cluster.settle();
  cluster.heal();
  cluster.run(50);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A proposal 300 appended at 2@1
      300 A proposal 300 appended at 3@1
      300 A proposal 300 appended at 4@1
      300 A has on disk write #3: append 2@1 command
      300 A has on disk write #4: append 3@1 command
      300 A has on disk write #5: append 4@1 command
      300 A → B term 1: append after 1@1: 2@1 command, commit 1 (lost)
      300 A → B term 1: append after 2@1: 3@1 command, commit 1 (lost)
      350 A → B term 1: append after 3@1: no entries, commit 1
      350 B → A term 1: log does not match at 3, try 1@1
      350 A → B term 1: append after 1@1: 2@1 command … 4@1 command, commit 1
      350 B has on disk write #3: append 2@1 command … 4@1 command
      350 B → A term 1: log matches up to 4
      350 A applies 2@1 a
      350 A applies 3@1 b
      350 A applies 4@1 c
      350 A → B term 1: append after 4@1: no entries, commit 4
      350 B applies 2@1 a
      350 B applies 3@1 b
      350 B applies 4@1 c"
  `);
});

test('a follower that lags far behind catches up with entries that the leader reads from disk in ranges', () => {
  const cluster = new Cluster('ABC', { maxTailBytes: 0, maxAppendBytes: 2 }).start();
  cluster.run(300);
  cluster.cut('A-C', 'B-C');
  cluster.propose('A', 'a', 'b', 'c', 'd');
  cluster.settle();
  expect(cluster.status('A')).toMatchObject({ tailFirst: 6, tailBytes: 0 });
  cluster.run(300);
  cluster.takeTrace();
  cluster.heal();
  cluster.run(50);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  650 A → C term 1: append after 5@1: no entries, commit 5
      650 C → A term 1: log does not match at 5, try 1@1
      650 A → C term 1: append after 1@1: no entries, commit 5
      650 C → A term 1: log matches up to 1
      650 A reads 2 to 3 from disk
      650 A reads 4 to 5 from disk
      650 A → C term 1: append after 1@1: 2@1 command … 3@1 command, commit 5
      650 A → C term 1: append after 3@1: 4@1 command … 5@1 command, commit 5
      650 C has on disk write #3: append 2@1 command … 3@1 command
      650 C has on disk write #4: append 4@1 command … 5@1 command
      650 C applies 2@1 a
      650 C applies 3@1 b
      650 C applies 4@1 c
      650 C applies 5@1 d
      650 C → A term 1: log matches up to 5"
  `);
  expect(cluster.applied('C')).toEqual(cluster.applied('A'));
});

test('the leader keeps more of the log in memory than a follower only while a peer lacks it', () => {
  const cluster = new Cluster('ABC', { maxTailBytes: 1_000 }).start();
  cluster.run(300);
  cluster.cut('A-C', 'B-C');
  cluster.propose('A', ...Array.from({ length: 50 }, () => 'x'));
  cluster.settle();
  expect(cluster.status('A').tailBytes).toBeGreaterThan(900);
  expect(cluster.status('B').tailBytes).toBeLessThanOrEqual(250);
  cluster.heal();
  cluster.run(100);
  cluster.propose('A', 'x');
  cluster.settle();
  for (const name of ['A', 'B', 'C']) expect(cluster.status(name).tailBytes).toBeLessThanOrEqual(250);
});

test('a leader without peers keeps no applied entries in memory', () => {
  const cluster = new Cluster('A', { maxTailBytes: 1_000 }).start();
  cluster.run(300);
  cluster.propose('A', 'x');
  cluster.settle();
  expect(cluster.status('A')).toMatchObject({ tailFirst: 3, tailBytes: 0 });
});

test('entries that a leader began to read from disk in an earlier term are not sent after it is elected again', () => {
  const cluster = new Cluster('ABC', { maxTailBytes: 0 }).start();
  cluster.run(300);
  cluster.cut('A-C', 'B-C');
  cluster.propose('A', 'x');
  cluster.settle();
  cluster.run(100);
  cluster.holdFetches('A');
  cluster.heal();
  cluster.run(50);
  cluster.annotate('A has ordered 2 from its disk for C; before it arrives, leadership goes to B and back');
  cluster.input('A', { type: 'transfer', ref: 1, to: cluster.status('B').id });
  cluster.settle();
  cluster.input('B', { type: 'transfer', ref: 2, to: cluster.status('A').id });
  cluster.settle();
  cluster.takeTrace();
  expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 3 });
  cluster.respondToFetches('A');
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`"  450 A reads 2 to 2 from disk"`);
});

test('entries that were read from disk are not sent if the peer no longer needs them', () => {
  const cluster = new Cluster('AB', { maxTailBytes: 0, windowMessages: 1 });
  cluster.preload('A', 1, 1, 1);
  cluster.preload('B', 1);
  cluster.start();
  cluster.holdFetches('A');
  cluster.run(300);
  cluster.annotate(
    'A has ordered 2 to 3 for B, and then the link to B comes back: where B stands must be asked again',
  );
  cluster.hold(({ to }) => to === 'B');
  cluster.linkUp('A', 'B');
  cluster.takeTrace();
  cluster.respondToFetches('A');
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`"  300 A reads 2 to 3 from disk"`);
  cluster.release();
  expect(cluster.disk('B').entries).toEqual(cluster.disk('A').entries);
});

test('a follower can still catch up after an earlier disk read for it became unnecessary and was compacted away', () => {
  const cluster = new Cluster('ABC', { maxTailBytes: 0, maxAppendBytes: 2, windowMessages: 4 }).start();
  cluster.run(300);
  cluster.stallDisk('C');
  cluster.propose('A', 'a', 'b', 'c', 'd');
  cluster.settle();
  cluster.annotate('A new connection: A reads for C what C does not have on disk yet');
  cluster.holdFetches('A');
  cluster.linkUp('A', 'C');
  cluster.settle();
  cluster.run(60);
  cluster.annotate('C has it after all, and A lets go of it before it is read');
  cluster.resumeDisk('C');
  cluster.compact('A', 4);
  cluster.respondToFetches('A');
  cluster.run(100);
  expect(cluster.status('C').last.index).toBe(5);
  cluster.annotate('C falls behind once more');
  cluster.stallDisk('C');
  for (const each of 'efghijkl') {
    cluster.propose('A', each);
    cluster.settle();
  }
  cluster.resumeDisk('C');
  cluster.run(100);
  expect(cluster.status('C').last.index).toBe(cluster.status('A').last.index);
});

test('when a link is restored, the leader probes immediately from the last matched index', () => {
  const cluster = new Cluster('AB').start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.cut('A-B');
  cluster.propose('A', 'x');
  cluster.settle();
  cluster.heal();
  cluster.linkUp('A', 'B');
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A proposal 300 appended at 2@1
      300 A has on disk write #3: append 2@1 command
      300 A → B term 1: append after 1@1: 2@1 command, commit 1 (lost)
      300 A → B term 1: append after 1@1: 2@1 command, commit 1
      300 B has on disk write #3: append 2@1 command
      300 B → A term 1: log matches up to 2
      300 A applies 2@1 x
      300 A → B term 1: append after 2@1: no entries, commit 2
      300 B applies 2@1 x"
  `);
});

test('invalid messages are counted and ignored, and cause no exception', () => {
  const cluster = new Cluster('AB').start();
  cluster.run(300);
  cluster.takeTrace();
  const a = cluster.status('A').id;
  const b = cluster.status('B').id;
  const response = {
    type: 'appendResponse',
    health: HEALTHY,
    from: b,
    to: a,
    term: 1,
    readSeq: 0,
    sentAt: 0,
  } as const;
  cluster.deliver({ ...response, result: { accepted: true, matchIndex: 99 } });
  cluster.deliver({ ...response, readSeq: 99, result: { accepted: true, matchIndex: 1 } });
  const append = {
    type: 'append',
    from: a,
    to: b,
    term: 1,
    leaderCommit: 1,
    readSeq: 0,
    sentAt: 0,
    clusterTimeMs: 0,
    quorumWriteLatencyMs: 0,
  } as const;
  const prev = { index: 1, term: 1 };
  cluster.deliver({ ...append, prevLog: prev, entries: [{ kind: 'noop', index: 3, term: 1, termId: 0 }] });
  cluster.deliver({ ...append, prevLog: prev, entries: [{ kind: 'noop', index: 2, term: 2, termId: 0 }] });
  cluster.deliver({ ...append, from: b, prevLog: prev, entries: [] });
  expect(cluster.status('A')).toMatchObject({ malformed: 2, commitIndex: 1 });
  expect(cluster.status('B')).toMatchObject({ malformed: 3, last: { index: 1, term: 1 } });
});

// Guarantees: FORK-2
test('a node stores nothing from a leader that has another entry at a committed index', () => {
  const cluster = new Cluster('AB').start();
  cluster.run(300);
  const a = cluster.status('A').id;
  const b = cluster.status('B').id;
  const append = {
    type: 'append',
    from: a,
    to: b,
    term: 2,
    leaderCommit: 2,
    readSeq: 0,
    sentAt: 0,
    clusterTimeMs: 0,
    quorumWriteLatencyMs: 0,
  } as const;
  const [first, second] = [1, 2].map((index) => ({ kind: 'noop', index, term: 2, termId: 0 }) as const);
  if (first === undefined || second === undefined) expect.unreachable('there are two entries');
  cluster.deliver({ ...append, prevLog: { index: 0, term: 0 }, entries: [first, second] });
  cluster.deliver({ ...append, prevLog: { index: 1, term: 2 }, entries: [second] });
  expect(cluster.status('B')).toMatchObject({
    malformed: 2,
    term: 1,
    commitIndex: 1,
    last: { index: 1, term: 1 },
  });
});
