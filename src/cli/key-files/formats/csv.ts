/** Reads a table with the columns `key` and `value`. The header row shows which delimiter the file uses. */
import { CsvError, type Options, parse } from 'csv-parse/sync';

import { invalidArgumentError } from '../../../wire/errors.ts';
import { type FileEntry, type KeyFile, lineError, noticeOf } from './key-file.ts';

const DELIMITERS = [',', ';', '\t', '|'];
/** A title is short, and each line before the header is parsed once for each delimiter. */
const MAX_TITLE_LINES = 100;
const HAS_TEXT = /[^\s,;|"]/u;
const OPTIONS = { record_delimiter: '\n', relax_column_count: true, trim: true } as const satisfies Options;

interface Header {
  /** The lines above the header. */
  readonly title: readonly string[];
  readonly delimiter: string;
  /** In lowercase. */
  readonly columns: readonly string[];
}

export function readCsv(text: string, { prune = false }: { readonly prune?: boolean }): KeyFile {
  const header = findHeader(text);
  const { title, delimiter, columns } = header;
  checkHeader(header, { prune });
  const entries: FileEntry[] = [];
  let line = title.length + 1;
  const onRecord = (cells: string[]): null => {
    // Files that were concatenated repeat the header.
    const isHeader =
      cells.every((cell, at) => cell.toLowerCase() === (columns[at] ?? '')) && cells.length > 1;
    if (!isHeader && cells.some((cell) => cell !== '')) entries.push(toEntry(cells, header, line));
    line += cells.join('').split('\n').length;
    return null;
  };
  try {
    const table = text.slice(title.reduce((length, each) => length + each.length + 1, 0));
    parse(table, { ...OPTIONS, delimiter, on_record: onRecord });
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    // The library's message quotes the cell.
    throw lineError(
      line,
      'a quote is misplaced or not closed',
      'enclose the whole cell in ", and write each " in it as ""',
    );
  }
  const ignored = columns.filter((name) => !['key', 'value', ''].includes(name));
  const titleLines = title.filter((each) => HAS_TEXT.test(each)).length;
  const notices = [
    ...(titleLines === 0 ? [] : [`lines above the header skipped: ${titleLines}`]),
    ...noticeOf('columns skipped', ignored),
    ...noticeOf(
      'values stored as TRUE or FALSE, which a spreadsheet writes for true and false',
      entries.flatMap(({ key, value }) => (value === 'TRUE' || value === 'FALSE' ? [String(key)] : [])),
    ),
  ];
  return { entries, notices };
}

function findHeader(text: string): Header {
  const lines = text.split('\n', MAX_TITLE_LINES + 1);
  for (const [at, line] of lines.entries()) {
    for (const delimiter of DELIMITERS) {
      const columns = cellsOf(line.toLowerCase(), delimiter);
      if (columns.includes('key') && columns.includes('value')) {
        return { title: lines.slice(0, at), delimiter, columns };
      }
    }
  }
  throw invalidArgumentError(
    'the file has no header row with the columns key and value',
    'rename the columns in the header, or if there is none, add the line key,value above the first key',
  );
}

/** Returns no cells for a line that is not a row with this delimiter. */
function cellsOf(line: string, delimiter: string): readonly string[] {
  try {
    return parse(line, { ...OPTIONS, delimiter })[0] ?? [];
  } catch {
    return [];
  }
}

function checkHeader({ title, delimiter, columns }: Header, { prune }: { readonly prune: boolean }): void {
  const repeated = ['key', 'value'].find((name) => columns.indexOf(name) !== columns.lastIndexOf(name));
  if (repeated !== undefined) throw lineError(title.length + 1, `the column ${repeated} appears twice`);
  // Sorting a sheet can move its header below some keys, which would be lost with the title.
  const rows = title.map((line) => cellsOf(line, delimiter));
  // An empty row ends a title, but is too little proof for deleting the keys above it.
  const titleEnd = prune ? -1 : title.findLastIndex((line) => !HAS_TEXT.test(line));
  const at = rows.findLastIndex(
    (cells) =>
      /^[^\s#]+$/u.test(cells[columns.indexOf('key')] ?? '') &&
      (cells[columns.indexOf('value')] ?? '') !== '',
  );
  if (at <= titleEnd) return;
  throw lineError(
    at + 1,
    'the row above the header may be a key or a title',
    `move the header above all keys, or ${prune ? 'delete' : 'put an empty row below'} the title`,
  );
}

function toEntry(cells: readonly string[], { delimiter, columns }: Header, line: number): FileEntry {
  const key = cells[columns.indexOf('key')] ?? '';
  const value = cells[columns.indexOf('value')];
  const shown = JSON.stringify(delimiter);
  if (value === undefined) {
    throw lineError(line, `the row has no cell for its value; cells are separated by ${shown}`);
  }
  if (key === '') throw lineError(line, 'the row has no key');
  if (cells.some((cell, at) => cell !== '' && at >= columns.findLastIndex((name) => name !== '') + 1)) {
    throw lineError(
      line,
      'the row has more cells than the header',
      `put a value that contains ${shown} in quotes`,
    );
  }
  return { key, value, line };
}
