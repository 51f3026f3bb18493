/**
 * Finds characters that people do not mean as part of a value: what an editor has added, and the syntax of a
 * shell where none has run, as in `docker --env-file`. Callers reject such a value and never correct it,
 * because the literal value may be in use already.
 *
 * Each function returns a phrase that follows the value's name, such as `ends with whitespace`, or null.
 */

/** The joiners U+200C and U+200D are part of Persian words and of emoji, so they count only at an edge. */
const INVISIBLE = /(?![\u200C\u200D])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\u00A0]|^\p{Cf}|\p{Cf}$/u;
const OPENING_QUOTE = /^["'`„‚＂\p{Pi}\p{Pf}]/u;
const CLOSING_QUOTE = /["'`＂\p{Pi}\p{Pf}]$/u;
const VARIABLE = /\$\{[^}]*\}?|\$\([^)]*\)?|\$[A-Za-z_]\w*|%[A-Z_]{3,}%|\{\{.*?\}\}/u;

/** Finds what cannot be seen. The phrase shows no visible character, so `text` may be a secret. */
export function findInvisibleText(text: string): string | null {
  if (text.includes('\r')) return 'contains a carriage return';
  if (/^[\s--\uFEFF]/v.test(text)) return 'begins with whitespace';
  if (/[\s--\uFEFF]$/v.test(text)) return 'ends with whitespace';
  const code = INVISIBLE.exec(text)?.[0].codePointAt(0);
  if (code === undefined) return null;
  return `contains the invisible character U+${code.toString(16).toUpperCase().padStart(4, '0')}`;
}

/** Also finds quotes, variables and comments. */
export function findMisleadingText(text: string): string | null {
  const invisible = findInvisibleText(text);
  if (invisible !== null) return invisible;
  if (/\s#(?!\d)/u.test(text)) return 'contains a comment (#)';
  if (OPENING_QUOTE.test(text)) return 'begins with a quotation mark';
  if (CLOSING_QUOTE.test(text)) return 'ends with a quotation mark';
  const variable = VARIABLE.exec(text)?.[0];
  return variable === undefined ? null : `contains the unexpanded variable ${variable}`;
}

/** Also checks each name in the path, because a path is often put together from variables. */
export function findMisleadingPath(path: string): string | null {
  const problem = findMisleadingText(path);
  if (problem !== null) return problem;
  if (path.startsWith('~')) return 'begins with ~, which only a shell expands';
  if (/^[a-z]{2,}:\/\//iu.test(path)) return 'is a URL';
  if (/[,;]$/u.test(path)) return `ends with ${path.at(-1)}`;
  const inName = path
    .split('/')
    .map(findMisleadingText)
    .find((each) => each !== null);
  return inName === undefined ? null : `has a name that ${inName}`;
}
