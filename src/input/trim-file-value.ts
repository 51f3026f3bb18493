/**
 * Removes what a file adds to a single value, also by way of a variable: a byte order mark, and final line
 * breaks.
 */
export function trimFileValue(text: string): string {
  return text.replaceAll(/^\uFEFF|[\r\n]+$/gu, '');
}
