import { expect, test } from 'vitest';

import type { DrillRecord, FailoverRecord } from '../../../src/admin/event-log.ts';
import type { NodeStatus } from '../../../src/admin/status.ts';
import type { ProbeCall } from '../../../src/cli/commands/drill/client-impact.ts';
import { longestGapBefore, measureClientImpact } from '../../../src/cli/commands/drill/client-impact.ts';
import { summarizeDrills } from '../../../src/cli/commands/drill/drill-records.ts';
import { computeReliability, distinctOutages } from '../../../src/cli/commands/drill/failovers.ts';
import { printFailureHistory } from '../../../src/cli/commands/drill/print-results.ts';
import { drillRejectionReason, requireLeaderForDrill } from '../../../src/cli/commands/drill/run-drill.ts';
import { Output } from '../../../src/cli/terminal/output.ts';
import type { ClusterReport } from '../../../src/health/report.ts';
import { knownStatus } from '../../support/known-status.ts';
import { fakeIo } from './fake-io.ts';

/** Calls that each began 10 ms before their response. */
function answered(...endedAt: readonly number[]): readonly ProbeCall[] {
  return endedAt.map((at) => ({ begunAt: at - 10, endedAt: at, failure: null }));
}

const failed = (begunAt: number, endedAt: number, failure: string): ProbeCall => ({
  begunAt,
  endedAt,
  failure,
});

test('the interruption is measured from the last response before the fault to the first one after it', () => {
  // A call that had to wait is recorded when its response arrives, so the calls may be in another order.
  const calls = [...answered(100, 125, 150, 700, 725), { begunAt: 160, endedAt: 710, failure: null }];
  expect(measureClientImpact(calls, 155)).toEqual({
    answered: 3,
    failed: {},
    gapMs: 550,
    firstMs: 545,
    slowestMs: 550,
  });
});

test('a response to an earlier call right after the fault does not end the interruption', () => {
  expect(measureClientImpact(answered(100, 125, 131, 600, 625), 130)).toMatchObject({
    gapMs: 469,
    firstMs: 470,
  });
});

test('failed calls are counted by their error code, and do not end the interruption', () => {
  const calls = [
    ...answered(100, 900),
    failed(200, 300, 'NO_QUORUM'),
    failed(210, 310, 'NO_QUORUM'),
    failed(220, 800, 'TIMEOUT'),
  ];
  expect(measureClientImpact(calls, 150)).toMatchObject({
    answered: 1,
    failed: { NO_QUORUM: 2, TIMEOUT: 1 },
    gapMs: 800,
  });
});

test('if a cluster never responds again, the interruption lasts until the last principal gives up', () => {
  expect(measureClientImpact([...answered(100), failed(200, 5_200, 'TIMEOUT')], 150)).toMatchObject({
    answered: 0,
    gapMs: 5_100,
    firstMs: null,
  });
  expect(measureClientImpact([], 150)).toMatchObject({ answered: 0, gapMs: 0, firstMs: null });
});

test('the normal latency is measured before the fault', () => {
  expect(longestGapBefore(answered(100, 125, 165, 190, 900), 200)).toBe(40);
  expect(longestGapBefore([], 200)).toBe(0);
});

function record(at: string, rtoMs: number | null, lostWrites = 0): DrillRecord {
  const none = { answered: 10, failed: {}, gapMs: 0, firstMs: null, slowestMs: 0 };
  const measured = {
    noticedMs: 300,
    electedMs: 400,
    leader: 'n2',
    usualGapMs: 30,
    acknowledgedWrites: 50,
    lostWrites,
    doubleWrites: 0,
    staleReads: 0,
    writes: { ...none, failed: { TIMEOUT: 1 } },
    reads: { ...none, failed: { TIMEOUT: 2, NO_QUORUM: 1 } },
    pausedMs: 0,
  };
  const facts = { at, fault: 'leader-pause', node: 'n1', term: 1, forMs: 2_000 };
  return { ...facts, measured: rtoMs === null ? null : { ...measured, rtoMs } };
}

test('the report contains the median and the worst recovery time, and the time since the last drill', () => {
  const now = Date.parse('2026-12-22T12:00:00.000Z');
  const records = [
    record('2026-12-01T12:00:00.000Z', 900),
    record('2026-12-02T12:00:00.000Z', 300, 1),
    record('2026-12-03T12:00:00.000Z', 400),
    record('2026-12-20T12:00:00.000Z', null),
  ];
  expect(summarizeDrills(records, now)).toEqual({
    count: 4,
    measured: 3,
    medianRtoMs: 400,
    worstRtoMs: 900,
    lostWrites: 1,
    failedCalls: 12,
    lastAgoMs: 2 * 86_400_000,
  });
  expect(summarizeDrills(records.slice(0, 2), now).medianRtoMs, 'between the two in the middle').toBe(600);
  expect(summarizeDrills([record('2026-12-22T12:00:01.000Z', null)], now)).toMatchObject({
    medianRtoMs: null,
    worstRtoMs: null,
    lastAgoMs: 0,
  });
  expect(summarizeDrills([], now)).toMatchObject({ count: 0, lastAgoMs: null });
});

