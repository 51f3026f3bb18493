/**
 * The checks for sessions, leases and fenced prefixes (key prefixes that only a lock's holder may
 * write). Each has a limit that all clients share, so one client can leave too few for the others.
 */
import { printable, shellWord } from '../wire/bytes/printable.ts';
import type { Finding } from './causes.ts';
import type { ClusterFacts } from './cluster-facts.ts';
import type { KnownStatus } from './status.ts';
import { threshold } from './thresholds.ts';

type Tables = NonNullable<KnownStatus['tables']>;

const TABLES = [
  { table: 'sessions', rows: 'sessions', list: 'session list', end: 'session close', as: 'as this caller, ' },
  { table: 'leases', rows: 'leases', list: 'lease list', end: 'lease revoke', as: '' },
  { table: 'fences', rows: 'fenced prefixes', list: 'fence list', end: 'fence remove', as: '' },
] as const;

/**
 * Returns the counts of sessions, leases and fenced prefixes from the most up-to-date node. They are replicated state,
 * so one node is enough.
 */
function tablesOf({ present }: ClusterFacts): Tables | null {
  const [newest] = present.toSorted((a, b) => b.status.appliedIndex - a.status.appliedIndex);
  return newest?.status.tables ?? null;
}

export function crowds(facts: ClusterFacts): readonly Finding[] {
  const tables = tablesOf(facts);
  if (tables === null) return [];
  return TABLES.flatMap(({ table, rows, list, end, as }): readonly Finding[] => {
    const { count, max, largest } = tables[table];
    const free = max - count;
    if (largest === null) return [];
    const caller = printable(largest.caller);
    if (largest.count >= free) {
      const what = `${caller} has ${largest.count} of ${max} ${rows}, which is its limit: the ${free} free ones are for other callers`;
      const command = `quorate ${end} --caller ${shellWord(caller)}   # ${as}ends all of them`;
      return [{ cause: 'caller-crowds', nodes: [], what, command }];
    }
    if (free >= threshold('freeShare') * max) return [];
    const what = `${count} of ${max} ${rows} are in use; ${caller} has the most (${largest.count})`;
    return [{ cause: 'caller-crowds', nodes: [], what, command: `quorate ${list}` }];
  });
}

export function fences(facts: ClusterFacts): readonly Finding[] {
  const fencedOff = tablesOf(facts)?.fencedOff ?? null;
  if (fencedOff === null || fencedOff.msAgo >= threshold('fencedMs')) return [];
  const [prefix, caller] = [printable(fencedOff.prefix), printable(fencedOff.caller)];
  const what = `writes under ${prefix} are refused without a fencing token: ${caller} has bound that prefix to a lock`;
  const command = `quorate fence list --caller ${shellWord(caller)}`;
  return [{ cause: 'writes-fenced', nodes: [], what, command }];
}
