/**
 * Accounts for the occurrences of a schedule that got no job. Whoever writes the schedule's record adds those
 * that have passed, and the next run that starts takes the sum. The state of a job has no field for that
 * number, so the record keeps it for the retries of recent runs.
 */
import type { JobState } from '../../wire/keys/queue-keys.ts';
import { type CheckedCronSpec, countOccurrences } from '../arguments/cron.ts';

export interface Skips {
  /** The time up to which occurrences have been counted, in milliseconds since 1970. */
  readonly countedUntilMs: number;
  /** The number of skipped occurrences that no run has taken. */
  readonly unreported: number;
  /** The numbers that recent runs have taken, the oldest first. */
  readonly reported: readonly (readonly [occurrenceMs: number, skipped: number])[];
}

/** An attempt at the job of a schedule, from the claim of a worker on. */
export interface ScheduledRun {
  readonly job: { readonly state: JobState };
  /** The handler sees this value as it is when the handler starts. */
  skipped: number;
  readonly hasStarted: boolean;
}

export const NO_SKIPS: Skips = { countedUntilMs: 0, unreported: 0, reported: [] };

const MAX_REPORTED_RUNS = 32;

/** Accepts any value: version 0.3 writes none, and a client can write the record by hand. */
export function parseSkips(value: Partial<Skips> | null | undefined): Skips {
  const { countedUntilMs = 0, unreported = 0, reported = [] } = value ?? {};
  const hasPairs = Array.isArray(reported) && reported.every((run) => Array.isArray(run) && run.length === 2);
  const isValid = hasPairs && [countedUntilMs, unreported, ...reported.flat()].every(Number.isSafeInteger);
  return isValid ? { countedUntilMs, unreported, reported } : NO_SKIPS;
}

/** Adds the occurrences that have passed since that of the schedule's newest job. */
export function countSkips(
  record: CheckedCronSpec & { readonly occurrenceMs: number; readonly skips: Skips },
  wallMs: number,
): Skips {
  const { countedUntilMs, unreported, reported } = record.skips;
  return {
    countedUntilMs: Math.max(countedUntilMs, Math.floor(wallMs)),
    unreported: unreported + countOccurrences(record, Math.max(countedUntilMs, record.occurrenceMs), wallMs),
    reported,
  };
}

/**
 * Sets `skipped` of the runs, and returns what remains to be stored. Returns `skips` itself unless a run has
 * taken the unreported occurrences.
 */
export function reportSkips(skips: Skips, runs: readonly ScheduledRun[]): Skips {
  let rest = skips;
  for (const run of runs.filter(({ hasStarted }) => !hasStarted)) {
    const { occurrenceMs = 0, attempts } = run.job.state;
    run.skipped = rest.reported.find(([atMs]) => atMs === occurrenceMs)?.[1] ?? 0;
    if (run.skipped > 0 || attempts > 0 || rest.unreported === 0) continue;
    run.skipped = rest.unreported;
    const reported = [...rest.reported, [occurrenceMs, run.skipped] as const].slice(-MAX_REPORTED_RUNS);
    rest = { ...rest, unreported: 0, reported };
  }
  return rest;
}

/** Its code gives it a rate limit of its own, so that it hides no warning about a failing job. */
export function toSkipWarning(title: string, name: string, skipped: number): Error {
  const occurrences = skipped === 1 ? '1 occurrence' : `${skipped} occurrences`;
  const message = `${title}: schedule "${name}" skipped ${occurrences} since its previous run; if the workers were busy, raise concurrency, or give the schedule a queue of its own`;
  return Object.assign(new Error(message), { name: 'QuorateWarning', code: 'SCHEDULE_SKIPPED' });
}
