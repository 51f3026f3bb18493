/** Returns the sum of `amountOf` over all items; 0 if there are none. */
export function sumBy<T>(items: readonly T[], amountOf: (item: T) => number): number {
  return items.reduce((sum, item) => sum + amountOf(item), 0);
}
