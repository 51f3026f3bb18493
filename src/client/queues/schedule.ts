/** One schedule of a queue: its record, and how applications see it. */
import { invalidArgumentError } from '../../wire/errors.ts';
import { MAX_TEXT_LENGTHS } from '../../wire/keys/queue-keys.ts';
import { describeValue } from '../arguments/checked-options.ts';
import type { CheckedCronSpec } from '../arguments/cron.ts';
import type { Entry } from '../arguments/entry.ts';
import { jobIdFromKey } from '../arguments/job-ids.ts';
import type { ScheduledJobOptions } from '../arguments/job-options.ts';
import type { CallOptions } from '../arguments/options.ts';
import type { LastRun } from './last-runs.ts';
import { NO_SKIPS, parseSkips, type Skips } from './skips.ts';

/** Options of `queue.schedule`. The type and the retry policy apply to each of its jobs. */
export interface ScheduleOptions extends ScheduledJobOptions, CallOptions {}

/** An item in the result of `queue.schedules`. */
export interface ScheduleInfo {
  /** The name, which is unique in its queue. */
  readonly name: string;
  /** The cron pattern. */
  readonly cron: string;
  /** The time zone of the pattern. */
  readonly timezone: string;
  /**
   * The status of the schedule's next job.
   *
   * - `delayed`: its time has not come.
   * - `waiting`: it is due, and no worker has claimed it.
   * - `missing`: there is none, for example after `purge`, or for a moment when a run starts. A running
   *   worker or a call of `schedule` adds it.
   */
  readonly status: 'delayed' | 'waiting' | 'missing';
  /** The ID of the next job; `undefined` if it is missing. */
  readonly jobId: string | undefined;
  /** The time for which the next job is due; `undefined` if it is missing. */
  readonly dueAt: Date | undefined;
  /**
   * The time from which the next job can start, by the local clock; `undefined` if it is missing. It is later
   * than `dueAt` if an outage has postponed the job, until a worker corrects that.
   */
  readonly nextRunAt: Date | undefined;
  /** The run that started last; `undefined` if none has started at feature level 0.4 or later. */
  readonly lastRun: LastRun | undefined;
}

/** What a call of `queue.schedule` specifies, besides the payload. */
export interface ScheduleDefinition extends CheckedCronSpec {
  readonly jobOptions: ScheduledJobOptions;
}

/**
 * The JSON in `schedule/NAME`. Every transaction that writes it also pushes one job, so the record's revision
 * is the ID of the schedule's newest job.
 */
export interface ScheduleRecord extends ScheduleDefinition {
  /** The time for which the newest job is due, in milliseconds since 1970. */
  readonly occurrenceMs: number;
  readonly skips: Skips;
}

/** The newest job of a schedule, as long as no worker has claimed it. */
export interface PendingJob {
  readonly status: 'delayed' | 'waiting';
  readonly state: Entry;
  /** How much later than intended the delay ends, by the local clock. Negative if it ends earlier. */
  readonly lateMs: number;
}

export interface StoredSchedule {
  readonly name: string;
  readonly revision: number;
  readonly record: ScheduleRecord;
  readonly pending: PendingJob | undefined;
}

/** A smaller difference between a job's delay and the clock is due to latency, or to a failover. */
export const DRIFT_TOLERANCE_MS = 2_000;

const REQUIRED_FIELDS = { cron: '', timezone: '', jobOptions: {}, occurrenceMs: 0 };
const UNREADABLE: ScheduleRecord = { ...REQUIRED_FIELDS, skips: NO_SKIPS };

export function checkScheduleName(name: string): string {
  const { schedule: maxLength } = MAX_TEXT_LENGTHS;
  if (typeof name === 'string' && /^\P{Surrogate}+$/u.test(name) && name.length <= maxLength) return name;
  throw invalidArgumentError(
    `schedule name must be a string of 1 to ${maxLength} characters, not ${describeValue(name)}`,
  );
}

/**
 * Accepts any text, because a client can write the key by hand. An unreadable record has an empty pattern, so
 * it can still be listed, replaced and removed.
 */
export function parseScheduleRecord(json: string): ScheduleRecord {
  try {
    const record = JSON.parse(json);
    const hasAllFields = Object.entries(REQUIRED_FIELDS).every(
      ([name, like]) => typeof record[name] === typeof like,
    );
    return hasAllFields ? { ...record, skips: parseSkips(record.skips) } : UNREADABLE;
  } catch {
    return UNREADABLE;
  }
}

export function toScheduleInfo(
  { name, record, pending }: StoredSchedule,
  lastRun: LastRun | undefined,
  wallMs: number,
): ScheduleInfo {
  const { cron, timezone, occurrenceMs } = record;
  const isOff = pending !== undefined && Math.abs(pending.lateMs) > DRIFT_TOLERANCE_MS;
  return {
    name,
    cron,
    timezone,
    status: pending?.status ?? 'missing',
    jobId: pending && jobIdFromKey(pending.state.key),
    dueAt: pending && new Date(occurrenceMs),
    nextRunAt: pending && new Date(isOff ? wallMs + (pending.state.remainingMs ?? 0) : occurrenceMs),
    lastRun,
  };
}
