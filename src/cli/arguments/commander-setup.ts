/**
 * Configures Commander, the library that parses arguments. Quorate prints errors and sets the exit code
 * itself.
 */
import {
  Command,
  type CommanderError,
  type ErrorOptions,
  type Help,
  type HelpContext,
  type ParseOptionsResult,
} from 'commander';

import type { SettingKind } from '../../server/config/setting-kinds.ts';
import { errorWithHint, invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import type { Io } from '../terminal/io.ts';
import { argumentAt, defaultCommandOf, findCommand } from './command-words.ts';
import { rejectMisleadingPaths } from './misleading-paths.ts';
import { rejectEmptyValues, rejectShiftedWords } from './omitted-values.ts';
import { isOptionName, isPlainWord, lacksSecret } from './secrets.ts';
import { suggestNames } from './suggestions.ts';

const HELP_WIDTH = 100;
const MAX_HELP_WIDTH = 110;

const NOT_SHOWN = '(not shown, because it may be a secret)';
/** Commander's message for the invalid value of an option or an argument. */
const INVALID_VALUE = /^(error: (?:option '[^']*' argument|command-argument value)) '(.*)'( is invalid.*)/su;

const flagsForArgument = new WeakMap<Command, string>();

/** Makes a command without arguments suggest `flag` for a word that is given as one. */
export function suggestFlagForArgument(command: Command, flag: string): Command {
  flagsForArgument.set(command, flag);
  return command;
}

/** The class of every command, so that none can be defined without these checks and suggestions. */
class CheckedCommand extends Command {
  #words: readonly string[] = [];
  /** The number of arguments before the first unknown option. It is 0 while the options are being parsed. */
  #argumentCount = 0;

  override createCommand(name?: string): Command {
    return new CheckedCommand(name);
  }

  override parseOptions(words: string[]): ParseOptionsResult {
    this.#words = words;
    rejectShiftedWords(this, words);
    const parsed = super.parseOptions(words);
    this.#argumentCount = parsed.operands.length;
    return parsed;
  }

  /** A group takes the arguments and options of its default command, so its help lists them. */
  override createHelp(): Help {
    const help = super.createHelp();
    const implied = defaultCommandOf(this);
    if (implied === undefined) return help;
    const plain = super.createHelp();
    const usage = plain.commandUsage(this);
    return Object.assign(help, {
      commandUsage: () =>
        `${usage.replace(this.usage(), implied.usage())}\n       ${usage.replace(this.usage(), '<command>')}`,
      commandDescription: () => this.description() || implied.description(),
      visibleArguments: () => plain.visibleArguments(implied),
      visibleOptions: () => plain.visibleOptions(implied),
    });
  }

  override outputHelp(context?: HelpContext | ((text: string) => string)): void {
    rejectHelpFlagAsArgument(this);
    // The function is a deprecated overload, which Quorate does not use.
    super.outputHelp(typeof context === 'function' ? undefined : context);
  }

  /** Appends a suggestion in Commander's format, from which `toUsageError` makes the hint. */
  override error(message: string, options?: ErrorOptions): never {
    const group = this.#typedGroup;
    if (
      group !== null &&
      options?.code === 'commander.excessArguments' &&
      this.registeredArguments.length === 0
    ) {
      return group.error(`error: unknown command '${this.args[0]}'`, { code: 'commander.unknownCommand' });
    }
    const suggestion = this.#suggestionFor(options?.code, /'([^'=]*)/u.exec(message)?.[1] ?? '');
    const shown = this.#withoutSecrets(message).replace(
      ` for '${this.name()}'`,
      ` for '${(group ?? this).name()}'`,
    );
    return super.error(suggestion === null ? shown : `${shown}\n(${suggestion})`, options);
  }

  /** The group, if this is its default command and the line does not name it. */
  get #typedGroup(): Command | null {
    const { parent } = this;
    return parent !== null && defaultCommandOf(parent) === this && parent.args[0] !== this.name()
      ? parent
      : null;
  }

  get #lacksSecret(): boolean {
    return lacksSecret(this, this.#words, this.#argumentCount);
  }

  /** Removes from Commander's message the words of the command line that may be secret. */
  #withoutSecrets(message: string): string {
    const mayQuote = (word: string): boolean => !this.#lacksSecret && isPlainWord(word);
    return message
      .replace(/^(error: too many arguments.*? but got \d+):.*/su, '$1')
      .replace(/^(error: unknown option) '([^=]*).*'$/su, (_all, start: string, name: string) =>
        !this.#lacksSecret && isOptionName(name) ? `${start} '${name}'` : `${start} ${NOT_SHOWN}`,
      )
      .replace(/^(error: unknown command) '(.*)'$/su, (all, start: string, name: string) =>
        mayQuote(name) ? all : `${start} ${NOT_SHOWN}`,
      )
      .replace(INVALID_VALUE, (all, start: string, value: string, end: string) =>
        mayQuote(value) ? all : start + end,
      );
  }

  /** `subject` is the name of the command, option or argument that the error quotes. */
  #suggestionFor(code: string | undefined, subject: string): string | null {
    const help = this.createHelp();
    const flags = help.visibleOptions(this).flatMap(({ long }) => long ?? []);
    if (code === 'commander.unknownOption') return didYouMean(suggestNames(subject, flags));
    if (code === 'commander.unknownCommand') {
      const commands = help.visibleCommands(this).flatMap((each) => [each.name(), ...each.aliases()]);
      return didYouMean(suggestNames(subject, [...commands, ...flags]));
    }
    if (code === 'commander.missingArgument') {
      const about = this.registeredArguments.find((each) => each.name() === subject)?.description ?? '';
      return about === '' ? null : `${subject}: ${about};`;
    }
    const flag = flagsForArgument.get(this);
    if (code !== 'commander.excessArguments' || flag === undefined) return null;
    const [word = ''] = this.args;
    const isName = !this.#lacksSecret && /^[\w.-]{1,20}$/u.test(word);
    return didYouMean([`${this.name()} ${flag} ${isName ? word : '…'}`]);
  }
}

