import type { RevisionEvents, WatchHistory } from '../../simulator/invariants/service/watches.ts';
import { findWatchMismatch } from '../../simulator/invariants/service/watches.ts';

/**
 * Returns one sentence for each event that was wrong, repeated, late or missing. If there is none, all were
 * correct.
 */
export function watchMismatches(
  histories: readonly WatchHistory[],
  made: readonly RevisionEvents[],
): readonly string[] {
  return histories.flatMap((history) => {
    const flaw = findWatchMismatch(history, made, Number.POSITIVE_INFINITY);
    return flaw === null ? [] : [`${history.watcher} ${flaw}`];
  });
}
