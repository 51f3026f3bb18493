import { expect, test } from 'vitest';

import { EventHistory } from '../../../src/console/data/event-history.ts';
import { mergeEvents } from '../../../src/console/data/events.ts';
import {
  type EventsReport,
  type NodeEvent,
  toEventsReport,
} from '../../../src/console/data/events-report.ts';
import { toLeaderPeriods } from '../../../src/console/data/leader-periods.ts';
import { toLoadSeries } from '../../../src/console/data/load-series.ts';

function event(node: string, at: number, message: string, about: NodeEvent['about'] = {}): NodeEvent {
  return { node, at, level: 'info', message, about };
}

/** n1 is the leader and is killed at 1,000, and n2 is the leader from 1,300 on. */
const FAILOVER: readonly NodeEvent[] = [
  event('n2', 100, 'ready', { event: 'ready', leader: 'n1', term: 1 }),
  event('n3', 130, 'ready', { event: 'ready', leader: 'n1', term: 1 }),
  event('n3', 1_001, 'link down', { event: 'link-down', peer: 'n1' }),
  event('n2', 1_003, 'link down', { event: 'link-down', peer: 'n1' }),
  event('n2', 1_005, 'no contact', { event: 'leader-lost', leader: 'n1', term: 1 }),
  event('n3', 1_200, 'no contact', { event: 'leader-lost', leader: 'n1', term: 1 }),
  event('n2', 1_300, 'n2 leads', { event: 'leader', leader: 'n2', term: 2, leaderlessMs: 295 }),
  event('n3', 1_310, 'n2 leads', { event: 'leader', leader: 'n2', term: 2, leaderlessMs: 110 }),
];

test('a failover that several nodes report is shown once, with the newest event first', () => {
  expect(mergeEvents(FAILOVER).map(({ text }) => text)).toEqual([
    'n2 elected leader after 295 ms without a leader (term 2)',
    'Lost contact with leader n1',
    'n2 and n3: connection to n1 closed',
    'n2 and n3: ready',
  ]);
});

/**
 * Returns the list, oldest first, for reports of the form [node, time, event, leader, term, leaderlessMs].
 */
function listed(
  ...reports: readonly (readonly [string, number, string, string, number, number?])[]
): string[] {
  const events = reports.map(([node, at, kind, leader, term, leaderlessMs = 0]) =>
    event(node, at, '', { event: kind, leader, term, leaderlessMs }),
  );
  return mergeEvents(events)
    .map(({ text }) => text)
    .toReversed();
}

test('two leaders that are lost within a second are shown as two events', () => {
  expect(listed(['n2', 0, 'leader-lost', 'n2', 2], ['n3', 900, 'leader-lost', 'n3', 3])).toEqual([
    'Lost contact with leader n2',
    'Lost contact with leader n3',
  ]);
});

test('the advice to run init does not stay in the list', () => {
  expect(listed(['n1', 0, 'empty', '', 0], ['n2', 10, 'empty', '', 0])).toEqual([
    'n1 and n2: started without data',
  ]);
});

test('a follower that was paused or partitioned says nothing about the leader', () => {
  const missed = ['n3', 0, 'leader-lost', 'n1', 1] as const;
  expect(listed(missed)).toEqual(['n3: no contact with a leader']);
  expect(listed(missed, ['n3', 3_000, 'leader-regained', 'n1', 1])).toEqual([]);
  expect(
    listed(missed, ['n2', 9_000, 'leader-transfer', 'n1', 1], ['n2', 9_010, 'leader', 'n2', 2, 10]),
  ).toEqual([
    'n3: no contact with a leader',
    'Leader n1 is transferring leadership',
    'n2 elected leader after 10 ms without a leader (term 2)',
  ]);
});

test('a node that was partitioned neither dates a failover, nor measures it, nor repeats it', () => {
  const before = [
    ['n3', 0, 'leader-lost', 'n1', 1],
    ['n2', 50_000, 'leader-lost', 'n1', 1],
    ['n2', 50_300, 'leader', 'n2', 2, 300],
  ] as const;
  const start = ['n3: no contact with a leader', 'Lost contact with leader n1'];
  expect(listed(...before, ['n3', 90_000, 'leader', 'n2', 2, 90_000])).toEqual([
    ...start,
    'n2 elected leader after 300 ms without a leader (term 2)',
  ]);
  expect(listed(...before, ['n3', 50_310, 'leader', 'n2', 2, 50_310])).toEqual([
    ...start,
    'n2 elected leader (term 2)',
  ]);
});

