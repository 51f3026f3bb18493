/** Finds the command in a command line, where options may appear before it and between its words. */
import type { Argument, Command, Option } from 'commander';

export interface SplitCommandLine {
  /** The command that the line names, as far as its words are known. */
  readonly command: Command;
  readonly path: readonly string[];
  /** The options, with their values, that precede the last word of `path`. */
  readonly early: readonly string[];
  readonly rest: readonly string[];
}

/** Options that act on the group of commands before them, and the end of all options. */
const UNMOVED_OPTIONS = new Set(['-h', '--help', '-V', '--version', '--']);

export function splitLine(program: Command, words: readonly string[]): SplitCommandLine {
  const path: string[] = [];
  const early: string[] = [];
  let command = program;
  let at = 0;
  while (command.commands.length > 0) {
    const word = words[at];
    if (word === undefined || UNMOVED_OPTIONS.has(word)) break;
    const next = findCommand(command, word);
    if (next !== undefined) {
      path.push(word);
      command = next;
      at += 1;
    } else if (/^-./u.test(word)) {
      const end = at + (takesValue(command, word, words[at + 1] ?? '') ? 2 : 1);
      early.push(...words.slice(at, end));
      at = end;
    } else {
      break;
    }
  }
  return { command, path, early, rest: words.slice(at) };
}

/** Returns the line with its options after the command, where Commander expects them. */
export function moveOptionsAfterCommand(program: Command, words: readonly string[]): readonly string[] {
  const { command, path, early, rest } = splitLine(program, words);
  if (command.commands.length > 0 && rest[0] === 'help') return [...path, ...rest];
  if (early.length === 0 || !needsSubcommand(command)) return [...path, ...early, ...rest];
  const known = collectOptions(command).map(({ long }) => long);
  // The value of a misspelled option is no command either, but the error must name the option.
  const misspelled = early.find((word) => word.startsWith('--') && !known.includes(word.split('=')[0]));
  if (misspelled !== undefined) return [...path, misspelled];
  // Valid options alone are a line without a command.
  if (rest.length === 0 && takesValue(command, early[0] ?? '', '')) return path;
  // A word that is no command stays first, so that the error names it instead of an option.
  const first = rest[0] === '--' ? 0 : 1;
  return [...path, ...rest.slice(0, first), ...early, ...rest.slice(first)];
}

/** Commander has no public getter for the default command of a group. */
const defaultCommands = new WeakMap<Command, Command>();

/**
 * Adds and returns the command that runs if a line names only the group. Use it instead of Commander's
 * `isDefault`.
 */
export function addDefaultCommand(group: Command, name: string): Command {
  const command = group.command(name, { isDefault: true });
  defaultCommands.set(group, command);
  return command;
}

export function defaultCommandOf(group: Command): Command | undefined {
  return defaultCommands.get(group);
}

function needsSubcommand(command: Command): boolean {
  return command.commands.length > 0 && !defaultCommands.has(command);
}

export function findCommand({ commands }: Command, word: string): Command | undefined {
  return commands.find((each) => each.name() === word || each.aliases().includes(word));
}

/** Returns the argument that receives a word. Further words belong to the last one, which is then variadic. */
export function argumentAt({ registeredArguments }: Command, index: number): Argument | undefined {
  return registeredArguments[index] ?? registeredArguments.at(-1);
}

/** Returns the options of a command and of all commands below it. */
export function collectOptions({ options, commands }: Command): readonly Option[] {
  return [...options, ...commands.flatMap(collectOptions)];
}

function takesValue(group: Command, flag: string, next: string): boolean {
  const options = collectOptions(group).filter(({ short, long }) => flag === short || flag === long);
  if (!options.some(({ required, optional }) => required || optional)) return false;
  if (options.every(({ required }) => required)) return true;
  return !next.startsWith('-') && findCommand(group, next) === undefined;
}
