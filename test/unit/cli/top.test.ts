import stringWidth from 'string-width';
import { describe, expect, test } from 'vitest';
import { parseCounters, ratesBetween } from '../../../src/cli/top/counters.ts';
import { renderFrame } from '../../../src/cli/top/render-frame.ts';
import { computeClusterStats, type ClusterSample } from '../../../src/cli/top/cluster-stats.ts';
import { AlternateScreen } from '../../../src/cli/top/top.ts';
import {
  formatMetrics,
  type MetricFamily,
  histogramSamples,
} from '../../../src/server/runtime/metrics/exposition.ts';
import { Histogram } from '../../../src/server/runtime/metrics/histogram.ts';
import { type Change, clusterOf, GONE, IDS, withRoles } from './doctor-cases.ts';
import { fakeIo } from './fake-io.ts';

const MIB = 1_024 ** 2;

function gauge(name: string, value: number): MetricFamily {
  return { name, type: 'gauge', help: 'H.', samples: [{ value }] };
}

/** The metrics of a node that has answered reads and writes with these durations in milliseconds. */
function metrics(readsMs: readonly number[], writesMs: readonly number[], busySeconds = 0): string {
  const [reads, writes] = [readsMs, writesMs].map((times) => {
    const histogram = new Histogram();
    for (const ms of times) histogram.observe(ms);
    return histogram;
  });
  if (reads === undefined || writes === undefined) return expect.unreachable('there are two');
  const samples = [
    ...histogramSamples(reads, { kind: 'read' }),
    ...histogramSamples(writes, { kind: 'write' }),
  ];
  return formatMetrics([
    { name: 'quorate_request_duration_seconds', type: 'histogram', help: 'H.', samples },
    gauge('nodejs_event_loop_busy_seconds_total', busySeconds),
  ]);
}

const NOTHING = metrics([], []);

describe('the request rates and latencies of a node between two samples', () => {
  test('are calculated from the difference of its counters and the local clock', () => {
    const before = parseCounters(metrics([9_000], [9_000], 10), 1_000);
    const reads = [9_000, ...Array.from({ length: 97 }, () => 1)];
    const now = parseCounters(metrics(reads, [9_000, 4, 4, 80], 11), 3_000);
    expect(ratesBetween(before, now)).toEqual({
      readsPerSecond: 49,
      writesPerSecond: 2,
      errorsPerSecond: 0,
      p50Ms: 1,
      p99Ms: 5,
      busy: 0.5,
    });
  });

  test('count the errors of the cluster, but no failed precondition', () => {
    const text = 'quorate_rejections_total{code="NO_QUORUM"} 6\nquorate_rejections_total{code="CONFLICT"} 50';
    expect(ratesBetween(parseCounters(NOTHING, 0), parseCounters(text, 2_000)).errorsPerSecond).toBe(3);
  });

  test('have no percentiles without requests, and are counted from zero after the node restarts', () => {
    const before = parseCounters(metrics([1, 1, 1], []), 0);
    expect(ratesBetween(before, before)).toMatchObject({ p50Ms: null, p99Ms: null });
    expect(ratesBetween(before, parseCounters(metrics([2], []), 1_000))).toMatchObject({
      readsPerSecond: 1,
      p50Ms: 2,
    });
  });
});

function look(
  changes: Readonly<Record<string, Change | string>>,
  told: Readonly<Record<string, string>>,
  at: number,
): ClusterSample {
  const counters = new Map(Object.entries(told).map(([id, text]) => [id, parseCounters(text, at)]));
  return { report: clusterOf(changes), counters };
}

const CHANGES = [
  { leader: 'n1', term: 4, msAgo: 5_000, leaderlessMs: 31 },
  { leader: 'n2', term: 1, msAgo: 90_000, leaderlessMs: 0 },
];
const FIGURES = computeClusterStats(
  look(
    {
      n1: { residentBytes: 90 * MIB, leaderChanges: CHANGES },
      n2: {
        residentBytes: 90 * MIB,
        appliedIndex: 69_990,
        leaderChanges: [{ ...CHANGES[0], leaderlessMs: 12 }],
      },
      n3: GONE,
    },
    { n1: metrics([1, 1], [1, 80]), n2: metrics([1], []) },
    1_000,
  ),
  look({}, { n1: NOTHING, n2: NOTHING, n3: NOTHING }, 0),
);

