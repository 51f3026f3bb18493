import type { Clock } from './clock.ts';

/** How many items are handled before yielding to the event loop. A typical item, a certificate check, takes 0.2 ms. */
const ITEMS_IN_A_TURN = 50;

/** Calls `act` for each item, and yields to the event loop after every `ITEMS_IN_A_TURN` items. */
export function inTurns<Item>(
  clock: Pick<Clock, 'schedule'>,
  items: readonly Item[],
  act: (item: Item) => void,
): void {
  for (const item of items.slice(0, ITEMS_IN_A_TURN)) act(item);
  const others = items.slice(ITEMS_IN_A_TURN);
  if (others.length > 0) clock.schedule(0, () => inTurns(clock, others, act));
}
