import { expect, test } from 'vitest';

import { summarizeHealth } from '../../../src/console/data/health-summary.ts';
import { PartitionHistory } from '../../../src/console/data/partition-history.ts';
import { buildClusterReport } from '../../../src/health/report.ts';
import { knownStatus } from '../../support/known-status.ts';

/** `layout` is like `ab|c`. A node on no side is dead, and the first node of a majority leads. */
function headlineOf(all: string, layout: string, leaderlessMs = 5_000): string {
  const ids = all.split('');
  const nodes = ids.map((id) => {
    const side = layout.split('|').find((each) => each.includes(id));
    if (side === undefined) return { id, client: '', status: null, error: 'ECONNREFUSED' };
    const leader = 2 * side.length > ids.length ? side.charAt(0) : null;
    const status = knownStatus(id, {
      leader,
      role: leader === id ? 'leader' : 'follower',
      leaderlessMs: leader === null ? leaderlessMs : 0,
      members: ids.map((each) => ({ id: each, peer: `${each}:1`, client: '', linked: side.includes(each) })),
    });
    return { id, client: '', status, error: null };
  });
  return summarizeHealth({ report: buildClusterReport(nodes), failure: null }).headline;
}

test.each([
  ['abc', 'a|bc', 'Network partition: a is isolated. Writes continue'],
  ['abc', 'a|b|c', 'Network partition between (a) and (b) and (c). No reachable side can accept writes'],
  ['abcde', 'ab|cde', 'Network partition: a, b are isolated. Writes continue'],
  ['abcde', 'ab|cd', 'Network partition between (a, b) and (c, d). No reachable side can accept writes'],
  ['abc', 'ab', 'Degraded: 2 of 3 nodes available'],
  ['abc', 'a', 'No quorum: 1 of 3 nodes available, 2 required'],
])('nodes %s that run as %s have the headline "%s"', (all, layout, headline) => {
  expect(headlineOf(all, layout)).toBe(headline);
});

test('a node that has just restarted and is not connected yet is no partition', () => {
  expect(headlineOf('abc', 'ab|c', 200)).toBe('Degraded: 2 of 3 nodes available');
});

function link(node: string, event: string, at: number) {
  return { node, at, level: 'info', message: '', about: { event, peer: node === 'a' ? 'b' : 'a' } };
}

/** Returns a history in which a has missed b from 10 s to 50 s. */
function historyOfA(): PartitionHistory {
  const history = new PartitionHistory();
  history.record('a', [link('a', 'link-down', 10_000), link('a', 'link-up', 50_000)], 60_000);
  return history;
}

test.each([
  ['partitioned', [link('b', 'link-down', 10_100)], [{ from: 10_100, to: 50_000 }]],
  ['paused', [link('b', 'link-down', 49_500)], []],
  ['dead', [], []],
])('the timeline has a mark only if both nodes missed the connection: b was %s', (_, events, periods) => {
  const history = historyOfA();
  history.record('b', [...events, link('b', 'link-up', 50_000)], 60_000);
  expect(history.periodsAmong(['a', 'b'])).toMatchObject(periods);
});

test('the mark excludes the time in which a partitioned node was dead', () => {
  const history = historyOfA();
  history.record('b', [link('b', 'link-down', 10_100)], 20_000);
  history.recordRestart('b', 40_000);
  history.record('b', [], 45_000);
  expect(history.periodsAmong(['a', 'b'])).toMatchObject([
    { from: 10_100, to: 20_000 },
    { from: 40_000, to: 45_000 },
  ]);
});
