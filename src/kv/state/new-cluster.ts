/**
 * Prepares the state of a cluster that is restored from a backup. The old cluster may have kept running after
 * the backup was taken, and the same backup may have been restored before. The new cluster knows nothing of
 * either:
 *
 *   revisions   begin at the number of microseconds since 2026. No cluster makes a million revisions per second, so
 *               with correct clocks this is above every revision issued before. Records keep their revisions.
 *   tokens      are rejected up to that revision (fence.ts): the old cluster may have replaced any of them.
 *   ids         of leases and sessions get an offset that is derived from the new cluster id.
 *   leases      get their full TTL once more, and cannot be renewed. So an old lock key keeps the next holder
 *               waiting until its owner must have noticed the loss, and then disappears. A renewal could
 *               revive a holder that the old cluster has replaced.
 *   time        advances by the age of the backup, or by the outage in a recovery. Expired keys are deleted immediately.
 *               If TTLs are preserved, each `runAt` becomes the delay that it had left.
 *   history     is compacted, because the changes made after the backup are missing.
 *   sessions    are closed, because the outcome of their writes in the old cluster is unknown.
 *   an import   that is still running is discarded, because its data is incomplete.
 *
 * Loading a snapshot with a `newCluster` row repeats these steps, and must reach the stored digest. So a change
 * of their result needs a new kind of row.
 */

import { invariant } from '../../base/assert.ts';
import { parseQueueKey } from '../../ops/queue-records.ts';
import { NO_LEASE } from '../../ops/records.ts';
import type { Revision } from '../contract/operation-and-query-types.ts';
import type { NewClusterIdentity } from '../contract/state-row.ts';
import { runToCompletion } from '../entry/partially-applied-entry.ts';
import { abortImport } from '../imports/import-operations.ts';
import { latin1ToBytes } from '../tables/key-text.ts';
import type { KvState } from './state.ts';

/** 2026-01-01T00:00:00Z, in milliseconds since 1970. */
const REVISION_EPOCH_MS = 1_767_225_600_000;
/**
 * The highest revision at which a cluster may begin. It leaves 10^15 revisions below 2^53; clocks reach it
 * in 2279.
 */
export const MAX_FIRST_REVISION = 8e15;
/** The offset of generated ids has 62 bits. So ids stay positive 64-bit integers up to log index 2^42. */
const ID_OFFSET_BITS = 62;

/**
 * Returns the first revision of a cluster that is restored at this time, given in milliseconds since 1970.
 */
export function revisionFromTimestamp(timeOfDayMs: number): Revision {
  return Math.floor((timeOfDayMs - REVISION_EPOCH_MS) * 1_000);
}

/** Whether a time of day is from 2026 to 2279. A clock that shows another one is wrong. */
export function isPlausibleTimeOfDay(timeOfDayMs: number): boolean {
  const revision = revisionFromTimestamp(timeOfDayMs);
  return revision >= 0 && revision <= MAX_FIRST_REVISION;
}

/** What has become due by the age of a backup. */
export interface ExpiredCounts {
  readonly keys: number;
  readonly jobs: number;
}

export function resetStateForNewCluster(
  state: KvState,
  { revision, clusterId, preserveTtls = false, ...age }: NewClusterIdentity,
): ExpiredCounts {
  const ageMs = preserveTtls ? undefined : age.ageMs;
  const { leases, sessions, history, clocks } = state.tables;
  const clusterTimeMs = state.clusterTimeMs + (ageMs ?? 0);
  invariant(
    revision > state.revision && revision <= MAX_FIRST_REVISION,
    'the initial revision must be greater than the backup revision and at most 8e15',
  );
  // The new log begins behind a snapshot, and a snapshot covers at least one entry.
  const appliedIndex = Math.max(1, state.appliedIndex);
  const origin = { revision, idOffset: BigInt.asUintN(ID_OFFSET_BITS, BigInt(`0x${clusterId}`)) };
  runToCompletion(abortImport(state));
  for (const id of sessions.expiredIds(Number.POSITIVE_INFINITY, sessions.size)) sessions.close(id);
  for (const id of leases.idsAfter(null, leases.size)) leases.markRestoredFromBackup(id, clusterTimeMs);
  clocks.forgetLastEntry();
  if (preserveTtls) turnTimesOfDayIntoDelays(state, revision);
  const due = ageMs === undefined ? { keys: 0, jobs: 0 } : expireUntil(state, clusterTimeMs, revision);
  state.restore({
    type: 'scalars',
    appliedIndex,
    clusterTimeMs,
    revision,
    compactRevision: revision,
    origin,
  });
  history.compact(revision);
  history.freeCompactedEvents(Number.POSITIVE_INFINITY);
  return due;
}

function turnTimesOfDayIntoDelays({ tables: { records, clocks } }: KvState, revision: Revision): void {
  for (const key of records.expiring.keysOn('timeOfDay')) {
    const row = records.rowOf(key);
    const deadlineMs = clocks.fromClusterTime(key, clocks.toClusterTime(key, records.deadlineMs(row) ?? 0));
    records.put(key, row, latin1ToBytes(key), 'keep', revision, { lease: NO_LEASE, deadlineMs });
  }
}

/**
 * Deletes the keys that are due, and counts the jobs that are. The first leader moves those, and expires each
 * `dedupId`.
 */
function expireUntil(
  { tables: { records } }: KvState,
  clusterTimeMs: number,
  revision: Revision,
): ExpiredCounts {
  const due = records.expiring.dueKeys(clusterTimeMs, records.expiring.size);
  const keys = due.filter((key) => !['delayed', 'dedup'].includes(parseQueueKey(key)?.dir ?? ''));
  for (const key of keys) records.remove(key, records.rowOf(key), revision);
  return { keys: keys.length, jobs: due.filter((key) => parseQueueKey(key)?.dir === 'delayed').length };
}
