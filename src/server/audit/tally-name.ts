import type { AuditRecord } from '../contract/audit.ts';

/** The maximum number of callers in a table, above which further addresses are counted together as `*`. */
const CALLERS_MAX = 1_000;

/**
 * Returns the name under which a table counts the records of a caller. A caller with a certificate or token always keeps
 * its own: an operator limits their number, but a client can fill the table with addresses in order to hide among them.
 */
export function tallyName(
  caller: AuditRecord['caller'],
  table: ReadonlyMap<string, unknown>,
): AuditRecord['caller'] {
  return !caller.startsWith('address:') || table.has(caller) || table.size < CALLERS_MAX ? caller : '*';
}
