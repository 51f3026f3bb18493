/**
 * Prepares the state of a cluster that is restored from a backup. The old cluster may have kept running after the
 * backup was taken, and the new cluster must not reuse any of its revisions or ids. So the revision and the log index,
 * from which lease and session ids are derived, both jump far ahead:
 *
 *   counter     jump     equivalent to                               successive restores before it overflows
 *   revision    10^12    four months of 100,000 changes per second   9,000
 *   log index   10^10    four months of 1,000 entries per second     800
 *
 * Records keep their revisions. All history is compacted, because the changes made after the backup are missing. Leases
 * get their full time to live again, so that their holders have time to find the new cluster. Sessions are closed,
 * because the outcome of their writes in the old cluster is unknown.
 */
import { invariant } from '../contract/assert.ts';
import type { State } from './state.ts';

export const REVISIONS_SKIPPED = 1_000_000_000_000;
export const ENTRIES_SKIPPED = 10_000_000_000;
/**
 * Upper limit for log indexes. A generated lease or session id has 63 bits: 43 for the log index, and 20 for the
 * request's position in its entry (`State.madeId`).
 */
const INDEX_MAX = 2 ** 43;

export function beginNewCluster(state: State): void {
  const { leases, sessions, history } = state.tables;
  const { clusterTimeMs } = state;
  const revision = state.revision + REVISIONS_SKIPPED;
  const appliedIndex = state.appliedIndex + ENTRIES_SKIPPED;
  invariant(Number.isSafeInteger(revision) && appliedIndex < INDEX_MAX, 'there are numbers left to skip');
  for (const id of sessions.due(Number.POSITIVE_INFINITY, sessions.size)) sessions.close(id);
  for (const id of leases.idsAfter(null, leases.size)) {
    leases.renew(id, clusterTimeMs + (leases.find(id)?.ttlMs ?? 0));
  }
  state.restore({ type: 'scalars', appliedIndex, clusterTimeMs, revision, floor: revision });
  history.compact(revision);
  history.cleanUp(Number.POSITIVE_INFINITY);
}
