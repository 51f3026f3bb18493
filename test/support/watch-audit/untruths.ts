import { flawOf } from '../../../src/sim/laws/service/watches.ts';
import type { Made, WatchStory } from '../../../src/sim/laws/service/watches.ts';

/**
 * Returns one sentence for each event that was wrong, repeated, late or missing. If there is none, all were correct.
 */
export function untruths(stories: readonly WatchStory[], made: readonly Made[]): readonly string[] {
  return stories.flatMap((story) => {
    const flaw = flawOf(story, made, Number.POSITIVE_INFINITY);
    return flaw === null ? [] : [`${story.watcher} ${flaw}`];
  });
}
