/**
 * Lists the rights that each request needs. A request that reveals anything about a key needs the right to read that
 * key. There is one exception: a principal that may only write a key can learn whether the key exists (SECURITY.md).
 *
 * The rights follow from the operation's description: who may send it, and which keys it touches (ops/touched-keys.ts).
 *
 *   request                           rights needed
 *   write with a condition            write and read: a CONFLICT returns the current record
 *   put of a lock waiter's key        write on all keys with the given prefix, because the server appends a suffix
 *   write with a fencing token        also read on the keys of the lock
 */
import { unreachable } from '../contract/assert.ts';
import { keyToLatin1, prefixTextRange, type TextRange, toLatin1Range } from '../tables/key-text.ts';
import type { AnyQuery, Bytes, Operation } from '../contract/operation-and-query-types.ts';
import { rangeOf, type TouchedKeys, touchedKeysOf } from '../../ops/touched-keys.ts';
import { OPS } from '../../ops/index.ts';
import type { Permission } from '../../ops/spec.ts';

export type AccessRight =
  | { readonly right: 'read' | 'write'; readonly keys: TextRange }
  | { readonly right: 'someWrite' | 'observe' | 'snapshot' | 'all' };

const ALL: readonly AccessRight[] = [{ right: 'all' }];
const OBSERVE: readonly AccessRight[] = [{ right: 'observe' }];
const SOME_WRITE: readonly AccessRight[] = [{ right: 'someWrite' }];
const NOTHING: readonly AccessRight[] = [];

const REQUIRED_RIGHTS: Readonly<Record<Exclude<Permission, 'keys'>, readonly AccessRight[]>> = {
  writer: SOME_WRITE,
  owner: NOTHING,
  admin: ALL,
  leader: ALL,
};

export function requiredRights(operation: Operation): readonly AccessRight[] {
  const { permission } = OPS[operation.type];
  return permission === 'keys'
    ? touchedKeysOf(operation).map(rightForTouchedKeys)
    : REQUIRED_RIGHTS[permission];
}

export function requiredRightsForQuery(query: AnyQuery): readonly AccessRight[] {
  switch (query.type) {
    case 'get':
    case 'scan':
    case 'historical':
    case 'txn':
      return touchedKeysOf(query).map(rightForTouchedKeys);
    case 'keyHistory':
      return [readRight(toLatin1Range({ start: query.key, end: null }))];
    case 'fenceVerify':
      return [readRight(rangeOfPrefix(query.waitQueue))];
    case 'fenceList':
    case 'leaseList':
    case 'leaseLimit':
    case 'sessionList':
      return OBSERVE;
    // No right is needed here: the result depends on the sender's rights (leases/lease-rights.ts).
    case 'leaseInspect':
      return NOTHING;
    default:
      return unreachable(query);
  }
}

/** Returns the rights that a watch needs. The right to read the keys also covers their previous values in events. */
export function requiredRightsForWatch(keys: TextRange): readonly AccessRight[] {
  return [readRight(keys)];
}

function rightForTouchedKeys(touch: TouchedKeys): AccessRight {
  const keys = touch.isPrefix ? rangeOfPrefix(touch.key) : toLatin1Range(rangeOf(touch));
  return { right: touch.does === 'read' ? 'read' : 'write', keys };
}

function readRight(keys: TextRange): AccessRight {
  return { right: 'read', keys };
}

function rangeOfPrefix(prefix: Bytes): TextRange {
  return prefixTextRange(keyToLatin1(prefix));
}
