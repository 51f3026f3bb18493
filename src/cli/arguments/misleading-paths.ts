/** Checks the paths of a command line, which are recognized by their placeholders, before any is used. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import type { Command } from 'commander';

import { findMisleadingPath } from '../../base/misleading-text.ts';
import { isPemText } from '../../input/text-file.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import { argumentAt } from './command-words.ts';

const PATH_HINT = 'pass a path instead';

/**
 * Rejects the contents of a file in place of its path, before anything can print or store that path. Also
 * rejects a misleading name, such as one in literal quotes, unless its file or directory exists.
 */
export function rejectMisleadingPaths(command: Command): void {
  for (const option of command.options) {
    const value: unknown = command.getOptionValue(option.attributeName());
    if (typeof value !== 'string') continue;
    if (isPemText(value)) throw invalidArgumentError(`${option.long} does not accept PEM text`, PATH_HINT);
    checkPath(option.long, option.flags, value);
  }
  for (const [index, word] of command.args.entries()) {
    const name = argumentAt(command, index)?.name() ?? '';
    checkPath(name, name, word);
  }
}

function checkPath(name: string | undefined, placeholder: string, text: string): void {
  if (!/\b(?:FILE|DIR|CERTIFICATE)\b/u.test(placeholder)) return;
  if (isPemText(text) || /^\s*\{\s*"|\n./u.test(text)) {
    throw invalidArgumentError(`${name} does not accept the contents of a file`, PATH_HINT);
  }
  const problem = findMisleadingPath(missingPartOf(text));
  if (problem === null) return;
  throw invalidArgumentError(`the path of ${name} ${problem}`, 'correct the path: it is used literally');
}

/** Returns the part of a path after its longest prefix that exists. */
function missingPartOf(file: string): string {
  let existing = file;
  while (!existsSync(existing) && existing !== path.dirname(existing)) existing = path.dirname(existing);
  return file.startsWith(existing) ? file.slice(existing.length) : file;
}
