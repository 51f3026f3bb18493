import { expect, test } from 'vitest';

import {
  formatMetrics,
  histogramSamples,
  type MetricFamily,
} from '../../../../src/server/metrics/exposition.ts';
import { Histogram } from '../../../../src/server/metrics/histogram.ts';
import { NodeMetrics } from '../../../../src/server/metrics/node-metrics.ts';
import { RecentDurations } from '../../../../src/server/metrics/recent-durations.ts';
import { STAGES, StageTimer } from '../../../../src/server/metrics/stage-timer.ts';
import { quotaBytes } from '../../../../src/server/status/etcd-metrics.ts';
import { NATIVE_METRICS } from '../../../../src/server/status/metric-definitions.ts';

function exposed(samples: MetricFamily['samples'], type: MetricFamily['type'] = 'gauge'): readonly string[] {
  return formatMetrics([{ name: 'm', type, help: 'Help.', samples }]).split('\n');
}

test('a metric is printed with its help, type and samples, and omitted without samples', () => {
  const labels = { member: 'a "b"\\\n' };
  expect(exposed([{ value: 1.5 }, { value: 2, labels }])).toEqual([
    '# HELP m Help.',
    '# TYPE m gauge',
    'm 1.5',
    'm{member="a \\"b\\"\\\\\\n"} 2',
    '',
  ]);
  expect(exposed([])).toEqual(['']);
});

test('a histogram counts all durations up to each limit, in seconds', () => {
  const histogram = new Histogram();
  for (const ms of [0, 1, 2, 99, 20_000]) histogram.observe(ms);
  const lines = exposed(histogramSamples(histogram, { kind: 'read' }), 'histogram');
  expect(lines).toContain('m_bucket{kind="read",le="0.001"} 2');
  expect(lines).toContain('m_bucket{kind="read",le="0.05"} 3');
  expect(lines).toContain('m_bucket{kind="read",le="0.1"} 4');
  expect(lines).toContain('m_bucket{kind="read",le="10"} 4');
  expect(lines.slice(-4)).toEqual([
    'm_bucket{kind="read",le="+Inf"} 5',
    'm_sum{kind="read"} 20.102',
    'm_count{kind="read"} 5',
    '',
  ]);
});

test('recent latencies cover the last 32 samples, except those older than a minute', () => {
  const times = new RecentDurations();
  expect(times.status(0)).toEqual({ count: 0, medianMs: 0, slowestMs: 0 });
  times.observe(900, 0);
  for (const ms of [3, 1, 2]) times.observe(ms, 10);
  expect(times.status(60_000)).toEqual({ count: 4, medianMs: 3, slowestMs: 900 });
  expect(times.status(60_001)).toEqual({ count: 3, medianMs: 2, slowestMs: 3 });
  for (let each = 0; each < 32; each += 1) times.observe(7, 20);
  expect(times.status(20)).toEqual({ count: 32, medianMs: 7, slowestMs: 7 });
});

test('a failed transaction is counted with the cause of its failure', () => {
  const meters = new NodeMetrics();
  const cause = { code: 'NOT_A_COUNTER' } as const;
  meters.recordFailure(cause);
  meters.recordFailure({ code: 'TXN_FAILED', at: 'do[0]', cause });
  expect([...meters.rejections]).toEqual([['NOT_A_COUNTER', 2]]);
});

test.each(NATIVE_METRICS)('$name is a valid Prometheus name with a description', ({ name, type, help }) => {
  expect(name).toMatch(/^(?:quorate|process|nodejs)(?:_[a-z]+)+$/u);
  expect(name.endsWith('_total')).toBe(type === 'counter');
  expect(help).toMatch(/^[A-Z0-9].*[^.]\.$/u);
});

test.each([
  { fuller: 'the disk', freeBytes: 900_100, liveBytes: 75, quota: 1_000_000 },
  { fuller: 'the heap', freeBytes: 900_100, liveBytes: 600, quota: 125_000 },
  { fuller: 'a disk below its reserve', freeBytes: 50, liveBytes: 75, quota: 100_000 },
  { fuller: 'a heap above its level', freeBytes: null, liveBytes: 900, quota: 100_000 },
  { fuller: 'nothing', freeBytes: null, liveBytes: 75, quota: null },
])('the quota of etcd follows $fuller', ({ freeBytes, liveBytes, quota }) => {
  const values = { memoryBytes: 40_000, coldBytes: 60_000, memoryReads: 0, coldReads: 0, budgetBytes: 0 };
  const heap = { liveBytes, limitBytes: 1_000, limitedBy: 'memory' } as const;
  expect(quotaBytes({ values, freeBytes, reserveBytes: 100, heap })).toBe(quota);
});

test('time is counted for the innermost stage only, and not between turns', () => {
  let now = 0;
  const stages = new StageTimer(() => now);
  const passes = (ms: number): void => void (now += ms);
  const outer = stages.enter('step');
  passes(2);
  const step = stages.enter('apply');
  passes(5);
  stages.enter(step);
  passes(1);
  stages.enter(outer);
  passes(100);
  stages.enter(stages.enter('send'));
  expect(STAGES.map((stage) => [stage, stages.spentMs(stage)])).toEqual([
    ['step', 3],
    ['persist', 0],
    ['apply', 5],
    ['send', 0],
    ['snapshot', 0],
  ]);
});
