import { afterEach, beforeEach, expect, test, vi } from 'vitest';

import { countOccurrences, nextOccurrenceMs } from '../../../../src/client/arguments/cron.ts';
import { whyScheduleMisleads } from '../../../../src/client/arguments/misleading-cron.ts';
import { connectWithPlatform } from '../../../../src/client/connect.ts';
import { type Db, type Job, json, type Queue, type ScheduleInfo } from '../../../../src/client/index.ts';
import { encoder } from '../../../../src/wire/bytes/text-coders.ts';
import { nodePlatform } from '../../../support/node-platform.ts';
import { waitForContenders } from '../../../support/wait-queues.ts';
import { StoreNode } from '../store-node.ts';

const NIGHTLY = { cron: '0 3 * * *', timezone: 'Europe/Berlin' };
const EVERY_SECOND = { cron: '* * * * * *' };
const NOON = '2027-01-05T12:00:00.000Z';
const TONIGHT = '2027-01-06T02:00:00.000Z';
const TOMORROW_NIGHT = '2027-01-07T02:00:00.000Z';
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
/** Outlasts the jumps of the clock, which would otherwise make a worker give up its lease. */
const LONG_TTL = { ttlMs: 100 * HOUR_MS };

/** The clock of the hosts, which advances only when a test moves it. */
let wallMs: number;
let store: StoreNode;
let db: Db;
let queue: Queue;
let warnings: Error[];

beforeEach(async () => {
  wallMs = Date.parse(NOON);
  store = await StoreNode.start();
  warnings = [];
  const warn = (warning: Error) => void warnings.push(warning);
  db = await connectWithPlatform({ ...nodePlatform, wallNow: () => wallMs, warn }, store.node.url, {});
  queue = db.queue('q', { backoffMs: HOUR_MS });
});

afterEach(async () => {
  await db.close();
  await store[Symbol.asyncDispose]();
});

/** Moves the clock of the hosts alone, as an outage or a wrong clock does. */
function shiftHostClock(ms: number): void {
  wallMs += ms;
}

/** Lets time pass for the hosts and for the cluster, until just after `time`. */
function passUntil(time: string | Date): void {
  const ms = new Date(time).getTime() + 1 - wallMs;
  shiftHostClock(ms);
  store.clusterTimeMs += ms;
  store.apply({ type: 'keyExpire', limit: 1_000 });
}

async function listed(of: Pick<Queue, 'schedules'> = queue): Promise<ScheduleInfo[]> {
  const schedules: ScheduleInfo[] = [];
  for await (const schedule of of.schedules()) schedules.push(schedule);
  return schedules;
}

async function nextRun(): Promise<string | undefined> {
  const [schedule] = await listed();
  return schedule?.nextRunAt?.toISOString();
}

async function lastRun() {
  return (await listed())[0]?.lastRun;
}

async function nextValue(): Promise<string | undefined> {
  const [schedule] = await listed();
  return (await queue.get(schedule?.jobId ?? '0'))?.entry.text();
}

/** Runs the next job at its time, and returns the time for which it was due. */
async function runNextJob(): Promise<string | undefined> {
  passUntil((await nextRun()) ?? 'never');
  const job = await queue.take(LONG_TTL);
  await job.done();
  return job.schedule?.dueAt.toISOString();
}

/** Runs the job that is due, and returns the number of skipped occurrences that it sees. */
async function takeSkipped(): Promise<number | undefined> {
  const job = await queue.take(LONG_TTL);
  await job.done();
  return job.schedule?.skipped;
}

/** Claims the waiting job like a worker that dies before it runs any of the SDK's code. */
function claimAndDie(): void {
  const request = { key: encoder.encode('~queue/q#'), worker: new Uint8Array(0), ends: [], maxJobs: 1 };
  store.apply({ type: 'leaseGrant', id: 7n, ttlMs: 1_000 });
  store.apply({
    type: 'queueTake',
    ...request,
    lease: 7n,
    number: 1,
    mayRunAlone: true,
    prefersRegular: false,
  });
  store.apply({ type: 'leaseRevoke', id: 7n });
}

/** Runs a worker with a handle of its own until the first schedule's next run is at `time`. */
async function workUntilNextRunIs(time: string): Promise<void> {
  const stop = new AbortController();
  const working = db.queue('q').work(() => {}, { ...LONG_TTL, signal: stop.signal });
  await expect.poll(nextRun, { timeout: 4_000 }).toBe(time);
  stop.abort();
  await working;
}

