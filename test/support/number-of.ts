/**
 * Parses a numeric option. Otherwise `--cuts x` would be NaN, and a run without any cut would report success.
 * @param {string} flag @param {string} text @returns {number}
 */
export function numberOf(flag, text) {
  if (/^\d+(?:\.\d+)?$/u.test(text)) return Number(text);
  throw new Error(`${flag} is a number, not "${text}"`);
}
