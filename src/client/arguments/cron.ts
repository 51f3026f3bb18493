/** Checks the cron pattern of a schedule, and finds its occurrences. */
import { Cron, CronDate, CronPattern } from 'croner';

import { messageOf } from '../../base/thrown.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import { checkNoUnknownFields, describeValue } from './checked-options.ts';

/** The times at which a schedule adds a job. */
export interface CronSpec {
  /**
   * A cron pattern of at most 1,000 characters: `minute hour day month weekday`, optionally preceded by
   * `second`, or a name such as `@daily`. There is no year, and weekday 1 is Monday.
   */
  readonly cron: string;

  /**
   * The IANA time zone of the pattern, such as `Europe/Berlin`, or a fixed offset such as `-05:00`.
   * Ambiguous abbreviations such as `BST` are rejected.
   *
   * @defaultValue `'UTC'`
   */
  readonly timezone?: string | undefined;
}

export type CheckedCronSpec = Readonly<Record<keyof CronSpec, string>>;

const MAX_PATTERN_LENGTH = 1_000;
const PATTERN_HINT =
  'the fields are "[second] minute hour day month weekday", such as "0 3 * * MON-FRI" or "*/5 * * * *"';

const DAY_SECONDS = 86_400;
/** Bounds the time that `countOccurrences` blocks the event loop. */
const MAX_COUNTED_DAYS = 1_000;

const CRONER_OPTIONS = {
  // Without a year, a pattern that matches once keeps matching, so a schedule never runs out.
  mode: '5-or-6-parts',
  // As in Vixie cron, a list of times such as `30 2,14 * * *` also runs once across a daylight saving change.
  fixedTimeRule: 'no-wildcard',
  // BullMQ and Quartz accept `0/5`.
  sloppyRanges: true,
} as const;

/** Checks the types, and fills in the time zone. `nextOccurrenceMs` checks the meaning. */
export function checkCronSpec(spec: CronSpec): CheckedCronSpec {
  checkNoUnknownFields('the second argument of schedule(name, { cron, timezone }, value)', spec, [
    'cron',
    'timezone',
  ]);
  const { cron, timezone = 'UTC' } = spec;
  if (typeof cron !== 'string' || cron.length > MAX_PATTERN_LENGTH || isDateToCroner(cron)) {
    throw invalidArgumentError(`cron must be a cron pattern, not ${describeValue(cron)}`, PATTERN_HINT);
  }
  // croner would replace an empty time zone with that of the host.
  if (typeof timezone !== 'string' || !Cron.validate('* * * * *', { timezone: timezone || '?' }).valid) {
    const message = `timezone must be an IANA time zone such as "Europe/Berlin", not ${describeValue(timezone)}`;
    throw invalidArgumentError(message);
  }
  return { cron, timezone };
}

/** croner takes a text with a colon for a single date. */
function isDateToCroner(cron: string): boolean {
  return cron.includes(':');
}

export function cronFields(cron: string): readonly string[] {
  return cron.trim().split(/\s+/u);
}

/**
 * Returns the first time after `afterMs` that matches the pattern, in milliseconds since 1970.
 *
 * @throws `INVALID_ARGUMENT` if the pattern is invalid or never matches.
 */
export function nextOccurrenceMs({ cron, timezone }: CheckedCronSpec, afterMs: number): number {
  let next: Date | null;
  try {
    next = new Cron(cron, { ...CRONER_OPTIONS, timezone }).nextRun(new Date(afterMs));
  } catch (error) {
    const detail = explainSyntaxError(cron, messageOf(error));
    // croner would complain about the month of a pattern from AWS.
    const hasYear = /\?|\d{4}/u.test(cron) && /^(?:\S+\s+){5,6}(?:\*\)?$|\d{4})/u.test(cron.trim());
    const reason = hasYear ? `${detail} (a year field, as in AWS or Quartz, is not supported)` : detail;
    throw invalidArgumentError(`invalid cron pattern "${cron}": ${reason}`, PATTERN_HINT);
  }
  if (next === null) throw invalidArgumentError(`the cron pattern "${cron}" never matches`, PATTERN_HINT);
  return next.getTime();
}

/** Replaces those of croner's messages that offer a seventh field, or do not say what to write. */
function explainSyntaxError(cron: string, message: string): string {
  if (message.includes(' parts')) return 'it must have 5 or 6 fields';
  // The L of `FRIL`, the last Friday, is no part of the name.
  const [name] = /\b[a-z]{3}(?!l\b)[a-z]+/iu.exec(cron) ?? [];
  return name !== undefined && message.includes('stand alone')
    ? `use ${name.slice(0, 3).toUpperCase()} for ${name}`
    : message.replace(/^Cron\w+: /u, '');
}

/**
 * Returns the number of occurrences after `afterMs`, up to and including `untilMs`; 0 for an invalid pattern.
 * It stops after about `MAX_COUNTED_DAYS` days that have occurrences.
 *
 * croner would need minutes to list a month of seconds. So it finds only the first occurrence of each day, and
 * the others follow from the pattern's hours, minutes and seconds.
 */
export function countOccurrences(
  { cron, timezone }: CheckedCronSpec,
  afterMs: number,
  untilMs: number,
): number {
  const options = { ...CRONER_OPTIONS, timezone };
  if (afterMs >= untilMs || isDateToCroner(cron) || !Cron.validate(cron, options).valid) return 0;
  const schedule = new Cron(cron, options);
  const pattern = new CronPattern(cron, timezone, CRONER_OPTIONS);
  let count = 0;
  for (let days = 0, fromMs = afterMs; days < MAX_COUNTED_DAYS; days += 1) {
    const firstMs = schedule.nextRun(new Date(fromMs))?.getTime() ?? Infinity;
    if (firstMs > untilMs) break;
    const first = secondOfDay(firstMs, timezone);
    let seconds = Math.min(DAY_SECONDS - 1 - first, Math.floor((untilMs - firstMs) / 1_000));
    // The span must end before a daylight saving change, to which croner applies its own rules.
    while (secondOfDay(firstMs + seconds * 1_000, timezone) !== first + seconds) seconds >>= 1;
    count += 1 + countTimesOfDay(pattern, first + seconds) - countTimesOfDay(pattern, first);
    fromMs = firstMs + seconds * 1_000;
  }
  return count;
}

function secondOfDay(timeMs: number, timezone: string): number {
  const { hour, minute, second } = new CronDate(new Date(timeMs), timezone);
  return hour * 3_600 + minute * 60 + second;
}

/** Returns how many times of day match the pattern, from midnight up to and including the second `last`. */
function countTimesOfDay({ hour, minute, second }: CronPattern, last: number): number {
  const lastHour = Math.floor(last / 3_600);
  const lastMinute = Math.floor(last / 60) % 60;
  const perMinute = countBelow(second, 60);
  const inLastMinute = minute[lastMinute] ? countBelow(second, (last % 60) + 1) : 0;
  const inLastHour = hour[lastHour] ? countBelow(minute, lastMinute) * perMinute + inLastMinute : 0;
  return countBelow(hour, lastHour) * countBelow(minute, 60) * perMinute + inLastHour;
}

function countBelow(matches: readonly number[], end: number): number {
  return matches.slice(0, end).filter(Boolean).length;
}
