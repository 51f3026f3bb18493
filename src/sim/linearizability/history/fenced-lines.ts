/**
 * Determines the lines (locks) whose fencing token a write needs. The responsible line changes only where a fenced
 * prefix begins or ends, so a key range is checked only at those boundaries and at its own start.
 */

/** Maps each fenced prefix to the line (lock) whose token writes under that prefix need. */
export type Fences = ReadonlyMap<string, string>;

export const NO_FENCES: Fences = new Map();

/** Returns the lines that fence any key in [start, end). An `end` of null means that the range has no upper bound. */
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

/** Returns the suffix of the key of a ticket that is created at this revision: the revision as 16 digits. */
export function ticketDigits(revision: number): string {
  return revision.toString().padStart(16, '0');
}
