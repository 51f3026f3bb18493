/** Finds out how often backups are made, so that an alert can fire when a few of them are missing. */
import type { EventLogRecord } from '../../kv/event-log/event-log-table.ts';
import { parseEventDetails } from './event-log.ts';

/** Shorter gaps between backups are taken for an operator's attempts, and not for a schedule. */
const MIN_GAP_MS = 55_000;
/** Two gaps that differ by at most this share show a schedule. */
const GAP_JITTER = 0.1;
/** A schedule ends with a single backup that comes this many intervals late. The alert has fired by then. */
const LAPSED_INTERVALS = 3;

/** The details of the event log's record of the last backup. */
export interface BackupSchedule {
  /** The interval of the backups; null if it is unknown. */
  readonly everyMs: number | null;
  /** The time from the previous backup to this one; null for the first. */
  readonly gapMs: number | null;
}

export function parseBackupSchedule(record: EventLogRecord | undefined): BackupSchedule {
  const details: Partial<Record<keyof BackupSchedule, unknown>> =
    record === undefined ? {} : parseEventDetails(record);
  return { everyMs: positiveOrNull(details.everyMs), gapMs: positiveOrNull(details.gapMs) };
}

/** Whether the backup was made by a job that also archives the log. */
export function hasLogArchive(record: EventLogRecord | undefined): boolean {
  const details: { archivesLog?: unknown } = record === undefined ? {} : parseEventDetails(record);
  return details.archivesLog === true;
}

/**
 * Returns the schedule after a backup at `atMs`. `snapshot save --every` names its interval (`declaredMs`).
 * That of any other job, such as one of cron, is known after three evenly spaced backups. A backup in between
 * changes nothing.
 */
export function nextBackupSchedule(
  last: EventLogRecord | undefined,
  atMs: number,
  declaredMs: number | null,
): BackupSchedule {
  const before = parseBackupSchedule(last);
  const gapMs = last === undefined ? null : positiveOrNull(atMs - last.atMs);
  if (declaredMs !== null || gapMs === null) return { everyMs: declaredMs ?? before.everyMs, gapMs };
  const isRegular = gapMs >= MIN_GAP_MS && Math.abs(gapMs - (before.gapMs ?? 0)) <= GAP_JITTER * gapMs;
  if (isRegular) return { everyMs: gapMs, gapMs };
  return { everyMs: gapMs < LAPSED_INTERVALS * (before.everyMs ?? 0) ? before.everyMs : null, gapMs };
}

function positiveOrNull(value: unknown): number | null {
  return typeof value === 'number' && value > 0 ? value : null;
}
