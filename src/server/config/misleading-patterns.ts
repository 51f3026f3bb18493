/**
 * Finds the key patterns (key-patterns.ts) that are valid, but probably name other keys than their author
 * meant. Every key still has a spelling that passes: in double quotes, with stars and invisible characters as
 * JSON escapes, such as `"config/\u002a"`.
 */

const QUOTED_TEXT = /"(?:[^"\\]|\\.)*"/gu;
/** The asterisk, and the characters that word processors and input methods put in its place. */
const STAR = /[*\u2217\u204E\u2731\uFE61\uFF0A]/u;
const INVISIBLE = /(?! )[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}]/u;
const NEEDS_ESCAPE = new RegExp(`${STAR.source}|${INVISIBLE.source}`, 'gu');

/** Syntax of other tools, which is part of the key here. Each applies to a whole pattern without quotes. */
const FOREIGN_SYNTAX: readonly (readonly [RegExp, string])[] = [
  [/^['`„‚＂\p{Pi}\p{Pf}]|['`＂\p{Pi}\p{Pf}]\*?$/u, 'only straight double quotes (") enclose a key'],
  [/\$[{(A-Z]|\{\{/u, 'variables are not expanded'],
  [/,|;$/u, 'a comma or semicolon is part of the key, and separates nothing'],
  [/\?|\[.*\]|^\^|(?:^|\/)\.\*$|\\\*$/u, 'the only wildcard is a * at the end'],
  [/[^./]\.\.(?:[^./]|$)/u, 'the ends of a range need double quotes, as in "a".."c"'],
  [/\/$/u, 'it names a single key that ends in /, and a prefix ends in /*'],
];

/** Returns why a valid pattern is misleading; null if it is not. */
export function whyPatternMisleads(pattern: string): string | null {
  const [invisible] = INVISIBLE.exec(pattern) ?? [];
  if (invisible !== undefined) return `it contains the invisible character ${toJsonEscape(invisible)}`;
  // A star that follows the key, and so makes it a prefix, is the only one that is not part of a key.
  if (STAR.test(pattern.replace(/\*$/u, ''))) {
    return 'its star is part of the key. A prefix has a plain * at the very end, as in config/* or "my keys/"*';
  }
  if (isQuotedOrBase64(pattern)) return null;
  return FOREIGN_SYNTAX.find(([syntax]) => syntax.test(pattern))?.[1] ?? null;
}

/** Returns a pattern for the same keys that is not misleading. */
export function toUnambiguousPattern(pattern: string): string {
  if (whyPatternMisleads(pattern) === null) return pattern;
  const quoted = isQuotedOrBase64(pattern)
    ? pattern
    : pattern.replace(/^[^*]*/u, (key) => JSON.stringify(key));
  return quoted.replace(QUOTED_TEXT, (text) => text.replace(NEEDS_ESCAPE, toJsonEscape));
}

function isQuotedOrBase64(pattern: string): boolean {
  return /^(?:"|b64:)/u.test(pattern);
}

function toJsonEscape(character: string): string {
  return character
    .split('')
    .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
    .join('');
}