describe('a frame', () => {
  test('has a line for each node, one for the total, the findings, and the recent leaders', () => {
    expect(renderFrame(FIGURES, { color: false, width: 120 })).toEqual([
      'prod  2 of 3 nodes up, leader n1, term 4, revision 50000, 3 keys',
      '',
      'NODE  STATE     LAG  READS/S  WRITES/S  ERRORS/S  P50 MS  P99 MS  SYNC MS  BUSY  MEMORY  CLIENT',
      'n1    leader    0    2        2         0         ≤1      ≤100    2        0 %   90 MiB  10.0.0.1:7400',
      'n2    follower  10   1        0         0         ≤1      ≤1      2        0 %   90 MiB  10.0.0.2:7400',
      'n3    down      -    -        -         -         -       -       -        -     -       10.0.0.3:7400',
      'all                  3        2         0',
      '',
      'note      n3 is not reachable from this client at 10.0.0.3:7400 (ECONNREFUSED), but it is running and is connected to n1, n2',
      '          nc -vz 10.0.0.3 7400',
      '',
      'LEADERS',
      'n1 elected 5 s ago, term 4, after 31 ms without a leader',
      'n2 elected 90 s ago, term 1',
    ]);
  });

  test('counts the voters, and shows which nodes are learners', () => {
    const parts = withRoles({ n1: 'voter', n2: 'voter', n3: 'voter', n4: 'learner' });
    const report = clusterOf({ n1: parts, n4: GONE }, [...IDS, 'n4']);
    const [head, , , ...rows] = renderFrame(computeClusterStats({ report, counters: new Map() }, null), {
      color: false,
      width: 120,
    });
    expect(head).toContain('3 of 3 nodes up');
    expect(rows[3]).toMatch(/^n4 {4}learner +-/u);
  });

  test.each([40, 50, 60, 80])('has a table that fits into %i columns', (width) => {
    const table = renderFrame(FIGURES, { color: true, width }).slice(2, 7);
    expect(Math.max(...table.map((line) => stringWidth(line)))).toBeLessThanOrEqual(width);
    expect(table[0]).toContain('STATE');
  });
});

describe('a screen', () => {
  test('is opened once, updated in place and restored once, however often that is requested', () => {
    const io = fakeIo({ columns: 80 });
    const screen = new AlternateScreen(io.stdout);
    screen.restore();
    expect(io.captured.out()).toBe('');
    screen.draw(['a']);
    screen.draw(['b']);
    screen.restore();
    screen.restore();
    expect(io.captured.out()).toBe(
      '\u001b[?1049h\u001b[?25l\u001b[?7l\u001b[Ha\u001b[K\u001b[J\u001b[Hb\u001b[K\u001b[J\u001b[?7h\u001b[?25h\u001b[?1049l',
    );
  });

  test('is never written below its lower edge', () => {
    const io = fakeIo({ columns: 80 });
    new AlternateScreen(Object.assign(io.stdout, { rows: 2 })).draw(['a', 'b', 'c']);
    expect(io.captured.out()).toContain('b');
    expect(io.captured.out()).not.toContain('c');
  });
});

test('a node that was partitioned or restarted changes neither the time of a change of leader nor its length', () => {
  const late = (msAgo: number, leaderlessMs: number) => ({
    leaderChanges: [{ ...CHANGES[0], msAgo, leaderlessMs }],
  });
  const now = look({ n1: late(100, 60_000), n2: { leaderChanges: CHANGES }, n3: late(900, 0) }, {}, 1_000);
  expect(computeClusterStats(now, now).leaderChanges).toEqual(CHANGES);
});
