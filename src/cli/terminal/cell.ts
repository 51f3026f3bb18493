/** A cell of a table. Its style is separate from its text, so that a key or a name cannot set one. */
import { escapeControlCharacters } from '../../base/printable.ts';
import type { Style } from './format-error.ts';

export type Cell = string | { readonly text: string; readonly style: Style };

export function styledCell(color: boolean, style: Style, text: string): Cell {
  return color ? { text, style } : text;
}

export function textOf(cell: Cell): string {
  return typeof cell === 'string' ? cell : cell.text;
}

export function printableTextOf(cell: Cell): string {
  return escapeControlCharacters(textOf(cell));
}
