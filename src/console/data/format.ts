/** Formats numbers, sizes and durations for display. */

const SECOND = 1_000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'] as const;

/** Formats a duration with its two largest units: `4 min 12 s`, `3 d 2 h`. */
export function formatDuration(ms: number): string {
  if (ms < MINUTE) return `${Math.max(0, Math.floor(ms / SECOND))} s`;
  if (ms < HOUR) return formatTwoUnits(ms, MINUTE, 'min', SECOND, 's');
  if (ms < DAY) return formatTwoUnits(ms, HOUR, 'h', MINUTE, 'min');
  return formatTwoUnits(ms, DAY, 'd', HOUR, 'h');
}

function formatTwoUnits(
  ms: number,
  large: number,
  largeName: string,
  small: number,
  smallName: string,
): string {
  const rest = Math.floor((ms % large) / small);
  return `${Math.floor(ms / large)} ${largeName}${rest === 0 ? '' : ` ${rest} ${smallName}`}`;
}

/** Formats a short duration: `250 ms`, or `1.5 s` from one second on. */
export function formatMilliseconds(ms: number): string {
  return ms < SECOND ? `${ms} ms` : `${Number((ms / SECOND).toFixed(1))} s`;
}

export function formatCount(number: number): string {
  return number.toLocaleString('en');
}

/** Formats a rate, with one decimal below 10 so that a single request is visible. */
export function formatRate(perSecond: number): string {
  return perSecond.toLocaleString('en', { maximumFractionDigits: perSecond < 10 ? 1 : 0 });
}

/** Formats a size in the largest binary unit, rounded down: `1.9 GiB`, `74 GiB`. */
export function formatBytes(number: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, number)) / 10));
  const size = number / 1_024 ** power;
  return `${size < 10 ? Math.floor(10 * size) / 10 : Math.floor(size)} ${UNITS[power] ?? ''}`;
}

/** Joins names as in a sentence: `a`, `a and b`, `a, b and c`. */
export function formatList(names: readonly string[]): string {
  const last = names.at(-1) ?? '';
  return names.length < 2 ? last : `${names.slice(0, -1).join(', ')} and ${last}`;
}

/** Rounds up to 1, 2 or 5 times a power of ten, and to at least 10. */
export function roundUpToAxisLimit(value: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(10, value)));
  return power * ([1, 2, 5].find((each) => each * power >= value) ?? 10);
}
