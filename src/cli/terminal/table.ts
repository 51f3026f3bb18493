/** Aligns table columns by the display width of their text, which can differ from the string length. */
import stringWidth from 'string-width';

import { type Cell, printableTextOf } from './cell.ts';
import { colorize } from './format-error.ts';

const GAP = '  ';
/** A column is never narrowed to fewer characters than this. */
const MIN_COLUMN_WIDTH = 12;
/**
 * Maximum width to which a column is padded if the output is not a terminal. A longer cell is printed in
 * full, and shifts the rest of its row.
 */
const MAX_PADDED_WIDTH = 100;

export function columnWidths(
  lines: readonly (readonly Cell[])[],
  width = Number.POSITIVE_INFINITY,
): number[] {
  const widths = untruncatedColumnWidths(lines);
  if (width === Number.POSITIVE_INFINITY) return widths.map((each) => Math.min(each, MAX_PADDED_WIDTH));
  return shrinkToFit(widths, width);
}

/** Returns the width of a table in which no cell is cut. */
export function tableWidth(lines: readonly (readonly Cell[])[]): number {
  return lineWidth(untruncatedColumnWidths(lines));
}

function untruncatedColumnWidths(lines: readonly (readonly Cell[])[]): number[] {
  const widths: number[] = [];
  for (const cells of lines) {
    cells.forEach((cell, column) => {
      widths[column] = Math.max(widths[column] ?? 0, displayWidth(printableTextOf(cell)));
    });
  }
  return widths;
}

function lineWidth(widths: readonly number[]): number {
  return widths.reduce((sum, each) => sum + each, 0) + GAP.length * (widths.length - 1);
}

/** Narrows the widest column, step by step, until the line fits or all columns are at their minimum. */
function shrinkToFit(widths: number[], width: number): number[] {
  let excess = lineWidth(widths) - width;
  while (excess > 0) {
    const widest = Math.max(...widths);
    if (widest <= MIN_COLUMN_WIDTH) break;
    const others = widths.filter((each) => each < widest);
    const step =
      Math.min(excess, widest - Math.max(MIN_COLUMN_WIDTH, ...others), widest - MIN_COLUMN_WIDTH) || 1;
    const column = widths.indexOf(widest);
    widths[column] = widest - step;
    excess -= step;
  }
  return widths;
}

/**
 * Formats one table row, padding each cell to its column's width. Longer cells are cut only if `width` is
 * finite.
 */
export function formatTableRow(
  cells: readonly Cell[],
  widths: readonly number[],
  width = Number.POSITIVE_INFINITY,
): string {
  return cells
    .map((cell, column) => {
      const text = printableTextOf(cell);
      const cellWidth = widths[column] ?? displayWidth(text);
      const isCut = width !== Number.POSITIVE_INFINITY && displayWidth(text) > cellWidth;
      const fitted = isCut ? truncateCell(text, cellWidth) : text;
      const styled = typeof cell === 'string' ? fitted : colorize(true, cell.style, fitted);
      const missing = Math.max(0, cellWidth - displayWidth(fitted));
      return column === cells.length - 1 ? styled : styled + ' '.repeat(missing);
    })
    .join(GAP)
    .trimEnd();
}

/** In a bundle, `string-width` is loaded at its first call, which takes 50 ms. Most tables do without it. */
function displayWidth(text: string): number {
  return /^[ -~]*$/u.test(text) ? text.length : stringWidth(text);
}

/**
 * Splits text into graphemes, so that a character of several code points, such as a flag, is never cut in
 * two. It is created on first use, because that loads data of ICU.
 */
let characters: Intl.Segmenter | undefined;

/** Shortens a cell to `cellWidth` terminal columns, with an ellipsis at the end. */
function truncateCell(cell: string, cellWidth: number): string {
  let kept = '';
  let used = 0;
  characters ??= new Intl.Segmenter();
  for (const { segment } of characters.segment(cell)) {
    const width = displayWidth(segment);
    if (used + width > cellWidth - 1) break;
    kept += segment;
    used += width;
  }
  return `${kept}…`;
}
