/**
 * The grammar of durations and sizes: a decimal number and one case-sensitive unit, such as `1.5s` or
 * `64KiB`.
 */

/** The value of each unit in milliseconds or bytes, in ascending order. */
export const UNITS = {
  duration: { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 },
  size: { B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 },
  count: { '': 1 },
} as const;

export type Quantity = keyof typeof UNITS;

const DESCRIPTIONS: Readonly<Record<Quantity, (range: string) => string>> = {
  duration: (range) => `a duration (ms, s, m, h, d) ${range}, in steps of 1ms`,
  size: (range) => `a size (B, KiB, MiB, GiB, TiB) ${range}`,
  count: (range) => `an integer ${range}`,
};

/**
 * Returns whole milliseconds or bytes. Returns NaN, which fails every range check, if the text is malformed
 * or the result is not a safe integer.
 *
 * A number without a unit is multiplied by `bareUnit`. Pass it only if the name of the input states that
 * unit, as in `timeoutMs`. Without it such a number is rejected, because it could mean seconds or
 * milliseconds.
 */
export function parseQuantity(quantity: Quantity, text: string, bareUnit = Number.NaN): number {
  const units: Readonly<Record<string, number>> = UNITS[quantity];
  const [, digits, unit] = /^(\d+(?:\.\d+)?)\s*([A-Za-z]+)?$/u.exec(text.trim()) ?? [];
  const product = Number(digits) * (unit === undefined ? bareUnit : (units[unit] ?? Number.NaN));
  // As in PostgreSQL, 1.2GiB is rounded to whole bytes.
  const isRounded = quantity === 'size' && product > Number(digits);
  // Removes the rounding error of a decimal fraction: 1.001 * 1000 is 1000.9999999999999.
  const value =
    isRounded || Number.isInteger(product) ? Math.round(product) : Number(product.toPrecision(15));
  return Number.isSafeInteger(value) ? value : Number.NaN;
}

/** Describes an inclusive range, with its units, for an error message. */
export function describeRange(quantity: Quantity, min: number, max: number): string {
  const low = formatExactly(quantity, min);
  const high = formatExactly(quantity, max);
  return DESCRIPTIONS[quantity](
    max === Number.MAX_SAFE_INTEGER ? `of at least ${low}` : `from ${low} to ${high}`,
  );
}

function formatExactly(quantity: Quantity, value: number): string {
  const units = Object.entries<number>(UNITS[quantity]);
  const [unit, each] = units.findLast(([, size]) => value >= size && value % size === 0) ?? ['', 1];
  return `${value / each}${unit}`;
}
