/** Changes source text by find and replace. The files on disk stay as they are. */
import { readFileSync } from 'node:fs';
import path from 'node:path';

/**
 * Replaces `find`, which must occur exactly once in `file`. White space in `find` matches any white space, so
 * the edit survives a change of indentation.
 */
export interface Edit {
  /** The path from the root of the repository. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

export const ROOT = path.resolve(import.meta.dirname, '../..');

/**
 * Applies the edits in order, and returns the new text of each changed file. Throws if one does not match.
 */
export function editedSources(edits: readonly Edit[]): ReadonlyMap<string, string> {
  const sources = new Map<string, string>();
  for (const { file, find, replace } of edits) {
    const parts = (sources.get(file) ?? readFileSync(path.join(ROOT, file), 'utf8')).split(patternOf(find));
    if (parts.length !== 2) {
      const advice =
        parts.length === 1
          ? 'Update `file`, `find` and `replace` so that they make the same change to the new code.'
          : 'Add a neighboring line of code to `find` and `replace`.';
      throw new Error(
        `${file} contains ${JSON.stringify(find)} ${parts.length - 1} times, not once. ${advice}`,
      );
    }
    sources.set(file, parts.join(replace));
  }
  return sources;
}

function patternOf(find: string): RegExp {
  return new RegExp(
    find
      .split(/\s+/u)
      .map((word) => RegExp.escape(word))
      .join('\\s+'),
    'u',
  );
}
