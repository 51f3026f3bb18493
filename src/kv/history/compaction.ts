/**
 * Decides when to compact history. The leader calls `autoCompactionRevision` periodically and proposes the
 * result.
 */
import type { Revision } from '../contract/operation-and-query-types.ts';

/**
 * etcd clients can compact only up to the current revision, which keeps the values that this revision
 * deleted. If those exceed this size, the leader discards them too.
 */
const MAX_LAST_REVISION_BYTES = 4 * 1_024 * 1_024;

export interface HistoryRetention {
  /**
   * A change stays in history until it is older than `retentionMs` milliseconds or `retainedRevisions`
   * revisions.
   */
  readonly retentionMs: number;
  readonly retainedRevisions: number;
  /**
   * It also leaves once the later changes hold this many bytes: their keys, and the values that they
   * replaced.
   */
  readonly retainedBytes: number;
  /**
   * A lower byte limit that only discards changes older than `minAgeMs`. The other limits ignore that age.
   */
  readonly softLimit?: { readonly bytes: number; readonly minAgeMs: number } | undefined;
}

/**
 * Returns the revision to compact history to, or null if no compaction is due. A change is discarded once it
 * exceeds any of the limits. If even the newest change is too old, returns the current revision plus one,
 * which discards all history. `nowMs` is the cluster time, which in an idle cluster is ahead of the last
 * entry.
 */
export function autoCompactionRevision(
  history: HistoryInfo,
  { retentionMs, retainedRevisions, retainedBytes, softLimit }: HistoryRetention,
  nowMs: number = history.clusterTimeMs,
): Revision | null {
  const revisionByAge = (ageMs: number): Revision => {
    const reached = history.revisionAt(nowMs - ageMs);
    return reached === history.revision ? reached + 1 : reached;
  };
  const due = Math.max(
    revisionByAge(retentionMs),
    history.revision - retainedRevisions,
    history.revisionKeeping(retainedBytes),
    history.compactRevision === history.revision ? revisionWithin(history, MAX_LAST_REVISION_BYTES) : 0,
    softLimit === undefined
      ? 0
      : Math.min(revisionByAge(softLimit.minAgeMs), revisionWithin(history, softLimit.bytes)),
  );
  return due > history.compactRevision && history.eventCount > 0 ? due : null;
}

/**
 * Like `revisionKeeping`, but also discards the revision that crosses the limit and the state before it.
 * Otherwise one large deletion would stay in the history of a quiet store forever.
 */
function revisionWithin(history: HistoryInfo, bytes: number): Revision {
  const beforeCrossing = history.revisionKeeping(bytes);
  return beforeCrossing === 0 ? 0 : beforeCrossing + 2;
}

export interface HistoryInfo {
  /** The oldest revision that can be read; 0 if nothing was compacted. */
  readonly compactRevision: Revision;
  readonly revision: Revision;
  readonly clusterTimeMs: number;
  /** Number of history events (key changes) in memory, including compacted events that are not freed yet. */
  readonly eventCount: number;
  /** Returns the revision to compact to, so that history holds about `retainedBytes`; 0 if it holds less. */
  revisionKeeping(retainedBytes: number): Revision;
  /**
   * Returns the revision that the store had at the given time, accurate to ten seconds or a hundredth of its
   * age; 0 if unknown. The result differs between nodes, so use it only to decide what to propose, never to
   * apply an entry.
   */
  revisionAt(clusterTimeMs: number): Revision;
}