/**
 * Throws INVALID_ARGUMENT if a help flag may be one of several arguments, as in `put flag -h`. The help would
 * exit with 0, and a script would take that for a successful write.
 */
function rejectHelpFlagAsArgument(command: Command): void {
  const { args, registeredArguments } = command;
  const words = args.filter((word) => isHelpFlag(word) || !/^-./u.test(word));
  const at = words.findIndex(isHelpFlag);
  const argument = argumentAt(command, at);
  if (at < 0 || words.length < 2 || argument === undefined) return;
  if (words.length > registeredArguments.length && !registeredArguments.at(-1)?.variadic) return;
  const hint = 'use -- before a value that starts with a dash; for help, omit the other arguments';
  throw invalidArgumentError(`${words[at]} is in the place of ${argument.name()}`, hint);
}

function isHelpFlag(word: string): boolean {
  return word === '-h' || word === '--help';
}

function didYouMean(names: readonly string[]): string | null {
  return names.length === 0 ? null : `Did you mean ${names.join(' or ')}?`;
}

/** Creates a program without commands. Those that are added to it inherit its checks and configuration. */
export function createRootCommand(name: string, io: Io): Command {
  const program = new CheckedCommand(name)
    .hook('preAction', (_program, command) => rejectEmptyValues(command))
    .hook('preAction', (_program, command) => rejectMisleadingPaths(command))
    .showSuggestionAfterError(false);
  configureCommander(program, io);
  return program;
}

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
    if (next === undefined) {
      return command.error(`error: unknown command '${word}'`, { code: 'commander.unknownCommand' });
    }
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
  const dashed = /^unknown option (?!'--)/u.test(sentence);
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
  return sentence
    .replace(/^option '.*?(--[\w-]+).*?' argument '(.*)' is invalid\. /su, 'invalid $1 "$2": ')
    .replace(/^command-argument value '(.*)' is invalid for argument '(.*?)'\. /su, 'invalid $2 "$1": ')
    .replace(/^option '.*?(--[\w-]+).*?' argument is invalid\. /su, 'invalid $1: ')
    .replace(/^command-argument value is invalid for argument '(.*?)'\. /su, 'invalid $1: ')
    .replace(/\.$/u, '');
}

/**
 * Parses a flag's value with the parser of a node setting. Throws INVALID_ARGUMENT with the name of the flag.
 */
export function parseFlagValue<T>(flag: string, kind: SettingKind<T>, text: string): T {
  const result = kind.parse(text);
  if (result.ok) return result.value;
  throw invalidArgumentError(`invalid ${flag} "${text}"; allowed: ${result.rule}`);
}