test('concurrent calls create one schedule with one job, and an identical call writes nothing', async () => {
  await Promise.all(Array.from({ length: 8 }, () => db.queue('q').schedule('nightly', NIGHTLY, 'a')));
  const { revision } = store;
  await db.queue('q').schedule('nightly', NIGHTLY, 'a');
  expect(store.revision).toBe(revision);
  const dueAt = new Date(TONIGHT);
  expect(await listed()).toEqual([
    { name: 'nightly', ...NIGHTLY, status: 'delayed', jobId: String(revision), dueAt, nextRunAt: dueAt },
  ]);
  expect(await queue.counts()).toEqual({ waiting: 0, delayed: 1, running: 0, dead: 0 });
});

test('concurrent calls that differ leave the job of the last one', async () => {
  await Promise.all(
    ['1', '2', '3', '4'].map((hour) => queue.schedule('s', { cron: `0 ${hour} * * *` }, hour)),
  );
  const [schedule] = await listed();
  expect(schedule?.cron).toBe(`0 ${await nextValue()} * * *`);
  expect(await queue.counts()).toMatchObject({ delayed: 1 });
});

test('a handler sees the name, the time, the type and the plain payload, after the next job was added', async () => {
  const reports = db.namespace('app/').withCodec(json<{ days: number }>()).queue('reports');
  await reports.schedule('nightly', NIGHTLY, { days: 1 }, { type: 'pdf', maxAttempts: 2 });
  passUntil(TONIGHT);
  const stop = new AbortController();
  const seen: unknown[] = [];
  await reports.work(
    async (job) => {
      const { schedule, type, maxAttempts, value } = job;
      seen.push({ schedule, type, maxAttempts, value, text: job.entry.text() }, await reports.counts());
      stop.abort();
    },
    { ...LONG_TTL, signal: stop.signal },
  );
  const schedule = { name: 'nightly', dueAt: new Date(TONIGHT), skipped: 0 };
  expect(seen).toEqual([
    { schedule, type: 'pdf', maxAttempts: 2, value: { days: 1 }, text: '{"days":1}' },
    { waiting: 0, delayed: 1, running: 1, dead: 0 },
  ]);
  expect(await db.count({ prefix: '~' })).toBe(await db.count({ prefix: '~queue/app/reports#' }));
});

test.each([
  ['pattern', { cron: '0 4 * * *' }, 'a', '2027-01-06T04:00:00.000Z'],
  ['time zone', { ...NIGHTLY, timezone: 'Asia/Tokyo' }, 'a', '2027-01-05T18:00:00.000Z'],
  ['value', NIGHTLY, 'b', TONIGHT],
])('a new %s replaces the job that has not started, in one commit', async (_, spec, value, time) => {
  await queue.schedule('nightly', NIGHTLY, 'a');
  const { revision } = store;
  const keys = await db.count({ prefix: '~' });
  await queue.schedule('nightly', spec, value);
  expect([store.revision, await db.count({ prefix: '~' })]).toEqual([revision + 1, keys]);
  expect([await nextRun(), await nextValue()]).toEqual([time, value]);
});

test('a new value does not skip a run that is overdue', async () => {
  await queue.schedule('nightly', NIGHTLY, 'a');
  passUntil('2027-01-06T02:05:00Z');
  await queue.schedule('nightly', NIGHTLY, 'b');
  expect(await listed()).toMatchObject([{ status: 'waiting', dueAt: new Date(TONIGHT) }]);
  expect(await nextValue()).toBe('b');
});

