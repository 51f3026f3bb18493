/**
 * Seeds that the unchanged code must pass. They are the same each time, so that a failure can be attributed
 * to a change; `QUORATE_SEED` adds fresh ones. All run in the same two processes, because V8 needs long to
 * compile the simulator.
 */
import { afterAll, expect, test } from 'vitest';

import { FRESH_SEED, runs } from '../support/runs.ts';
import { FAULT_KINDS, LIFECYCLE_EVENTS, RunTotals } from './index.ts';
import { LIMIT_EVENTS } from './invariants/service/byte-limits.ts';
import type { Held, Job, Options } from './mutation/run-seeds.ts';
import { SeedProcess, seedRange } from './mutation/run-seeds.ts';
import { REGRESSIONS } from './regressions.ts';
import { IMPAIRMENT_EVENTS } from './swarm/checks/impairment-audit.ts';

const MINUTES = 2;
const FULL = jobs(1, 6, { minutes: MINUTES });
/** A light load takes less time, so more seeds are possible. */
const LIGHT = jobs(1_001, 24, { minutes: MINUTES, load: 'light' });
/** A light load with bounded reads. */
const EVERY_LEVEL = jobs(2_001, 8, { minutes: MINUTES, load: 'light', reads: 'every' });
/** A load with requests of about 100 keys, clients that do not read, and full disks. */
const HEAVY = jobs(3_005, 2, { minutes: MINUTES, load: 'heavy' });
/** Forks, restores, recoveries, lost majorities, imports and zones, which only some ordinary seeds reach. */
const EDGES = [
  ...jobs(4_001, 4, { minutes: 0.5, load: 'light', size: 1, kinds: ['growth', 'older-copies'] }),
  ...jobs(4_005, 2, { minutes: 0.5, load: 'light', kinds: ['rolling-replacement', 'restored-backup'] }),
  ...jobs(4_007, 2, { minutes: 0.5, load: 'light', kinds: ['second-init', 'emptied-directories'] }),
  ...jobs(4_009, 2, { minutes: 1, load: 'light', kinds: ['replaced-peers'] }),
  ...jobs(1, 16, { minutes: 0.6, load: 'light', kinds: ['recover'] }),
  ...jobs(4_201, 1, { minutes: 0.5, load: 'light', kinds: ['other-rules'] }),
  ...jobs(4_301, 1, { minutes: 0.5, load: 'light', kinds: ['import'] }),
  ...jobs(4_401, 4, { minutes: 0.5, load: 'light', kinds: ['queue'] }),
  ...jobs(4_601, 1, { minutes: 0.5, load: 'light', kinds: ['fleet', 'expensive-requests'] }),
  ...jobs(4_101, 4, { minutes: 1, load: 'light', kinds: ['other-placement', 'zone-down', 'zone-cut'] }),
  ...jobs(11, 1, { minutes: 0.5, load: 'light', kinds: ['faulty-minority'] }),
  ...jobs(4_701, 1, { minutes: 0.5, load: 'light', kinds: ['paused-clients'] }),
  ...jobs(4_801, 1, { minutes: 0.5, load: 'light', kinds: ['outages'] }),
  ...jobs(4_851, 1, { minutes: 0.5, load: 'light', kinds: ['locks'] }),
  ...jobs(0, 6, { minutes: 0.5, load: 'light', kinds: ['stale-reads'] }),
  ...jobs(4_901, 8, { minutes: 0.75, load: 'light', kinds: ['other-version', 'wrong-clock', 'slow-disk'] }),
];
/** With clients of the HTTP and etcd APIs. */
const ADAPTERS = jobs(5_001, 4, { minutes: 1, load: 'light', protocols: 'all' });
/** With keys that expire: through all faults, through failovers and snapshots, and through restores. */
const EXPIRY = [
  ...jobs(6_001, 3, { minutes: 1, load: 'light', expiry: 'often' }),
  ...jobs(6_101, 2, {
    minutes: 0.5,
    load: 'light',
    expiry: 'often',
    kinds: ['crash', 'isolate', 'left-behind'],
  }),
  ...jobs(6_201, 2, { minutes: 0.5, load: 'light', expiry: 'often', kinds: ['restored-backup'] }),
];
/** Slow, stalling, hanging and stopped nodes. */
const IMPAIRED = jobs(1, 8, { minutes: 0.5, load: 'light', kinds: ['impaired-nodes'] });
/** Range reads in `transact`, through faults and compactions. */
const RANGES = jobs(4_501, 4, { minutes: 0.5, load: 'light', kinds: ['range-transactions'] });
/** The SDK's locks, with calls that give up. */
const LOCKS = jobs(1, 8, { minutes: 0.5, load: 'light', kinds: ['locks'] });
/** Fleets through failovers, and expensive transactions. */
const PROGRESS = jobs(1, 4, { minutes: 0.5, load: 'light', kinds: ['fleet', 'expensive-requests'] });
/** Lasting faults of a minority. */
const MINORITY = jobs(2, 4, { minutes: 0.5, load: 'light', kinds: ['faulty-minority'] });
/** Frozen and sleeping clients. */
const PAUSES = jobs(2, 6, { minutes: 0.5, load: 'light', kinds: ['paused-clients'] });
/** Deadlines through outages, with correct and with wrong clocks. */
const OUTAGES = jobs(1, 16, { minutes: 0.5, load: 'light', kinds: ['outages'] });
/** Queues, of which about half are upgraded from version 0.3. */
const QUEUES = jobs(1, 3, { minutes: 0.5, load: 'light', kinds: ['queue'] });
/** Writes that are not awaited, through gaps and faults. */
const ORDER = jobs(1, 6, { minutes: 0.5, load: 'light', kinds: ['write-order'] });
const REPEATED = jobs(1_001, runs(12), { minutes: 0.5, load: 'light' });
const BRIEF = jobs(7, 1, { minutes: 0.5 });
/** The seeds of `npm test`. */
const SHORT = EDGES.slice(3, 5);
const FRESH =
  FRESH_SEED === null
    ? []
    : [
        ...jobs(FRESH_SEED, 10, { minutes: MINUTES, load: 'heavy' }),
        ...jobs(FRESH_SEED + 100, 20, { minutes: MINUTES, protocols: 'all' }),
        ...jobs(FRESH_SEED + 200, 90, { minutes: MINUTES, load: 'light', reads: 'every', expiry: 'often' }),
        ...jobs(FRESH_SEED + 300, 10, { minutes: 0.5, load: 'light', kinds: ['paused-clients'] }),
      ];