function failover(at: string, servedMs: number): FailoverRecord {
  return { at, from: 'n1', fromTerm: 1, to: 'n2', term: 2, noticedMs: 0, electedMs: 0, servedMs };
}

test('MTBF, MTTR and availability are calculated over the time since the first failover', () => {
  const now = Date.parse('2026-12-22T12:00:10.000Z');
  const records = [failover('2026-12-22T12:00:00.000Z', 1_500), failover('2026-12-22T12:00:05.000Z', 500)];
  expect(computeReliability(records, now)).toEqual({
    count: 2,
    periodMs: 10_000,
    mtbfMs: 4_000,
    mttrMs: 1_000,
    availability: 0.8,
  });
  expect(computeReliability([], now)).toMatchObject({ count: 0, availability: null });
});

test('no availability is given if the length of an outage is unknown', () => {
  const recovery = { isStartKnown: false, isLossless: true, completeUntilMs: null };
  const records = [{ ...failover('2026-12-22T12:00:00.000Z', 0), recovery }];
  expect(computeReliability(records, Date.parse('2026-12-22T12:00:10.000Z'))).toMatchObject({
    count: 1,
    mttrMs: null,
    availability: null,
  });
});

test('of the records that nodes have written of one outage, the longest counts', () => {
  const at = '2026-12-22T12:00:00.000Z';
  const whole = { ...failover(at, 162_000), term: 3 };
  const parts = [
    { ...failover(at, 0), servedMs: null },
    { ...failover(at, 5_000), fromTerm: 2, term: 3 },
  ];
  const next = { ...failover(at, 300), fromTerm: 3, term: 4 };
  expect(distinctOutages([...parts, whole, next])).toEqual([whole, next]);
});

test.each([
  [157_000, 7_708, 'MTTR 157 s, availability 97.9 %'],
  [340, 86_400, 'MTTR 340 ms, availability 99.99960 %'],
  [157_000, 200, 'MTTR 157 s, availability 21 %'],
])(
  'an outage of %i ms in %i s is printed with two digits of the time without service',
  async (ms, seconds, text) => {
    const io = fakeIo();
    const history = { drills: [], failovers: [failover(new Date(0).toISOString(), ms)] };
    await printFailureHistory(
      new Output(io.stdout, { format: 'table', color: false, lines: true }),
      history,
      1_000 * seconds,
    );
    expect(io.captured.out()).toContain(text);
  },
);

test.each(['table', 'raw'] as const)(
  'a record that a client has written cannot control the terminal (%s)',
  async (format) => {
    const io = fakeIo();
    const evil = { ...record('2026-12-01 (\u001b[31m)', null), node: 'n1\u001b[2J' };
    const lost = { ...failover('2026-12-01 (\u001b[31m)', 10), from: 'n1\u001b[2J' };
    const past = { drills: [evil], failovers: [lost] };
    await printFailureHistory(new Output(io.stdout, { format, color: false, lines: true }), past, 0);
    expect(io.captured.out()).not.toContain('\u001b');
  },
);

function status(id: string, but: Partial<NodeStatus>): NodeStatus {
  return knownStatus(id, { term: 3, commitIndex: 9_000, appliedIndex: 9_000, ...but });
}

function cluster(
  count: number,
  but: Readonly<Record<string, Partial<NodeStatus> | null>> = {},
): ClusterReport {
  const nodes = Array.from({ length: count }, (_, index) => {
    const id = `n${index + 1}`;
    const change = but[id];
    return { id, client: '', status: change === null ? null : status(id, change ?? {}), error: null };
  });
  return { nodes, leader: 'n1', term: 3 };
}

test.each<[string, ClusterReport, RegExp | null]>([
  ['whole', cluster(3), null],
  ['of two', cluster(2), /a 2-node cluster cannot tolerate a node failure/],
  ['without a node', cluster(5, { n4: null }), /n4 is not reachable/],
  ['of which a node is behind', cluster(3, { n2: { appliedIndex: 7_999 } }), /not caught up: n2/],
  [
    'of which a node recovers',
    cluster(3, { n3: { phase: 'repairing', waitingFor: 'its log' } }),
    /n3 is repairing/,
  ],
  ['that does not agree', cluster(3, { n3: { leader: 'n2' } }), /n3 follows n2/],
  [
    'that is low on disk space',
    cluster(3, { n3: { lowDiskMembers: ['n3'] } }),
    /low disk space on n3: .* below its reserve/,
  ],
])(
  'a drill is allowed only on a healthy cluster, and a rejection gives the reason: %s',
  (_which, report, words) => {
    const why = drillRejectionReason(report);
    if (words === null) {
      expect(why).toBeNull();
      expect(requireLeaderForDrill(report).id).toBe('n1');
    } else {
      expect(why).toMatch(words);
      expect(() => requireLeaderForDrill(report)).toThrow(words);
    }
  },
);
