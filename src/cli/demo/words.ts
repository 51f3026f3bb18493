import { split } from 'shlex';
import { QuorateError } from '../../server/cli-exports.ts';

/**
 * Splits a line of the demo's shell into words, with the quoting of bash:
 *
 *   put a 'b c'       put · a · b c
 *   put a "b \"c\""   put · a · b "c"
 *   put a $'b\nc'     put · a · b⏎c
 *   # comment         (nothing)
 */
export function splitWords(line: string): readonly string[] {
  const words = wordsIn(withoutComment(line));
  if (words !== null) return words;
  throw new QuorateError('INVALID_ARGUMENT', 'a quote is not closed', {
    details: { hint: `write a literal quote as \\" or \\'` },
  });
}

/** Splits text into words by shell rules. Returns null if a quote is not closed. */
function wordsIn(text: string): readonly string[] | null {
  try {
    return split(text);
  } catch {
    return null;
  }
}

/** Removes a trailing comment, which starts at the first `#` at the beginning of a word outside quotes. */
function withoutComment(line: string): string {
  const starts = [...line.matchAll(/(?<=^|(?<!\\)\s)#/gu)].map(({ index }) => line.slice(0, index));
  return starts.find((before) => wordsIn(before) !== null) ?? line;
}
