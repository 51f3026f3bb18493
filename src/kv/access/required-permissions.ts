/**
 * Lists the permissions that each request needs. A request that reveals anything about a key needs the
 * permission to read that key. There is one exception: a principal that may only write a key can learn
 * whether the key exists (SECURITY.md).
 *
 * The permissions follow from the operation's description: who may send it, and which keys it touches
 * (ops/touched-keys.ts).
 *
 *   request                           permissions needed
 *   write with a condition            write and read: a CONFLICT returns the current record
 *   put of a lock waiter's key        write on all keys with the given prefix, because the server appends a suffix
 *   write with a fencing token        also read on the keys of the lock
 */

import { OPS } from '../../ops/index.ts';
import { isMetadata, QUERY_SPECS } from '../../ops/queries.ts';
import type { Permission } from '../../ops/spec.ts';
import { type TouchedKeys, touchedKeysOf, touchedRangeOf } from '../../ops/touched-keys.ts';
import type { AnyQuery, Bytes, Operation } from '../contract/operation-and-query-types.ts';
import { keyToLatin1, prefixTextRange, type TextRange, toLatin1Range } from '../tables/key-text.ts';

export type AccessPermission =
  | { readonly permission: 'read' | 'write'; readonly keys: TextRange }
  | { readonly permission: 'someWrite' | 'observe' | 'snapshot' | 'all' };

const ALL: readonly AccessPermission[] = [{ permission: 'all' }];
const OBSERVE: readonly AccessPermission[] = [{ permission: 'observe' }];
export const SOME_WRITE: readonly AccessPermission[] = [{ permission: 'someWrite' }];
const NOTHING: readonly AccessPermission[] = [];

const REQUIRED_PERMISSIONS: Readonly<
  Record<Exclude<Permission, 'keys'> | 'observe', readonly AccessPermission[]>
> = {
  observe: OBSERVE,
  writer: SOME_WRITE,
  owner: NOTHING,
  admin: ALL,
  leader: ALL,
};

export function requiredPermissions(operation: Operation): readonly AccessPermission[] {
  const { permission } = OPS[operation.type];
  return permission === 'keys'
    ? touchedKeysOf(operation).map(permissionForTouchedKeys)
    : REQUIRED_PERMISSIONS[permission];
}

export function requiredPermissionsForQuery(query: AnyQuery): readonly AccessPermission[] {
  if (!isMetadata(query)) return touchedKeysOf(query).map(permissionForTouchedKeys);
  const spec = QUERY_SPECS[query.type];
  return spec.permission === 'keys'
    ? spec.touches(query).map(permissionForTouchedKeys)
    : REQUIRED_PERMISSIONS[spec.permission];
}

/**
 * Returns the permissions that a watch needs. The permission to read the keys also covers their previous
 * values in events.
 */
export function requiredPermissionsForWatch(keys: TextRange): readonly AccessPermission[] {
  return [{ permission: 'read', keys }];
}

function permissionForTouchedKeys(touch: TouchedKeys): AccessPermission {
  const keys = touch.isPrefix ? rangeOfPrefix(touch.key) : toLatin1Range(touchedRangeOf(touch));
  return { permission: touch.does === 'read' ? 'read' : 'write', keys };
}

function rangeOfPrefix(prefix: Bytes): TextRange {
  return prefixTextRange(keyToLatin1(prefix));
}
