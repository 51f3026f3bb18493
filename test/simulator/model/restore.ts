/**
 * The restore of a backup in the reference model. It covers records and time. The leases stay as they are,
 * although a restored cluster does not let clients renew them.
 */
import { parseQueueKey } from '../../../src/ops/queue-records.ts';
import { clientDeadlineMs, dueRecords, TIME_OF_DAY_MARK } from './clocks.ts';
import { bytesToText, EMPTY_STATE, type ModelState, NO_CLOCKS, withoutRecords, withRecord } from './state.ts';

/** The age of a backup, if it is known and counts. */
export type BackupAge = number | 'unknown' | 'preserve TTLs';

/** Returns the state of a new cluster that begins at `revision`. */
export function restoreBackup(backup: ModelState, revision: number, age: BackupAge): ModelState {
  const clocks = backup.clocks === NO_CLOCKS ? NO_CLOCKS : { ...backup.clocks, latestTimeOfDayMs: null };
  const clusterTimeMs = backup.clusterTimeMs + (typeof age === 'number' ? age : 0);
  const aged = { ...backup, clocks, clusterTimeMs, txnRevision: revision };
  let { records } = aged;
  if (age === 'preserve TTLs') ({ records } = withDelaysForRunAt(aged));
  if (typeof age === 'number') ({ records } = withoutDueKeys(aged));
  const { sessions } = EMPTY_STATE;
  return { ...aged, records, sessions, revision, compactRevision: revision, txnRevision: null };
}

function withDelaysForRunAt(before: ModelState): ModelState {
  const { clocks } = before;
  let state = before;
  for (const { key, value, lease, deadlineMs = 0 } of before.records.values()) {
    if (deadlineMs < TIME_OF_DAY_MARK) continue;
    const dueMs = clientDeadlineMs(clocks, bytesToText(key), deadlineMs);
    state = withRecord(state, key, value, lease, dueMs + clocks.outageMs);
  }
  return state;
}

/** Delayed jobs and reservations are left to the first leader. */
function withoutDueKeys(state: ModelState): ModelState {
  const plain = dueRecords(state).filter(({ key }) => {
    const dir = parseQueueKey(bytesToText(key))?.dir;
    return dir !== 'delayed' && dir !== 'dedup';
  });
  return withoutRecords(state, plain);
}
