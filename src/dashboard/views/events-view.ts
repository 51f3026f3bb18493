import type { Happening } from '../data/events.ts';
import { el, type Tree } from './tree.ts';

/** Returns the list items for events. `clock` formats a time in the user's time zone. */
export function happeningsView(
  happenings: readonly Happening[],
  clock: (at: number) => string,
): readonly Tree[] {
  return happenings.map(({ at, level, text }) =>
    el('li', { class: level }, el('time', {}, clock(at)), el('span', {}, text)),
  );
}
