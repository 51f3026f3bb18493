import { expect, test } from 'vitest';

import type { Operation } from '../../../src/kv/index.ts';
import { parseJobState, storedJobId } from '../../../src/ops/queue-records.ts';
import {
  MAX_BYTES_PER_TAKE,
  MAX_CLAIMS,
  MAX_WAKEUP_WEIGHT,
  maxClaimsPerWorker,
  WAKE_TIMEOUT_MS,
} from '../../../src/ops/queues.ts';
import { decodeOperation, encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { applyRules } from '../../support/access-rules.ts';
import { end, pause, push, QUEUE, take } from './queue-requests.ts';
import { between, bytes, put, request, Store, text } from './store.ts';

const FIRST = storedJobId(2, 0);
const EXPIRE: Operation = { type: 'keyExpire', limit: 100 };
const FENCED = { failure: { code: 'FENCED' } };

function withLeases(...ids: readonly bigint[]): Store {
  const store = new Store();
  for (const id of ids) store.run({ type: 'leaseGrant', id, ttlMs: 1_000 });
  return store;
}

function emptyQueue(at: number): string {
  return `~queue/${String(at).padEnd(4_000, 'x')}#`;
}

function count(store: Store, dir: string): number {
  return store.keys(between(`${QUEUE}${dir}/`, `${QUEUE}${dir}0`)).length;
}

// Guarantees: QUEUE-4
test('due and abandoned jobs move without a worker', () => {
  const store = withLeases(1n);
  store.run(push({ delayMs: 10 }));
  store.runAt(10, EXPIRE);
  expect(count(store, 'waiting')).toBe(0);
  store.runAt(11, EXPIRE, take(1n, 1, { worker: bytes('{"wallMs":5000,"maxAttempts":1}') }));
  store.runAt(31, { type: 'leaseRevoke', id: 1n });
  const dead = text(store.get(`${QUEUE}dead/${FIRST}`)?.value ?? bytes(''));
  expect(parseJobState(dead)).toMatchObject({ attempts: 1, failedAtMs: 5_020 });
});

test.each([
  [{}, 1_000],
  [{ attempts: 2 }, 4_000],
  [{ attempts: 5_000 }, 3_600_000],
  [{ attempts: 2, maxBackoffMs: 1_500 }, 1_500],
])('the delay doubles up to its limit: %j', (settings, delayMs) => {
  const store = withLeases(1n);
  store.run(push({ settings: bytes(JSON.stringify({ ...settings, maxAttempts: 9_999 })) }));
  store.run(take(1n, 1), take(1n, 2, { ends: [end(FIRST, 'failed')] }));
  expect(store.get(`${QUEUE}delayed/${FIRST}`)?.remainingMs).toBe(delayMs + 1);
});

// Guarantees: QUEUE-5
test('a job wakes one idle worker, and the others if that one does not react', () => {
  const store = withLeases(1n, 2n, 3n, 4n);
  store.run(...[1n, 2n, 3n, 4n].map((lease) => take(lease, 1)), push());
  expect(count(store, 'idle')).toBe(3);
  store.run(take(1n, 2, { maxJobs: 0 }));
  expect(count(store, 'idle'), 'a worker that stops passes the job on').toBe(2);
  store.runAt(WAKE_TIMEOUT_MS, { type: 'leaseRevoke', id: 2n }, EXPIRE);
  expect(count(store, 'idle')).toBe(0);
});

// Guarantees: QUEUE-10
test('one of two workers runs the suspects, and the other takes new jobs until the first one dies', () => {
  const store = withLeases(1n, 2n, 3n);
  const settings = bytes('{"maxAttempts":2,"backoffMs":0}');
  const maxJobs = 50;
  store.run(push({ settings }), push({ settings }), take(1n, 1, { maxJobs }), take(3n, 1));
  store.run({ type: 'leaseRevoke', id: 1n }, take(2n, 1, { maxJobs }), push(), push());
  expect(store.response(take(3n, 2, { maxJobs }))).toMatchObject({ items: { length: 2 }, isIdle: true });
  store.run({ type: 'leaseRevoke', id: 2n });
  expect([count(store, 'dead'), count(store, 'woken')]).toEqual([1, 1]);
  expect(store.response(take(3n, 3, { maxJobs, mayRunAlone: false }))).toMatchObject({ isBlocked: true });
});

test('a copy of a take returns the same jobs, and an older one changes nothing', () => {
  const store = withLeases(1n);
  store.run(push(), push(), push(), take(1n, 1));
  const [first, copy, older] = store.run(take(1n, 2), take(1n, 2), take(1n, 1));
  expect(copy).toEqual(first);
  expect([older, count(store, 'running')]).toMatchObject([FENCED, 2]);
});

test('a copy of a take says that its worker has been woken meanwhile', () => {
  const [first, , copy] = withLeases(1n).run(take(1n, 1), push(), take(1n, 1));
  expect([first, copy]).toMatchObject([{ isIdle: true }, { isIdle: false }]);
});

test('a transaction with a push is no long write, whatever the backlog', () => {
  const store = new Store();
  store.run(push(), push());
  const steps = [push({ dedupId: bytes('a') })];
  expect(store.machine.estimateKeyCount({ type: 'txn', when: [], do: steps, otherwise: [] }, 99)).toBe(0);
});

test('a worker cannot end the job of another, or use its lease for a second queue', () => {
  const store = withLeases(1n, 2n);
  store.run(push(), take(1n, 1));
  expect(store.response(take(2n, 1, { ends: [end(FIRST, 'done')] }))).toMatchObject({ rejected: [0] });
  expect(store.response(take(2n, 1, { key: bytes('~queue/other#') }))).toMatchObject(FENCED);
});

test('a take gets one job of any size, and further ones only within its limit', () => {
  const store = withLeases(1n);
  store.run(
    ...[9, 0.4, 0.4, 0.4].map((share) => push({ value: new Uint8Array(share * MAX_BYTES_PER_TAKE) })),
  );
  const responses = store.run(...[1, 2, 3].map((number) => take(1n, number, { maxJobs: 9 })));
  expect(responses.map((each) => 'items' in each && each.items.length)).toEqual([1, 2, 1]);
});

test('the end of a lease with the most claims is applied in short steps', () => {
  const store = withLeases(1n);
  store.run(...Array.from({ length: MAX_CLAIMS }, () => push()));
  store.run(...Array.from({ length: MAX_CLAIMS / 100 }, (_, at) => take(1n, at + 1, { maxJobs: 100 })));
  const { machine } = store;
  machine.begin(
    { index: machine.appliedIndex + 1, term: 1 },
    { rules: '0.4', clusterTimeMs: 0, requests: [request({ type: 'leaseRevoke', id: 1n })] },
  );
  while (machine.isUnfinished) {
    const { workUs } = machine;
    machine.advance(1_000);
    expect(machine.workUs - workUs).toBeLessThan(5_000);
  }
  expect(machine.expiringKeyCount).toBe(MAX_CLAIMS);
});

test.each([
  ['queue q', [true, true, true]],
  ['write ~queue/*', [true, false, false]],
  ['queue other read ~queue/*', [false, false, false]],
])('the permissions "%s" decide who may push, take and retry', (permissions, allowed) => {
  const store = new Store();
  store.run(applyRules(`user app ${permissions}`));
  const operations: Operation[] = [
    push(),
    take(1n, 1),
    { type: 'queueRetry', key: bytes(QUEUE), job: bytes(FIRST) },
  ];
  const requests = operations.map((operation) => ({ ...request(operation), principal: 'user:app' as const }));
  const codes = store.machine.apply(2, 0, requests).map((each) => 'failure' in each && each.failure.code);
  expect(codes.map((code) => code !== 'PERMISSION_DENIED')).toEqual(allowed);
});

test.each([
  ['a key outside of queues', push({ key: bytes('config/') }), 'INVALID_ARGUMENT'],
  ['a name that leaves no room for an id', push({ key: bytes('~queue/qq#') }), 'KEY_TOO_LARGE'],
  ['a long dedupId', push({ dedupId: new Uint8Array(25) }), 'INVALID_ARGUMENT'],
  ['a large payload', push({ value: new Uint8Array(10) }), 'VALUE_TOO_LARGE'],
  ['large settings', push({ settings: new Uint8Array(4_097) }), 'INVALID_ARGUMENT'],
  ['an endless delay', push({ delayMs: 2 ** 40 }), 'INVALID_ARGUMENT'],
  [
    'too many ends',
    take(1n, 1, { ends: Array.from({ length: 129 }, () => end(FIRST, 'done')) }),
    'INVALID_ARGUMENT',
  ],
])('a request with %s is rejected', (_, operation, code) => {
  const limits = { maxKeyBytes: `${QUEUE}waiting/${FIRST}`.length, maxValueBytes: 9 };
  expect(decodeOperation(encodeOperation(operation), limits)).toMatchObject({ code });
});

/** Returns a store in which worker 1 has claimed one job with each of `takeCount` takes. */
function withClaims(takeCount: number): Store {
  const store = withLeases(1n);
  for (let number = 1; number <= takeCount; number += 1) store.run(push(), take(1n, number));
  return store;
}

function leasedPut(key: string, value: string): Extract<Operation, { type: 'put' }> {
  return {
    type: 'put',
    key: bytes(key),
    value: bytes(value),
    conditions: [],
    returnPrevious: false,
    lease: 1n,
  };
}

function workUsOf(store: Store, operation: Operation): number {
  const { workUs } = store.machine;
  store.run(operation);
  // The next entry finishes any deferred work.
  store.run();
  return store.machine.workUs - workUs;
}

test.each([8_000, 32_000])('the work of a revocation does not grow with a %i-byte worker record', (size) => {
  const revoke = { type: 'leaseRevoke', id: 1n } as const;
  const store = withClaims(200);
  const record = JSON.stringify({ who: 'w'.repeat(size) });
  store.run(leasedPut(`${QUEUE}worker/${'1'.padStart(20, '0')}`, record));
  expect(workUsOf(store, revoke)).toBeLessThan(1.2 * workUsOf(withClaims(200), revoke));
});

test('the work of a duplicate take does not grow with the number of claims', () => {
  expect(workUsOf(withClaims(200), take(1n, 200))).toBeLessThan(2 * workUsOf(withClaims(1), take(1n, 1)));
});

const LONG_QUEUE = bytes(`~queue/${'q'.repeat(4_096)}#`);

test('a worker at its claim limit is blocked until it finishes a job', () => {
  const store = withLeases(1n);
  const key = LONG_QUEUE;
  store.run(...Array.from({ length: 600 }, () => push({ key })));
  const responses = store.run(...[1, 2, 3, 4, 5, 6].map((number) => take(1n, number, { key, maxJobs: 128 })));
  expect(responses.flatMap((each) => ('items' in each ? each.items : [])).length).toBe(
    maxClaimsPerWorker(key),
  );
  expect(responses.at(-1)).toMatchObject({ isBlocked: true, isIdle: false });
  const next = take(1n, 7, { key, maxJobs: 128, ends: [end(FIRST, 'done')] });
  expect(store.response(next)).toMatchObject({ items: { length: 1 } });
});

test('a forged worker record does not let a lease claim jobs of a second queue', () => {
  const store = withLeases(1n);
  store.run(take(1n, 1), put(`~queue/other#worker/${'1'.padStart(20, '0')}`, ''));
  expect(store.response(take(1n, 2, { key: bytes('~queue/other#') }))).toMatchObject(FENCED);
});

test('a duplicate take cannot return more jobs than it asks for', () => {
  const store = withLeases(1n);
  store.run(push(), push(), take(1n, 1, { maxJobs: 2 }));
  expect(store.response(take(1n, 1))).toMatchObject(FENCED);
});

test('the estimated cost of a take grows with the payloads that takes have returned', () => {
  const store = withLeases(1n);
  const before = store.machine.estimateKeyCount(take(1n, 1), Infinity);
  store.run(push({ value: new Uint8Array(MAX_BYTES_PER_TAKE) }), take(1n, 1));
  expect(store.machine.estimateKeyCount(take(1n, 1), Infinity)).toBeGreaterThan(3 * before);
});

test.each(['running', 'delayed', 'woken'])('a put cannot attach a lease to a key in %s/', (dir) => {
  const step = leasedPut(`${QUEUE}${dir}/${FIRST}`, '');
  const limits = { maxKeyBytes: 99, maxValueBytes: 99 };
  for (const operation of [step, { type: 'txn', when: [], do: [step], otherwise: [] } as const]) {
    expect(decodeOperation(encodeOperation(operation), limits)).toMatchObject({ code: 'INVALID_ARGUMENT' });
  }
});

test('an oversized failure loses its stack, and the attempt still counts', () => {
  const store = withLeases(1n);
  const failure = bytes(JSON.stringify({ error: 'no', stack: '\0'.repeat(678) }));
  store.run(push(), take(1n, 1), take(1n, 2, { ends: [{ ...end(FIRST, 'dead'), failure }] }));
  const dead = text(store.get(`${QUEUE}dead/${FIRST}`)?.value ?? bytes(''));
  expect(parseJobState(dead)).toMatchObject({ attempts: 1, error: 'no', stack: undefined });
});

test('a state with nested JSON is ignored', () => {
  expect(parseJobState('{ "attempts": 2, "error": "[{\\"" }').attempts).toBe(2);
  expect(parseJobState('{"attempts":2,"error":[[]]}').attempts).toBe(0);
});

const idleTake = (lease: bigint, number = 1) => take(lease, number, { key: LONG_QUEUE });

test('idle workers cannot use up the reserve of a full store, and revoking their leases refills it', () => {
  const store = new Store();
  const { machine } = store;
  const { principal } = request(push());
  store.run(push());
  machine.setSpace('full');
  let id = 1n;
  for (; id < 1_000n && machine.restrictQueueTake(idleTake(id), principal) !== null; id += 1n) {
    store.run({ type: 'leaseGrant', id, ttlMs: 1_000 }, idleTake(id));
  }
  expect(id).toBeLessThan(1_000n);
  expect(machine.restrictQueueTake(idleTake(1n, 2), principal)).toMatchObject({ maxJobs: 0 });
  expect(machine.restrictQueueTake(idleTake(id), 'user:other')).toMatchObject({ maxJobs: 1 });
  expect(machine.restrictQueueTake(take(id, 1), principal)).toMatchObject({ maxJobs: 1 });
  store.run({ type: 'leaseRevoke', id: 1n }, push());
  expect(machine.restrictQueueTake(idleTake(id), principal)).not.toBeNull();
});

test('the retries of one queue do not stop another queue from draining a full store', () => {
  const store = withLeases(1n, 2n);
  const key = LONG_QUEUE;
  const { machine } = store;
  const { principal } = request(push());
  store.run(...Array.from({ length: 1_200 }, () => push({ key })), push());
  machine.setSpace('full');
  for (
    let number = 1;
    machine.restrictQueueTake(take(1n, number, { key }), principal)?.maxJobs === 1;
    number += 1
  ) {
    expect(number).toBeLessThan(1_200);
    store.run(take(1n, number, { key, ends: [end(storedJobId(number, 0), 'failed')] }));
  }
  expect(machine.restrictQueueTake(take(2n, 1), principal)).toMatchObject({ maxJobs: 1 });
});

// Guarantees: QUEUE-16
test('a paused queue gives out no job and wakes nobody, and resuming wakes a worker for each job', () => {
  const store = withLeases(1n, 2n, 3n, 4n);
  store.run(push(), take(1n, 1), take(2n, 1), take(3n, 1), take(4n, 1), pause(true));
  store.run(push(), push({ settings: bytes('{"runsAlone":true}') }));
  const finishing = take(1n, 2, { ends: [end(FIRST, 'done')] });
  expect(store.response(finishing)).toMatchObject({
    items: [],
    rejected: [],
    isIdle: true,
    isBlocked: false,
  });
  store.run(push());
  expect([count(store, 'item'), count(store, 'idle')]).toEqual([3, 4]);
  expect(store.response(pause(false))).toMatchObject({ wasPaused: true });
  expect(count(store, 'woken')).toBe(2);
});

test('entries of level 0.3 ignore a paused/ key, and record neither start times nor last jobs', () => {
  const { machine } = withLeases(1n);
  const settings = bytes('{"schedule":"s","startedAtMs":5}');
  const operations = [
    put(`${QUEUE}paused/`, ''),
    put(`${QUEUE}schedule/s`, ''),
    push({ settings }),
    take(1n, 1),
  ];
  const batch = { rules: '0.3', clusterTimeMs: 7, requests: operations.map(request) } as const;
  const response = machine.applyBatch({ index: machine.appliedIndex + 1, term: 0 }, batch).at(-1);
  const states = response?.type === 'queueTake' ? response.states.map(text) : [];
  expect(states).toEqual(['{"schedule":"s","attempts":0,"dueAtMs":7}']);
  expect(count(new Store(machine), 'lastJob')).toBe(0);
});

// Guarantees: QUEUE-16
test('a full store accepts a bounded number of pauses, and always that of a queue with jobs', () => {
  const store = new Store();
  const { machine } = store;
  const { principal } = request(push());
  store.run(push());
  machine.setSpace('full');
  let paused = 0;
  for (; paused < 2_000 && machine.hasRoomForPause(pause(true, emptyQueue(paused)), principal); paused += 1) {
    store.run(pause(true, emptyQueue(paused)));
  }
  expect(paused).toBeGreaterThan(100);
  expect(paused).toBeLessThan(2_000);
  expect(machine.hasRoomForPause(pause(true), principal)).toBe(true);
  expect(machine.hasRoomForPause(pause(false, emptyQueue(0)), principal)).toBe(true);
  store.run(pause(false, emptyQueue(0)));
  expect(machine.hasRoomForPause(pause(true, emptyQueue(paused)), principal)).toBe(true);
});

test('a cascade of wake-ups adds a bounded amount of data', () => {
  const store = new Store();
  store.run(
    ...Array.from({ length: 1_000 }, (_, at) => put(`${QUEUE}idle/${at}`.padEnd(8_000, 'x'), '')),
    push(),
  );
  for (const round of [1, 2]) store.runAt(round * WAKE_TIMEOUT_MS, { type: 'keyExpire', limit: 1e6 });
  expect(count(store, 'idle')).toBe(0);
  expect(store.machine.keyCount, 'the two keys of the job, and woken/ keys').toBe(2 + MAX_WAKEUP_WEIGHT / 32);
});

test('no write can give a woken/ key a TTL', () => {
  const key = `${QUEUE}woken/1`;
  const limits = { maxKeyBytes: 99, maxValueBytes: 99 };
  for (const operation of [
    {
      type: 'put',
      key: bytes(key),
      value: bytes(''),
      conditions: [],
      returnPrevious: false,
      ttlMs: 1,
    } as const,
    { type: 'increment', key: bytes(key), by: 1n, ttlMs: 1 } as const,
  ]) {
    expect(decodeOperation(encodeOperation(operation), limits)).toMatchObject({ code: 'INVALID_ARGUMENT' });
  }
});

test('a full store keeps only the beginning of an error', () => {
  const failure = bytes(JSON.stringify({ error: 'e'.repeat(500), stack: 'at' }));
  const ends = [{ ...end(FIRST, 'failed'), failure }];
  const restricted = new Store().machine.restrictQueueTake(take(1n, 2, { ends }), 'node');
  expect(restricted?.ends.map((each) => text(each.failure))).toEqual([`{"error":"${'e'.repeat(100)}"}`]);
});
