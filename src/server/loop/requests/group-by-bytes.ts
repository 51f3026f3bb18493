/**
 * Splits a list, in order, into groups of at most `maxBytes` bytes. A larger item gets a group of its own. An
 * item for which `isLast` returns true ends its group.
 */
export function groupByBytes<T>(
  items: readonly T[],
  bytesOf: (item: T) => number,
  maxBytes: number,
  isLast: (item: T) => boolean = () => false,
): T[][] {
  const groups: T[][] = [];
  let group: T[] = [];
  let bytes = 0;
  let isClosed = false;
  for (const item of items) {
    const size = bytesOf(item);
    if (group.length > 0 && (isClosed || bytes + size > maxBytes)) {
      groups.push(group);
      group = [];
      bytes = 0;
    }
    group.push(item);
    bytes += size;
    isClosed = isLast(item);
  }
  if (group.length > 0) groups.push(group);
  return groups;
}
