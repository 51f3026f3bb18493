/**
 * The checks of `quorate doctor` for sessions, leases and fenced prefixes (key prefixes that only a lock's holder may
 * write). Each has a limit that all clients share, so one client can leave too few for the others.
 */
import { cellOf, shellWord } from '../terminal/bytes-text.ts';
import type { Finding } from './causes.ts';
import type { Facts, ClusterFacts } from './cluster-facts.ts';
import { threshold } from './thresholds.ts';

type Tables = NonNullable<Facts['tables']>;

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
  const [newest] = present.toSorted((a, b) => b.facts.appliedIndex - a.facts.appliedIndex);
  return newest?.facts.tables ?? null;
}

export function crowds(patient: ClusterFacts): readonly Finding[] {
  const tables = tablesOf(patient);
  if (tables === null) return [];
  return TABLES.flatMap(({ table, rows, list, end, as }): readonly Finding[] => {
    const { count, max, largest } = tables[table];
    const free = max - count;
    if (largest === null) return [];
    const caller = cellOf(Buffer.from(largest.caller));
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

export function fences(patient: ClusterFacts): readonly Finding[] {
  const fencedOff = tablesOf(patient)?.fencedOff ?? null;
  if (fencedOff === null || fencedOff.msAgo >= threshold('fencedMs')) return [];
  const [prefix, caller] = [fencedOff.prefix, fencedOff.caller].map((each) => cellOf(Buffer.from(each)));
  const what = `writes under ${prefix} are refused without a fencing token: ${caller} has bound that prefix to a lock`;
  const command = `quorate fence list --caller ${shellWord(caller ?? '')}`;
  return [{ cause: 'writes-fenced', nodes: [], what, command }];
}
