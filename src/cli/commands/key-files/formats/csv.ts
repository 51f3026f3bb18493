/** Reads a table with the columns `key` and `value`. The header row shows which delimiter the file uses. */
import { CsvError, type InfoField, type Options, parse } from 'csv-parse/sync';

import { invalidArgumentError, type QuorateError } from '../../../../wire/errors.ts';
import { type FileEntry, type KeyFile, lineError, noticeOf } from './key-file.ts';

const DELIMITERS = [',', ';', '\t', '|'];
/** A title is short, and each line before the header is parsed once for each delimiter. */
const MAX_TITLE_LINES = 100;
const HAS_TEXT = /[^\s,;|"]/u;
const OPTIONS = {
  record_delimiter: '\n',
  relax_column_count: true,
  relax_quotes: true,
  trim: true,
} as const satisfies Options;

interface Header {
  /** The lines above the header. */
  readonly title: readonly string[];
  readonly delimiter: string;
  /** In lowercase. */
  readonly columns: readonly string[];
  /** Whether `key` or `value` has spaces around it, which shows that the columns are aligned with spaces. */
  readonly isPadded: boolean;
}

interface Row {
  readonly cells: readonly string[];
  /** The cells as they are written, with their quotes and spaces. */
  readonly sources: readonly string[];
  readonly line: number;
}

export function readCsv(text: string, { prune = false }: { readonly prune?: boolean }): KeyFile {
  const header = findHeader(text);
  const { title, columns } = header;
  checkHeader(header, { prune });
  const entries: FileEntry[] = [];
  const table = text.slice(title.reduce((length, each) => length + each.length + 1, 0));
  forEachRow(table, header, (row) => {
    const { cells } = row;
    // Files that were concatenated repeat the header.
    const isHeader =
      cells.every((cell, at) => cell.toLowerCase() === (columns[at] ?? '')) && cells.length > 1;
    if (!isHeader && cells.some((cell) => cell !== '')) entries.push(toEntry(row, header));
  });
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

function forEachRow(table: string, { title, delimiter }: Header, onRow: (row: Row) => void): void {
  const bytes = Buffer.from(table);
  let sources: string[] = [];
  let cellStart = 0;
  /** Does not count empty lines, which the parser skips. */
  let line = title.length + 1;
  const onCell = (cell: string, { bytes: cellEnd, quoting, empty_lines }: InfoField): string => {
    const source = bytes.toString('utf8', cellStart, cellEnd);
    // `relax_quotes` also accepts text after a closing quote, so an unclosed quote could swallow rows.
    if (quoting && source.trim() !== `"${cell.replaceAll('"', '""')}"`) throw quoteError(line + empty_lines);
    sources.push(source);
    cellStart = cellEnd + 1;
    return cell;
  };
  try {
    parse(bytes, {
      ...OPTIONS,
      delimiter,
      skip_empty_lines: true,
      cast: onCell,
      on_record: (cells, { empty_lines }) => {
        onRow({ cells, sources, line: line + empty_lines });
        line += cells.join('').split('\n').length;
        sources = [];
        return null;
      },
    });
  } catch (error) {
    // The library's message quotes the cell.
    throw error instanceof CsvError ? quoteError(line + Number(error['empty_lines'])) : error;
  }
}

function quoteError(line: number): QuorateError {
  return lineError(
    line,
    'a quote is misplaced or not closed',
    'enclose the whole cell in ", and write each " in it as ""',
  );
}

function findHeader(text: string): Header {
  const lines = text.split('\n', MAX_TITLE_LINES + 1);
  for (const [at, line] of lines.entries()) {
    if (!/key/iu.test(line) || !/value/iu.test(line)) continue;
    for (const delimiter of DELIMITERS) {
      const columns = cellsOf(line.toLowerCase(), delimiter);
      if (columns.includes('key') && columns.includes('value')) {
        const isPadded = line
          .split(delimiter)
          .some((name) => name !== name.trim() && /^"?(?:key|value)"?$/iu.test(name.trim()));
        return { title: lines.slice(0, at), delimiter, columns, isPadded };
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
  const at = rows.findLastIndex((cells) => {
    const key = cells[columns.indexOf('key')] ?? '';
    return key !== '' && !/[\s#]/u.test(key) && (cells[columns.indexOf('value')] ?? '') !== '';
  });
  if (at <= titleEnd) return;
  throw lineError(
    at + 1,
    'the row above the header may be a key or a title',
    `move the header above all keys, or ${prune ? 'delete' : 'put an empty row below'} the title`,
  );
}

function toEntry({ cells, sources, line }: Row, { delimiter, columns, isPadded }: Header): FileEntry {
  const key = cells[columns.indexOf('key')] ?? '';
  const value = cells[columns.indexOf('value')];
  const shown = JSON.stringify(delimiter);
  if (value === undefined) {
    throw lineError(line, `the row has no cell for its value; cells are separated by ${shown}`);
  }
  if (key === '') throw lineError(line, 'the row has no key');
  if (cells.findLastIndex((cell) => cell !== '') > columns.findLastIndex((name) => name !== '')) {
    throw lineError(
      line,
      'the row has more cells than the header',
      `put a value that contains ${shown} in quotes`,
    );
  }
  // As in `<a href="1,2">`, the quotes do not protect the delimiter, so the rest would go to another column.
  if (sources.filter((source) => source.split('"').length % 2 === 0).length > 1) throw quoteError(line);
  const endsWithSpace = (column: string): boolean => {
    const source = sources[columns.indexOf(column)]?.trimStart() ?? '';
    return !source.startsWith('"') && source !== source.trimEnd();
  };
  if (!isPadded && (endsWithSpace('key') || endsWithSpace('value'))) {
    throw lineError(
      line,
      'a cell ends with a space, which may be padding or belong to it',
      'put the cell in quotes to keep the space, or delete the space',
    );
  }
  return { key, value, line };
}
