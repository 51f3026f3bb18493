/** Formats durations, sizes and lists for people. By default, numbers are rounded down. */
import { UNITS } from './units.ts';

const { s: SECOND, m: MINUTE, h: HOUR, d: DAY } = UNITS.duration;
const SIZE_UNITS = Object.entries(UNITS.size);

/** Formats a duration with at most two units: `250 ms`, `1.5 s`, `45 s`, `4 min 12 s`, `3 d 2 h`. */
export function formatDuration(ms: number): string {
  if (ms < SECOND) return `${Math.max(0, Math.floor(ms))} ms`;
  if (ms < MINUTE) return `${divide(ms, SECOND)} s`;
  if (ms < HOUR) return formatTwoUnits(ms, [MINUTE, 'min'], [SECOND, 's']);
  if (ms < DAY) return formatTwoUnits(ms, [HOUR, 'h'], [MINUTE, 'min']);
  return formatTwoUnits(ms, [DAY, 'd'], [HOUR, 'h']);
}

/** Formats a size in the largest binary unit: `640 B`, `1.9 GiB`, `74 GiB`. Round a requirement up. */
export function formatSize(bytes: number, round = Math.floor): string {
  const [name, unitBytes] = SIZE_UNITS.findLast(([, each]) => bytes >= each) ?? ['B', 1];
  return `${divide(bytes, unitBytes, round)} ${name}`;
}

/** Joins names as in a sentence: `a`, `a and b`, `a, b and c`. */
export function formatList(names: readonly string[]): string {
  // American English would put a comma before "and".
  return new Intl.ListFormat('en-GB').format(names);
}

/** Returns the quotient with one decimal below 10, and with none above. */
function divide(amount: number, unit: number, round = Math.floor): number {
  return amount < 10 * unit ? round((10 * amount) / unit) / 10 : round(amount / unit);
}

type Unit = readonly [ms: number, name: string];

function formatTwoUnits(ms: number, [largeMs, largeName]: Unit, [smallMs, smallName]: Unit): string {
  const rest = Math.floor((ms % largeMs) / smallMs);
  return `${Math.floor(ms / largeMs)} ${largeName}${rest === 0 ? '' : ` ${rest} ${smallName}`}`;
}
