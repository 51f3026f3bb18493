import type { Clock } from './clock.ts';

/** The most items handled before yielding to the event loop. Rechecking one certificate blocks it for about 0.2 ms. */
const ITEMS_IN_A_TURN = 50;

/** Calls `act` for each item, and lets other work happen in between. */
export function inTurns<Item>(
  clock: Pick<Clock, 'schedule'>,
  items: readonly Item[],
  act: (item: Item) => void,
): void {
  for (const item of items.slice(0, ITEMS_IN_A_TURN)) act(item);
  const others = items.slice(ITEMS_IN_A_TURN);
  if (others.length > 0) clock.schedule(0, () => inTurns(clock, others, act));
}
