import type { Clock } from '../../base/clock.ts';

/**
 * How many items are handled before yielding to the event loop. A typical item, a certificate check, takes
 * 0.2 ms.
 */
const ITEMS_PER_BATCH = 50;

/** Calls `act` for each item, and yields to the event loop after every `ITEMS_PER_BATCH` items. */
export function forEachInBatches<Item>(
  clock: Pick<Clock, 'schedule'>,
  items: readonly Item[],
  act: (item: Item) => void,
): void {
  for (const item of items.slice(0, ITEMS_PER_BATCH)) act(item);
  const others = items.slice(ITEMS_PER_BATCH);
  if (others.length > 0) clock.schedule(0, () => forEachInBatches(clock, others, act));
}