test.each<[string, () => void]>([
  ['is waiting', () => passUntil('2027-01-06T02:05:00Z')],
  ['has been postponed by an outage', () => shiftHostClock(14 * HOUR_MS + MINUTE_MS)],
  [
    'is waiting, and the clock of the host is behind',
    () => {
      passUntil(TONIGHT);
      shiftHostClock(-MINUTE_MS);
    },
  ],
  [
    "is due by the cluster's clock alone, and has not been moved yet",
    () => {
      store.clusterTimeMs += 14 * HOUR_MS + 1;
      store.apply({ type: 'leaseGrant', id: 7n, ttlMs: 1_000 });
      shiftHostClock(14 * HOUR_MS - MINUTE_MS);
    },
  ],
])('new times from a whole fleet apply after a run that %s', async (_, becomeDue) => {
  await queue.schedule('nightly', NIGHTLY, 'a');
  becomeDue();
  const specs = [{ cron: '0 4 * * *' }, { ...NIGHTLY, timezone: 'Asia/Tokyo' }, NIGHTLY];
  await Promise.all(specs.map((spec) => db.queue('q').schedule('nightly', spec, 'b')));
  await queue.schedule('nightly', { cron: '0 5 * * *' }, 'c');
  expect(await queue.counts()).toMatchObject({ waiting: 1, delayed: 0 });
  const job = await queue.take(LONG_TTL);
  await job.done();
  expect([job.schedule?.dueAt, job.entry.text()]).toEqual([new Date(TONIGHT), 'c']);
  expect(await listed()).toMatchObject([{ dueAt: new Date('2027-01-06T05:00:00Z') }]);
});

test('a pattern that differs only in whitespace changes nothing, so a due job keeps its place', async () => {
  await queue.schedule('nightly', NIGHTLY, 'a');
  passUntil(TONIGHT);
  const { revision } = store;
  await queue.schedule('nightly', { ...NIGHTLY, cron: ' 0  3\t* * *\n' }, 'a');
  expect(store.revision).toBe(revision);
});

test('the run after a slow job sees the skipped occurrences, and its worker warns once', async () => {
  await queue.schedule('s', EVERY_SECOND, '');
  passUntil('2027-01-05T12:00:01Z');
  const stop = new AbortController();
  const seen: unknown[] = [];
  const ends = ['2027-01-05T12:00:09Z', '2027-01-05T12:00:10Z'];
  const handle = ({ schedule }: Job) => {
    seen.push([schedule?.dueAt.getUTCSeconds(), schedule?.skipped]);
    const end = ends.shift();
    if (end === undefined) stop.abort();
    else passUntil(end);
  };
  await queue.work(handle, { ...LONG_TTL, signal: stop.signal });
  expect(seen).toEqual([
    [1, 0],
    [2, 7],
    [10, 0],
  ]);
  const message = expect.stringContaining('schedule "s" skipped 7 occurrences');
  expect(warnings).toMatchObject([{ name: 'QuorateWarning', code: 'SCHEDULE_SKIPPED', message }]);
});

test('after a month without workers, all attempts of the late run see every second that was skipped', async () => {
  await queue.schedule('s', EVERY_SECOND, '', { backoffMs: 0 });
  passUntil('2027-02-04T12:00:00Z');
  const first = await queue.take(LONG_TTL);
  await first.fail('failed');
  expect([first.schedule?.skipped, await takeSkipped()]).toEqual([30 * 86_400 - 1, 30 * 86_400 - 1]);
  expect(warnings).toHaveLength(1);
});

test('occurrences are counted by the pattern that applied at their time', async () => {
  await queue.schedule('s', { cron: '0 * * * *' }, '');
  passUntil('2027-01-05T16:30:00Z');
  await queue.schedule('s', { cron: '* * * * *' }, '');
  passUntil('2027-01-05T16:40:00Z');
  expect(await takeSkipped()).toBe(3 + 10);
});

test('occurrences that pass while a schedule has no job are reported to its next run', async () => {
  await queue.schedule('s', { cron: '0 * * * *' }, '', { maxAttempts: 1 });
  passUntil('2027-01-05T13:00:00Z');
  claimAndDie();
  passUntil('2027-01-05T16:30:00Z');
  await workUntilNextRunIs('2027-01-05T17:00:00.000Z');
  passUntil('2027-01-05T17:00:00Z');
  expect(await takeSkipped()).toBe(3);
  passUntil('2027-01-05T18:00:00Z');
  expect(await takeSkipped()).toBe(0);
});