test('the timeline shows all leaders, and the time without one', () => {
  expect(toLeaderPeriods(FAILOVER, { leader: 'n2', term: 2, from: 1_298 })).toEqual([
    { leader: 'n1', term: 1, from: 100, to: 1_005 },
    { leader: 'n2', term: 2, from: 1_298, to: null },
  ]);
});

test('the timeline does not end a leadership when only one follower loses contact with the leader', () => {
  const events = [
    event('n3', 0, 'n1 leads', { event: 'leader', leader: 'n1', term: 1 }),
    event('n3', 1_000, 'no contact', { event: 'leader-lost', leader: 'n1', term: 1 }),
    event('n1', 53_000, 'no contact', { event: 'leader-lost', leader: 'n1', term: 1 }),
    event('n2', 53_010, 'n2 leads', { event: 'leader', leader: 'n2', term: 2 }),
  ];
  expect(toLeaderPeriods(events, null)[0]).toEqual({ leader: 'n1', term: 1, from: 0, to: 53_000 });
});

test('if a follower briefly loses its leader, the timeline shows that leader until a later leadership transfer', () => {
  const events = [
    event('n3', 0, 'n1 leads', { event: 'leader', leader: 'n1', term: 1 }),
    event('n3', 3_000, 'no contact', { event: 'leader-lost', leader: 'n1', term: 1 }),
    event('n3', 3_020, 'n1 leads', { event: 'leader', leader: 'n1', term: 1 }),
    event('n1', 53_000, 'the leader is transferring leadership', {
      event: 'leader-transfer',
      leader: 'n1',
      term: 1,
    }),
    event('n2', 53_010, 'n2 leads', { event: 'leader', leader: 'n2', term: 2 }),
  ];
  expect(toLeaderPeriods(events, null)[0]).toEqual({
    leader: 'n1',
    term: 1,
    from: 0,
    to: 53_000,
    wasTransferred: true,
  });
});

test('a leader that was elected before all stored events is still shown on the timeline', () => {
  expect(toLeaderPeriods([], { leader: 'n3', term: 9, from: -1e9 })).toEqual([
    { leader: 'n3', term: 9, from: -1e9, to: null },
  ]);
});

test('a leader that one follower lost and found again remains the leader', () => {
  const doubted = [
    ...FAILOVER,
    event('n3', 2_000, 'no contact', { event: 'leader-lost', leader: 'n2', term: 2 }),
  ];
  expect(toLeaderPeriods(doubted, { leader: 'n2', term: 2, from: 1_300 }).at(-1)?.to).toBeNull();
});

function told(uptimeMs: number, sentAt: number, heardAt: number, messages: readonly string[]): EventsReport {
  const events = messages.map((message) => ({
    atMs: uptimeMs - 1,
    level: 'info' as const,
    message,
    about: {},
  }));
  return toEventsReport({ uptimeMs, events, load: [], bucketsMs: [1] }, 'n1', {
    sentAt,
    receivedAt: heardAt,
  });
}

test('a slow response is not mistaken for a restart, and the events of a restarted node are fetched from the start', () => {
  const past = new EventHistory();
  expect(past.add('n1', told(5_000, 10_000, 10_010, ['a']), 10_010)).toBe(true);
  expect(past.sinceMs('n1')).toBe(5_000);
  expect(past.add('n1', told(7_900, 11_000, 12_990, ['b']), 12_990)).toBe(true);
  expect(past.add('n1', told(900, 14_000, 14_010, ['not all of it']), 14_010)).toBe(false);
  expect(past.sinceMs('n1')).toBe(0);
  expect(past.add('n1', told(950, 14_050, 14_060, ['c']), 14_060)).toBe(true);
  expect(past.events.map(({ message }) => message)).toEqual(['a', 'b', 'c']);
});

test('request counts of nodes whose sampling intervals are offset are added up without loss or double counting', () => {
  const samples = [
    { from: 0, to: 1_000, reads: [10], writes: [], errors: 0 },
    { from: 500, to: 1_500, reads: [], writes: [0, 0, 4], errors: 2 },
  ];
  const load = toLoadSeries(samples, [1, 2, 5], { from: 0, to: 2_000, steps: 2 });
  expect(load.reads).toEqual([10, 0]);
  expect(load.writes).toEqual([2, 2]);
  expect(load.errors).toEqual([1, 1]);
  expect(load.p50).toEqual([1, 5]);
  expect(load.p99).toEqual([5, 5]);
  expect(toLoadSeries([], [1], { from: 0, to: 1_000, steps: 1 }).p50).toEqual([null]);
});
