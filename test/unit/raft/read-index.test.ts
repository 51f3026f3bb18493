import { expect, test } from 'vitest';

import { nodeId } from '../../property/raft/ids.ts';
import { bytes, Cluster } from './cluster.ts';
import { members } from './memberships.ts';

test('a read is served when a quorum has confirmed the leader after the read began', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.input('A', { type: 'read', ref: 1 });
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A → B term 1: append after 1@1: no entries, commit 1, read barrier 1
      300 A → C term 1: append after 1@1: no entries, commit 1, read barrier 1
      300 B → A term 1: log matches up to 1, read barrier 1
      300 A read 1 can be served at index 1
      300 C → A term 1: log matches up to 1, read barrier 1"
  `);
});

test('a confirmation of leadership for the newest read also releases all earlier reads', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.hold(({ to }) => to !== 'A');
  cluster.input('A', { type: 'read', ref: 1 });
  cluster.input('A', { type: 'read', ref: 2 });
  const earlier = cluster.intercept(({ type }) => type === 'append');
  cluster.input('A', { type: 'read', ref: 3 });
  cluster.annotate(`of ${earlier.length + 2} messages to B and C only the newest to B arrives`);
  cluster.intercept(({ to }) => to === 'C');
  cluster.release();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "— of 6 messages to B and C only the newest to B arrives
      300 A → B term 1: append after 1@1: no entries, commit 1, read barrier 3
      300 B → A term 1: log matches up to 1, read barrier 3
      300 A read 1 can be served at index 1
      300 A read 2 can be served at index 1
      300 A read 3 can be served at index 1"
  `);
});

/**
 * etcd#20418: there were stale reads in production, because a retried read reused its context, and late
 * responses to the first round confirmed the second one. Here the leader numbers its barriers, and an old
 * answer contains an old number.
 */
test('a late heartbeat response for the first attempt of a read does not confirm its retry', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.input('A', { type: 'read', ref: 1 });
  const asked = cluster.intercept(({ type }) => type === 'append');
  cluster.hold(({ type }) => type === 'appendResponse');
  for (const message of asked) cluster.deliver(message);
  const late = cluster.intercept(({ type }) => type === 'appendResponse');
  cluster.annotate('A is cut off before it hears the responses, and the client asks for the same read again');
  cluster.cut('A-B', 'A-C');
  cluster.input('A', { type: 'read', ref: 1 });
  cluster.release();
  cluster.annotate('the late responses confirm the first read, not the second');
  for (const message of late) cluster.deliver(message);
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A → B term 1: append after 1@1: no entries, commit 1, read barrier 1
      300 A → C term 1: append after 1@1: no entries, commit 1, read barrier 1
    — A is cut off before it hears the responses, and the client asks for the same read again
      300 A → B term 1: append after 1@1: no entries, commit 1, read barrier 2 (lost)
      300 A → C term 1: append after 1@1: no entries, commit 1, read barrier 2 (lost)
    — the late responses confirm the first read, not the second
      300 B → A term 1: log matches up to 1, read barrier 1
      300 A read 1 can be served at index 1
      300 C → A term 1: log matches up to 1, read barrier 1"
  `);
  expect(cluster.status('A').readsPending).toBe(1);
});

test('a read on a new leader waits until the no-op of its term is committed', () => {
  const cluster = new Cluster('ABC').start();
  cluster.stallDisk('A', 'B', 'C');
  cluster.run(310);
  cluster.resumeDisk('A');
  cluster.hold(({ type }) => type === 'append');
  cluster.resumeDisk('B');
  cluster.stallDisk('B', 'C');
  cluster.takeTrace();
  cluster.input('A', { type: 'read', ref: 1 });
  cluster.release();
  cluster.annotate('B has confirmed the leader, but the no-op is only on the disk of A');
  cluster.resumeDisk('B');
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  310 A → B term 1: append after 0@0: 1@1 noop, commit 0
      310 B follows A in term 1
      310 A → C term 1: append after 0@0: 1@1 noop, commit 0
      310 C follows A in term 1
      310 A → B term 1: append after 0@0: no entries, commit 0, read barrier 1
      310 A → C term 1: append after 0@0: no entries, commit 0, read barrier 1
      310 B → A term 1: log matches up to 0, read barrier 1
    — B has confirmed the leader, but the no-op is only on the disk of A
      310 B has on disk write #2: append 1@1 noop
      310 B → A term 1: log matches up to 1, read barrier 1
      310 A read 1 can be served at index 1
      310 A applies 1@1 noop
      310 A → B term 1: append after 1@1: no entries, commit 1, read barrier 1
      310 B applies 1@1 noop"
  `);
});