test.each([
  ['*/20 * * * * *', 'Europe/Berlin', '2027-10-30T22:10:07Z', 5],
  ['*/7 1-3 * * *', 'Europe/Berlin', '2027-03-26T01:10:00Z', 80],
  ['15,45 2,3 * * *', 'Europe/Berlin', '2027-03-26T00:00:00Z', 80],
  ['15,45 1,2 * * *', 'Australia/Lord_Howe', '2027-04-02T00:00:00Z', 80],
  ['*/10 0,23 * * *', 'America/Santiago', '2027-04-02T00:00:00Z', 80],
  ['5,6 0 9-17 L * MON', '-05:00', '2027-01-04T15:00:05Z', 1_500],
])('the count of "%s" in %s agrees with its single occurrences', (cron, timezone, start, hours) => {
  const afterMs = Date.parse(start);
  const spec = { cron, timezone };
  const times: number[] = [];
  for (let timeMs = afterMs; timeMs < afterMs + hours * HOUR_MS;) {
    timeMs = nextOccurrenceMs(spec, timeMs);
    times.push(timeMs);
  }
  for (const at of [0, times.length >> 1, times.length - 1]) {
    const counts = [-1, 0].map((offsetMs) => countOccurrences(spec, afterMs, Number(times[at]) + offsetMs));
    expect(counts).toEqual([at, at + 1]);
  }
});

test('a change leaves a running job and a retrying one alone', async () => {
  await queue.schedule('nightly', NIGHTLY, 'a');
  passUntil(TONIGHT);
  claimAndDie();
  await queue.schedule('nightly', NIGHTLY, 'b');
  expect([await nextRun(), await nextValue()]).toEqual([TOMORROW_NIGHT, 'b']);
  passUntil('2027-01-06T04:00:00Z');
  const retry = await queue.take(LONG_TTL);
  await queue.schedule('nightly', NIGHTLY, 'c');
  await retry.done();
  expect([retry.attempt, retry.entry.text(), retry.schedule?.dueAt]).toEqual([2, 'a', new Date(TONIGHT)]);
  expect([await nextRun(), await nextValue()]).toEqual([TOMORROW_NIGHT, 'c']);
});

// Guarantees: QUEUE-15
test.each([
  ['is retried', 5, { delayed: 2, dead: 0 }],
  ['ends in the dead-letter queue', 1, { delayed: 1, dead: 1 }],
])('the schedule continues if its handler throws and the job %s', async (_, maxAttempts, counts) => {
  await queue.schedule('nightly', NIGHTLY, 'a', { maxAttempts });
  passUntil(TONIGHT);
  const stop = new AbortController();
  const options = { ...LONG_TTL, signal: stop.signal, onError: () => stop.abort() };
  await queue.work(() => Promise.reject(new Error('failed')), options);
  expect(await queue.counts()).toMatchObject(counts);
  expect(await nextRun()).toBe(TOMORROW_NIGHT);
});

// Guarantees: QUEUE-15
test('a worker that is already running repairs a schedule whose only attempt died before its handler', async () => {
  await queue.schedule('nightly', NIGHTLY, 'a', { maxAttempts: 1 });
  await queue.push('keeps the worker busy');
  passUntil(TONIGHT);
  // The new value moves the job behind the other one.
  await queue.schedule('nightly', NIGHTLY, 'b', { maxAttempts: 1 });
  const stop = new AbortController();
  const stopped = new Promise((resolve) => stop.signal.addEventListener('abort', resolve));
  const working = queue.work(() => stopped, { ttlMs: 1_000, signal: stop.signal });
  await waitForContenders(db, '~queue/q#running/', 1);
  claimAndDie();
  await expect.poll(nextRun, { timeout: 10_000 }).toBe(TOMORROW_NIGHT);
  expect(await queue.counts()).toMatchObject({ dead: 1, delayed: 1 });
  stop.abort();
  await working;
});

// Guarantees: QUEUE-14
test.each<[string, () => Promise<unknown>]>([
  ['changes the value', async () => {}],
  ['finds the queue purged', () => queue.purge()],
  ['has removed the schedule', () => queue.unschedule('s')],
])('a host whose clock is a minute behind repeats no occurrence when it %s', async (_, before) => {
  await queue.schedule('s', EVERY_SECOND, 'a');
  const runs = [await runNextJob(), await runNextJob()];
  expect(runs).toEqual(['2027-01-05T12:00:01.000Z', '2027-01-05T12:00:02.000Z']);
  shiftHostClock(-MINUTE_MS);
  await before();
  await queue.schedule('s', EVERY_SECOND, 'b');
  expect(await listed()).toMatchObject([{ dueAt: new Date('2027-01-05T12:00:03Z') }]);
});

