/** Messages that are late, repeated or faulty. Most are real messages with one field changed. */
import { expect, test } from 'vitest';

import type { Entry, Message } from '../../../src/raft/index.ts';
import { nodeId } from '../../property/raft/ids.ts';
import { Cluster } from './cluster.ts';
import { members } from './memberships.ts';

const A = nodeId('A');
const B = nodeId('B');
const C = nodeId('C');
const at = (index: number, term: number) => ({ index, term });
const noop = (index: number, term: number): Entry => ({ kind: 'noop', index, term, termId: 0 });

/** A leads term 2, and every node has committed 1@1 2@2. D is a learner. */
function led(): Cluster {
  const cluster = new Cluster('ABCD', {}, members('ABC', '', 'D'));
  for (const name of 'ABCD') cluster.preload(name, 1);
  cluster.start().run(300);
  cluster.takeTrace();
  return cluster;
}

function expectIgnored(cluster: Cluster, message: Message): void {
  const before = cluster.status(message.to);
  cluster.deliver(message);
  expect({ ...cluster.status(message.to), malformed: before.malformed }).toEqual(before);
  expect(cluster.intercept(({ from }) => from === message.to)).toEqual([]);
}

test('a request of an older term is rejected with the current term', () => {
  const cluster = led();
  const head = { from: C, to: B, term: 1 };
  const append = cluster.capture('append', 'B', 50);
  for (const [request, response] of [
    [{ ...append, ...head, prevLog: at(1, 1) }, { result: { accepted: false } }],
    [{ ...append, ...head, type: 'installSnapshot', base: at(1, 1) }, { result: { accepted: false } }],
    [{ type: 'preVote', ...head, lastLog: at(9, 1) }, { granted: false }],
    [{ type: 'vote', ...head, lastLog: at(9, 1), reason: 'election' }, { granted: false }],
    [{ type: 'pull', ...head, after: at(1, 1) }, { entries: [] }],
  ] as const) {
    cluster.deliver(request);
    expect(cluster.intercept(() => true)).toMatchObject([{ term: 2, ...response }]);
  }
});

test('a vote of an earlier term does not count', () => {
  const cluster = new Cluster('ABC').start();
  const grant = cluster.capture('voteResponse', 'A', 300);
  cluster.capture('voteResponse', 'A', 300);
  expect(cluster.status('A')).toMatchObject({ role: 'candidate', term: 2 });
  expectIgnored(cluster, grant);
});

test('a pre-vote of an earlier term does not count', () => {
  const cluster = new Cluster('ABC');
  cluster.preload('A', 1);
  const grant = cluster.start().capture('preVoteResponse', 'A', 300);
  expectIgnored(cluster, { ...grant, term: 1 });
});

test('a candidate counts no votes before it has requested them', () => {
  const cluster = new Cluster('ABC').start();
  cluster.stallDisk('A');
  cluster.run(300);
  for (const from of [B, C]) {
    expectIgnored(cluster, { type: 'voteResponse', from, to: A, term: 1, granted: true, clusterTime: null });
  }
});

test('a pre-candidate that votes in its durable term responds only when the vote is durable too', () => {
  const cluster = new Cluster('ABC');
  cluster.preload('A', 1);
  cluster.start().capture('preVoteResponse', 'A', 300);
  cluster.deliver({ type: 'vote', from: B, to: A, term: 1, lastLog: at(1, 1), reason: 'election' });
  expect(cluster.intercept(() => true)).toEqual([]);
  expect(cluster.capture('voteResponse', 'B').granted).toBe(true);
});

test('a node that knows the leader of its term grants no vote in that term', () => {
  const cluster = led();
  const to = nodeId('D');
  cluster.deliver({ type: 'vote', from: B, to, term: 2, lastLog: at(2, 2), reason: 'election' });
  expect(cluster.capture('voteResponse', 'B').granted).toBe(false);
});

