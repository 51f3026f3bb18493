/** Formats counts and rates for display. */

export function formatCount(number: number): string {
  return number.toLocaleString('en');
}

/** Formats a rate, with one decimal below 10 so that a single request is visible. */
export function formatRate(perSecond: number): string {
  return perSecond.toLocaleString('en', { maximumFractionDigits: perSecond < 10 ? 1 : 0 });
}

/** Rounds up to 1, 2 or 5 times a power of ten, and to at least 10. */
export function roundUpToAxisLimit(value: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(10, value)));
  return power * ([1, 2, 5].find((each) => each * power >= value) ?? 10);
}