const LONG = { tags: ['long'] };

function jobs(firstSeed: number, count: number, options: Options): readonly Job[] {
  return seedRange(firstSeed, count).map((seed) => ({ seed, ...options }));
}

/** The processes that run no seed at the moment. Vitest runs two tests at a time. */
const idle = [new SeedProcess(), new SeedProcess()];
/** The outcomes of `HEAVY`, `FULL`, `BRIEF`, `LIGHT`, `EVERY_LEVEL` and `EDGES`. */
const passed: Held[] = [];

afterAll(async () => {
  await Promise.all(idle.map((runner) => runner.close()));
});

/**
 * Runs the seeds in one process. Throws, with the command that repeats it, if one violates an invariant or
 * hangs.
 */
async function pass(...seeds: readonly Job[]): Promise<readonly Held[]> {
  const runner = idle.pop() ?? new SeedProcess();
  const outcomes: Held[] = [];
  for (const job of seeds) {
    const outcome = await runner.run(job);
    if (outcome.type !== 'held') {
      await runner.close();
      throw new Error(
        `${commandOf(job)}\n${outcome.type === 'broken' ? outcome.message : `it did not end: ${outcome.why}`}`,
      );
    }
    outcomes.push(outcome);
  }
  idle.push(runner);
  return outcomes;
}

