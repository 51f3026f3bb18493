/** Decides how much history to keep. The leader asks regularly and proposes a `compact` operation. */
import type { Revision } from '../contract/operation.ts';

export interface HistoryKept {
  /** History is kept for `keptMs` milliseconds or for `keptRevisions` revisions, whichever keeps less. */
  readonly keptMs: number;
  readonly keptRevisions: number;
}

/**
 * Returns the revision to compact to, or null if no compaction is due. History is discarded once it exceeds either
 * limit, the age or the number of revisions. If even the last change is too old, all history is discarded, including
 * the records that this change replaced.
 */
export function compactionDue(history: HistoryInfo, { keptMs, keptRevisions }: HistoryKept): Revision | null {
  const reached = history.revisionAt(history.clusterTimeMs - keptMs);
  const old = reached === history.revision ? reached + 1 : reached;
  const due = Math.max(old, history.revision - keptRevisions);
  return due > history.floor && due > 0 ? due : null;
}

export interface HistoryInfo {
  /** The oldest revision that can be read; 0 if nothing was compacted. */
  readonly floor: Revision;
  readonly revision: Revision;
  readonly clusterTimeMs: number;
  /** Number of events in memory, including those below the floor that are not cleaned up yet. */
  readonly eventCount: number;
  /**
   * Returns the latest known revision that existed at that cluster time, to about ten seconds; 0 if none is known.
   * Differs between nodes, so only proposals may depend on it.
   */
  revisionAt(clusterTimeMs: number): Revision;
}
