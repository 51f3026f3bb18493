/** Decides which client may use a lease while access rules restrict it. */
import type { AccessRight } from '../access/required-rights.ts';
import type { Rights } from '../access/rights.ts';
import type { Principal } from '../contract/principal.ts';
import { keyAfter } from '../tables/key-text.ts';
import { IMPORTED_LEASE_OWNER } from './lease-table.ts';

/** Every renewal of an imported lease checks its keys. One with more keys is left to principals with all rights. */
const MAX_CHECKED_KEYS = 256;

/**
 * A lease belongs to the principal that was granted it. For an imported lease that is unknown, so etcd's rule applies:
 * the client must be allowed to write all of its keys. `keys` are in Latin-1.
 */
export function mayUseLease(
  { principal, rights }: { readonly principal: Principal; readonly rights: Rights },
  {
    owner,
    keyCount,
    keys,
  }: { readonly owner: Principal; readonly keyCount: number; readonly keys: Iterable<string> },
): boolean {
  if (owner !== IMPORTED_LEASE_OWNER) return principal === owner;
  if (keyCount > MAX_CHECKED_KEYS) return false;
  const writes = Array.from(
    keys,
    (start): AccessRight => ({ right: 'write', keys: { start, end: keyAfter(start) } }),
  );
  return rights.check([{ right: 'someWrite' }, ...writes]) === null;
}