function commandOf({ size, kinds, ...options }: Job): string {
  const flags = Object.entries({ ...options, nodes: size, faults: kinds?.join(',') });
  return `npm run sim --${flags.map(([name, value]) => (value === undefined ? '' : ` --${name} ${value}`)).join('')}`;
}

for (const job of [...HEAVY, ...FULL, ...BRIEF, ...LIGHT, ...EVERY_LEVEL, ...EDGES]) {
  test.concurrent(`${commandOf(job)} passes`, SHORT.includes(job) ? {} : LONG, async () => {
    passed.push(...(await pass(job)));
  });
}

for (const job of [...ADAPTERS, ...EXPIRY, ...FRESH]) {
  test.concurrent(`${commandOf(job)} passes`, LONG, async () => {
    await pass(job);
  });
}

test.concurrent.for(REGRESSIONS)('seed $seed passes for $minutes min: $found', LONG, async (row) => {
  const { found: _, ...job } = row;
  await pass(job);
});

test('runs with impaired nodes meet the preconditions of the availability audit', LONG, async () => {
  const tally = new RunTotals();
  for (const { result } of await pass(...IMPAIRED)) tally.add(result);
  expect(IMPAIRMENT_EVENTS.filter((event) => !tally.situations.has(event))).toEqual([]);
  const outlasted = tally.situations.get('slow majorities that outlasted their bound');
  expect(outlasted).toBeGreaterThanOrEqual(IMPAIRED.length / 2);
  expect(tally.situations.get('seconds with a slow majority')).toBeGreaterThan(30 * IMPAIRED.length);
});

test(
  'range transactions commit under faults, and some lose their snapshot to a compaction',
  LONG,
  async () => {
    const tally = new RunTotals();
    for (const { result } of await pass(...RANGES)) tally.add(result);
    expect(tally.situations.get('range transactions committed')).toBeGreaterThan(50 * RANGES.length);
    expect(tally.situations.get('range deletes committed')).toBeGreaterThan(5 * RANGES.length);
    expect(tally.situations.get('range transactions compacted')).toBeGreaterThan(RANGES.length);
  },
);

test('locks are acquired under faults, and some calls give up with an unknown outcome', LONG, async () => {
  const tally = new RunTotals();
  for (const { result } of await pass(...LOCKS)) tally.add(result);
  expect(tally.situations.get('locks acquired')).toBeGreaterThan(50 * LOCKS.length);
  expect(tally.situations.get('lock calls that gave up with the outcome unknown')).toBeGreaterThan(
    5 * LOCKS.length,
  );
});

test('fleets reach consecutive grace periods, and expensive transactions are evaluated', LONG, async () => {
  const tally = new RunTotals();
  for (const { result } of await pass(...PROGRESS)) tally.add(result);
  const expected = [
    'leadership transfers with a fleet',
    'restarts with a fleet',
    'false reconnects',
    'leases overdue through several grace periods',
    'expensive transactions evaluated',
  ];
  expect(expected.filter((situation) => !tally.situations.has(situation))).toEqual([]);
});

test('runs with a faulty minority cover every fleet size, non-voters and a load balancer', LONG, async () => {
  const tally = new RunTotals();
  for (const { result } of await pass(...MINORITY)) tally.add(result);
  const expected = [
    'faulty minorities with 5 clients and 5 leases',
    'faulty minorities with 50 clients and 50 leases',
    'faulty minorities with 50 clients and 2000 leases',
    'faulty minorities with 500 clients and 500 leases',
    'faulty learners',
    'faulty replicas',
    'failovers of a load balancer',
    'sessions expired with a faulty minority',
    'jobs redelivered with a faulty minority',
  ];
  expect(expected.filter((situation) => !tally.situations.has(situation))).toEqual([]);
});