test('a read does not wait for the disks of the followers', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.stallDisk('B', 'C');
  cluster.input('A', { type: 'propose', ref: 1, payloads: [bytes('x')] }, { type: 'read', ref: 2 });
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A proposal 1 appended at 2@1
      300 A has on disk write #3: append 2@1 command
      300 A → B term 1: append after 1@1: 2@1 command, commit 1, read barrier 1
      300 A → C term 1: append after 1@1: 2@1 command, commit 1, read barrier 1
      300 B → A term 1: log matches up to 1, read barrier 1
      300 A read 2 can be served at index 1
      300 C → A term 1: log matches up to 1, read barrier 1"
  `);
});

test('a follower refers readers to the leader, and a single voter responds immediately', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.takeTrace();
  cluster.input('B', { type: 'read', ref: 1 });
  const alone = new Cluster('A').start();
  alone.run(300);
  alone.takeTrace();
  alone.input('A', { type: 'read', ref: 2 });
  expect(`${cluster.takeTrace()}\n${alone.takeTrace()}`).toMatchInlineSnapshot(`
    "  300 B read 1 must be retried at A
      300 A read 2 can be served at index 1"
  `);
});

/**
 * Found by the property test. From term 3, B answers a late append of A's term 1, and A now leads term 3. If
 * that answer contained the barrier of term 1, A would mistake it for one of term 3, which no node has
 * confirmed.
 */
test('a response to an append of an earlier term does not confirm a read in the current term', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.input('A', { type: 'read', ref: 1 });
  const old = cluster.intercept(({ type, to }) => type === 'append' && to === 'B');
  cluster.settle();
  cluster.input('A', { type: 'transfer', ref: 2, to: nodeId('B') });
  cluster.settle();
  cluster.input('B', { type: 'transfer', ref: 3, to: nodeId('A') });
  cluster.settle();
  cluster.takeTrace();
  cluster.hold(({ type }) => type === 'append');
  cluster.input('A', { type: 'read', ref: 4 });
  for (const message of old) cluster.deliver(message);
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A → B term 1: append after 1@1: no entries, commit 1, read barrier 1
      300 B → A term 3: log does not match at 0, try 0@0"
  `);
  expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 3, readsPending: 1 });
});

