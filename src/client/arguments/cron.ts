/** Checks the cron pattern of a schedule, and finds its occurrences. croner does all date arithmetic. */
import { Cron } from 'croner';

import { invalidArgumentError } from '../../wire/errors.ts';
import { messageOf } from '../../wire/thrown.ts';
import { checkNoUnknownFields, describeValue } from './checked-options.ts';

/** The times at which a schedule adds a job. */
export interface CronSpec {
  /**
   * A cron pattern of at most 1,000 characters: `minute hour day month weekday`, optionally preceded by
   * `second`, or a name such as `@daily`.
   */
  readonly cron: string;

  /**
   * The IANA time zone of the pattern, such as `Europe/Berlin`.
   *
   * @defaultValue `'UTC'`
   */
  readonly timezone?: string | undefined;
}

export type CheckedCronSpec = Readonly<Record<keyof CronSpec, string>>;

const MAX_PATTERN_LENGTH = 1_000;
const PATTERN_HINT =
  'the fields are "[second] minute hour day month weekday", such as "0 3 * * MON-FRI" or "*/5 * * * *"';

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
  // croner would take a text with a colon for a single date.
  if (typeof cron !== 'string' || cron.length > MAX_PATTERN_LENGTH || cron.includes(':')) {
    throw invalidArgumentError(`cron must be a cron pattern, not ${describeValue(cron)}`, PATTERN_HINT);
  }
  // croner would replace an empty time zone with that of the host.
  if (typeof timezone !== 'string' || !Cron.validate('* * * * *', { timezone: timezone || '?' }).valid) {
    const message = `timezone must be an IANA time zone such as "Europe/Berlin", not ${describeValue(timezone)}`;
    throw invalidArgumentError(message);
  }
  return { cron, timezone };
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
    const message = messageOf(error).replace(/^Cron\w+: /u, '');
    // croner's own text would offer a seventh field.
    const reason = message.includes(' parts') ? 'it must have 5 or 6 fields' : message;
    throw invalidArgumentError(`invalid cron pattern "${cron}": ${reason}`, PATTERN_HINT);
  }
  if (next === null) throw invalidArgumentError(`the cron pattern "${cron}" never matches`, PATTERN_HINT);
  return next.getTime();
}
