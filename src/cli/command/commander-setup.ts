/**
 * Configures Commander, the library that parses arguments. Quorate prints errors and sets the exit code
 * itself.
 */
import type { Command, CommanderError } from 'commander';

import type { SettingKind } from '../../server/config/setting-kinds.ts';
import { errorWithHint, invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import type { Io } from '../terminal/io.ts';
import { findCommand } from './command-words.ts';

const HELP_WIDTH = 100;
const MAX_HELP_WIDTH = 110;

/**
 * Makes Commander write to `io` and throw instead of exiting. Call this before adding commands, because they
 * copy the configuration when they are created.
 */
export function configureCommander(program: Command, io: Io): void {
  program
    .exitOverride()
    .showHelpAfterError(false)
    .configureOutput({
      writeOut: (text) => void io.stdout.write(text),
      // Suppress Commander's error lines: the caller prints the thrown error in the format of all other
      // errors.
      writeErr: (text) => {
        if (!text.startsWith('error:')) io.stderr.write(text);
      },
      getOutHelpWidth: () => Math.min(io.stdout.columns ?? HELP_WIDTH, MAX_HELP_WIDTH),
      getErrHelpWidth: () => Math.min(io.stderr.columns ?? HELP_WIDTH, MAX_HELP_WIDTH),
    });
}

/** Rewrites `help lease grant` as `lease grant --help`. Commander reads only one word after `help`. */
export function rewriteHelpCommand(program: Command, words: readonly string[]): readonly string[] {
  const path = words.filter((word) => word !== 'help' && word !== '--all');
  if (words[0] !== 'help' || path.some((word) => word.startsWith('-'))) return words;
  if (path.length === 0) return ['help'];
  let command = program;
  for (const word of path) {
    const next = findCommand(command, word);
    if (next === undefined) return command.error(`error: unknown command '${word}'`);
    command = next;
  }
  return [...path, '--help'];
}

/**
 * Converts a Commander error to INVALID_ARGUMENT. `help` is appended to the hint and says where to read more.
 * `hintForOption` may return a better hint for the name of an unknown option.
 */
export function toUsageError(
  error: CommanderError,
  help: string,
  hintForOption?: (name: string) => string | null,
): QuorateError {
  if (error.code === 'commander.help') {
    return new QuorateError('INVALID_ARGUMENT', 'a command is required', { cause: error });
  }
  const [sentence = '', ...more] = error.message.replace(/^error: /, '').split('\n');
  const suggestion = more.join(' ').replace(/^\((.*)\)$/, '$1 ');
  const dashed = /unknown option '-[^-]/.test(sentence);
  const dashes = dashed ? 'use -- before a value that starts with a dash; ' : '';
  const isSplit = error.code === 'commander.excessArguments' && !sentence.includes('Expected 0');
  const quotes = isSplit ? 'quote values that contain spaces; ' : '';
  const unknown = /^unknown option '--?([\w-]+)/u.exec(sentence)?.[1];
  const optionHint = unknown === undefined ? null : hintForOption?.(unknown);
  const hint = optionHint ?? (suggestion === '' ? dashes + quotes : suggestion) + help;
  return errorWithHint('INVALID_ARGUMENT', rewordCommanderError(sentence), hint, { cause: error });
}

/** Rewrites Commander's message for an invalid value to the form `invalid --timeout "5": it must be …`. */
function rewordCommanderError(sentence: string): string {
  return (
    sentence
      // The value of a misspelled option may be a password.
      .replace(/^(unknown option '(?:--[^=]*(?==)|-[up])).+/su, "$1'")
      .replace(/^option '.*?(--[\w-]+).*?' argument '(.*)' is invalid\. /su, 'invalid $1 "$2": ')
      .replace(/^command-argument value '(.*)' is invalid for argument '(.*?)'\. /su, 'invalid $2 "$1": ')
      .replace(/\.$/u, '')
  );
}

/**
 * Parses a flag's value with the parser of a node setting. Throws INVALID_ARGUMENT with the name of the flag.
 */
export function parseFlagValue<T>(flag: string, kind: SettingKind<T>, text: string): T {
  const result = kind.parse(text);
  if (result.ok) return result.value;
  throw invalidArgumentError(`invalid ${flag} "${text}"; allowed: ${result.rule}`);
}