test('a node that hears its leader ignores vote requests and pulls', () => {
  const cluster = led();
  expectIgnored(cluster, { type: 'vote', from: C, to: B, term: 3, lastLog: at(2, 2), reason: 'election' });
  for (const term of [2, 3]) expectIgnored(cluster, { type: 'pull', from: C, to: B, term, after: at(1, 1) });
});

test('a follower ignores a second leader of its term', () => {
  const cluster = led();
  const append = cluster.capture('append', 'B', 50);
  expectIgnored(cluster, { ...append, from: C, entries: [noop(3, 2)] });
  expectIgnored(cluster, { ...append, from: C, type: 'installSnapshot', base: at(3, 2) });
});

test('misaddressed messages, disordered entries and conflicts with committed entries are malformed', () => {
  const cluster = led();
  const append = { ...cluster.capture('append', 'B', 50), term: 3 };
  const pulled = { ...append, type: 'pullResponse', after: at(2, 2) } as const;
  const messages: Message[] = [
    { ...append, to: C },
    { ...append, from: B },
    { ...append, entries: [noop(3, 1)] },
    { ...append, type: 'installSnapshot', base: at(2, 3) },
    { ...pulled, entries: [noop(4, 2)] },
    { ...pulled, prevLog: at(2, 1) },
  ];
  for (const message of messages) cluster.input('B', { type: 'message', message });
  expect(cluster.status('B')).toMatchObject({ term: 2, malformed: messages.length });
});

test('a follower skips the compacted entries of an append, and stores the others', () => {
  const cluster = led();
  const append = cluster.capture('append', 'B', 50);
  cluster.compact('B', 2);
  cluster.deliver({ ...append, prevLog: at(0, 0), entries: [noop(1, 1), noop(2, 2), noop(3, 2)] });
  expect(cluster.status('B').last).toEqual(at(3, 2));
});

test('late responses lower neither matchIndex nor nextIndex, and do not count as lost entries', () => {
  const cluster = led();
  const response = cluster.capture('appendResponse', 'A', 50);
  cluster.propose('A', 'x');
  cluster.run(50);
  expectIgnored(cluster, response);
  expectIgnored(cluster, { ...response, result: { accepted: false, prevLogIndex: 3, hint: at(2, 2) } });
});

test('only a voter with the same last entry takes over, and only on request of its leader', () => {
  const cluster = led();
  cluster.input('A', { type: 'transfer', ref: 1, to: B });
  const request = cluster.capture('timeoutNow', 'B');
  for (const fault of [{ from: C }, { to: nodeId('D') }, { lastLog: at(2, 1) }, { lastLog: at(3, 2) }]) {
    expectIgnored(cluster, { ...request, ...fault });
  }
  cluster.deliver(request);
  expect(cluster.status('B').role).toBe('candidate');
});

test('a leader ignores the rejection of an index that it never sent', () => {
  const cluster = led();
  const response = cluster.capture('appendResponse', 'A', 50);
  expectIgnored(cluster, { ...response, result: { accepted: false, prevLogIndex: 9, hint: at(2, 2) } });
});

test('a follower drops replayed messages of its leader, but follows a new leader with an earlier clock', () => {
  const cluster = led();
  const append = cluster.capture('append', 'B', 50);
  cluster.run(1_000);
  expectIgnored(cluster, append);
  expectIgnored(cluster, { ...append, type: 'installSnapshot', base: at(2, 2) });
  cluster.deliver({ ...append, from: C, term: 3 });
  expect(cluster.capture('appendResponse', 'C').sentAt).toBe(append.sentAt);
});

test('a repeated append removes no later entries, even if none is known to be committed', () => {
  const cluster = led();
  cluster.cut('B>A', 'C>A');
  cluster.propose('A', 'x');
  const append = cluster.capture('append', 'B');
  cluster.deliver(append);
  cluster.propose('A', 'y');
  cluster.settle();
  cluster.deliver(append);
  expect(cluster.status('B')).toMatchObject({ last: at(4, 2), commitIndex: 2 });
});