test('clients pause beyond the session TTL with pending writes, and miss closes', LONG, async () => {
  const tally = new RunTotals();
  for (const { result } of await pass(...PAUSES)) tally.add(result);
  const expected = [
    'freezes beyond the session TTL with pending writes',
    'sleeps beyond the session TTL with pending writes',
    'closes missed by paused clients',
    'outages with paused clients',
    'unknown writes of paused clients',
    'not-applied writes of paused clients',
  ];
  expect(expected.filter((situation) => !tally.situations.has(situation))).toEqual([]);
});

test('writes that are not awaited meet every kind of gap and fault', LONG, async () => {
  const tally = new RunTotals();
  for (const { result } of await pass(...ORDER)) tally.add(result);
  const gaps = ['PERMISSION_DENIED', 'VALUE_TOO_LARGE', 'NO_SPACE', 'OVERLOADED', 'ABORTED', 'TIMEOUT'];
  const expected = [
    ...gaps.map((code) => `ordered writes that failed with ${code}`),
    ...['crash', 'transfer', 'failed transfer', 'paused client', 'late writes'].map(
      (fault) => `ordered writes during: ${fault}`,
    ),
    'ordered writes resolved as applied',
    'ordered writes resolved as not-applied',
  ];
  expect(expected.filter((situation) => !tally.situations.has(situation))).toEqual([]);
});

test('deadlines meet every kind of outage, and queues an upgrade with rollbacks', LONG, async () => {
  const tally = new RunTotals();
  for (const { result } of await pass(...OUTAGES, ...QUEUES)) tally.add(result);
  const expected = [
    ...['full stop', 'quorum loss', 'partition', 'freeze'].map(
      (outage) => `deadlines kept through a ${outage}`,
    ),
    'outages with wrong clocks',
    'clocks stepped forward before a failover',
    'clocks stepped forward during a partition',
    'clocks stepped forward before a full stop',
    'clocks stepped back and forth between boots',
    'clocks stepped on slow disks',
    'jobs started at their runAt',
    'upgrades with a queue',
    'rollbacks with a queue',
  ];
  expect(expected.filter((situation) => !tally.situations.has(situation))).toEqual([]);
});

test('seeds have the same histories in another process and in the opposite order', LONG, async () => {
  const [there, back] = await Promise.all([pass(...REPEATED), pass(...REPEATED.toReversed())]);
  expect(back.map(({ result }) => result).toReversed()).toEqual(there.map(({ result }) => result));
  // The histories must differ from each other, because a constant hash would also be equal.
  expect(new Set(there.map(({ result }) => result.hash)).size).toBe(REPEATED.length);
});

test('the seeds under light, full and heavy load meet every kind of fault', LONG, () => {
  const tally = new RunTotals();
  for (const { result } of passed) tally.add(result);
  process.stdout.write(`${described(tally)}\n`);
  expect(FAULT_KINDS.filter((kind) => !tally.faults.has(kind))).toEqual([]);
  expect(
    [...LIFECYCLE_EVENTS, ...LIMIT_EVENTS].filter((situation) => !tally.situations.has(situation)),
  ).toEqual([]);
  expect([tally.grants, tally.rejections, tally.rejected].includes(0)).toBe(false);
  expect(tally.operations).toBeGreaterThan(MINUTES * 60 * (10 * FULL.length + LIGHT.length));
});

test('the table of regressions has no duplicate rows', () => {
  const rows = REGRESSIONS.map((row) => JSON.stringify({ ...row, found: '' }));
  expect(new Set(rows).size).toBe(rows.length);
});

function described(tally: RunTotals): string {
  const cpuMs = passed.reduce((sum, each) => sum + each.cpuMs, 0);
  const faults = [...tally.faults]
    .toSorted(([, a], [, b]) => b - a)
    .map(([kind, count]) => `${kind} ${count}`);
  return [
    `${tally.runs} seeds held: ${tally.simulatedHours.toFixed(2)} simulated hours, ${tally.operations} operations`,
    `(${tally.unknown} unknown), ${(tally.simulatedHours / (cpuMs / 60_000)).toFixed(2)} hours per core-minute;`,
    `faults: ${faults.join(', ')}`,
  ].join(' ');
}
