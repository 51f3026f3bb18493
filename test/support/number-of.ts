/**
 * Parses a numeric option. Otherwise `--cuts x` would be NaN, and a run without any cut would report success.
 */
export function numberOf(flag: string, text: string): number {
  if (/^\d+(?:\.\d+)?$/u.test(text)) return Number(text);
  throw new Error(`${flag} is a number, not "${text}"`);
}
