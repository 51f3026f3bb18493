import { expect, test } from 'vitest';

import { nodeId } from '../../property/raft/ids.ts';
import { bytes, Cluster } from './cluster.ts';

/**
 * Raft Figure 8. Entries that a majority holds from an earlier term are not committed by counting; they
 * commit with the no-op of the leader's own term, or not at all.
 */
test('entries of an earlier term commit only with the no-op of the leader (Raft §5.4.2)', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.annotate('x reaches B, but A crashes before it hears of that');
  cluster.hold(({ type }) => type === 'appendResponse');
  cluster.cut('A-C');
  cluster.propose('A', 'x');
  cluster.settle();
  cluster.crash('A');
  cluster.release();
  cluster.takeTrace();
  cluster.heal();
  cluster.annotate('B leads; C gets x, but the no-op that follows is held back');
  cluster.hold(({ type }) => type === 'append');
  cluster.run(400);
  for (const message of cluster.intercept(({ type, to }) => type === 'append' && to === 'C')) {
    if (message.type !== 'append') continue;
    cluster.deliver({
      ...message,
      prevLog: { index: 1, term: 1 },
      entries: cluster.disk('B').entries.slice(1, 2),
    });
  }
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "— B leads; C gets x, but the no-op that follows is held back
      700 B starts a pre-vote for term 2
      700 B → A term 2: pre-vote request, log ends at 2@1 (lost)
      700 B → C term 2: pre-vote request, log ends at 2@1
      700 C → B term 2: pre-vote granted
      700 B is a candidate in term 2
      700 B has on disk write #4: term 2, vote for B
      700 B → A term 2: vote request, log ends at 2@1 (lost)
      700 B → C term 2: vote request, log ends at 2@1
      700 C follows no leader in term 2
      700 C has on disk write #3: term 2, vote for B
      700 C → B term 2: vote granted
      700 B leads term 2
      700 B has on disk write #5: append 3@2 noop
      700 B → C term 2: append after 1@1: 2@1 command, commit 1
      700 C follows B in term 2
      700 C has on disk write #4: append 2@1 command
      700 C → B term 2: log matches up to 1
      700 C → B term 2: log matches up to 2"
  `);
  expect(cluster.status('B')).toMatchObject({ role: 'leader', commitIndex: 1 });
  cluster.annotate('the no-op arrives, and x is committed with it');
  cluster.release();
  cluster.run(50);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "— the no-op arrives, and x is committed with it
      700 B → A term 2: append after 2@1: 3@2 noop, commit 1 (lost)
      750 B → A term 2: append after 2@1: no entries, commit 1 (lost)
      750 B → C term 2: append after 3@2: no entries, commit 1
      750 C → B term 2: log does not match at 3, try 2@1
      750 B → C term 2: append after 2@1: 3@2 noop, commit 1
      750 C has on disk write #5: append 3@2 noop
      750 C → B term 2: log matches up to 3
      750 B applies 2@1 x
      750 B applies 3@2 noop
      750 B → C term 2: append after 3@2: no entries, commit 3
      750 C applies 2@1 x
      750 C applies 3@2 noop"
  `);
  expect(cluster.status('B').commitIndex).toBe(3);
});

