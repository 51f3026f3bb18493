/** Every use of a quorum, while the voters change from ABC to ADE. F and G are learners. */
import { expect, test } from 'vitest';

import { Cluster } from './cluster.ts';
import { change, members } from './memberships.ts';

const NODES = 'ABCDEFG';
const BEFORE = members('ABC', '', 'DEFG');
const JOINT = members('ADE', 'ABC', 'FG');

/**
 * Checks that A decides with a majority of both halves, and not with one half, even if the learners respond
 * too.
 */
function expectJointQuorum(decidesWith: (responders: string) => boolean): void {
  expect(['BC', 'DE', 'BCFG', 'DEFG', 'BD', 'CE'].filter(decidesWith)).toEqual(['BD', 'CE']);
}

/** Returns nodes that have not started. Their logs have the joint membership, which is not committed. */
function leaderless(): Cluster {
  const cluster = new Cluster(NODES, {}, BEFORE);
  for (const name of NODES) {
    cluster.preload(name, 1);
    cluster.disk(name).entries.push(change(2, JOINT));
  }
  return cluster;
}

/**
 * Returns a cluster whose leader A has just appended the joint membership, and hears only from the
 * responders.
 */
function changing(responders: string): Cluster {
  const cluster = new Cluster(NODES, {}, BEFORE).start();
  cluster.run(300);
  cluster.hold(({ from, to }) => to === 'A' && !responders.includes(from));
  cluster.input('A', { type: 'reconfigure', membership: JOINT });
  return cluster;
}

test('a pre-vote needs both majorities', () => {
  expectJointQuorum((responders) => {
    const cluster = leaderless().start();
    cluster.hold(({ type, from }) => type === 'preVoteResponse' && !responders.includes(from));
    cluster.run(300);
    return cluster.status('A').term === 2;
  });
});

test('an election needs both majorities', () => {
  expectJointQuorum((responders) => {
    const cluster = leaderless().start();
    cluster.hold(({ type, from }) => type === 'voteResponse' && !responders.includes(from));
    cluster.run(300);
    return cluster.status('A').role === 'leader';
  });
});

test('a pull needs both majorities', () => {
  expectJointQuorum((responders) => {
    const cluster = leaderless();
    for (const name of responders) cluster.preload(name, 1);
    cluster.start();
    cluster.hold(({ from, to }) => (from === 'A' ? !responders.includes(to) : to !== 'A'));
    cluster.run(600);
    return cluster.takeTrace(/pull request/u) !== '';
  });
});

test('a commit needs both majorities', () => {
  expectJointQuorum((responders) => {
    const cluster = changing(responders);
    cluster.settle();
    return cluster.status('A').commitIndex > 1;
  });
});

test('a read needs both majorities', () => {
  expectJointQuorum((responders) => {
    const cluster = changing(responders);
    cluster.input('A', { type: 'read', ref: 1 });
    cluster.settle();
    return cluster.takeTrace(/can be served/u) !== '';
  });
});

test('the quorum check needs both majorities', () => {
  expectJointQuorum((responders) => {
    const cluster = changing(responders);
    cluster.run(700);
    return cluster.status('A').role === 'leader';
  });
});

test('a leader asks both majorities to confirm a read without a delay', () => {
  const cluster = new Cluster('ABCDE', { readHedgeMs: 20 }, members('ADE', '', 'BC')).start();
  cluster.run(300);
  cluster.stallDisk('B', 'C');
  cluster.input('A', { type: 'reconfigure', membership: members('ABC') });
  cluster.run(50);
  cluster.input('A', { type: 'read', ref: 1 });
  cluster.settle();
  expect(cluster.takeTrace()).toContain('read 1 can be served');
});

test('a leadership transfer goes only to a new voter', () => {
  const cluster = changing('');
  cluster.input('A', { type: 'transfer', ref: 1, to: cluster.status('B').id });
  expect(cluster.status('A').transferTarget).toBeNull();
  cluster.input('A', { type: 'transfer', ref: 2, to: null });
  expect(cluster.status('A').transferTarget).toBe('D');
});
