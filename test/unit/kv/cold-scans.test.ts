import { expect, test } from 'vitest';

import type { Query, Read } from '../../../src/kv/contract/operation-and-query-types.ts';
import { ALL, bytes, PAGE, SCAN, type Store } from './store.ts';
import { KEY_COUNT, storeOnDisk } from './store-on-disk.ts';

const LIMITS = { ...PAGE, maxPageDiskWaitUs: 8_000 };
const SCAN_ALL = { ...SCAN, range: ALL };
const GET_ALL: Read = { type: 'get', keys: Array.from({ length: KEY_COUNT }, (_, key) => bytes(`k${key}`)) };

function txnOf(read: Read) {
  return { type: 'txn', when: [], do: [read], otherwise: [] } as const;
}

test.each([
  { readMs: 0.01, count: KEY_COUNT, resume: null },
  { readMs: 3, count: 3, resume: bytes('k2') },
  { readMs: 1_000, count: 1, resume: bytes('k0') },
])('with disk reads of $readMs ms, a page of a scan has $count records', ({ readMs, count, resume }) => {
  const store = storeOnDisk(readMs);
  const result = { count, more: resume !== null };
  expect(store.scan(ALL, {}, LIMITS)).toMatchObject(result);
  expect(store.historical(store.machine.revision, SCAN_ALL, LIMITS)).toMatchObject({ result, resume });
});

test('a scan in a transaction returns the same page on a slow and on a fast disk', () => {
  const txn = txnOf(SCAN_ALL);
  expect(storeOnDisk(20).response(txn)).toEqual(storeOnDisk(0).response(txn));
  expect(storeOnDisk(3).machine.query(txn, LIMITS)).toEqual(storeOnDisk(0).machine.query(txn, LIMITS));
});

/** Runs a query as a node does, and returns its result and the number of steps that it took. */
function runInSteps({ machine }: Store, query: Query) {
  const work = machine.queryInSteps(query, LIMITS);
  if (!('next' in work)) return { stepCount: 1, result: work };
  for (let stepCount = 1; ; stepCount += 1) {
    const { done, value } = work.next();
    if (done === true) return { stepCount, result: value };
  }
}

test.each([
  { name: 'a get of many keys', query: GET_ALL },
  { name: 'a get in a transaction', query: txnOf(GET_ALL) },
  { name: 'a scan in a transaction', query: txnOf(SCAN_ALL) },
])('$name yields between values only on a slow disk, and has the same result', ({ query }) => {
  const fast = runInSteps(storeOnDisk(0.01), query);
  expect(fast.stepCount).toBe(1);
  expect(runInSteps(storeOnDisk(20), query)).toEqual({ stepCount: KEY_COUNT / 2, result: fast.result });
});

test.each([
  { readMs: 3, chargedMs: 3 },
  { readMs: 60_000, chargedMs: 20 },
])('a disk read of $readMs ms counts as $chargedMs ms of work', ({ readMs, chargedMs }) => {
  const store = storeOnDisk(readMs);
  const { workUs } = store.machine;
  store.get('k0');
  expect((store.machine.workUs - workUs) / 1_000).toBeCloseTo(chargedMs, 1);
});

test('a snapshot needs no more pages on a slow disk than on a fast one', () => {
  const [slow, fast] = [3, 0].map((readMs) => [...storeOnDisk(readMs).machine.capture().pages()].length);
  expect(slow).toBe(fast);
});
