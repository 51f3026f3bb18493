/**
 * Keeps the secrets of a command line out of usage errors and the process list. An argument is recognized by
 * its placeholder. Flags are listed here, because a process defines only the commands that it may need.
 */
import type { Command } from 'commander';

import { stripUrlCredentials } from '../../wire/names/endpoints.ts';
import { splitLine } from './command-words.ts';
import { hintForEtcdFlag } from './etcd-flags.ts';

const SECRET_PLACEHOLDER = /\b(?:VALUE|TOKEN|PASSWORD)\b/u;
const MASK = '***';
const SECRET_FLAGS = new Set(['--access-token', '--user', '--from-user', '--to-user']);
const URL_FLAGS = new Set(['--endpoints', '--from', '--to']);

/** A short word, or a number with a unit: a mistyped command, choice or quantity, unlike a token or a key. */
const PLAIN_WORD = /^(?=.{0,20}$)(?:[A-Z]?[a-z-]*|[A-Z]+|[-+]?(?:\d[\d.,:_ -]*[a-zA-Z]*){1,2})$/u;
const OPTION_NAME = /^(?:-[a-zA-Z]|--[a-z][a-zA-Z-]{0,60})$/u;

/** Whether an error may quote a word that is no valid command or value. */
export function isPlainWord(word: string): boolean {
  return PLAIN_WORD.test(word);
}

/** Whether an error may quote a word that is no known option. etcd also accepts its flags with one dash. */
export function isOptionName(word: string): boolean {
  return OPTION_NAME.test(word) || hintForEtcdFlag(/^--?([a-z\d-]{1,60})$/u.exec(word)?.[1] ?? '') !== null;
}

/**
 * Whether the `words` of `command` lack a secret after `argumentCount` arguments. Any word that is out of place
 * may then be that secret, as in `put KEY --x` or `--user NAME x`.
 */
export function lacksSecret(command: Command, words: readonly string[], argumentCount: number): boolean {
  const hasBareUser = /(?:^|\0)--(?:\w+-)?user[=\0][^:\0]*(?:\0|$)/u.test(words.join('\0'));
  const missing = command.registeredArguments.slice(argumentCount);
  return hasBareUser || missing.some((each) => SECRET_PLACEHOLDER.test(each.name()));
}

/**
 * Returns the command line without its secrets. The flags after `--` are masked too, because `quorate lock`
 * may run `quorate`.
 */
export function maskSecrets(program: Command, words: readonly string[]): readonly string[] {
  const { command, path } = splitLine(program, words);
  if (lacksSecret(command, [], 0)) return [...path, MASK];
  return words.map((word, at) => {
    const [, flag = '', attached] = /^(--[\w-]+)=(.*)$/su.exec(word) ?? [];
    if (attached !== undefined) return `${flag}=${maskValue(flag, attached)}`;
    return maskValue(words[at - 1] ?? '', word);
  });
}

function maskValue(flag: string, value: string): string {
  if (SECRET_FLAGS.has(flag)) return MASK;
  return URL_FLAGS.has(flag) ? stripUrlCredentials(value) : value;
}
