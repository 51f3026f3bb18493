import { type ComponentChildren, toChildArray } from 'preact';
import { expect, test } from 'vitest';

import { roundUpToAxisLimit } from '../../../src/console/data/format.ts';
import { summarizeHealth } from '../../../src/console/data/health-summary.ts';
import { LinksTable, NodesTable } from '../../../src/console/views/nodes-view.tsx';
import { SummaryView } from '../../../src/console/views/summary-view.tsx';
import { buildTimeline, timeAxisMinutes } from '../../../src/console/views/timeline-view.tsx';
import { clusterOf, reportOf } from './reports.ts';

function textOf(tree: ComponentChildren): string {
  return toChildArray(tree)
    .map((node) => (typeof node === 'object' ? textOf(node.props.children) : node))
    .join(' ');
}

function badgesOf(tree: ComponentChildren): readonly unknown[] {
  return toChildArray(tree).flatMap((node) => {
    if (typeof node !== 'object') return [];
    return node.type === 'li' && 'class' in node.props ? [node.props.class] : badgesOf(node.props.children);
  });
}

test('during a partition, badges mark the isolated node and ignore earlier crashes', () => {
  const incidents = [{ kind: 'crash' as const, peer: null, count: 3, longestMs: 0, lastMsAgo: 5_000 }];
  const cluster = clusterOf(
    reportOf('n1', { incidents }, ['n3']),
    reportOf('n2', { incidents }, ['n3']),
    reportOf('n3', { incidents, leader: null, leaderlessMs: 5_000 }, ['n1', 'n2']),
  );
  const view = SummaryView({
    summary: summarizeHealth(cluster),
    members: cluster.members,
    errorsPerSecond: 0,
  });
  expect(badgesOf(view)).toEqual(['leader', 'responding', 'isolated']);
});

test('the headline does not say that writes continue while the only leader is isolated', () => {
  const leaderless = { leader: null, leaderlessMs: 5_000 };
  const cluster = clusterOf(
    reportOf('n1', {}, ['n2', 'n3']),
    reportOf('n2', leaderless, ['n1']),
    reportOf('n3', leaderless, ['n1']),
  );
  expect(summarizeHealth(cluster).headline).toBe(
    'Network partition: n1 is isolated. Unavailable: leader election in progress',
  );
});

test('a stopped node is shown as such, without its old figures', () => {
  const { members, report: cluster } = clusterOf(
    reportOf('n1', {}, ['n3']),
    reportOf('n2', {}, ['n3']),
    null,
  );
  const text = textOf(NodesTable({ members, cluster, leader: 'n1', now: 13_000 })).replaceAll(/\s+/gu, ' ');
  expect(text).toContain('n1 Leader');
  expect(text).toContain('n3 Down – – – – – – – – n3.example:7400');
});

test('a node that stopped while the page was hidden shows when it last responded', () => {
  const tracker = clusterOf(reportOf('n1', {}, ['n3']), reportOf('n2', {}, ['n3']), reportOf('n3'));
  tracker.recordStatus('n3', reportOf('n3'), 2_000);
  tracker.recordFailure('n3', 'unreachable');
  const table = NodesTable({ members: tracker.members, cluster: tracker.report, leader: 'n1', now: 22_000 });
  expect(textOf(table)).toMatch(/n3\s+Down\s+seen 20 s ago/u);
});

const at = (id: string, index: number) => reportOf(id, { commitIndex: index, appliedIndex: index });

test('no follower is shown ahead of its leader, and the lag is the difference of the indexes shown', () => {
  const { members, report: cluster } = clusterOf(at('n1', 465), at('n2', 500), at('n3', 400));
  const text = textOf(NodesTable({ members, cluster, leader: 'n1', now: 0 }));
  expect(text).toMatch(/n1 .* 465 465 0 .*n2 .* 465 465 0 .*n3 .* 400 400 65 /u);
});

test('a new node is shown as a learner, and never as stopped', () => {
  const { members, report: cluster } = clusterOf(
    reportOf('n1', {}, ['n3']),
    reportOf('n2', {}, ['n3']),
    null,
  );
  const learning = members.map((each) => (each.id === 'n3' ? { ...each, role: 'learner' } : each));
  const text = textOf(NodesTable({ members: learning, cluster, leader: 'n1', now: 13_000 })).replaceAll(
    /\s+/gu,
    ' ',
  );
  expect(text).toContain('n3 Learner –');
  expect(text).not.toContain('Down');
});

test('the table of links explains its symbols in words, and shows nothing for nodes that do not respond', () => {
  const { members } = clusterOf(reportOf('n1', {}, ['n3']), reportOf('n2', {}, ['n3']), null);
  const text = textOf(LinksTable({ members }));
  expect(text).toContain('✕ not connected');
  expect(text).toContain('✓ connected');
  expect(text).toContain('· unknown');
});

test('the timeline spans one to five minutes depending on the age of the cluster, and one minute without events', () => {
  expect([20_000, 70_000, 1e9].map((age) => timeAxisMinutes(0, age))).toEqual([1, 2, 5]);
  const past = { load: [], bucketsMs: [], knownSince: Number.POSITIVE_INFINITY };
  expect(buildTimeline(past, [], 0).span).toEqual({ from: -63_200, to: -3_200 });
});

test('the limit of an axis is 1, 2 or 5 times a power of ten', () => {
  expect([0, 10, 11, 21, 51, 1_200].map(roundUpToAxisLimit)).toEqual([10, 10, 20, 50, 100, 2_000]);
});
