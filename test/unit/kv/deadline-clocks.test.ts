import { describe, expect, test } from 'vitest';

import type { RealTime } from '../../../src/kv/contract/request.ts';
import type { RulesName } from '../../../src/kv/contract/rules.ts';
import { type Operation, StateRestorer } from '../../../src/kv/index.ts';
import { MIN_OUTAGE_MS } from '../../../src/kv/tables/deadline-clocks.ts';
import { parseJobState } from '../../../src/ops/queue-records.ts';
import { WAKE_TIMEOUT_MS } from '../../../src/ops/queues.ts';
import { push, QUEUE, take } from './queue-requests.ts';
import { between, bytes, put, request, Store, text } from './store.ts';

const NOON = Date.UTC(2027, 0, 8, 12);
const EXPIRE: Operation = { type: 'keyExpire', limit: 100 };
const BEGINNING = { revision: 31e12, clusterId: '0123456789abcdef'.repeat(2) };

const expiring = (key: string, ttlMs: number) => ({ ...put(key, ''), ttlMs });
const pushAt = (runAtMs: number, delayMs = 0) =>
  push({ settings: bytes(JSON.stringify({ runAtMs })), delayMs });
/** Bounds for the time of day, in milliseconds after noon. */
const at = (earliestMs: number, latestMs = earliestMs) => ({
  earliestMs: NOON + earliestMs,
  latestMs: NOON + latestMs,
});
const sameLeader = (timeOfDay: RealTime['timeOfDay'], pausedMs = 0): RealTime => ({ pausedMs, timeOfDay });
const newLeader = (timeOfDay: RealTime['timeOfDay']): RealTime => ({ pausedMs: null, timeOfDay });

class TimedStore extends Store {
  rules: RulesName = '0.5';

  append(clusterTimeMs: number, realTime: RealTime | undefined, ...operations: readonly Operation[]) {
    const rules = realTime === undefined ? '0.3' : this.rules;
    const batch = { rules, clusterTimeMs, realTime, requests: operations.map(request) };
    return this.machine.applyBatch({ index: this.machine.appliedIndex + 1, term: 1 }, batch);
  }

  /** Returns the remaining time of each key in a directory of the queue. */
  remainingIn(dir: string) {
    return this.scan(between(`${QUEUE}${dir}/`, `${QUEUE}${dir}0`)).records.map((each) => each.remainingMs);
  }

  throughSnapshot(): TimedStore {
    const capture = this.machine.capture();
    const restorer = new StateRestorer();
    for (const row of [...capture.pages()].flat()) restorer.add(row);
    capture.release();
    const copy = restorer.finish();
    expect(copy.digest()).toBe(capture.digest);
    return new TimedStore(copy);
  }
}

