/**
 * Splits a list, in order, into groups of at most `bytesMax` bytes. A larger item gets a group of its own. An item for
 * which `isLast` returns true ends its group.
 */
export function groupByBytes<T>(
  items: readonly T[],
  bytesOf: (item: T) => number,
  bytesMax: number,
  isLast: (item: T) => boolean = () => false,
): T[][] {
  const groups: T[][] = [];
  let group: T[] = [];
  let bytes = 0;
  let isWhole = false;
  for (const item of items) {
    const size = bytesOf(item);
    if (group.length > 0 && (isWhole || bytes + size > bytesMax)) {
      groups.push(group);
      group = [];
      bytes = 0;
    }
    group.push(item);
    bytes += size;
    isWhole = isLast(item);
  }
  if (group.length > 0) groups.push(group);
  return groups;
}
