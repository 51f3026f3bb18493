/**
 * Parses JSON that people or their scripts have written. `JSON.parse` keeps the last of two fields with the
 * same name, rounds numbers, and often quotes the text, which may have secrets, instead of naming the place.
 */
import { messageOf } from '../base/thrown.ts';

/** Bounds the recursion. The deepest transaction that a node accepts has about 400 levels. */
const MAX_DEPTH = 512;

const WHITESPACE = /[ \t\r\n]*/uy;
const LITERAL = /(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)(?![\w.])/uy;

/** Converts a value, after those within it. `name` is that of the enclosing field, or empty at the top. */
export type Reviver = (name: string, value: unknown) => unknown;

/** Takes the error for a repeated field, whose last value then counts. `names` lead to it from the top. */
export type RepetitionHandler = (error: JsonError, names: readonly string[]) => void;

/** An error in the text, or one that the reviver has thrown, which is then the `cause`. */
export class JsonError extends Error {
  readonly problem: string;
  readonly line: number;
  readonly column: number;

  constructor(problem: string, textBefore: string, options?: ErrorOptions) {
    const lines = textBefore.split('\n');
    const column = (lines.at(-1)?.length ?? 0) + 1;
    super(`line ${lines.length}, column ${column}: ${problem}`, options);
    this.problem = problem;
    this.line = lines.length;
    this.column = column;
  }
}

/** The text has more than `maxValues` values. */
export class TooManyValuesError extends Error {}

export interface DocumentOptions {
  /** Also accepts both kinds of JavaScript comments and trailing commas, as the configuration of .NET does. */
  readonly allowsComments?: boolean;
  /** Counts the values at every level, including objects and lists. */
  readonly maxValues?: number;
}

/** Throws a `JsonError`, which quotes nothing from the text but the name of a field. */
export function parseStrictJson(text: string, revive?: Reviver, onRepetition?: RepetitionHandler): unknown {
  return new JsonReader(text, { revive, onRepetition }).readAll();
}

/** Like `parseStrictJson`, but returns each number as it is written, in a `JSON.rawJSON`. */
export function parseJsonKeepingNumbers(text: string, options?: DocumentOptions): unknown {
  return new JsonReader(text, { ...options, keepsNumbers: true }).readAll();
}

interface ReaderOptions extends DocumentOptions {
  readonly revive?: Reviver | undefined;
  readonly onRepetition?: RepetitionHandler | undefined;
  readonly keepsNumbers?: boolean;
}

/** Names a field in an error. A name that is no word may be a secret in the wrong place. */
export function describeField(name: string): string {
  return /^(?:[a-z_$/-]{1,24}|b64)$/iu.test(name) ? `the field "${name}"` : 'a field';
}

class JsonReader {
  readonly #text: string;
  readonly #revive: Reviver;
  readonly #onRepetition: RepetitionHandler | undefined;
  readonly #keepsNumbers: boolean;
  readonly #allowsComments: boolean;
  readonly #maxValues: number;
  readonly #names: string[] = [];
  #values = 0;
  #at = 0;

  constructor(
    text: string,
    {
      revive = (_name, value) => value,
      onRepetition,
      keepsNumbers = false,
      allowsComments = false,
      maxValues = Infinity,
    }: ReaderOptions,
  ) {
    this.#keepsNumbers = keepsNumbers;
    this.#allowsComments = allowsComments;
    this.#maxValues = maxValues;
    this.#onRepetition = onRepetition;
    this.#text = text;
    this.#revive = revive;
  }

