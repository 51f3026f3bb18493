/**
 * Reads a `.env` file. Values mean what they mean to dotenv, and those that a shell or Docker Compose would
 * expand or unescape are rejected. dotenv skips what it cannot parse and keeps the last of two assignments,
 * so it gets one value at a time, and any other text is an error.
 *
 * No pattern here repeats `.` or a negated class, which overflows the stack on a line of some megabytes.
 */
import { parse } from 'dotenv';

import { tryDecodeBase64 } from '../../../../wire/bytes/json-bytes.ts';
import { type FormatFlags, type KeyFile, lineError } from './key-file.ts';

const START = /^\s*(?:export\s+)?(?<name>[\w.-]+)\s*=\s*(?<quote>["'`]?)/u;
const BLANK = /^\s*(?:#|$)/u;
/** Encoders wrap their output at 60 (Ruby), 64 (OpenSSL) or 76 characters (`base64`). */
const ENCODED_END = /[\w+/-]{60}$/u;
const MAX_WRAP_WIDTH = 76;
/** A full line of OpenSSL or `base64`. A hexadecimal secret often has the same length. */
const FULL_BASE64_LINE = /(?<![a-z\d+/])(?![\da-f]+$)(?:[a-z\d+/]{64}|[a-z\d+/]{76})$/iu;

interface Assignment {
  readonly name: string;
  /** Empty if the value has no quotes. */
  readonly quote: string;
  /** The value as it is written, with its quotes and without a comment. */
  readonly source: string;
  readonly line: number;
}

export function readEnv(text: string, { literal = false }: FormatFlags): KeyFile {
  const assignments = splitAssignments(text);
  const names = new Set(assignments.map(({ name }) => name));
  const entries = assignments.map((assignment) => {
    const { name, source, line } = assignment;
    const problem = literal ? null : findAmbiguity(assignment, names);
    if (problem !== null) {
      const hint = 'write the final value in single quotes, or add --literal to store it as dotenv reads it';
      throw lineError(line, problem, hint);
    }
    // The default parser overflows the stack on a long value.
    const { value = '' } = parse(`value=${source}`, { fast: true });
    return { key: name, value, line };
  });
  return { entries, notices: [] };
}

function splitAssignments(text: string): readonly Assignment[] {
  const assignments: Assignment[] = [];
  let line = 1;
  for (let at = 0; at < text.length;) {
    let statement = text.slice(at, endOfLine(text, at));
    if (!BLANK.test(statement)) {
      const previous = assignments.at(-1);
      if (previous?.line === line - 1 && continuesBase64(previous.source, statement)) {
        throw lineError(
          line,
          'the line may be the rest of a wrapped base64 value',
          "join it to the line above, or if it is a name without a value, write NAME=''",
        );
      }
      const start = START.exec(statement);
      if (start === null) throw lineError(line, 'expected NAME=VALUE, or a comment that begins with #');
      const { name = '', quote = '' } = start.groups ?? {};
      const from = at + start[0].length - quote.length;
      const source = quote === '' ? readUnquoted(statement, from - at, line) : readQuoted(text, from, line);
      assignments.push({ name, quote, source, line });
      statement = text.slice(at, endOfLine(text, from + source.length));
    }
    at += statement.length + 1;
    line += statement.split('\n').length;
  }
  return assignments;
}

function endOfLine(text: string, from: number): number {
  const end = text.indexOf('\n', from);
  return end === -1 ? text.length : end;
}

/** For dotenv, any `#` begins a comment. For a shell and for Docker Compose, only one after a space does. */
function readUnquoted(statement: string, from: number, line: number): string {
  const comment = statement.indexOf('#');
  if (comment === -1) return statement.slice(from).trimEnd();
  if (/\s/u.test(statement.charAt(comment - 1))) return statement.slice(from, comment).trimEnd();
  throw lineError(
    line,
    'the # may begin a comment or belong to the value',
    'put the value in quotes, or a space before the comment',
  );
}

/** Returns the value whose opening quote is at `from`, with both quotes. */
function readQuoted(text: string, from: number, line: number): string {
  const quote = text.charAt(from);
  const closing = text.indexOf(quote, from + 1);
  if (closing === -1) throw lineError(line, `the ${quote} is not closed`);
  if (BLANK.test(text.slice(closing + 1, endOfLine(text, closing)))) return text.slice(from, closing + 1);
  // Parsers disagree on whether the backslash of an escaped quote stays in the value.
  throw lineError(
    line,
    `the ${quote} is not closed, or the value contains another`,
    `enclose a value that contains ${quote} in another kind of quotes`,
  );
}

/** Whether `statement` may continue `value`. With its padding, the last line of base64 looks like `NAME=`. */
function continuesBase64(value: string, statement: string): boolean {
  const end = value.slice(-MAX_WRAP_WIDTH - 1);
  if (!ENCODED_END.test(end)) return false;
  // The host of a URL, or a comment, may follow the padding.
  const [tail] = /^[\w+/-]+(?:=+(?=[\s@]|$)|$)/u.exec(statement) ?? [];
  if (tail === undefined) return false;
  if (tail.endsWith('==')) return true;
  if (tryDecodeBase64(tail.replaceAll(/[-_]/gu, '/')) === null) return false;
  const isUsualName = /^(?:[A-Z][A-Z\d_]*|[a-z][a-z\d_]*)=$/u.test(tail);
  return !isUsualName || (!tail.includes('_') && FULL_BASE64_LINE.test(end));
}

/** Returns why programs read a value differently; null if they agree. `names` are those that the file defines. */
function findAmbiguity({ quote, source }: Assignment, names: ReadonlySet<string>): string | null {
  if (quote === "'") return null;
  if (quote === '' ? source.includes('\\') : hasAmbiguousEscape(source)) {
    return 'the backslash may be an escape or belong to the value';
  }
  if (source.includes('$$')) return 'the $$ is one $ to Docker Compose, but two to other programs';
  // Any other $ is usually part of a password or a hash.
  const words = source.matchAll(/\$(?<name>[A-Za-z_]\w*)/gu);
  if (source.includes('${') || words.some((word) => names.has(word.groups?.['name'] ?? ''))) {
    return 'the value refers to a variable, and variables are not expanded';
  }
  if (hasPair(source, '$(', ')') || hasPair(source, '`', '`')) {
    return 'a shell would run the text in $(…) or in backticks as a command';
  }
  const isJson = /^[[{]/u.test(source);
  if (quote === '' && !isJson && (hasPair(source, '"', '"') || hasPair(source, "'", "'"))) {
    return 'a shell removes the quotes within the value, but other programs keep them';
  }
  return null;
}

/** In double quotes, `\n` and `\r` are line breaks, unless other backslashes suggest a Windows path. */
function hasAmbiguousEscape(source: string): boolean {
  return /\\[\\$"'`abftv0\n]/u.test(source) || (/\\[nr]/u.test(source) && /\\[^nr]/u.test(source));
}

function hasPair(source: string, opening: string, closing: string): boolean {
  const at = source.indexOf(opening);
  return at !== -1 && source.includes(closing, at + opening.length);
}
