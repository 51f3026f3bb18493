import { expect, test } from 'vitest';

import type { Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { createStateMachine } from '../../../src/kv/index.ts';
import { MemoryBlocks } from '../../simulator/disk/index.ts';
import { ALL, bytes, compact, one, put, remove, SCAN, Store } from './store.ts';

const KIB = 1_024;

/** Accepts no more data while `isFull` is true. */
class FullBlocks extends MemoryBlocks {
  isFull = true;
  asked = 0;

  override write(content: Uint8Array): number | null {
    this.asked += 1;
    return this.isFull ? null : super.write(content);
  }
}

function storeWith(cold: MemoryBlocks, budgetBytes = 8 * KIB): Store {
  const memory = { keySeed: 0, blockBytes: KIB, spill: { budgetBytes, cold } };
  return new Store(createStateMachine(undefined, memory));
}

const keyOf = (place: number): string => String(place).padStart(5, '0');
const valueOf = (place: number): string => `value ${place}`.padEnd(100, '.');

function fill(store: Store, count: number, from = 0): void {
  for (let place = from; place < from + count; place += 1) store.run(put(keyOf(place), valueOf(place)));
}

function expectAll(store: Store, count: number): void {
  const { records } = store.scan(ALL, {}, { maxPageRecords: count, maxPageBytes: 1 << 30 });
  expect(records.map(({ value }) => Buffer.from(value).toString())).toEqual(
    Array.from({ length: count }, (_, place) => valueOf(place)),
  );
}

test('values beyond the memory budget move to disk, and all of them can still be read', () => {
  const store = storeWith(new MemoryBlocks());
  for (let round = 0; round < 10; round += 1) {
    fill(store, 100, round * 100);
    expect(store.machine.values.memoryBytes).toBeLessThanOrEqual(8 * KIB);
  }
  expect(store.machine.values.coldBytes).toBeGreaterThan(90 * KIB);
  expectAll(store, 1_000);
});

test('comparing versions in a transaction reads no values from disk', () => {
  const store = storeWith(new MemoryBlocks());
  fill(store, 1_000);
  const { coldReads } = store.machine.values;
  const compare = { target: ALL, operator: '>', operand: { type: 'version', number: 0 } } as const;
  const txn = { type: 'txn', when: [compare], do: [], otherwise: [] } as const;
  expect(store.response(txn)).toMatchObject({ succeeded: true });
  expect(store.machine.values.coldReads).toBe(coldReads);
});

test('a write that returns no value reads no value from disk', () => {
  const store = storeWith(new MemoryBlocks());
  fill(store, 1_000);
  const { coldReads } = store.machine.values;
  const done: readonly Operation[] = [
    remove(one(keyOf(1))),
    remove(one(keyOf(2)), { conditions: [{ type: 'version', version: 1 }] }),
    put(keyOf(3), '', { conditions: [{ type: 'revision', modRevision: 5 }] }),
  ];
  expect(store.run(...done).map(({ type }) => type)).toEqual(['delete', 'delete', 'put']);
  expect(store.machine.values.coldReads).toBe(coldReads);
  const conflict = store.response(put(keyOf(4), '', { conditions: [{ type: 'absent' }] }));
  const current = { value: bytes(valueOf(4)) };
  expect(conflict).toMatchObject({ failure: { code: 'CONFLICT', current } });
});

test('a keys-only scan, a count and a scan that filters out all records read no values from disk', () => {
  const store = storeWith(new MemoryBlocks());
  fill(store, 1_000);
  const { revision } = store.machine;
  store.run(remove(ALL));
  const { coldReads } = store.machine.values;
  const read = { ...SCAN, range: ALL };
  const limits = { maxPageRecords: 1_000, maxPageBytes: 1 << 20 };
  for (const asked of [{ keysOnly: true }, { countOnly: true }]) {
    const found = store.historical(revision, { ...read, ...asked }, limits);
    expect(found).toMatchObject({ result: { count: 1_000 } });
  }
  const filter = {
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: revision + 1,
    maxCreateRevision: 0,
  };
  const filtered = store.machine.query({ type: 'historical', revision, read, filter }, limits);
  expect(filtered).toMatchObject({ result: { count: 0 } });
  expect(store.machine.values.coldReads).toBe(coldReads);
});

test('values stay in memory while the disk is full, and move to disk when it has room again', () => {
  const cold = new FullBlocks();
  const store = storeWith(cold);
  fill(store, 2_000);
  expect(cold.size).toBe(0);
  // Each attempt costs a failed write, so it is repeated only occasionally.
  expect(cold.asked).toBeLessThan(10);
  expectAll(store, 2_000);
  cold.isFull = false;
  fill(store, 4_000, 2_000);
  expect(store.machine.values.memoryBytes).toBeLessThanOrEqual(8 * KIB);
  expectAll(store, 6_000);
});

test('a scan loads no values back into memory, but repeated gets of one key do', () => {
  const store = storeWith(new MemoryBlocks());
  fill(store, 1_000);
  const before = store.machine.values;
  expectAll(store, 1_000);
  expect(store.machine.values).toMatchObject({
    memoryBytes: before.memoryBytes,
    coldBytes: before.coldBytes,
  });
  for (let time = 0; time < 8; time += 1) store.get(keyOf(3));
  const { coldReads } = store.machine.values;
  for (let time = 0; time < 100; time += 1) store.get(keyOf(3));
  expect(store.machine.values.coldReads).toBe(coldReads);
});

test('a value that many rejected writes return is loaded back into memory instead of being read each time', () => {
  const store = storeWith(new MemoryBlocks());
  fill(store, 1_000);
  const { coldReads } = store.machine.values;
  const rejected = put(keyOf(3), '', { conditions: [{ type: 'absent' }] });
  store.run(...Array.from({ length: 100 }, () => rejected));
  expect(store.machine.values.coldReads - coldReads).toBeLessThanOrEqual(8);
});

test('blocks that each hold only one live value are repacked, so their disk space is freed', () => {
  const cold = new MemoryBlocks();
  const store = storeWith(cold);
  for (let round = 0; round < 400; round += 1) {
    store.run(put(keyOf(round), valueOf(round)));
    for (let time = 0; time < 20; time += 1) store.run(put('x', valueOf(time)));
    store.run(compact(store.machine.revision));
    store.machine.cleanUp(1_000);
  }
  store.run(remove(one('x')));
  // The remaining data is 400 values of 100 bytes, and 800 KiB were written in total.
  expect(store.machine.values.coldBytes).toBeLessThan(100 * KIB);
  expectAll(store, 400);
});

test('a small value in the history does not keep the compacted large values of its block from being freed', () => {
  const store = storeWith(new MemoryBlocks());
  const large = 'x'.repeat(KIB / 4);
  for (let key = 0; key < 400; key += 1) {
    store.run(put(keyOf(key), 'old'));
    for (let time = 0; time < 3; time += 1) store.run(put('large', large));
  }
  const { revision } = store.machine;
  for (let key = 0; key < 400; key += 1) store.run(put(keyOf(key), 'new'));
  store.run(compact(revision));
  for (let turn = 0; turn < 50; turn += 1) store.machine.cleanUp(1_000);
  const { memoryBytes, coldBytes } = store.machine.values;
  // The remaining data is 800 values of 3 bytes. The old ones had 300 KiB beside them.
  expect(memoryBytes + coldBytes).toBeLessThan(10 * KIB);
  const keys = Array.from({ length: 400 }, (_, key) => bytes(keyOf(key)));
  const historical = store.historical(revision, { type: 'get', keys });
  expect(historical).toMatchObject({ result: { records: keys.map(() => ({ value: bytes('old') })) } });
});

test('no values are left on disk after all keys are deleted and the history is compacted', () => {
  const cold = new MemoryBlocks();
  const store = storeWith(cold);
  fill(store, 1_000);
  fill(store, 1_000);
  store.run(remove(ALL));
  store.run(put('last', ''));
  store.run(compact(store.machine.revision));
  store.machine.cleanUp(10_000);
  expect(cold.size).toBe(0);
  expect(store.machine.values).toMatchObject({ coldBytes: 0 });
  expect(store.machine.values.memoryBytes).toBeLessThanOrEqual(KIB);
});
