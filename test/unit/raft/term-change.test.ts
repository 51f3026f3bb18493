/** What a node knew or promised in one term must not count in the next. */
import { expect, test } from 'vitest';

import { nodeId } from '../../property/raft/ids.ts';
import { Cluster } from './cluster.ts';

const A = nodeId('A');
const B = nodeId('B');
const C = nodeId('C');

test('a vote for the same candidate in a newer term is sent only when it is durable', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  expect(cluster.disk('B').hardState).toEqual({ term: 1, votedFor: A });

  cluster.deliver({
    type: 'vote',
    from: A,
    to: B,
    term: 2,
    lastLog: cluster.status('A').last,
    reason: 'election',
  });
  expect(cluster.intercept(({ from }) => from === B)).toEqual([]);
  cluster.persistOne('B');
  expect(cluster.disk('B').hardState).toEqual({ term: 2, votedFor: A });
  expect(cluster.intercept(({ from }) => from === B)).toMatchObject([{ term: 2, granted: true }]);
});

test('a follower neither commits nor acknowledges entries that only the previous leader has matched', () => {
  const cluster = new Cluster('ABCDE').start();
  cluster.run(300);
  cluster.cut('A-C', 'A-D', 'A-E');
  cluster.propose('A', 'x');
  cluster.settle();
  expect(cluster.status('B')).toMatchObject({ last: { index: 2, term: 1 }, commitIndex: 1 });

  // C commits 2@2 without B. The pause keeps B a follower, because it cannot start a pre-vote.
  cluster.crash('A');
  cluster.pause('B');
  cluster.cut('B-C', 'B-D', 'B-E');
  cluster.run(600);
  expect(cluster.status('C')).toMatchObject({ role: 'leader', term: 2, commitIndex: 2 });
  const heartbeat = cluster.capture('append', 'B', 50);
  expect(heartbeat).toMatchObject({ from: C, prevLog: { index: 1 }, entries: [], leaderCommit: 2 });

  cluster.resume('B');
  cluster.deliver(heartbeat);
  expect(cluster.capture('appendResponse', 'C').result).toEqual({ accepted: true, matchIndex: 1 });
  expect(cluster.applied('B')).toEqual(['1@1 noop']);
});

test('a follower does not confirm a read of the new leader with a read barrier of the previous leader', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.input('A', { type: 'read', ref: 1 });
  cluster.run(50);
  expect(cluster.capture('append', 'B', 50).readSeq).toBe(1);

  cluster.input('A', { type: 'transfer', ref: 2, to: C });
  cluster.cut('C>A');
  expect(cluster.capture('appendResponse', 'C')).toMatchObject({ from: B, term: 2, readSeq: 0 });
});

test('an acknowledgement of an earlier term does not count toward a commit', () => {
  const cluster = new Cluster('ABC');
  for (const name of 'ABC') cluster.preload(name, 1);
  const response = cluster.start().capture('appendResponse', 'A', 300);
  const result = { accepted: true, matchIndex: 2 } as const;

  cluster.deliver({ ...response, term: 1, result });
  expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 2, commitIndex: 0 });
  cluster.deliver({ ...response, term: 2, result });
  expect(cluster.status('A').commitIndex).toBe(2);
});

test('a leader that learns of a newer term fails its unconfirmed reads', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.input('A', { type: 'read', ref: 1 });
  const response = cluster.capture('appendResponse', 'A');
  cluster.deliver({ ...response, term: 2 });
  expect(cluster.takeTrace(/ A read /u)).toBe('  300 A read 1 must be retried');
});