  readAll(): unknown {
    const value = this.#readValue('', 0);
    if (this.#peek() !== '') throw this.#unexpected('the end of the input');
    return value;
  }

  #readValue(name: string, depth: number): unknown {
    const first = this.#peek();
    const start = this.#at;
    if (depth > MAX_DEPTH) throw this.#error(`nesting exceeds ${MAX_DEPTH} levels`);
    this.#values += 1;
    if (this.#values > this.#maxValues) {
      throw new TooManyValuesError(`the document has more than ${this.#maxValues} values`);
    }
    let value: unknown;
    if (first === '{') value = this.#readObject(depth + 1);
    else if (first === '[') value = this.#readArray(name, depth + 1);
    else value = first === '"' ? this.#readString() : this.#readLiteral();
    try {
      return this.#revive(name, value);
    } catch (cause) {
      throw new JsonError(messageOf(cause), this.#text.slice(0, start), { cause });
    }
  }

  #readObject(depth: number): object {
    const fields = new Map<string, unknown>();
    this.#readList('}', () => {
      if (this.#peek() !== '"') throw this.#unexpected('a field name in double quotes');
      const start = this.#at;
      const name = this.#readString();
      this.#names.push(name);
      if (fields.has(name)) {
        const error = this.#error(`${describeField(name)} appears twice`, start);
        if (this.#onRepetition === undefined) throw error;
        this.#onRepetition(error, this.#names);
      }
      if (!this.#skip(':')) throw this.#unexpected('a colon');
      fields.set(name, this.#readValue(name, depth));
      this.#names.pop();
    });
    return Object.fromEntries(fields);
  }

  #readArray(name: string, depth: number): readonly unknown[] {
    const items: unknown[] = [];
    this.#readList(']', () => void items.push(this.#readValue(`${name}[]`, depth)));
    return items;
  }

  /** Reads from an opening bracket to its `end`. */
  #readList(end: '}' | ']', readItem: () => void): void {
    this.#at += 1;
    if (this.#skip(end)) return;
    for (readItem(); !this.#skip(end); readItem()) {
      const commaAt = this.#at;
      if (!this.#skip(',')) throw this.#unexpected(`a comma or ${end}`);
      if (this.#allowsComments && this.#skip(end)) return;
      if (this.#peek() === end) throw this.#error('trailing comma', commaAt);
    }
  }

  #readString(): string {
    const start = this.#at;
    let end = start + 1;
    while (end < this.#text.length && this.#text[end] !== '"') end += this.#text[end] === '\\' ? 2 : 1;
    this.#at = end + 1;
    try {
      const value: string = JSON.parse(this.#text.slice(start, this.#at));
      // UTF-8 would store half of a surrogate pair as U+FFFD.
      if (value.isWellFormed()) return value;
    } catch {
      // Reported below, without the text.
    }
    throw this.#error('the string is not closed, or has a line break, a tab or an invalid \\ escape', start);
  }

  #readLiteral(): unknown {
    LITERAL.lastIndex = this.#at;
    const [source] = LITERAL.exec(this.#text) ?? [];
    if (source === undefined) throw this.#unexpected('a value, such as a string in double quotes');
    const value: unknown =
      this.#keepsNumbers && /\d/u.test(source) ? JSON.rawJSON(source) : JSON.parse(source);
    if (typeof value === 'number' && isRounded(value, source)) {
      throw this.#error('the number has too many digits to be exact; write a 64-bit integer as a string');
    }
    this.#at += source.length;
    return value;
  }

  /** Moves past whitespace and permitted comments, and returns the next character; an empty string at the end. */
  #peek(): string {
    do {
      WHITESPACE.lastIndex = this.#at;
      WHITESPACE.test(this.#text);
      this.#at = WHITESPACE.lastIndex;
    } while (this.#allowsComments && this.#skipComment());
    return this.#text.charAt(this.#at);
  }

  #skipComment(): boolean {
    const isBlock = this.#text.startsWith('/*', this.#at);
    if (!isBlock && !this.#text.startsWith('//', this.#at)) return false;
    const terminator = isBlock ? '*/' : '\n';
    const end = this.#text.indexOf(terminator, this.#at + 2);
    if (isBlock && end === -1) throw this.#error('the comment is not closed');
    this.#at = end === -1 ? this.#text.length : end + terminator.length;
    return true;
  }

  #skip(character: string): boolean {
    if (this.#peek() !== character) return false;
    this.#at += 1;
    return true;
  }

  #unexpected(expected: string): JsonError {
    const next = this.#peek();
    if (next === '/' || next === '#') {
      return this.#error(
        this.#allowsComments ? 'a comment begins with // or /*' : 'JSON does not allow comments',
      );
    }
    if (/\s/u.test(next)) return this.#error('a Unicode space, such as a no-break space; use a plain one');
    if (/[“”„]/u.test(next)) return this.#error('a typographic quotation mark; use "');
    return this.#error(`expected ${expected}${next === '' ? ', but the input ends' : ''}`);
  }

  #error(problem: string, at = this.#at): JsonError {
    return new JsonError(problem, this.#text.slice(0, at));
  }
}

/** Whether a number is beyond the exact integers, or has become an integer by losing its fraction. */
function isRounded(value: number, source: string): boolean {
  if (Math.abs(value) > Number.MAX_SAFE_INTEGER) return true;
  const [, whole = '', fraction = '', exponent = '0'] = /(\d+)(?:\.(\d+))?(?:e(.+))?/iu.exec(source) ?? [];
  const afterPoint = (whole + fraction).slice(Math.max(0, whole.length + Number(exponent)));
  return Number.isInteger(value) && /[1-9]/u.test(afterPoint);
}
