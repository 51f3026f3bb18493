import { expect, test } from 'vitest';

import { type CopyOnWriteRow, CopyOnWriteRows } from '../../../src/kv/tables/copy-on-write-rows.ts';

interface Row extends CopyOnWriteRow {
  value: string;
}

test('a table copies a changed row only while a snapshot is being taken, and then only once', () => {
  const rows = new Map<bigint, Row>([
    [1n, { value: 'a', capture: 0 }],
    [2n, { value: 'b', capture: 0 }],
  ]);
  const told: string[] = [];
  const captured = new CopyOnWriteRows(rows, ({ value }) => {
    told.push(value);
    return [value];
  });
  const change = (value: string): void => {
    for (const row of rows.values()) {
      captured.copyBeforeChange(row);
      row.value = value;
    }
  };
  change('c');
  expect(told).toEqual([]);
  captured.beginSnapshot();
  change('d');
  change('e');
  expect([...captured.pages(1)]).toEqual([[], [], ['c'], ['c'], []]);
  change('f');
  captured.endSnapshot();
  change('g');
  expect(told).toEqual(['c', 'c']);
  captured.beginSnapshot();
  expect([...captured.pages(9)]).toEqual([['g', 'g']]);
});
