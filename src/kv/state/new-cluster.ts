/**
 * Prepares the state of a cluster that is restored from a backup. The old cluster may have kept running after the
 * backup, and none of its revisions or ids may reappear with another meaning. So both counters skip ahead, further than
 * the old cluster can have got:
 *
 *   revisions   by 10^12    four months of 100,000 changes a second; 9,000 restores, each of the one before
 *   entries     by 10^10    ids of leases and sessions are made of them; four months of 1,000 a second; 800 restores
 *
 * Records keep their revisions. History begins here, because older revisions are incomplete. Leases get their full time
 * again, so that their holders can find the new cluster. Sessions end, since the outcome of writes in the old cluster
 * is unknown here.
 */
import { invariant } from '../contract/assert.ts';
import type { State } from './state.ts';

export const REVISIONS_SKIPPED = 1_000_000_000_000;
export const ENTRIES_SKIPPED = 10_000_000_000;
/** Limit for log indexes: generated ids have 63 bits, of which 20 are not available for the index (`State.madeId`). */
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
