/** Selects the columns of a table that fit into the terminal. */
import type { Cell } from './cell.ts';
import { tableWidth } from './table.ts';

export interface Column {
  readonly name: string;
  /**
   * On a narrow terminal the columns with the highest rank are left out first. Columns without a rank always
   * stay.
   */
  readonly rank?: number;
}

/**
 * Returns the indexes of the columns that fit, without those that are empty in every row. `rows` has the
 * cells of all columns.
 */
export function selectFittingColumns(
  columns: readonly Column[],
  rows: readonly (readonly Cell[])[],
  width: number,
): readonly number[] {
  const rankOf = (index: number): number => columns[index]?.rank ?? -1;
  let indexes: readonly number[] = [...columns.keys()].filter(
    (index) => rows.length === 0 || rows.some((cells) => cells[index] !== ''),
  );
  const lines = [columns.map(({ name }) => name), ...rows];
  while (tableWidth(lines.map((cells) => indexes.map((index) => cells[index] ?? ''))) > width) {
    const highest = Math.max(...indexes.map(rankOf));
    if (highest < 0) break;
    indexes = indexes.filter((index) => rankOf(index) !== highest);
  }
  return indexes;
}
