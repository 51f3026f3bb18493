/** Decides when to compact history. The leader calls `autoCompactionRevision` periodically and proposes the result. */
import type { Revision } from '../contract/operation-and-query-types.ts';

export interface HistoryRetention {
  /** A change stays in history until it is older than `retentionMs` milliseconds or `retainedRevisions` revisions. */
  readonly retentionMs: number;
  readonly retainedRevisions: number;
  /** It also leaves once the later changes hold this many bytes: their keys, and the values that they replaced. */
  readonly retainedBytes: number;
}

/**
 * Returns the revision to compact history to, or null if no compaction is due. A change is discarded once it exceeds
 * any of the limits. If even the newest change is too old, returns the current revision plus
 * one, which discards all history.
 */
export function autoCompactionRevision(
  history: HistoryInfo,
  { retentionMs, retainedRevisions, retainedBytes }: HistoryRetention,
): Revision | null {
  const reached = history.revisionAt(history.clusterTimeMs - retentionMs);
  const old = reached === history.revision ? reached + 1 : reached;
  const due = Math.max(old, history.revision - retainedRevisions, history.revisionKeeping(retainedBytes));
  return due > history.compactRevision && due > 0 ? due : null;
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
   * Returns the revision that the store had at the given time, accurate to ten seconds or a hundredth of its age; 0 if
   * unknown. The result differs between nodes, so use it only to decide what to propose, never to apply an entry.
   */
  revisionAt(clusterTimeMs: number): Revision;
}
