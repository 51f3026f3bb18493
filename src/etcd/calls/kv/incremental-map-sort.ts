/** Converts and sorts long lists in small steps, so that the event loop can run other work in between. */
import type { CallContext } from '../../contract/call-context.ts';

const STEP_ITEMS = 1_024;

/**
 * Calls `convert` on one slice of the list at a time and concatenates the results. Lets other work run
 * between the slices.
 */
export async function mapIncrementally<Item, Result>(
  items: readonly Item[],
  convert: (slice: readonly Item[]) => readonly Result[],
  { link }: Pick<CallContext, 'link'>,
): Promise<readonly Result[]> {
  if (items.length <= STEP_ITEMS) return convert(items);
  const results: Result[] = [];
  for (let start = 0; start < items.length; start += STEP_ITEMS) {
    await link.turn();
    results.push(...convert(items.slice(start, start + STEP_ITEMS)));
  }
  return results;
}

/**
 * A stable merge sort that returns a new array, like `toSorted`, but lets other work run between its steps.
 */
export async function sortIncrementally<Item extends object>(
  items: readonly Item[],
  compare: (one: Item, other: Item) => number,
  call: Pick<CallContext, 'link'>,
): Promise<readonly Item[]> {
  await call.link.turn();
  if (items.length <= STEP_ITEMS) return items.toSorted(compare);
  const middle = items.length >>> 1;
  const left = await sortIncrementally(items.slice(0, middle), compare, call);
  const right = await sortIncrementally(items.slice(middle), compare, call);
  const merged: Item[] = [];
  for (let [atLeft, atRight] = [0, 0]; ;) {
    const one = left[atLeft];
    const other = right[atRight];
    if (one === undefined || other === undefined) {
      return merged.concat(left.slice(atLeft), right.slice(atRight));
    }
    const isLeft = compare(one, other) <= 0;
    merged.push(isLeft ? one : other);
    if (isLeft) atLeft += 1;
    else atRight += 1;
    if (merged.length % STEP_ITEMS === 0) await call.link.turn();
  }
}
