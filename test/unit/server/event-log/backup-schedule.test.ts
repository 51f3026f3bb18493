import { expect, test } from 'vitest';

import type { EventLogRecord } from '../../../../src/kv/event-log/event-log-table.ts';
import { nextBackupSchedule, parseBackupSchedule } from '../../../../src/server/event-log/backup-schedule.ts';

const HOUR_MS = 3_600_000;

/**
 * Returns the interval in hours after backups at these hours. A pair is a backup of a job that names its
 * interval.
 */
function intervalAfter(backups: readonly (number | readonly [number, number])[]): number | null {
  let last: EventLogRecord | undefined;
  for (const backup of backups) {
    const [hour, every] = typeof backup === 'number' ? [backup, null] : backup;
    const schedule = nextBackupSchedule(last, hour * HOUR_MS, every === null ? null : every * HOUR_MS);
    last = {
      type: 'eventLog',
      kind: 0,
      atMs: hour * HOUR_MS,
      details: Buffer.from(JSON.stringify(schedule)),
    };
  }
  const { everyMs } = parseBackupSchedule(last);
  return everyMs === null ? null : everyMs / HOUR_MS;
}

test.each([
  ['a job names its interval', [[0, 6]], 6],
  ['a backup by hand does not hide the job', [[0, 6], 1], 6],
  ['a backup by hand long after the job has stopped ends its schedule', [[0, 6], 30], null],
  ['three evenly spaced backups show a job', [0, 24, 48], 24],
  ['a job that misses a run keeps its interval', [0, 24, 48, 96], 24],
  ['irregular backups show no job', [0, 5, 48], null],
  ['backups within seconds show no job', [0, 0.001, 0.002], null],
] as const)('%s', (_, backups, hours) => {
  expect(intervalAfter(backups)).toBe(hours);
});
