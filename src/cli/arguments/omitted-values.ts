/**
 * Rejects the command lines that an unset shell variable produces. Every command is checked before its action
 * runs, so that the mistake cannot select other data, or drop a condition.
 *
 *   typed                              received                    would mean
 *   put k "$UNSET"                     an empty string             an erased value
 *   export --prefix "$UNSET"           an empty string             all keys
 *   put k v --user $UNSET --if-absent  a flag as the value         an unconditional write
 *   lock $UNSET -- nice ./job          the program as the name     the lock "nice"
 *
 * A missing last argument cannot be told from an omitted one. So an argument is optional only if its default
 * overwrites and deletes nothing; test/unit/cli/omitted-values.test.ts lists those.
 */
import type { Argument, Command, Option } from 'commander';

import { invalidArgumentError } from '../../wire/errors.ts';
import { argumentAt } from './command-words.ts';

const UNSET_HINT = 'check for an unset shell variable';

const mayBeEmpty = new WeakSet<Argument | Option>();

/** Lets an argument or a flag be an empty string. That must not make a command change more than it would. */
export function allowEmpty<Input extends Argument | Option>(input: Input): Input {
  mayBeEmpty.add(input);
  return input;
}

/** Throws INVALID_ARGUMENT if an argument or flag of the parsed `command` is an empty string. */
export function rejectEmptyValues(command: Command): void {
  for (const [index, word] of command.args.entries()) {
    const argument = argumentAt(command, index);
    if (word !== '' || argument === undefined || mayBeEmpty.has(argument)) continue;
    if (argument.name() === 'VALUE') requireAllowEmpty(command, 'VALUE is empty', UNSET_HINT);
    else throw invalidArgumentError(`${argument.name()} is empty`, UNSET_HINT);
  }
  for (const option of command.options) {
    if (command.getOptionValue(option.attributeName()) !== '' || mayBeEmpty.has(option)) continue;
    throw invalidArgumentError(`${option.long} is empty`, UNSET_HINT);
  }
}

/** Throws INVALID_ARGUMENT for the empty value or input of `command`, unless `--allow-empty` was given. */
export function requireAllowEmpty(command: Command, message: string, hint: string): void {
  if (command.getOptionValue('allowEmpty') === true) return;
  const hasFlag = command.options.some(({ long }) => long === '--allow-empty');
  throw invalidArgumentError(message, hasFlag ? `${hint}; to write an empty value, add --allow-empty` : hint);
}

/** Throws INVALID_ARGUMENT if Commander would use one of `words` in place of a missing value. */
export function rejectShiftedWords(
  { options, registeredArguments }: Command,
  words: readonly string[],
): void {
  const optionOf = (word: string): Option | undefined =>
    options.find(({ short, long }) => word === short || word === long);
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  let hasArgument = false;
  for (let at = 0; at < end; at += 1) {
    const word = words[at] ?? '';
    if (!word.startsWith('-')) hasArgument = true;
    if (optionOf(word)?.required !== true) continue;
    at += 1;
    // The part after `=` may be a secret.
    const [next = ''] = (words[at] ?? '').split('=');
    if (next !== '--' && optionOf(next) === undefined) continue;
    const hint = `${UNSET_HINT}; if ${next} is the value, write ${word}=${next}`;
    throw invalidArgumentError(`${word} requires a value, but is followed by ${next}`, hint);
  }
  // In `NAME -- COMMAND...`, only a name that starts with a dash has a reason to follow the `--`.
  const [first, second] = registeredArguments;
  const isNameMissing = !hasArgument && words[end + 1]?.startsWith('-') === false;
  if (first !== undefined && second?.variadic === true && isNameMissing) {
    throw invalidArgumentError(`${first.name()} is missing before --`, UNSET_HINT);
  }
}