test('a leader can commit an entry before its own disk has it, but applies the entry only after that', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.stallDisk('A');
  cluster.propose('A', 'x');
  cluster.settle();
  expect(cluster.status('A').commitIndex).toBe(2);
  expect(cluster.applied('A')).toEqual(['1@1 noop']);
  cluster.resumeDisk('A');
  expect(cluster.applied('A')).toEqual(['1@1 noop', '2@1 x']);
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A proposal 300 appended at 2@1
      300 A → B term 1: append after 1@1: 2@1 command, commit 1
      300 A → C term 1: append after 1@1: 2@1 command, commit 1
      300 B has on disk write #3: append 2@1 command
      300 C has on disk write #3: append 2@1 command
      300 B → A term 1: log matches up to 2
      300 C → A term 1: log matches up to 2
      300 A → B term 1: append after 2@1: no entries, commit 2
      300 B applies 2@1 x
      300 A → C term 1: append after 2@1: no entries, commit 2
      300 C applies 2@1 x
      300 A has on disk write #3: append 2@1 command
      300 A applies 2@1 x"
  `);
});

test('a new commit index is sent with the next append or after a short delay, but immediately to a waiting follower', () => {
  const cluster = new Cluster('ABC', { commitDelayMs: 3 }).start();
  cluster.run(310);
  cluster.takeTrace();
  cluster.propose('A', 'x');
  cluster.run(1);
  cluster.propose('A', 'y');
  cluster.run(10);
  cluster.annotate('a client of B waits for z');
  const awaitedBy = [nodeId('B')];
  cluster.input('A', { type: 'propose', ref: 9, payloads: [bytes('z')], awaitedBy });
  cluster.run(10);
  expect(cluster.takeTrace(/→ [BC]|^—/u)).toMatchInlineSnapshot(`
    "  310 A → B term 1: append after 1@1: 2@1 command, commit 1
      310 A → C term 1: append after 1@1: 2@1 command, commit 1
      311 A → B term 1: append after 2@1: 3@1 command, commit 2
      311 A → C term 1: append after 2@1: 3@1 command, commit 2
      314 A → B term 1: append after 3@1: no entries, commit 3
      314 A → C term 1: append after 3@1: no entries, commit 3
    — a client of B waits for z
      321 A → B term 1: append after 3@1: 4@1 command, commit 3
      321 A → C term 1: append after 3@1: 4@1 command, commit 3
      321 A → B term 1: append after 4@1: no entries, commit 4
      324 A → C term 1: append after 4@1: no entries, commit 4"
  `);
});

test('a single voter commits an entry when it is on its own disk, not before', () => {
  const cluster = new Cluster('A').start();
  cluster.run(300);
  cluster.stallDisk('A');
  cluster.propose('A', 'x');
  cluster.input('A', { type: 'read', ref: 9 });
  expect(cluster.status('A').commitIndex).toBe(1);
  cluster.annotate('the disk catches up');
  cluster.resumeDisk('A');
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "    0 A is a candidate in term 1
        0 A has on disk write #1: term 1, vote for A
        0 A leads term 1
        0 A has on disk write #2: append 1@1 noop
        0 A applies 1@1 noop
      300 A proposal 300 appended at 2@1
      300 A read 9 can be served at index 1
    — the disk catches up
      300 A has on disk write #3: append 2@1 command
      300 A applies 2@1 x"
  `);
});

test('proposals beyond the limit of uncommitted bytes are rejected, unless no other proposal is uncommitted', () => {
  const cluster = new Cluster('ABC', { maxUncommittedBytes: 3 }).start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.cut('A-B', 'A-C');
  cluster.propose('A', 'large');
  cluster.propose('A', 'x');
  cluster.settle();
  cluster.heal();
  cluster.run(60);
  cluster.propose('A', 'x', 'y');
  cluster.propose('A', 'zz');
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A proposal 300 appended at 2@1
      300 A proposal 300 rejected: overloaded, leader A
      300 A has on disk write #3: append 2@1 command
      300 A → B term 1: append after 1@1: 2@1 command, commit 1 (lost)
      300 A → C term 1: append after 1@1: 2@1 command, commit 1 (lost)
      350 A → B term 1: append after 2@1: no entries, commit 1
      350 A → C term 1: append after 2@1: no entries, commit 1
      350 B → A term 1: log does not match at 2, try 1@1
      350 C → A term 1: log does not match at 2, try 1@1
      350 A → B term 1: append after 1@1: 2@1 command, commit 1
      350 A → C term 1: append after 1@1: 2@1 command, commit 1
      350 B has on disk write #3: append 2@1 command
      350 C has on disk write #3: append 2@1 command
      350 B → A term 1: log matches up to 2
      350 A applies 2@1 large
      350 C → A term 1: log matches up to 2
      350 A → B term 1: append after 2@1: no entries, commit 2
      350 B applies 2@1 large
      350 A → C term 1: append after 2@1: no entries, commit 2
      350 C applies 2@1 large
      360 A proposal 360 appended at 3@1
      360 A proposal 360 rejected: overloaded, leader A"
  `);
});

test('a follower acknowledges only durable entries', () => {
  const cluster = new Cluster('ABC', { maxWritesInFlight: 1 }).start();
  cluster.run(300);
  cluster.stallDisk('B', 'C');
  cluster.propose('A', 'x');
  cluster.propose('A', 'y');
  cluster.run(100);
  expect(cluster.status('A').commitIndex).toBe(1);
  expect(cluster.status('B').writesInFlight).toBe(1);
  cluster.persistOne('B');
  cluster.settle();
  expect(cluster.status('A').commitIndex).toBe(2);
});

test('a follower acknowledges nothing before the term is durable', () => {
  const cluster = new Cluster('ABC').start();
  cluster.stallDisk('C');
  cluster.run(400);
  expect(cluster.status('C').leader).toBe('A');
  expect(cluster.takeTrace(/C → A.*log matches/u)).toBe('');
});
