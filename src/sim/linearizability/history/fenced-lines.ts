/**
 * Determines which locks guard a range of keys. A key prefix can be fenced by a lock: writes under the prefix then need
 * that lock's fencing token. The code calls a lock a `line` and identifies it by the key prefix of its wait queue.
 *
 * The guarding lock can change only where a fenced prefix begins or ends. So it is enough to look up the start of the
 * range and the prefix boundaries inside the range.
 */

/** Maps each fenced key prefix to a lock. Writes under the prefix must carry the fencing token of that lock. */
export type Fences = ReadonlyMap<string, string>;

export const NO_FENCES: Fences = new Map();

/**
 * Returns the locks whose fencing token is needed to write some key in [start, end). An `end` of null means that the
 * range has no upper bound.
 */
export function linesOver(fences: Fences, start: string, end: string | null): ReadonlySet<string> {
  const edges = [start, ...[...fences.keys()].flatMap((prefix) => [prefix, behind(prefix) ?? []].flat())];
  const within = edges.filter((edge) => edge >= start && (end === null || edge < end));
  return new Set(within.flatMap((edge) => lineOver(fences, edge) ?? []));
}

function lineOver(fences: Fences, key: string): string | null {
  const over = [...fences.keys()].filter((prefix) => key.startsWith(prefix));
  const longest = over.toSorted((left, right) => right.length - left.length)[0];
  return longest === undefined ? null : (fences.get(longest) ?? null);
}

/** Returns the smallest key that is greater than all keys with this prefix, or null if there is no such key. */
export function behind(prefix: string): string | null {
  const kept = prefix.replace(/\u00ff+$/u, '');
  const last = kept.length - 1;
  return last < 0 ? null : kept.slice(0, last) + String.fromCharCode(kept.charCodeAt(last) + 1);
}

/** Formats a revision as 16 digits. The store appends these digits to a lock waiter's key (its "ticket"). */
export function ticketDigits(revision: number): string {
  return revision.toString().padStart(16, '0');
}
