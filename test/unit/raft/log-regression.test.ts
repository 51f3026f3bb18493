import { expect, test } from 'vitest';

import { Cluster } from './cluster.ts';

test('the leader reports a follower that has lost entries it had acknowledged, and no other follower', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.propose('A', 'x', 'y');
  cluster.settle();
  cluster.run(100);
  cluster.takeTrace();

  cluster.crash('B');
  cluster.disk('B').entries.length = 2;
  cluster.disk('B').commitHint = 0;
  cluster.linkDown('A', 'B');
  cluster.restart('B');
  cluster.linkUp('A', 'B');
  cluster.run(100);
  expect(cluster.takeTrace(/lost acknowledged/u)).toMatchInlineSnapshot(`
    "  400 A finds that B has lost acknowledged entries
      450 A finds that B has lost acknowledged entries
      500 A finds that B has lost acknowledged entries"
  `);
  // What B acknowledged before no longer counts toward a commit.
  expect(cluster.status('A').peers.find(({ id }) => id === 'B')?.matchIndex).toBe(0);
});

test('the leader reports a follower that now has a different entry at an index it had acknowledged', () => {
  const cluster = new Cluster('ABC');
  cluster.preload('A', 1, 2);
  cluster.preload('B', 1, 1, 1);
  cluster.preload('C', 1, 2);
  cluster.start();
  const { entries, hardState } = cluster.disk('B');
  const copy = [...entries];
  cluster.run(400);
  expect(cluster.status('A').peers.find(({ id }) => id === 'B')?.matchIndex).toBe(3);

  cluster.crash('B');
  Object.assign(cluster.disk('B'), { entries: copy, hardState, commitHint: 0 });
  cluster.linkDown('A', 'B');
  cluster.restart('B');
  cluster.linkUp('A', 'B');
  cluster.takeTrace();
  cluster.run(100);
  expect(cluster.takeTrace(/does not match|lost acknowledged/u)).toMatchInlineSnapshot(`
    "  400 B → A term 3: log does not match at 3, try 3@1
      400 A finds that B has lost acknowledged entries
      450 A finds that B has lost acknowledged entries
      500 A finds that B has lost acknowledged entries"
  `);
});

test('a delayed rejection that predates an acknowledgement does not make the leader report lost entries', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(300);
  cluster.cut('A-B');
  cluster.propose('A', 'x');
  cluster.settle();
  cluster.heal();
  cluster.linkUp('A', 'B');
  cluster.hold(({ type, from }) => type === 'appendResponse' && from === 'B');
  cluster.run(60);
  const rejections = cluster.intercept(({ from }) => from === 'B');
  for (const message of rejections) cluster.deliver(message);
  cluster.release();
  cluster.run(60);
  cluster.linkUp('A', 'B');
  for (const message of rejections) cluster.deliver(message);
  cluster.run(100);
  expect(cluster.takeTrace(/lost acknowledged/u)).toBe('');
});