test('for a read, the leader asks only a quorum of recently responsive nodes, and the others after a delay', () => {
  const cluster = new Cluster('ABCDE', { readHedgeMs: 5 }).start();
  cluster.run(300);
  cluster.linkDown('A', 'B');
  cluster.takeTrace();
  cluster.input('A', { type: 'read', ref: 1 });
  cluster.settle();
  cluster.annotate('C is paused, and another read comes before anybody can know it');
  cluster.pause('C');
  cluster.input('A', { type: 'read', ref: 2 });
  cluster.run(10);
  cluster.annotate('C is asked no more');
  cluster.input('A', { type: 'read', ref: 3 });
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "  300 A → C term 1: append after 1@1: no entries, commit 1, read barrier 1
      300 A → D term 1: append after 1@1: no entries, commit 1, read barrier 1
      300 C → A term 1: log matches up to 1, read barrier 1
      300 D → A term 1: log matches up to 1, read barrier 1
      300 A read 1 can be served at index 1
    — C is paused, and another read comes before anybody can know it
      300 C is stopped
      300 A → C term 1: append after 1@1: no entries, commit 1, read barrier 2
      300 A → D term 1: append after 1@1: no entries, commit 1, read barrier 2
      300 D → A term 1: log matches up to 1, read barrier 2
      305 A → B term 1: append after 1@1: no entries, commit 1, read barrier 2
      305 A → E term 1: append after 1@1: no entries, commit 1, read barrier 2
      305 B → A term 1: log matches up to 1, read barrier 2
      305 A read 2 can be served at index 1
      305 E → A term 1: log matches up to 1, read barrier 2
    — C is asked no more
      310 A → D term 1: append after 1@1: no entries, commit 1, read barrier 3
      310 A → E term 1: append after 1@1: no entries, commit 1, read barrier 3
      310 D → A term 1: log matches up to 1, read barrier 3
      310 E → A term 1: log matches up to 1, read barrier 3
      310 A read 3 can be served at index 1"
  `);
});

test('reads that share a barrier are served at the commit index of the latest one', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.propose('A', 'x');
  const message = cluster.capture('appendResponse', 'A');
  cluster.input('A', { type: 'read', ref: 1 }, { type: 'message', message }, { type: 'read', ref: 2 });
  cluster.settle();
  expect(cluster.takeTrace()).toContain('read 2 can be served at index 2');
});

test("a read that waits for the no-op is served when the leader's own write commits it", () => {
  const cluster = new Cluster('AB').start();
  const grant = cluster.capture('voteResponse', 'A', 300);
  cluster.stallDisk('A');
  cluster.deliver(grant);
  cluster.input('A', { type: 'read', ref: 1 });
  cluster.settle();
  expect(cluster.status('A').readsPending).toBe(1);
  cluster.persistOne('A');
  expect(cluster.takeTrace()).toContain('read 1 can be served at index 1');
});

/** Gives A a read of `peer`, which reports `peerTerm`. Returns whether A answers it without any response. */
function isAnsweredAtOnce(cluster: Cluster, peer: string, peerTerm: number | undefined): boolean {
  cluster.hold(({ to }) => to === 'A');
  cluster.takeTrace();
  cluster.input('A', { type: 'read', ref: 9, awaitedBy: nodeId(peer), peerTerm });
  cluster.settle();
  return cluster.takeTrace().includes('read 9 can be served');
}

function elected(names: string, membership = members(names)): Cluster {
  const cluster = new Cluster(names, {}, membership).start();
  cluster.run(300);
  return cluster;
}

test("a follower's term confirms its own read without a message, and no other read", () => {
  const cluster = elected('ABC');
  cluster.cut('A-B', 'A-C');
  cluster.input('A', { type: 'read', ref: 1 });
  cluster.settle();
  cluster.takeTrace();
  cluster.input('A', { type: 'read', ref: 2, awaitedBy: nodeId('B'), peerTerm: 1 });
  cluster.settle();
  expect(cluster.takeTrace().trim()).toBe('300 A read 2 can be served at index 1');
});

test('a follower that reports another term, or none, does not confirm the leader of term 1', () => {
  const terms = [undefined, 0, 1, 2];
  expect(terms.filter((term) => isAnsweredAtOnce(elected('ABC'), 'B', term))).toEqual([1]);
});

function confirms(voters: string, learners = ''): boolean {
  return isAnsweredAtOnce(elected(voters + learners, members(voters, '', learners)), 'B', 1);
}

test('B confirms its read only if A and B are a quorum', () => {
  expect(['AB', 'ABC', 'ABCD', 'ABCDE'].filter((voters) => confirms(voters))).toEqual(['AB', 'ABC']);
  expect(confirms('ABC', 'DE')).toBe(true);
  expect(confirms('ACD', 'B')).toBe(false);
});

/** Returns the followers that confirm their reads while the voters change from ABC to `voters`. */
function confirmingDuringChangeTo(voters: string): readonly string[] {
  return ['B', 'C', 'D'].filter((peer) => {
    const cluster = elected('ABCDE', members('ABC', '', 'DE'));
    cluster.hold(({ to }) => to === 'A');
    cluster.input('A', { type: 'reconfigure', membership: members(voters) });
    return isAnsweredAtOnce(cluster, peer, 1);
  });
}

test('while the voters change, only a follower in both majorities confirms its read', () => {
  expect(confirmingDuringChangeTo('ABD')).toEqual(['B']);
  expect(confirmingDuringChangeTo('ADE')).toEqual([]);
  expect(confirmingDuringChangeTo('BCD')).toEqual([]);
});

test("a follower does not confirm its read before the leader's no-op is committed", () => {
  const cluster = new Cluster('ABC').start();
  cluster.hold(({ type }) => type === 'appendResponse');
  cluster.run(300);
  expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1, commitIndex: 0 });
  expect(isAnsweredAtOnce(cluster, 'B', 1)).toBe(false);
});

test('a follower that has lost acknowledged entries does not confirm its read', () => {
  const cluster = elected('ABC');
  cluster.propose('A', 'x');
  cluster.run(50);
  cluster.crash('B');
  cluster.disk('B').entries.pop();
  cluster.restart('B');
  cluster.run(100);
  expect(isAnsweredAtOnce(cluster, 'B', 1)).toBe(false);
  expect(isAnsweredAtOnce(cluster, 'C', 1)).toBe(true);
});