describe('an outage', () => {
  // Guarantees: TTL-1, TTL-2, TTL-7
  test.each<[string, RealTime | undefined, RealTime, number]>([
    ['between two leaders', newLeader(at(0)), newLeader(at(12_100)), 12_000],
    ['from the upper to the lower bound', newLeader(at(-500, 500)), newLeader(at(11_100, 99_000)), 10_500],
    ['that one leader has measured', newLeader(at(0)), sameLeader(null, 700), 700],
    ['of a failover', newLeader(at(0)), newLeader(at(99 + MIN_OUTAGE_MS)), 0],
    ['that is only a jump of the clocks', newLeader(at(0)), sameLeader(at(12_100)), 0],
    ['over which the clocks were set back', newLeader(at(0)), newLeader(at(-12_000)), 0],
    ['after an entry without bounds', newLeader(null), newLeader(at(12_100)), 0],
    ['before an entry without bounds', newLeader(at(0)), newLeader(null), 0],
    ['after an entry of level 0.3', undefined, newLeader(at(12_100)), 0],
  ])('%s is subtracted as far as it is certain', (_, before, after, subtractedMs) => {
    const store = new TimedStore();
    store.append(0, before, expiring('k', 60_000));
    const restarted = store.throughSnapshot();
    restarted.append(100, after);
    expect(restarted.get('k')).toMatchObject({
      deadlineMs: 60_000 - subtractedMs,
      remainingMs: 59_900 - subtractedMs,
    });
  });

  test('is subtracted once, and not from what is written with it', () => {
    const store = new TimedStore();
    store.append(0, newLeader(at(0)), expiring('old', 60_000));
    store.append(0, newLeader(at(12_000)), expiring('new', 60_000));
    store.append(0, newLeader(at(12_000)));
    expect([store.get('old')?.remainingMs, store.get('new')?.remainingMs]).toEqual([48_000, 60_000]);
    const counter = { type: 'increment', key: bytes('counter'), by: 1n, ttlMs: 5 } as const;
    expect(store.append(0, sameLeader(null), counter)).toMatchObject([{ remainingMs: 5 }]);
  });

  test('before an entry without bounds is not measured from an earlier entry', () => {
    const store = new TimedStore();
    store.append(0, newLeader(at(0)));
    store.append(0, newLeader(null), expiring('k', 60_000));
    store.append(0, newLeader(at(12_000)));
    expect(store.get('k')?.remainingMs).toBe(60_000);
  });

  // Guarantees: QUEUE-8
  test('makes keys and jobs due, but no lease, wake-up or dedupId', () => {
    const store = new TimedStore();
    store.append(
      20_000,
      newLeader(at(0)),
      { type: 'leaseGrant', id: 1n, ttlMs: 8_000 },
      take(1n, 1),
      push(),
      push({ delayMs: 7_999, dedupId: bytes('d'), dedupMs: 7_999 }),
      expiring('token', 8_000),
    );
    store.append(20_000, newLeader(at(12_000)), EXPIRE);
    expect(store.get('token')).toBeNull();
    const waiting = store.scan(between(`${QUEUE}waiting/`, `${QUEUE}waiting0`)).records;
    expect(waiting.map(({ value }) => parseJobState(text(value)).dueAtMs)).toEqual([20_000, 16_000]);
    expect([store.remainingIn('woken'), store.remainingIn('dedup')]).toEqual([[WAKE_TIMEOUT_MS], [8_000]]);
    expect(store.machine.earliestKeyDeadlineMs).toBe(20_000 + WAKE_TIMEOUT_MS);
    expect(store.machine.leasesDue(27_999, 10)).toEqual([]);
  });

  test('leaves the keys of all clocks in the order in which they became due', () => {
    const store = new TimedStore();
    store.append(
      0,
      newLeader(at(0)),
      expiring('a', 9_030),
      expiring(`${QUEUE}dedup/b`, 20),
      pushAt(NOON + 9_010),
    );
    store.append(100, newLeader(at(9_100)));
    const left = [1, 2, 3].map(() => {
      store.append(100, sameLeader(null), { type: 'keyExpire', limit: 1 });
      return [
        store.remainingIn('delayed').length,
        store.remainingIn('dedup').length,
        store.keys(between('a', 'b')).length,
      ];
    });
    expect(left).toEqual([
      [0, 1, 1],
      [0, 0, 1],
      [0, 0, 0],
    ]);
  });

  // Guarantees: TTL-5
  test.each([
    [{ ageMs: 5_000 }, [55_000, 55_000]],
    [{ ageMs: 5_000, preserveTtls: true }, [60_000, 60_000]],
    [{}, [60_000, 55_000]],
  ])('is not subtracted again after a restore with %j', (options, remainingMs) => {
    const store = new TimedStore();
    store.append(0, newLeader(at(0)), expiring('k', 60_000), pushAt(NOON + 60_000));
    store.machine.beginNewCluster({ ...BEGINNING, ...options });
    const restored = store.throughSnapshot();
    restored.append(0, newLeader(at(5_000)));
    expect([restored.get('k')?.remainingMs, ...restored.remainingIn('delayed')]).toEqual(remainingMs);
  });
});

/** Returns the total outage after an entry at noon, and then a restart at each cluster time and time of day. */
function outageAfter(restarts: readonly (readonly [number, number])[], rules: RulesName = '0.5'): number {
  let store = new TimedStore();
  for (const [clusterTimeMs, timeOfDayMs] of [[0, 0] as const, ...restarts]) {
    store.rules = rules;
    store.append(clusterTimeMs, newLeader(at(timeOfDayMs)));
    store = store.throughSnapshot();
  }
  return store.machine.clocks.outageMs;
}

