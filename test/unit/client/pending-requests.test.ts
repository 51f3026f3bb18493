import { expect, test } from 'vitest';

import { mergeByArrival, PendingRequestQueue } from '../../../src/client/engine/queues/request-queue.ts';
import { DeadlineTree } from '../../../src/client/engine/rules/deadline-tree.ts';
import { REQUEST_IDS, RequestIdAllocator } from '../../../src/client/engine/rules/request-ids.ts';
import { PendingRequests } from '../../../src/client/engine/state/pending-requests.ts';
import { newRequest, type PendingRequest } from '../../../src/client/engine/state/request.ts';
import { testOverTrials } from '../../support/trials/trials.ts';

const PLACES = 64;

function request(id: number): PendingRequest {
  return newRequest(id, { kind: 'connect' }, 1_000, 0);
}

test('new request ids skip the table slot that a long-lived request still occupies', () => {
  const open = new PendingRequests();
  const ids = new RequestIdAllocator(REQUEST_IDS);
  const patient = request(ids.take(open));
  open.add(patient);
  for (let count = 0; count < 10 * PLACES; count += 1) {
    const quick = request(ids.take(open));
    expect(quick.id % PLACES).not.toBe(patient.id % PLACES);
    open.add(quick);
    expect(open.get(quick.id)).toBe(quick);
    open.delete(quick);
    expect(open.get(quick.id)).toBeUndefined();
  }
  expect(open.get(patient.id)).toBe(patient);
  expect(open.get(patient.id + PLACES)).toBeUndefined();
});

test('all open requests are found by their number and iterated in order, however many there are', () => {
  const open = new PendingRequests();
  const ids = new RequestIdAllocator(REQUEST_IDS);
  const requests = Array.from({ length: 10 * PLACES }, () => {
    const each = request(ids.take(open));
    open.add(each);
    return each;
  });
  expect(open.size).toBe(requests.length);
  for (const each of requests) expect(open.get(each.id)).toBe(each);
  expect(open.all()).toEqual(requests);
});

test('each request is due at its deadline or its earlier wake-up time, also after the table has grown', () => {
  const open = new PendingRequests();
  const late = request(1);
  const early = request(2);
  for (const each of [late, early]) open.add(each);
  open.setTimer(early, 500);
  open.setTimer(late, 2_000);
  for (let id = 3; id <= PLACES; id += 1) open.add(newRequest(id, { kind: 'connect' }, 3_000, 0));
  expect([open.nextDue, open.dueBy(499), open.dueBy(500)]).toEqual([500, [], [early]]);
  open.setTimer(early, early.deadline);
  expect([open.nextDue, open.dueBy(1_000)]).toEqual([1_000, [late, early]]);
  for (const each of [late, early]) open.delete(each);
  expect([open.nextDue, open.dueBy(2_999)]).toEqual([3_000, []]);
});

function cpuTimeMicros(work: () => void): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return user + system;
}

// The search repeats once per timeout for as long as a burst is queued, and blocks the application meanwhile.
testOverTrials('finding the due requests of a burst costs less CPU time than adding them', {}, (bound) => {
  const count = 200_000;
  const open = new PendingRequests();
  const addMicros = cpuTimeMicros(() => {
    for (let id = 1; id <= count; id += 1) open.add(request(id));
  });
  const searchMicros = cpuTimeMicros(() => expect(open.dueBy(1_000)).toHaveLength(count));
  bound(() => expect(searchMicros).toBeLessThan(addMicros));
});

test('a timetable returns the earliest time and all due entries, after any changes', () => {
  const times = Array.from({ length: PLACES }, () => Number.POSITIVE_INFINITY);
  const timetable = new DeadlineTree(PLACES);
  for (let step = 1; step < 50 * PLACES; step += 1) {
    const place = (step * 37) % PLACES;
    const time = step % 5 === 0 ? Number.POSITIVE_INFINITY : (step * 7_919) % 1_000;
    times[place] = time;
    timetable.set(place, time);
    expect(timetable.next).toBe(Math.min(...times));
    const due = [...times.keys()].filter((each) => timetable.at(each) <= 300);
    expect(timetable.dueBy(300)).toEqual(due);
  }
  expect(times.map((_, place) => timetable.at(place))).toEqual(times);
});

test('a request that is removed from a queue keeps no reference to the others, which stay in order', () => {
  const lane = new PendingRequestQueue();
  const first = request(1);
  const second = request(2);
  const third = request(3);
  for (const each of [first, second, third]) lane.push(each);
  lane.remove(second);
  expect([second.lane, second.before, second.behind]).toEqual([null, null, null]);
  expect([...lane].map(({ id }) => id)).toEqual([1, 3]);
  for (const each of lane) lane.remove(each);
  lane.push(second);
  expect([[...lane].map(({ id }) => id), lane.size]).toEqual([[2], 1]);
});

test.for([
  ['are served in order of arrival', true, [0, 1, 2, 3, 4, 5]],
  ['are served without the writes while those cannot be sent', false, [1, 4]],
] as const)('the read and write queues %s', ([, canWrite, expected]) => {
  const reads = new PendingRequestQueue();
  const writes = new PendingRequestQueue();
  for (const [at, lane] of [writes, reads, writes, writes, reads, writes].entries()) {
    lane.push({ ...request(at), arrival: at });
  }
  const served: number[] = [];
  for (const each of mergeByArrival(reads, writes, () => canWrite)) {
    each.lane?.remove(each);
    served.push(each.id);
  }
  expect(served).toEqual(expected);
});
