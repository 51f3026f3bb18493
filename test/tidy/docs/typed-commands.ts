import type { Command } from 'commander';

import type { SourceFile } from '../../tidy/repository.ts';

/**
 * Matches `quorate` as the program of a command line, and its arguments up to a comment, an operator of the
 * shell, or the `--` before another program.
 */
const CALL =
  /(?:^\s*|[$]\(|[;|&] |\b(?:until|do|exec|npx|npx --no --) |['=/])quorate ([a-z].*?)(?=$|\s(?:#|--\s|\d?>)|[;|&<)]|[$]\()/gu;

/** Finds commands and flags in the code of a page or a script that the program does not have. */
export function unknownCommands({ path, text }: SourceFile, program: Command): readonly string[] {
  return codeIn(path, text.replaceAll(/\\\n\s*/gu, '')).flatMap((line) =>
    [...line.matchAll(CALL)].flatMap(([, call = '']) =>
      unknownWords(call.split(/\s+/u), program).map((word) => `${path}: ${word} in "quorate ${call}"`),
    ),
  );
}

/** Returns the lines of shell blocks and the spans of code. Other blocks have output or programs. */
function codeIn(path: string, text: string): readonly string[] {
  if (!path.endsWith('.md')) return text.split('\n').filter((line) => !line.trimStart().startsWith('#'));
  const parts = [...text.matchAll(/```(\w*)\n([^]*?)```|`([^`]+)`/gu)];
  return parts.flatMap(([, language, block = '', span]) => {
    if (span !== undefined) return [span.replaceAll(/\s+/gu, ' ')];
    return block.split('\n').filter((line) => language === 'sh' || /^\s*quorate [a-z]+ .*--/u.test(line));
  });
}

function unknownWords(words: readonly string[], command: Command): readonly string[] {
  const [first = '', ...rest] = words;
  if (first === 'help') {
    return unknownWords(
      rest.filter((word) => word !== '--all'),
      command,
    );
  }
  const inner = command.commands.find((each) => each.name() === first || each.aliases().includes(first));
  if (inner !== undefined) return unknownWords(rest, inner);
  // Commander has no public way to ask for the subcommand that may be left out.
  const implied = command.commands.find(
    (each) => each.name() === Reflect.get(command, '_defaultCommandName'),
  );
  if (implied !== undefined && (first.startsWith('-') || implied.registeredArguments.length > 0)) {
    return unknownWords(words, implied);
  }
  const needsSubcommand = command.commands.length > 0 && command.registeredArguments.length === 0;
  if (needsSubcommand && /^[a-z-]+$/u.test(first) && !first.startsWith('-')) return [first];
  const known = new Set(['--help', '-h', ...flagsOf(command)]);
  return words.flatMap((word) => /^--?[a-z][a-z-]*/u.exec(word) ?? []).filter((flag) => !known.has(flag));
}

function flagsOf(command: Command | null): readonly (string | undefined)[] {
  if (command === null) return [];
  return [...command.options.flatMap(({ long, short }) => [long, short]), ...flagsOf(command.parent)];
}
