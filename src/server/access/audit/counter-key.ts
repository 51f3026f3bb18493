import type { AuditRecord } from '../../host/audit.ts';

/** The maximum number of principals in a table, above which further addresses are counted together as `*`. */
const MAX_PRINCIPALS = 1_000;

/**
 * Returns the name under which a table counts the records of a principal. A principal with a certificate or
 * token always keeps its own: an operator limits their number, but a client can fill the table with addresses
 * in order to hide among them.
 */
export function counterKeyFor(
  principal: AuditRecord['principal'],
  table: ReadonlyMap<string, unknown>,
): AuditRecord['principal'] {
  return !principal.startsWith('address:') || table.has(principal) || table.size < MAX_PRINCIPALS
    ? principal
    : '*';
}
