import { expect, test } from 'vitest';

import { WorkMeter } from '../../../src/kv/cost/meter.ts';
import { OrderedKeys } from '../../../src/kv/tables/ordered-keys.ts';
import { ALL, between, put, remove, Store } from './store.ts';

/** Every number below `count` once, in a mixed order. */
function shuffled(count: number): readonly string[] {
  return Array.from({ length: count }, (_, i) => String((i * 7_919) % count).padStart(6, '0'));
}

test('20,000 keys that were put in mixed order are scanned in sorted order, and can be deleted and put again', () => {
  const store = new Store();
  store.run(...shuffled(20_000).map((key) => put(key, key)));
  const read = store.scan(between('004000', '016000'), {}, { maxPageRecords: 50_000, maxPageBytes: 1 << 30 });
  expect(read.records.map(({ key }) => Number(Buffer.from(key).toString()))).toEqual(
    Array.from({ length: 12_000 }, (_, i) => 4_000 + i),
  );
  expect(read.records.every(({ key, value }) => Buffer.compare(key, value) === 0)).toBe(true);
  expect(store.response(remove(between('000100', '019900')))).toMatchObject({ deleted: 19_800 });
  expect(store.scan(ALL, { countOnly: true }).count).toBe(200);
  store.run(...shuffled(20_000).map((key) => put(key, 'again')));
  expect(store.machine.keyCount).toBe(20_000);
});

test('the key index throws if an existing key is inserted or a missing key is removed', () => {
  const keys = new OrderedKeys(new WorkMeter());
  keys.insert('a');
  expect(() => keys.insert('a')).toThrow('duplicate key in the ordered key set');
  expect(() => keys.remove('b')).toThrow('cannot remove key: not found in the ordered key set');
  expect(keys.size).toBe(1);
});

test('the key index fills its chunks when keys arrive in order, and merges small chunks after deletions', () => {
  const keys = new OrderedKeys(new WorkMeter(), 512);
  const inOrder = Array.from({ length: 51_200 }, (_, i) => String(i).padStart(6, '0'));
  for (const key of inOrder) keys.insert(key);
  expect(keys.chunkCount).toBe(100);
  for (const [i, key] of inOrder.entries()) if (i % 512 !== 0) keys.remove(key);
  expect(keys.size).toBe(100);
  expect(keys.chunkCount).toBe(1);
});
