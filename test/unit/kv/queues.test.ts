import { expect, test } from 'vitest';

import type { Operation } from '../../../src/kv/index.ts';
import { parseJobState, storedJobId } from '../../../src/ops/queue-records.ts';
import { MAX_BYTES_PER_TAKE, MAX_CLAIMS, WAKE_TIMEOUT_MS } from '../../../src/ops/queues.ts';
import { decodeOperation, encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { applyRules } from '../../support/access-rules.ts';
import { end, push, QUEUE, take } from './queue-requests.ts';
import { between, bytes, request, Store, text } from './store.ts';

const FIRST = storedJobId(2, 0);
const EXPIRE: Operation = { type: 'keyExpire', limit: 100 };
const FENCED = { failure: { code: 'FENCED' } };

function withLeases(...ids: readonly bigint[]): Store {
  const store = new Store();
  for (const id of ids) store.run({ type: 'leaseGrant', id, ttlMs: 1_000 });
  return store;
}

function count(store: Store, folder: string): number {
  return store.keys(between(`${QUEUE}${folder}/`, `${QUEUE}${folder}0`)).length;
}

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

test('a job wakes one idle worker, and the others if that one does not react', () => {
  const store = withLeases(1n, 2n, 3n, 4n);
  store.run(...[1n, 2n, 3n, 4n].map((lease) => take(lease, 1)), push());
  expect(count(store, 'idle')).toBe(3);
  store.run(take(4n, 2, { maxJobs: 0 }));
  expect(count(store, 'idle'), 'a worker that stops passes the job on').toBe(2);
  store.runAt(WAKE_TIMEOUT_MS, { type: 'leaseRevoke', id: 3n }, EXPIRE);
  expect(count(store, 'idle')).toBe(0);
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
  expect(store.response(take(2n, 1, { ends: [end(FIRST, 'done')] }))).toMatchObject({ refused: [0] });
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
  machine.begin(machine.appliedIndex + 1, 0, [request({ type: 'leaseRevoke', id: 1n })], 1);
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
])('the rights "%s" decide who may push, take and retry', (rights, allowed) => {
  const store = new Store();
  store.run(applyRules(`user app ${rights}`));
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
])('a request with %s is refused', (_, operation, code) => {
  const limits = { maxKeyBytes: `${QUEUE}waiting/${FIRST}`.length, maxValueBytes: 9 };
  expect(decodeOperation(encodeOperation(operation), limits)).toMatchObject({ code });
});