// The simulator found the second case (queue seeds 2 and 28), when only a `dedupId` recorded the run.
test.each<[string, () => Promise<unknown>]>([
  ['stays', async () => {}],
  ['is removed', () => queue.unschedule('nightly')],
])(
  'a slow clock does not repeat an occurrence whose failed job was purged, if the schedule %s',
  async (_, remove) => {
    await queue.schedule('nightly', NIGHTLY, 'a');
    passUntil(TONIGHT);
    await (await queue.take(LONG_TTL)).fail('failed');
    expect(await queue.purge()).toBe(2);
    shiftHostClock(-MINUTE_MS);
    await remove();
    await queue.schedule('nightly', NIGHTLY, 'a');
    expect(await nextRun()).toBe(TOMORROW_NIGHT);
  },
);

test('a slow clock does not repeat a purged occurrence whose worker could not add the next job', async () => {
  await queue.schedule('nightly', NIGHTLY, 'a', { maxAttempts: 1 });
  passUntil(TONIGHT);
  claimAndDie();
  expect(await queue.purge()).toBe(1);
  shiftHostClock(-MINUTE_MS);
  await workUntilNextRunIs(TOMORROW_NIGHT);
});

test('after a host whose clock was hours ahead, a schedule runs at half its rate until it is created again', async () => {
  shiftHostClock(2 * HOUR_MS);
  await queue.schedule('s', { cron: '* * * * *' }, 'a');
  await runNextJob();
  shiftHostClock(-2 * HOUR_MS);
  expect(await runNextJob()).toBe('2027-01-05T14:02:00.000Z');
  const [schedule] = await listed();
  expect(Number(schedule?.nextRunAt) - wallMs).toBe(2 * MINUTE_MS + 1);
  await queue.unschedule('s');
  await queue.schedule('s', { cron: '* * * * *' }, 'a');
  expect(await runNextJob()).toBe('2027-01-05T12:03:00.000Z');
});

test('a take that is over at once still finishes the repair that it has begun', async () => {
  await queue.schedule('nightly', NIGHTLY, 'a');
  await queue.purge();
  await queue.push('short');
  const held: (() => void)[] = [];
  store.scheduleReadResponse = (respond) => held.push(respond);
  const revoked = new Promise<void>((resolve) => {
    store.beforeWrite = ({ type }) => type === 'leaseRevoke' && resolve();
  });
  await (await queue.take(LONG_TTL)).done();
  await revoked;
  await db.put('the revocation has been confirmed', '');
  store.scheduleReadResponse = (respond) => respond();
  for (const respond of held) respond();
  await expect.poll(nextRun, { timeout: 4_000 }).toBe(TONIGHT);
});

test('after days without workers, there is one late job, and then the next future occurrence', async () => {
  await queue.schedule('nightly', NIGHTLY, 'a');
  passUntil('2027-01-09T12:00:00Z');
  await queue.schedule('nightly', NIGHTLY, 'a');
  expect(await listed()).toMatchObject([{ status: 'waiting', nextRunAt: new Date(TONIGHT) }]);
  const job = await queue.take(LONG_TTL);
  await job.done();
  expect([job.schedule?.dueAt, await nextRun()]).toEqual([new Date(TONIGHT), '2027-01-10T02:00:00.000Z']);
  expect(await queue.counts()).toMatchObject({ waiting: 0, delayed: 1 });
});

test('the listing shows that an outage has postponed a job, and a worker corrects that', async () => {
  await queue.schedule('nightly', NIGHTLY, 'a');
  shiftHostClock(2 * HOUR_MS);
  const postponed = { dueAt: new Date(TONIGHT), nextRunAt: new Date('2027-01-06T04:00:00.001Z') };
  expect(await listed()).toMatchObject([postponed]);
  await workUntilNextRunIs(TONIGHT);
  expect(await queue.counts()).toMatchObject({ delayed: 1 });
  expect(await runNextJob()).toBe(TONIGHT);
});

test('a job whose time has passed during an outage starts at once', async () => {
  await queue.schedule('nightly', NIGHTLY, 'a');
  shiftHostClock(20 * HOUR_MS);
  const job = await queue.take(LONG_TTL);
  expect([job.schedule?.dueAt, await nextRun()]).toEqual([new Date(TONIGHT), TOMORROW_NIGHT]);
  await job.done();
});

