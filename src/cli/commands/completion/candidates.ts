/** Finds in the table of commands what can complete the last word of a line. */
import type { Command, Option } from 'commander';

import { stripUrlCredentials } from '../../../wire/names/endpoints.ts';
import { collectOptions, findCommand, splitLine } from '../../arguments/command-words.ts';
import { readContexts } from '../../arguments/contexts-file.ts';
import { choicesOf } from '../../arguments/flags.ts';
import type { Io } from '../../terminal/io.ts';

type Candidates = readonly { readonly word: string; readonly about: string }[] | 'files';

/** The options that are offered before a command. Any other option of the command is accepted there too. */
const SHARED_FLAGS = /^--(?:context|endpoints|tls|access-token|user|timeout|output)$/u;

export function completionCandidates(program: Command, words: readonly string[], env: Io['env']): Candidates {
  const last = words.at(-1) ?? '';
  if (words[0] === 'help' && last.startsWith('-')) {
    return '--all'.startsWith(last)
      ? [{ word: '--all', about: 'include advanced commands and settings' }]
      : [];
  }
  const before = words.slice(words[0] === 'help' ? 1 : 0, -1);
  // `--output=j` is completed like `--output j`.
  const attached = before.includes('--') ? '' : (/^--[\w-]+=/u.exec(last)?.[0] ?? '');
  const all =
    attached === ''
      ? allCandidates(program, before, last, env)
      : allCandidates(program, [...before, attached.slice(0, -1)], '', env);
  if (all === 'files') return all;
  const whole = all.map(({ word, about }) => ({ word: attached + word, about }));
  return whole.filter(({ word }) => word.startsWith(last));
}

function allCandidates(
  program: Command,
  before: readonly string[],
  last: string,
  env: Io['env'],
): Candidates {
  const { command: named, rest } = splitLine(program, before);
  // After `export` and `import`, the word `keys` may be left out.
  const beginsCommand = rest.length === 0 && named.commands.some((each) => each.name().startsWith(last));
  const command = beginsCommand ? named : (findCommand(named, 'keys') ?? named);
  const options = collectOptions(command);
  const withValue = (flag: string | undefined): Option | undefined =>
    options.find(
      ({ short, long, required }) => required && flag !== undefined && [short, long].includes(flag),
    );
  const hasOptions = !rest.includes('--');
  const pending = hasOptions ? withValue(before.at(-1)) : undefined;
  if (pending?.long === '--context') return contextNames(env);
  if (pending !== undefined) return valuesFor(pending.flags, pending.parseArg);
  const help = command.createHelp();
  if (hasOptions && last.startsWith('-')) {
    const shared = options.filter(({ long = '' }) => SHARED_FLAGS.test(long));
    const about = new Map(
      [...shared, ...help.visibleOptions(command)].map(({ long = '', description }) => [long, description]),
    );
    return [...about].map(([word, text]) => ({ word, about: text.split(/[.;] | \[|\n/u)[0] ?? '' }));
  }
  if (command.commands.length > 0) {
    if (rest.length > 0) return [];
    return help
      .visibleCommands(command)
      .flatMap((each) =>
        [each.name(), ...each.aliases()].map((word) => ({ word, about: help.subcommandDescription(each) })),
      );
  }
  const given = rest.filter((word, at) => !/^-./u.test(word) && withValue(rest[at - 1]) === undefined);
  const { registeredArguments: all } = command;
  const argument = all[given.length] ?? all.find(({ variadic }) => variadic);
  if (argument === undefined) return [];
  return command.parent?.name() === 'context'
    ? contextNames(env)
    : valuesFor(argument.name(), argument.parseArg);
}

function valuesFor(placeholder: string, parse: object | undefined): Candidates {
  if (/\b(?:FILE|DIR|PATH|COMMAND)\b/u.test(placeholder)) return 'files';
  return choicesOf(parse).map((word) => ({ word, about: '' }));
}

function contextNames(env: Io['env']): Candidates {
  // The shell inserts these words into the line, so a name that was edited into the file by hand must be
  // plain.
  const plain = [...readContexts(env).contexts].filter(([name]) => /^[\w.-]+$/u.test(name));
  return plain.map(([word, { endpoints }]) => ({ word, about: stripUrlCredentials(endpoints) }));
}