// Guarantees: TTL-2, TTL-8
describe('after clocks were behind the log', () => {
  const HOUR_MS = 3_600_000;
  const DAY_MS = 24 * HOUR_MS;
  const YEAR_MS = 365 * DAY_MS;

  // biome-ignore format: one row for each history
  test.each<[string, (readonly [number, number])[], number]>([
    ['their correction is no outage', [[0, -DAY_MS], [0, 5_000]], 0],
    ['their correction in two steps is no outage', [[0, -DAY_MS], [0, -20 * HOUR_MS], [0, 5_000]], 0],
    ['two hours on those clocks count once', [[0, -DAY_MS], [2 * HOUR_MS, -22 * HOUR_MS], [2 * HOUR_MS, 2 * HOUR_MS]], 0],
    ['a weekend that they hid is not taken from later keys', [[0, -DAY_MS], [0, 2 * DAY_MS]], 0],
    ['the outage that follows their correction counts', [[0, -DAY_MS], [0, 0], [0, 12_000]], 12_000],
    ['an outage counts if it is far too short to correct them', [[0, -YEAR_MS], [0, DAY_MS - YEAR_MS]], DAY_MS],
    ['an outage counts once they have run for long', [[0, -HOUR_MS], [100 * HOUR_MS, 99 * HOUR_MS], [100 * HOUR_MS, 100 * HOUR_MS]], HOUR_MS],
    ['an outage counts from the mark if it is far longer than their lag', [[0, -3_000], [0, 5 * HOUR_MS]], 5 * HOUR_MS],
    ['by less than two seconds, an outage counts', [[0, -1_999], [0, 10_001]], 12_000],
  ])('%s', (_, restarts, outageMs) => {
    expect(outageAfter(restarts)).toBe(outageMs);
  });

  test('a log of level 0.4 still replays their correction as an outage', () => {
    const restarts = [[0, -DAY_MS] as const, [0, 5_000] as const];
    expect(outageAfter(restarts, '0.4')).toBe(DAY_MS + 5_000);
  });

  test('an entry without bounds does not erase the mark', () => {
    const store = new TimedStore();
    for (const bounds of [at(0), null, at(-DAY_MS), at(0)]) store.append(0, newLeader(bounds));
    expect(store.machine.clocks.outageMs).toBe(0);
  });

  test('only on a minority, outages keep counting', () => {
    const store = new TimedStore();
    for (const bounds of [at(0), at(0, YEAR_MS), at(-DAY_MS, 0), at(DAY_MS)]) {
      store.append(0, newLeader(bounds));
    }
    expect(store.machine.clocks.outageMs).toBe(DAY_MS);
  });
});

// Guarantees: QUEUE-8
describe('a job with runAt', () => {
  test('is due at that time, however long its write took, and through failovers', () => {
    const store = new TimedStore();
    store.append(0, newLeader(at(0)), pushAt(NOON + 8_000, 8_000));
    store.append(3_000, newLeader(at(3_400, 3_410)), pushAt(NOON + 8_000, 8_000));
    expect(store.remainingIn('delayed')).toEqual([4_600, 4_600]);
    store.append(7_599, sameLeader(at(7_999, 9_000)), EXPIRE);
    expect(store.remainingIn('delayed')).toEqual([1, 1]);
    store.append(7_600, sameLeader(null), EXPIRE);
    expect(store.remainingIn('waiting')).toHaveLength(2);
  });

  test('starts at once if it is due, but does not overtake an earlier push for that time', () => {
    const store = new TimedStore();
    store.append(0, newLeader(at(0)), pushAt(NOON + 10), pushAt(NOON - 1, 5_000));
    expect(store.remainingIn('waiting')).toHaveLength(1);
    store.append(20, sameLeader(at(20)), pushAt(NOON + 10));
    expect(store.remainingIn('delayed')).toEqual([0, 0]);
  });

  test('is not moved by bounds that a wrong clock has widened, and follows clocks that are corrected', () => {
    const store = new TimedStore();
    store.append(0, newLeader(at(0)), pushAt(NOON + 8_000));
    store.append(100, sameLeader(at(-3_600_000, 3_600_000), 700));
    expect(store.remainingIn('delayed')).toEqual([7_200]);
    store.append(100, sameLeader(at(-1_000)));
    expect(store.remainingIn('delayed')).toEqual([9_000]);
  });

  test.each([
    ['at level 0.3', undefined],
    ['while the time of day is unknown', newLeader(null)],
  ])('has the delay that its client has computed %s', (_, realTime) => {
    const store = new TimedStore();
    store.append(0, realTime && newLeader(at(0)));
    store.append(0, realTime, pushAt(NOON + 8_000, 500));
    expect(store.remainingIn('delayed')).toEqual([501]);
  });
});