test.each<[string, (id: string) => Promise<unknown>]>([
  ['removed', (id) => queue.remove(id)],
  ['purged', () => queue.purge()],
])('a job that is %s is listed as missing, until a call or a worker restores it', async (_, remove) => {
  await queue.schedule('nightly', NIGHTLY, 'a');
  for (const restore of [() => queue.schedule('nightly', NIGHTLY, 'a'), () => workUntilNextRunIs(TONIGHT)]) {
    const [before] = await listed();
    await remove(before?.jobId ?? '');
    expect(await listed()).toEqual([{ name: 'nightly', ...NIGHTLY, status: 'missing' }]);
    await restore();
    expect([await nextRun(), await nextValue()]).toEqual([TONIGHT, 'a']);
  }
});

test('one check restores the jobs of more schedules than a page', async () => {
  store.maxPageRecords = 1_000;
  const names = Array.from({ length: 205 }, (_, at) => `tenant/${String(at).padStart(3, '0')}`);
  await Promise.all(names.map((name) => queue.schedule(name, NIGHTLY, name)));
  expect(await queue.purge()).toBe(names.length);
  const stop = new AbortController();
  const working = queue.work(() => {}, { ...LONG_TTL, signal: stop.signal });
  await waitForContenders(db, '~queue/q#delayed/', names.length);
  stop.abort();
  await working;
  expect((await listed()).map(({ name }) => name)).toEqual(names);
});

test('a schedule that is removed while its job runs adds no further job, and leaves no keys', async () => {
  await queue.schedule('nightly', NIGHTLY, 'a');
  passUntil(TONIGHT);
  const job = await queue.take(LONG_TTL);
  expect([await queue.unschedule('nightly'), await queue.unschedule('nightly')]).toEqual([true, false]);
  await job.giveBack();
  await (await queue.take(LONG_TTL)).done();
  passUntil('2027-01-06T03:00:00Z');
  await waitForContenders(db, '~queue/', 0);
});

test('removing a schedule that has not run recently leaves no key, and so needs no space', async () => {
  await queue.schedule('nightly', NIGHTLY, 'a');
  await runNextJob();
  passUntil('2027-01-06T12:00:00Z');
  await queue.unschedule('nightly');
  await waitForContenders(db, '~queue/', 0);
});

test.each([
  ['skips', '2027-03-27T00:00:00Z', ['03-27T01:30', '03-28T01:00', '03-29T00:30']],
  ['repeats', '2027-10-30T00:00:00Z', ['10-30T00:30', '10-31T00:30', '11-01T01:30']],
])('a daily job runs once on the day on which the clock %s its time', async (_, start, times) => {
  wallMs = Date.parse(start);
  await queue.schedule('daily', { ...NIGHTLY, cron: '30 2 * * *' }, '');
  const runs = [await runNextJob(), await runNextJob(), await runNextJob()];
  expect(runs).toEqual(times.map((time) => `2027-${time}:00.000Z`));
});

test.each<[string, unknown, string]>([
  ['s', { cron: '0 3 * *' }, 'invalid cron pattern "0 3 * *": it must have 5 or 6 fields'],
  ['s', { cron: '61 * * * *' }, 'Invalid value for minute: 61'],
  ['s', { cron: '0 9 * * monday' }, 'use MON for monday'],
  ['s', { cron: '0 9 * * Tues-Thurs' }, 'use TUE for Tues'],
  ['s', { cron: '0 9 * * FRIL,sunday' }, 'use SUN for sunday'],
  ['s', { cron: '0 9 1 jan,april *' }, 'use APR for april'],
  ['s', { cron: '0 0 30 2 *' }, 'never matches'],
  ['s', { cron: '0 0 0 1 1 * 2030' }, 'invalid cron pattern'],
  ['s', { cron: '2030-01-01T00:00:00' }, 'cron must be a cron pattern'],
  ['s', { ...NIGHTLY, timezone: 'Mars/Olympus' }, 'IANA time zone'],
  ['s', { ...NIGHTLY, timezone: '' }, 'IANA time zone'],
  ['s', { cron: '0 12 * * ? *' }, 'it ends with a year, as in AWS'],
  ['s', { cron: '0 12 ? * 2-6 *' }, 'it ends with a year, as in AWS'],
  ['s', { cron: '0 12 ? * MON-FRI *' }, 'a year field, as in AWS or Quartz, is not supported'],
  ['s', { cron: '0 12 * * * 2027' }, 'a year field'],
  ['s', { cron: '0 0 12 * * ? *' }, 'a year field'],
  ['s', { cron: '0 0 12 ? * 6#3' }, 'weekday 1 is Sunday'],
  ['s', { cron: '0 12 ? * 2-6' }, 'weekday 1 is Sunday'],
  ['s', { cron: '? 3 * * *' }, 'picks no time'],
  ['s', { cron: '0 0 1-7 * */7' }, 'crontab requires both'],
  ['s', { ...NIGHTLY, timezone: 'BST' }, 'the time zone "BST" is misleading'],
  ['s', { ...NIGHTLY, timezone: 'est' }, 'an abbreviation'],
  ['s', { ...NIGHTLY, timezone: 'Etc/GMT+5' }, 'it means UTC-05:00'],
  ['s', { pattern: '0 3 * * *' }, 'unknown field "pattern"'],
  ['s', '0 3 * * *', 'must be an object'],
  ['', NIGHTLY, 'schedule name'],
  ['n'.repeat(101), NIGHTLY, 'schedule name'],
])('the schedule %j with %j is rejected, and nothing is written', async (name, spec, message) => {
  const { revision } = store;
  await expect(Reflect.apply(queue.schedule.bind(queue), null, [name, spec, ''])).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringContaining(message),
  });
  expect(store.revision).toBe(revision);
});

