import { findWatchMismatch } from '../../../src/sim/invariants/service/watches.ts';
import type { RevisionEvents, WatchHistory } from '../../../src/sim/invariants/service/watches.ts';

/**
 * Returns one sentence for each event that was wrong, repeated, late or missing. If there is none, all were correct.
 */
export function untruths(
  stories: readonly WatchHistory[],
  made: readonly RevisionEvents[],
): readonly string[] {
  return stories.flatMap((story) => {
    const flaw = findWatchMismatch(story, made, Number.POSITIVE_INFINITY);
    return flaw === null ? [] : [`${story.watcher} ${flaw}`];
  });
}
