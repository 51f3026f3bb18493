import { expect, test } from 'vitest';

import { nodeId } from '../../property/raft/ids.ts';
import { Cluster } from './cluster.ts';
import { change, ids, members } from './memberships.ts';

test('a learner receives all entries and does not count for any majority', () => {
  const cluster = new Cluster('ABCD', {}, members('ABC', '', 'D')).start();
  cluster.run(300);
  cluster.cut('A-B', 'A-C');
  cluster.propose('A', 'x');
  cluster.settle();
  expect(cluster.disk('D').entries).toHaveLength(2);
  expect(cluster.status('A').commitIndex).toBe(1);
  cluster.run(5_000);
  expect(cluster.status('D')).toMatchObject({ role: 'follower', votedFor: null });
});

test('a learner forgets a leader that it no longer hears, and follows it again afterwards', () => {
  const cluster = new Cluster('ABCD', {}, members('ABC', '', 'D')).start();
  cluster.run(300);
  cluster.cut('A-D');
  cluster.run(5_000);
  expect(cluster.status('D')).toMatchObject({ role: 'follower', term: 1, leader: null });
  cluster.heal();
  cluster.run(300);
  expect(cluster.status('D')).toMatchObject({ term: 1, leader: 'A' });
});

test('a learner votes when it is asked, because it may have been promoted without knowing it', () => {
  const cluster = new Cluster('ABCD', {}, members('ABC', '', 'D')).start();
  cluster.deliver({
    type: 'vote',
    from: nodeId('A'),
    to: nodeId('D'),
    term: 1,
    lastLog: { index: 0, term: 0 },
    reason: 'election',
  });
  cluster.settle();
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "    0 A → D term 1: vote request, log ends at 0@0
        0 D follows no leader in term 1
        0 D has on disk write #1: term 1, vote for A
        0 D → A term 1: vote granted
        0 A follows no leader in term 1
        0 A has on disk write #1: term 1, no vote"
  `);
});

test('in joint consensus, a node needs both majorities to be elected, and then completes the membership change', () => {
  const cluster = new Cluster('ABCDE', {}, members('ABC', 'CDE')).start();
  cluster.cut('A-D', 'A-E');
  cluster.run(350);
  cluster.annotate('A had B and C, a majority of one half only');
  cluster.heal();
  cluster.run(300);
  expect(cluster.takeTrace(/—|starts a pre-vote|leads/u)).toMatchInlineSnapshot(`
    "  300 A starts a pre-vote for term 1
    — A had B and C, a majority of one half only
      400 B starts a pre-vote for term 1
      400 B leads term 1"
  `);
  expect(cluster.status('B').membership).toEqual(members('ABC'));
});

test('truncating a membership entry restores the previous membership, even if its entry was compacted', () => {
  const cluster = new Cluster('ABC').start();
  const head = {
    type: 'append',
    from: nodeId('B'),
    to: nodeId('A'),
    readSeq: 0,
    sentAt: 0,
    clusterTimeMs: 0,
    quorumWriteLatencyMs: 0,
  } as const;
  const entries = [
    change(1, members('AB', 'ABC')),
    change(2, members('AB')),
    change(3, members('ABC', 'AB')),
  ];
  cluster.deliver({ ...head, term: 1, prevLog: { index: 0, term: 0 }, entries, leaderCommit: 2 });
  cluster.settle();
  cluster.compact('A', 2);
  expect(cluster.status('A').membership).toEqual(members('ABC', 'AB'));
  const noop = { kind: 'noop', index: 3, term: 2, termId: 0 } as const;
  cluster.deliver({ ...head, term: 2, prevLog: { index: 2, term: 1 }, entries: [noop], leaderCommit: 2 });
  cluster.settle();
  expect(cluster.status('A').membership).toEqual(members('AB'));
  cluster.crash('A');
  cluster.restart('A');
  expect(cluster.status('A').membership).toEqual(members('AB'));
});

test('a membership takes effect when it is appended, and a truncation can undo several membership changes', () => {
  const cluster = new Cluster('ABC').start();
  const head = {
    type: 'append',
    from: nodeId('B'),
    to: nodeId('A'),
    leaderCommit: 0,
    readSeq: 0,
    sentAt: 0,
    clusterTimeMs: 0,
    quorumWriteLatencyMs: 0,
  } as const;
  cluster.deliver({
    ...head,
    term: 1,
    prevLog: { index: 0, term: 0 },
    entries: [change(1, members('AB', 'ABC')), change(2, members('AB'))],
  });
  cluster.settle();
  expect(cluster.status('A').membership).toEqual(members('AB'));
  cluster.annotate('a restart finds both in the log, committed or not');
  cluster.crash('A');
  cluster.restart('A');
  expect(cluster.status('A').membership).toEqual(members('AB'));
  cluster.deliver({
    ...head,
    from: nodeId('C'),
    term: 2,
    prevLog: { index: 0, term: 0 },
    entries: [{ kind: 'noop', index: 1, term: 2, termId: 0 }],
  });
  expect(cluster.status('A').membership).toEqual(members('ABC'));
});

/** A is the leader of A, B and C. D runs and is not a member yet. */
function led(): Cluster {
  const cluster = new Cluster('ABCD', {}, members('ABC')).start();
  cluster.run(500);
  cluster.takeTrace();
  return cluster;
}

test('members change in two steps through a joint membership, each in force when it is appended (Raft §6)', () => {
  const cluster = led();
  cluster.input('A', { type: 'reconfigure', membership: members('ABD') });
  cluster.settle();
  expect(cluster.takeTrace(/membership|write/u)).toMatchInlineSnapshot(`
    "  500 A has on disk write #3: append 2@1 membership
      500 A → B term 1: append after 1@1: 2@1 membership, commit 1
      500 A → C term 1: append after 1@1: 2@1 membership, commit 1
      500 A → D term 1: append after 1@1: 2@1 membership, commit 1
      500 B has on disk write #3: append 2@1 membership
      500 C has on disk write #3: append 2@1 membership
      500 D has on disk write #1: term 1, no vote
      500 A applies 2@1 membership
      500 A has on disk write #4: append 3@1 membership
      500 A → D term 1: append after 0@0: 1@1 noop … 2@1 membership, commit 1
      500 A → B term 1: append after 2@1: 3@1 membership, commit 2
      500 B applies 2@1 membership
      500 A → C term 1: append after 2@1: 3@1 membership, commit 2
      500 C applies 2@1 membership
      500 B has on disk write #4: append 3@1 membership
      500 C has on disk write #4: append 3@1 membership
      500 D has on disk write #2: append 1@1 noop … 2@1 membership
      500 A applies 3@1 membership
      500 B applies 3@1 membership
      500 A → D term 1: append after 2@1: 3@1 membership, commit 3
      500 D applies 2@1 membership
      500 D has on disk write #3: append 3@1 membership
      500 D applies 3@1 membership"
  `);
  expect(cluster.status('A')).toMatchObject({ membership: members('ABD'), mayReconfigure: true });
  expect(cluster.status('A').peers.map(({ id }) => id)).toEqual(ids('BD'));
});

test('a majority of the new members alone cannot commit before the change itself is committed', () => {
  const cluster = led();
  cluster.cut('A-B', 'A-C');
  cluster.input('A', { type: 'reconfigure', membership: members('AD') });
  cluster.propose('A', 'x');
  cluster.settle();
  expect(cluster.disk('D').entries).toHaveLength(3);
  expect(cluster.status('A')).toMatchObject({ commitIndex: 1, membership: members('AD', 'ABC') });
  cluster.heal();
  cluster.run(100);
  expect(cluster.status('A')).toMatchObject({ commitIndex: 4, membership: members('AD') });
});

test('a second membership change is ignored while the first one is not committed', () => {
  const cluster = led();
  cluster.cut('A-B', 'A-C');
  cluster.input('A', { type: 'reconfigure', membership: members('ABCD') });
  cluster.input('A', { type: 'reconfigure', membership: members('AD') });
  cluster.settle();
  expect(cluster.status('A')).toMatchObject({ membership: members('ABCD', 'ABC'), mayReconfigure: false });
});

test('a new leader completes the membership change that it finds in its log', () => {
  const cluster = led();
  cluster.hold((message) => message.type === 'appendResponse');
  cluster.input('A', { type: 'reconfigure', membership: members('BCD') });
  cluster.settle();
  cluster.crash('A');
  cluster.release();
  cluster.run(2_000);
  const leader = ['B', 'C', 'D'].find((name) => cluster.status(name).role === 'leader') ?? '';
  expect(cluster.status(leader)).toMatchObject({ membership: members('BCD'), mayReconfigure: true });
});

test('a leader that removes itself transfers leadership once the change is committed, and starts no election', () => {
  const cluster = led();
  cluster.input('A', { type: 'reconfigure', membership: members('BC') });
  cluster.run(100);
  expect(cluster.takeTrace(/lead|vote/u)).toMatchInlineSnapshot(`
    "  500 A → B term 1: timeout now (leadership transfer), log ends at 3@1
      500 B has on disk write #5: term 2, vote for B
      500 B → C term 2: vote request (leadership transfer), log ends at 3@1
      500 C follows no leader in term 2
      500 C has on disk write #5: term 2, vote for B
      500 C → B term 2: vote granted
      500 B leads term 2
      550 A → B term 1: timeout now (leadership transfer), log ends at 3@1
      550 A follows no leader in term 2
      550 A has on disk write #5: term 2, no vote"
  `);
  cluster.run(3_000);
  expect(cluster.status('A')).toMatchObject({ role: 'follower', membership: members('BC') });
  expect(cluster.takeTrace(/^ *\d+ A starts a pre-vote/u)).toBe('');
});

test('a removed leader whose transfer fails steps down, although its successor still responds', () => {
  const cluster = led();
  cluster.hold(({ type }) => type === 'timeoutNow');
  cluster.input('A', { type: 'reconfigure', membership: members('BC') });
  cluster.run(600);
  expect(cluster.status('A').role).toBe('follower');
});

test('replacing a voter by a new node of the same name enters joint consensus with both as distinct members', () => {
  const [a, b, lost, next] = ['A', 'B', 'C#1', 'C#2'].map(nodeId);
  if (a === undefined || b === undefined || lost === undefined || next === undefined) expect.unreachable();
  const before = { voters: [a, b, lost], outgoing: [], learners: [next] };
  const cluster = new Cluster([a, b, lost, next], {}, before).start();
  cluster.run(300);
  cluster.settle();
  cluster.cut('A-B', 'A-C#1');
  cluster.input('A', { type: 'reconfigure', membership: { ...before, voters: [a, b, next], learners: [] } });
  expect(cluster.status('A').membership).toMatchObject({ voters: [a, b, next], outgoing: [a, b, lost] });
});

test('a new leader changes no members before its no-op is committed', () => {
  const cluster = new Cluster('ABC').start();
  cluster.hold(({ type }) => type === 'append');
  cluster.run(300);
  cluster.input('A', { type: 'reconfigure', membership: members('AB') });
  expect(cluster.status('A')).toMatchObject({ role: 'leader', membership: members('ABC') });
});

test('neither a follower nor a transferring leader changes members', () => {
  const cluster = led();
  cluster.input('A', { type: 'transfer', ref: 1, to: nodeId('B') });
  for (const name of 'AB') {
    cluster.input(name, { type: 'reconfigure', membership: members('AC') });
    expect(cluster.status(name)).toMatchObject({ membership: members('ABC'), mayReconfigure: false });
  }
});

test('the joint membership lasts until its own entry is committed', () => {
  const cluster = led();
  cluster.stallDisk('B', 'C');
  cluster.propose('A', 'x');
  cluster.input('A', { type: 'reconfigure', membership: members('ABD') });
  cluster.settle();
  cluster.persistOne('B');
  cluster.settle();
  expect(cluster.status('A')).toMatchObject({ commitIndex: 2, membership: members('ABD', 'ABC') });
});

test('a change of learners needs no joint membership', () => {
  const cluster = led();
  cluster.input('A', { type: 'reconfigure', membership: members('ABC', '', 'D') });
  expect(cluster.status('A').membership).toEqual(members('ABC', '', 'D'));
});

test('a leader that removes itself counts for no quorum of the new voters', () => {
  const cluster = led();
  cluster.cut('A-C');
  cluster.input('A', { type: 'reconfigure', membership: members('BC') }, { type: 'read', ref: 1 });
  cluster.settle();
  expect(cluster.status('A')).toMatchObject({ role: 'leader', commitIndex: 1, readsPending: 1 });
  cluster.run(700);
  expect(cluster.status('A').role).toBe('follower');
});

test('a snapshot gets the membership at its index, not a later one', () => {
  const cluster = led();
  cluster.input('A', { type: 'reconfigure', membership: members('ABD') });
  expect(cluster.raft('A').membershipAt(1)).toEqual({ index: 0, membership: members('ABC') });
  cluster.settle();
  expect(cluster.raft('A').membershipAt(2)).toMatchObject({ index: 2, membership: members('ABD', 'ABC') });
});

test('a voter of the newest or of the committed membership can be elected', () => {
  for (const [committed, newest] of [
    [members('BC', 'ABC'), members('BC')],
    [members('BC', '', 'A'), members('ABC', 'BC')],
  ] as const) {
    const cluster = new Cluster('ABC', {}, committed);
    cluster.preload('A', 1);
    cluster.disk('A').entries.push(change(2, newest));
    cluster.start().run(300);
    expect(cluster.takeTrace()).toContain('A leads term 2');
  }
});

test('a membership is reported once when it is appended, and once when it is committed', () => {
  const cluster = new Cluster('AB', {}, members('A')).start();
  cluster.run(0);
  const raft = cluster.raft('A');
  raft.step({ type: 'reconfigure', membership: members('A', '', 'B') }, 0);
  const appended = raft.drain(0);
  expect(appended.members).toMatchObject({ index: 2, isCommitted: false });
  expect(raft.drain(0).members).toBeNull();
  raft.step({ type: 'persisted', through: appended.persist?.seq ?? 0 }, 0);
  expect(raft.drain(0).members).toMatchObject({ index: 2, isCommitted: true });
});