test('unambiguous patterns from other tools, and all IANA places, are not misleading', () => {
  const crons = [
    '0 0 12 * * ?',
    '0 0 12 ? * FRI#3',
    '0 12 ? * 0-4',
    '0 12 * * 1-5',
    '0 0 */2 * +MON',
    '@daily',
  ];
  const zones = [...Intl.supportedValuesOf('timeZone'), 'UTC', 'GMT', 'CET', 'Etc/GMT+0', 'Japan', '-05:00'];
  const specs = crons.flatMap((cron) => zones.map((timezone) => ({ cron, timezone })));
  expect(specs.filter((spec) => whyScheduleMisleads(spec) !== null)).toEqual([]);
});

test('a misleading schedule of version 0.3 keeps its times, and can be declared again', async () => {
  const spec = { cron: '0 12 * * ? *', timezone: 'BST' };
  await db.put('~queue/q#schedule/old', JSON.stringify({ ...spec, jobOptions: {}, occurrenceMs: wallMs }));
  await workUntilNextRunIs('2027-01-05T12:12:00.000Z');
  await queue.schedule('old', spec, 'new value');
  expect([await runNextJob(), await runNextJob()]).toEqual([
    '2027-01-05T12:12:00.000Z',
    '2027-01-05T13:12:00.000Z',
  ]);
  await expect(queue.schedule('old', { ...spec, cron: '0 13 * * ? *' }, '')).rejects.toThrow('misleading');
});

test('a worker reports an unreadable schedule, and repairs the others', async () => {
  await queue.schedule('nightly', NIGHTLY, 'a');
  await queue.purge();
  await db.put('~queue/q#schedule/written by hand', 'null');
  const stop = new AbortController();
  const onError = vi.fn(() => stop.abort());
  await queue.work(() => {}, { ...LONG_TTL, signal: stop.signal, onError });
  const message = expect.stringContaining('cannot add the next job of schedule "written by hand"');
  expect(onError.mock.calls).toMatchObject([[{ code: 'INVALID_ARGUMENT', message }, undefined]]);
  expect(await listed()).toMatchObject([{ status: 'delayed' }, { status: 'missing', cron: '' }]);
  expect(await queue.unschedule('written by hand')).toBe(true);
});

test('runSchedule adds a job with the options of its schedule, and leaves the next one as it is', async () => {
  await queue.schedule('nightly', NIGHTLY, 'a', { type: 'report', maxAttempts: 2 });
  const [before] = await listed();
  const { id } = await queue.runSchedule('nightly');
  const job = await queue.take();
  expect(job).toMatchObject({ id, type: 'report', maxAttempts: 2 });
  expect([job.entry.text(), job.schedule]).toEqual([
    'a',
    { name: 'nightly', dueAt: new Date(NOON), skipped: 0 },
  ]);
  await job.done();
  const done = { jobId: id, dueAt: new Date(NOON), status: 'done', error: undefined };
  expect(await listed()).toEqual([{ ...before, lastRun: done }]);
  await expect(queue.runSchedule('weekly')).rejects.toMatchObject({ code: 'NOT_FOUND' });
});

