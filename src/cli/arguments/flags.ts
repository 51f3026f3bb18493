/**
 * Defines command-line flags. A flag that says how to reach a cluster or how to print has an environment
 * variable, such as `QUORATE_TIMEOUT=3s` for `--timeout 3s`. The flags of a single call have none, so that
 * the environment cannot change what a command in a script reads or writes.
 */
import { type Command, InvalidArgumentError, Option } from 'commander';

import { describeRange, parseQuantity, type Quantity } from '../../base/units.ts';
import { trimFileValue } from '../../input/trim-file-value.ts';
import { invalidArgumentError, wrapError } from '../../wire/errors.ts';

const variables = new WeakMap<Option, string>();
const choices = new WeakMap<object, readonly string[]>();

/** Defines a flag with an environment variable. */
export function envFlag(flags: string, about: string, parse?: (text: string) => unknown): Option {
  const option = new Option(flags, about);
  if (parse !== undefined) option.argParser(parse);
  const name = (option.long ?? '').replace(/^--/, '');
  const variable = `QUORATE_${name.replaceAll('-', '_').toUpperCase()}`;
  variables.set(option, variable);
  option.description = `${about} [${variable}]`;
  return option;
}

/** Fills in options from their environment variables. An option that has been set keeps its value. */
export function applyEnvVariables(command: Command, env: Readonly<Record<string, string | undefined>>): void {
  for (const option of command.options) {
    const variable = variables.get(option);
    if (variable === undefined) continue;
    const text = trimFileValue(env[variable] ?? '');
    if (text === '') continue;
    const name = option.attributeName();
    if (command.getOptionValueSource(name) !== undefined) continue;
    command.setOptionValueWithSource(name, parseEnvValue(option, variable, text), 'env');
  }
}

function parseEnvValue(option: Option, variable: string, text: string): unknown {
  try {
    return option.parseArg === undefined ? text : option.parseArg(text, undefined);
  } catch (error) {
    throw wrapError('INVALID_ARGUMENT', `invalid ${variable} "${text}"`, error);
  }
}

export function integerParser(min: number, max: number = Number.MAX_SAFE_INTEGER): (text: string) => number {
  return quantityParser('count', min, max, 1);
}

export function choiceParser<T extends string>(...words: readonly T[]): (text: string) => T {
  const parse = (text: string): T => {
    const found = words.find((word) => word === text);
    if (found !== undefined) return found;
    throw new InvalidArgumentError(`it must be one of ${words.join(', ')}.`);
  };
  choices.set(parse, words);
  return parse;
}

/** Returns the words that a parser from `choiceParser` accepts; none for any other parser. */
export function choicesOf(parse: object | undefined): readonly string[] {
  return (parse && choices.get(parse)) ?? [];
}

/**
 * Parses a path argument. Rejects an empty path, which usually comes from an unset shell variable and would
 * select the working directory.
 */
export function parseFilePath(text: string): string {
  if (text !== '') return text;
  throw new InvalidArgumentError('it must be a path, not an empty string.');
}

/**
 * Parses the path of an output file. The names of standard output become `-`, because replacing the file
 * behind them would detach it from the shell's redirection.
 */
export function parseOutputPath(text: string): string {
  return ['/dev/stdout', '/dev/fd/1', '/proc/self/fd/1'].includes(text) ? '-' : parseFilePath(text);
}

/** Returns the flag that turns off the protection of existing files (terminal/replace-file.ts). */
export function overwriteFlag(what = 'FILE, whatever it contains'): Option {
  return new Option('--overwrite', `replace ${what}`);
}

/**
 * Parses the path of a directory. Rejects `-`, which stands for standard input or output wherever a file is
 * named.
 */
export function parseDirectoryPath(text: string): string {
  if (text !== '-') return parseFilePath(text);
  throw new InvalidArgumentError('it must be a directory, not - (standard input or output).');
}

/** For each kind of argument, the hint that is shown when the argument is not valid UTF-8. */
const NON_UTF8_HINTS = {
  key: 'for a binary key, use txn with {"b64": "…"} as the key',
  prefix: 'for a binary prefix, use txn with {"prefix": {"b64": "…"}}',
  value: 'for a binary value, pass - as VALUE and use standard input',
  'fenced prefix': 'for a binary prefix, use db.fences in the SDK',
  name: 'use a valid UTF-8 name',
  text: 'encode it as UTF-8',
} as const;

/**
 * Rejects arguments that are not UTF-8. Node.js replaces invalid bytes with U+FFFD, so different keys would
 * become the same one, and a delete could hit the wrong key.
 */
export function utf8Parser(what: keyof typeof NON_UTF8_HINTS): (typed: string) => string {
  return (typed) => {
    if (!typed.includes('\uFFFD')) return typed;
    // A value may be a secret.
    const subject = what === 'value' ? what : `${what} "${typed}"`;
    const message = `the ${subject} is not valid UTF-8, or contains the replacement character U+FFFD`;
    throw invalidArgumentError(message, NON_UTF8_HINTS[what]);
  };
}

/** Returns a parser for milliseconds or bytes in an inclusive range. See `parseQuantity` for `bareUnit`. */
export function quantityParser(
  quantity: Quantity,
  min: number,
  max: number,
  bareUnit?: number,
): (text: string) => number {
  return (text) => {
    const value = parseQuantity(quantity, text, bareUnit);
    if (value >= min && value <= max) return value;
    throw new InvalidArgumentError(`it must be ${describeRange(quantity, min, max)}.`);
  };
}

const MAX_TIMEOUT_MS = 600_000;

/** Parses a timeout or an interval from 1ms to 10m. The unit is required. */
export const parseDuration = quantityParser('duration', 1, MAX_TIMEOUT_MS);

export function ifRevisionFlag(): Option {
  const description = 'only if the key was last modified at revision N; 0: only if it is absent';
  return new Option('--if-revision <N>', description).argParser(integerParser(0));
}

export function bumpRevisionFlag(): Option {
  return new Option(
    '--bump-revision <N>',
    'advance the revision by at least N; needed only if a revision derived from the system clock is too low',
  ).argParser(integerParser(1));
}

/** Parses comma-separated node IDs. A repeated flag adds to the `earlier` ones, so that none is ignored. */
export function parseNodeIds(text: string, earlier: readonly string[] = []): readonly string[] {
  const ids = text.split(',');
  if (ids.includes('')) throw new InvalidArgumentError('it must be a list of node IDs, such as n1,n2.');
  return [...earlier, ...ids];
}
