/**
 * Finds the patterns and time zones that croner and ICU accept, but that probably mean other times than their
 * author meant. Stored schedules may have them, so only a new pattern or time zone is rejected.
 */
import { type CheckedCronSpec, cronFields } from './cron.ts';

/** The three-letter names of the IANA database that mean what they seem to. EST and MST have no summer time. */
const SHORT_ZONES = new Set(['UTC', 'UCT', 'GMT', 'CET', 'EET', 'MET', 'WET', 'HST', 'PRC', 'ROC', 'ROK']);

/** Returns what is misleading about a schedule, and what to write instead; null if nothing is. */
export function whyScheduleMisleads({ cron, timezone }: CheckedCronSpec): string | null {
  const reason = whyCronMisleads(cron);
  if (reason !== null) return `the cron pattern "${cron}" is misleading: ${reason}`;
  const zoneReason = whyTimeZoneMisleads(timezone);
  return zoneReason === null ? null : `the time zone "${timezone}" is misleading: ${zoneReason}`;
}

function whyCronMisleads(cron: string): string | null {
  const fields = cronFields(cron);
  if (fields.length < 5) return null;
  // AWS requires a ? as the day or as the weekday, which are the third and the fifth of its six fields.
  if (fields.length === 6 && (fields[2] === '?' || fields[4] === '?')) {
    return 'it ends with a year, as in AWS, but the first of six fields is the second. Remove the year';
  }
  const [day = '', month = '', weekday = ''] = fields.slice(-3);
  const others = [...fields.slice(0, -3), month, ...[day, weekday].filter((field) => field !== '?')];
  if (others.some((field) => field.includes('?'))) {
    return 'a ? can only stand for the whole day or weekday field, and picks no time. Write a number or *';
  }
  // The numbers after # and / are no weekdays. Quartz has no weekday 0, so a pattern with one is not from there.
  const weekdays = weekday.match(/(?<![#/\d])\d+/gu)?.map(Number) ?? [];
  if (day === '?' && weekdays.length > 0 && !weekdays.includes(0)) {
    return 'the ? suggests Quartz or AWS, where weekday 1 is Sunday, but here it is Monday. Write names such as MON-FRI';
  }
  const restrictsBoth = [day, weekday].every((field) => field !== '*' && field !== '?');
  if (restrictsBoth && !weekday.startsWith('+') && [day, weekday].some((field) => field.startsWith('*/'))) {
    return 'with a step after *, crontab requires both the day and the weekday, but here either one matches. Put + before the weekday for both, or write a range such as 1-31/2 for either';
  }
  return null;
}

function whyTimeZoneMisleads(timezone: string): string | null {
  const [, sign, hours] = /^Etc\/GMT([+-])([1-9]\d?)$/iu.exec(timezone) ?? [];
  if (hours !== undefined) {
    const offset = `${sign === '+' ? '-' : '+'}${hours.padStart(2, '0')}:00`;
    return `its sign is inverted, so it means UTC${offset}. Write a place such as "Europe/London", or an offset such as "${offset}"`;
  }
  if (!/^(?:[a-z]{3}$|SystemV\/)/iu.test(timezone) || SHORT_ZONES.has(timezone.toUpperCase())) return null;
  return 'an abbreviation can mean another place, or ignore daylight saving time: BST is Bangladesh, and EST is Panama. Write a place such as "Europe/London" or "America/New_York"';
}