test('the last run follows its job, and a removed job does not count as done', async () => {
  await queue.schedule('nächtlich', NIGHTLY, 'a', { maxAttempts: 2 });
  expect(await lastRun()).toBeUndefined();
  passUntil(TONIGHT);
  const job = await queue.take(LONG_TTL);
  expect(await lastRun()).toEqual({
    jobId: job.id,
    dueAt: new Date(TONIGHT),
    status: 'running',
    error: undefined,
  });
  await job.fail('first');
  expect(await lastRun()).toMatchObject({ status: 'retrying', error: 'first' });
  passUntil(new Date(wallMs + HOUR_MS));
  await (await queue.take()).fail('second');
  expect(await lastRun()).toMatchObject({ jobId: job.id, status: 'dead', error: 'second' });
  await queue.purge({ status: 'dead' });
  expect(await lastRun()).toMatchObject({ jobId: job.id, status: 'removed' });
});

test('the success of an earlier job does not hide that the last run is dead', async () => {
  await queue.schedule('nightly', NIGHTLY, 'a');
  const ids = [];
  for (const error of ['earlier', 'last']) {
    ids.push((await queue.runSchedule('nightly')).id);
    await (await queue.take()).fail(error, { retry: false });
  }
  for (const [id = '', status] of [
    [ids[0], 'dead'],
    [ids[1], 'done'],
  ]) {
    await queue.retry(id);
    const job = await queue.take();
    await db.transact((tx) => tx.complete(job));
    expect(await lastRun()).toMatchObject({ jobId: ids[1], status });
  }
});

test('an earlier job that was given back does not become the last run again', async () => {
  await queue.schedule('nightly', NIGHTLY, 'a');
  await queue.runSchedule('nightly');
  const earlier = await queue.take();
  const { id } = await queue.runSchedule('nightly');
  await (await queue.take()).fail('last', { retry: false });
  await earlier.giveBack();
  await (await queue.take()).done();
  expect(await lastRun()).toMatchObject({ jobId: id, status: 'dead' });
});

// Guarantees: QUEUE-17
test('a transaction creates and deletes a schedule with its other writes, or not at all', async () => {
  const create = (fails: boolean) =>
    db.transact((tx) => {
      tx.push(queue, 'welcome');
      tx.put('tenant', 'active');
      tx.schedule(queue, 'nightly', NIGHTLY, 'a', { type: 'report' });
      tx.schedule(db.queue('other'), 'nightly', NIGHTLY, 'b');
      if (fails) tx.increment('not a number');
    });
  await db.put('not a number', 'x');
  await expect(create(true)).rejects.toMatchObject({ code: 'NOT_A_COUNTER' });
  expect(await listed()).toEqual([]);

  await create(false);
  expect([await nextRun(), await nextValue()], 'the next job is not the earlier push').toEqual([
    TONIGHT,
    'a',
  ]);
  expect(await listed(db.queue('other'))).toMatchObject([{ status: 'delayed' }]);
  await create(false);
  expect(await queue.counts()).toMatchObject({ waiting: 2, delayed: 1 });

  await db.transact((tx) => {
    tx.delete('tenant');
    tx.unschedule(queue, 'nightly');
    tx.unschedule(queue, 'absent');
  });
  expect([await listed(), await db.get('tenant'), (await queue.counts()).delayed]).toEqual([
    [],
    undefined,
    0,
  ]);
});

test('concurrent transactions that change one schedule leave it one job', async () => {
  await using other = await connectWithPlatform(
    { ...nodePlatform, wallNow: () => wallMs },
    store.node.url,
    {},
  );
  await Promise.all(
    [db, other, db].map((client, at) =>
      client.transact((tx) => tx.schedule(client.queue('q'), 'nightly', NIGHTLY, String(at))),
    ),
  );
  expect(await queue.counts()).toMatchObject({ waiting: 0, delayed: 1 });
});

test('a transaction with two schedules of one queue, or with a misleading one, writes nothing', async () => {
  const twoSchedules = db.transact((tx) => {
    tx.put('tenant', 'active');
    for (const name of ['a', 'b']) tx.schedule(queue, name, NIGHTLY, '');
  });
  await expect(twoSchedules).rejects.toThrow('only one schedule per queue, not both "a" and "b"');
  const misleading = db.transact((tx) => {
    tx.put('tenant', 'active');
    tx.schedule(queue, 'a', { cron: '0 12 * * ? *' }, '');
  });
  await expect(misleading).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  expect([await db.get('tenant'), await listed()]).toEqual([undefined, []]);
});
