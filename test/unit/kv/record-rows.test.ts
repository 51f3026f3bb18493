import { expect, test } from 'vitest';

import type { KvRecord } from '../../../src/kv/contract/operation-and-query-types.ts';
import { WorkMeter } from '../../../src/kv/cost/meter.ts';
import { ALL_IN_MEMORY } from '../../../src/kv/rows/memory-options.ts';
import { RecordRows, type RowNumber } from '../../../src/kv/rows/record-rows.ts';
import { ValueBlocks } from '../../../src/kv/rows/value-blocks.ts';
import { ValueDefragmenter } from '../../../src/kv/rows/value-defragmenter.ts';
import { bytes } from './store.ts';

const key = bytes('key');
const rowsInMemory = (): RecordRows => new RecordRows(new ValueBlocks(new WorkMeter(), ALL_IN_MEMORY));
const HASH = { a: 1, b: -2, c: 2 ** 31 - 1, d: -(2 ** 31) };

function record(number: number): KvRecord {
  const value = bytes(`value ${number}`);
  return { key, value, createRevision: number, modRevision: 2 ** 52 + number, version: number, lease: -1n };
}

test('a row returns the written data, on the first page and on later ones', () => {
  const rows = rowsInMemory();
  const written = Array.from({ length: 10_000 }, (_, i) => {
    const row = rows.allocate('');
    rows.write(row, record(i), { ...HASH, a: i }, 0);
    return row;
  });
  expect(written.every((row, i) => rows.version(row) === i && rows.hash(row).a === i)).toBe(true);
  for (const i of [0, 1, 4_095, 4_096, 8_191, 8_192, 9_999]) {
    expect(rows.read(written[i] ?? -1, key)).toEqual(record(i));
    expect(rows.hash(written[i] ?? -1)).toEqual({ ...HASH, a: i });
  }
});

test('the value of a released row can no longer be read, and the next allocation reuses the row', () => {
  const rows = rowsInMemory();
  const row = rows.allocate('');
  rows.write(row, record(1), HASH, 0);
  rows.write(rows.allocate(''), record(2), HASH, 0);
  rows.releaseValue(row);
  rows.release(row);
  expect(() => rows.value(row)).toThrow('value refers to an unallocated block');
  expect(rows.allocate('')).toBe(row);
});

test('empty pages of rows are released except for one, and rows that are allocated afterwards keep their data', () => {
  const rows = rowsInMemory();
  const put = (i: number): RowNumber => {
    const row = rows.allocate(`key ${i}`);
    rows.write(row, record(i), HASH, 0);
    return row;
  };
  const remove = (row: RowNumber): void => {
    rows.releaseValue(row);
    rows.release(row);
  };
  const first = Array.from({ length: 20_000 }, (_, i) => put(i));
  expect(rows.pageCount).toBe(5);
  const kept = first.filter((_, i) => i === 10_000);
  for (const row of first) if (!kept.includes(row)) remove(row);
  expect(rows.pageCount).toBe(2);
  const second = Array.from({ length: 20_000 }, (_, i) => put(i));
  expect(rows.pageCount).toBe(5);
  expect(new Set([...kept, ...second]).size).toBe(20_001);
  expect(second.every((row, i) => rows.keyTextOf(row) === `key ${i}` && rows.version(row) === i)).toBe(true);
  expect(kept.map((row) => rows.keyTextOf(row))).toEqual(['key 10000']);
});

test('an empty value uses no block', () => {
  const rows = rowsInMemory();
  const row = rows.allocate('');
  rows.write(row, { ...record(1), value: bytes('a large block').subarray(7, 7) }, HASH, 0);
  expect(rows.value(row).buffer.byteLength).toBe(0);
});

/** Counts how often a value is checked for moving. */
class CountedBlocks extends ValueBlocks {
  looks = 0;

  override isSparse(number: number): boolean {
    this.looks += 1;
    return super.isSparse(number);
  }
}

const HUNDRED = Array.from({ length: 100 }, (_, i) => record(i));

test('a search for values to move out of sparse blocks that finds none is repeated only after more deletions', () => {
  const blockBytes = 1_024;
  const values = new CountedBlocks(new WorkMeter(), { ...ALL_IN_MEMORY, blockBytes });
  const rows = new RecordRows(values);
  const packing = new ValueDefragmenter(values, [rows]);
  const part = new Uint8Array(blockBytes / 8);
  const fillBlock = (own: () => void): void => {
    own();
    for (let place = 1; place < 8; place += 1) {
      const { block } = values.add(part);
      values.release(block, part.length);
    }
  };
  // These values have no owner.
  for (const _ of HUNDRED) fillBlock(() => values.add(part));
  for (const small of HUNDRED) rows.write(rows.allocate(''), small, HASH, 0);
  expect(values.isFragmented).toBe(true);
  for (let turn = 0; turn < 50; turn += 1) packing.advance(1_000);
  expect(values.looks).toBeLessThan(10_000);

  const { memoryBytes } = values.status;
  for (const small of HUNDRED) {
    fillBlock(() => rows.write(rows.allocate(''), { ...small, value: part }, HASH, 0));
  }
  for (let turn = 0; turn < 50; turn += 1) packing.advance(1_000);
  expect(values.status.memoryBytes).toBeLessThan(memoryBytes + 25 * blockBytes);
});
