const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
] as const;

/** Formats a duration, such as `90 s` or `3 h`. Uses the largest unit in which the number is at least 2. */
export function duration(ms: number): string {
  const [unit, each] = UNITS.find(([, length]) => ms >= 2 * length) ?? ['ms', 1];
  return `${Math.round(ms / each)} ${unit}`;
}
