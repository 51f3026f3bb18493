import { expect, test } from 'vitest';

import { NodeEvents } from '../../../../src/server/activity/node-events.ts';
import { RequestLoad } from '../../../../src/server/activity/request-load.ts';
import { NodeMetrics } from '../../../../src/server/metrics/node-metrics.ts';

const silent = { error: () => {}, warn: () => {}, info: () => {}, debug: () => {} };

test('a principal that continues from the end of the last response gets every event once', () => {
  const events = new NodeEvents();
  let now = 0;
  const log = events.wrapLogger(silent, () => now);
  const heard: string[] = [];
  let since = 0;
  const ask = (): void => {
    heard.push(...events.between(since, now).map(({ message }) => message));
    since = now;
  };
  for (const message of ['a', 'b', 'c', 'd']) {
    log.info({}, message);
    ask();
    log.info({}, `${message}, in the same millisecond`);
    now += 1;
  }
  ask();
  expect(heard).toEqual(['a', 'b', 'c', 'd'].flatMap((each) => [each, `${each}, in the same millisecond`]));
});

test('a node keeps its last 256 log lines as events, without debug lines and error objects', () => {
  const events = new NodeEvents();
  const said: string[] = [];
  const log = events.wrapLogger({ ...silent, warn: (_, message) => void said.push(message) }, () => 7);
  log.debug({}, 'nobody wants to know');
  for (let each = 0; each < 1_000; each += 1) log.warn({ peer: 'n2', err: new Error('x'), each }, `w${each}`);
  const kept = events.between(0, 8);
  expect(said).toHaveLength(1_000);
  expect(kept).toHaveLength(256);
  expect(kept.at(-1)).toEqual({ atMs: 7, level: 'warn', message: 'w999', about: { peer: 'n2', each: 999 } });
});

test('the request load is stored as one latency histogram per second, and idle seconds are omitted', () => {
  const load = new RequestLoad();
  const meters = new NodeMetrics();
  load.sampleIfDue(meters, 1_000);
  for (const ms of [0, 1, 2, 40, 60_000]) meters.recordResponse('write', ms);
  load.sampleIfDue(meters, 1_500);
  load.sampleIfDue(meters, 2_010);
  load.sampleIfDue(meters, 3_010);
  meters.recordResponse('read', 3);
  load.sampleIfDue(meters, 4_010);
  expect(load.between(0, 10_000)).toEqual([
    { atMs: 2_010, forMs: 1_010, reads: [], writes: [2, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1], errors: 0 },
    { atMs: 4_010, forMs: 1_000, reads: [0, 0, 1], writes: [], errors: 0 },
  ]);
});

test('the request load counts each error of the cluster once, and no failed precondition', () => {
  const load = new RequestLoad();
  const meters = new NodeMetrics();
  for (const code of ['NO_QUORUM', 'OVERLOADED', 'CONFLICT'] as const) meters.recordRejection(code);
  for (const now of [1_000, 2_000]) load.sampleIfDue(meters, now);
  expect(load.between(0, 10_000)).toMatchObject([{ errors: 2 }]);
});

test('the request load stays correct when a restart of the Raft core resets the counters', () => {
  const load = new RequestLoad();
  const before = new NodeMetrics();
  for (let each = 0; each < 5; each += 1) before.recordResponse('read', 0);
  load.sampleIfDue(before, 1_000);
  const after = new NodeMetrics();
  after.recordResponse('read', 0);
  load.sampleIfDue(after, 2_000);
  expect(load.between(0, 10_000).map(({ reads }) => reads)).toEqual([[5], [1]]);
});
