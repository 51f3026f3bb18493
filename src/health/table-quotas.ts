/**
 * The checks for sessions, leases and fenced prefixes (key prefixes that only a lock's holder may
 * write). Each has a limit that all clients share, so one client can leave too few for the others.
 */

import type { NodeStatus } from '../admin/status.ts';
import { escapeControlCharacters, shellQuote } from '../base/printable.ts';
import type { Finding } from './finding-causes.ts';
import type { HealthCheckInput } from './health-check-input.ts';
import { threshold } from './thresholds.ts';

type TableUsage = NonNullable<NodeStatus['tables']>;

const TABLES = [
  {
    table: 'sessions',
    rows: 'sessions',
    list: 'session list',
    end: 'session close',
    as: ' as this principal',
  },
  { table: 'leases', rows: 'leases', list: 'lease list', end: 'lease revoke', as: '' },
  { table: 'fences', rows: 'fenced prefixes', list: 'fence list', end: 'fence remove', as: '' },
] as const;

/**
 * Returns the counts of sessions, leases and fenced prefixes from the most up-to-date node. They are
 * replicated state, so one node is enough.
 */
function tableUsageOf({ present }: HealthCheckInput): TableUsage | null {
  const [newest] = present.toSorted((a, b) => b.status.appliedIndex - a.status.appliedIndex);
  return newest?.status.tables ?? null;
}

export function checkTableQuotas(facts: HealthCheckInput): readonly Finding[] {
  const tables = tableUsageOf(facts);
  if (tables === null) return [];
  return TABLES.flatMap(({ table, rows, list, end, as }): readonly Finding[] => {
    const { count, max, largest } = tables[table];
    const free = max - count;
    if (largest === null) return [];
    const { principal } = largest;
    if (largest.count >= free) {
      const what = `${principal} has ${largest.count} of ${max} ${rows} and has reached its quota: the remaining ${free} are reserved for other principals. To release all of them${as}, run quorate ${end} --principal ${shellQuote(principal)}`;
      return [{ cause: 'quota-reached', nodes: [], what, command: `quorate ${list}` }];
    }
    if (free >= threshold('freeShare') * max) return [];
    const what = `${count} of ${max} ${rows} are in use; ${principal} has the most (${largest.count})`;
    return [{ cause: 'quota-reached', nodes: [], what, command: `quorate ${list}` }];
  });
}

export function checkFencedWrites(facts: HealthCheckInput): readonly Finding[] {
  const lastFencedWrite = tableUsageOf(facts)?.lastFencedWrite ?? null;
  if (lastFencedWrite === null || lastFencedWrite.msAgo >= threshold('fencedMs')) return [];
  const { prefix, principal } = lastFencedWrite;
  const what = `writes under ${escapeControlCharacters(prefix)} are rejected without a fencing token: ${principal} has bound that prefix to a lock`;
  const command = `quorate fence list --principal ${shellQuote(principal)}`;
  return [{ cause: 'writes-fenced', nodes: [], what, command }];
}
