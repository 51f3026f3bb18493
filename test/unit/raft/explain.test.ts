import { expect, test } from 'vitest';

import { Cluster } from './cluster.ts';

/** Returns a cluster with a leader, and the reasons that its nodes give from then on. */
function explained(): { readonly cluster: Cluster; readonly reasons: string[] } {
  const reasons: string[] = [];
  const explain = ({ peer = null }: { readonly peer?: string | null }, text: string): void =>
    void reasons.push(peer === null ? text : `[${peer}] ${text}`);
  const cluster = new Cluster('ABC', { explain }).start();
  cluster.run(350);
  reasons.length = 0;
  return { cluster, reasons };
}

test('the explanation for a rejected pre-vote says how long ago the leader was heard', () => {
  const { cluster, reasons } = explained();
  cluster.cut('A-C');
  cluster.run(500);
  expect(reasons).toMatchInlineSnapshot(`
    [
      "[A] starting pre-vote: last leader contact 500 ms ago",
      "[C] pre-vote rejected: leader is active, last contact 0 ms ago",
      "[B] pre-vote rejected by the peer",
    ]
  `);
});

test('a leader that steps down explains that no majority has responded', () => {
  const { cluster, reasons } = explained();
  cluster.cut('A-B', 'A-C');
  cluster.run(600);
  expect(reasons).toContain('stepping down: no quorum has responded for 600 ms');
});

test('the explanation for a rejected vote names the last entry of both logs', () => {
  const { cluster, reasons } = explained();
  cluster.cut('A-C');
  cluster.propose('A', 'x');
  cluster.settle();
  const from = cluster.status('C').id;
  const to = cluster.status('B').id;
  cluster.linkDown('B', 'A');
  cluster.deliver({ type: 'vote', from, to, term: 2, lastLog: { index: 1, term: 1 }, reason: 'election' });
  expect(reasons).toMatchInlineSnapshot(`
    [
      "[C] leaving term 1: peer has higher term 2 (vote)",
      "[C] vote rejected: candidate log (index 1, term 1) is behind local log (index 2, term 1)",
    ]
  `);
});
