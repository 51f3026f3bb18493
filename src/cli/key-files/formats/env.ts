/**
 * Reads a `.env` file. Values mean what they mean to dotenv. That library skips what it cannot parse and keeps
 * the last of two assignments, so it gets one assignment at a time, and any other text is an error.
 */
import { parse } from 'dotenv';

import { type FileEntry, type FormatFlags, type KeyFile, lineError } from './key-file.ts';

const START = /^\s*(?:export\s+)?(?<name>[\w.-]+)\s*=\s*(?<quote>["'`]?)/u;
const BLANK = /^\s*(?:#.*)?$/su;

export function readEnv(text: string, _flags: FormatFlags): KeyFile {
  const entries: FileEntry[] = [];
  let line = 1;
  for (let at = 0; at < text.length;) {
    let statement = text.slice(at, endOfLine(text, at));
    if (!BLANK.test(statement)) {
      const start = START.exec(statement);
      if (start === null) throw lineError(line, 'expected NAME=VALUE, or a comment that begins with #');
      const { name = '', quote = '' } = start.groups ?? {};
      if (quote === '') checkUnquoted(statement, line);
      else statement = text.slice(at, endOfQuoted(text, at + start[0].length, quote, line));
      const { value = '' } = parse(`value=${quote}${statement.slice(start[0].length)}`);
      entries.push({ key: name, value, line });
    }
    at += statement.length + 1;
    line += statement.split('\n').length;
  }
  return { entries, notices: [] };
}

function endOfLine(text: string, from: number): number {
  const end = text.indexOf('\n', from);
  return end === -1 ? text.length : end;
}

/** For dotenv, any `#` begins a comment. For a shell and for Docker Compose, only one after a space does. */
function checkUnquoted(statement: string, line: number): void {
  if (!/^[^#]*[^#\s]#/u.test(statement)) return;
  throw lineError(
    line,
    'the # may begin a comment or belong to the value',
    'put the value in quotes, or a space before the comment',
  );
}

/** Returns the end of the line on which a quoted value ends. `from` follows its opening quote. */
function endOfQuoted(text: string, from: number, quote: string, line: number): number {
  const closing = text.indexOf(quote, from);
  if (closing === -1) throw lineError(line, `the ${quote} is not closed`);
  const end = endOfLine(text, closing);
  if (BLANK.test(text.slice(closing + 1, end))) return end;
  // Parsers disagree on whether the backslash of an escaped quote stays in the value.
  throw lineError(
    line,
    `the ${quote} is not closed, or the value contains another`,
    `enclose a value that contains ${quote} in another kind of quotes`,
  );
}
