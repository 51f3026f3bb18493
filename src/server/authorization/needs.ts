/**
 * Lists the rights that each request needs. A request that reveals anything about a key needs the right to read that
 * key. There is one exception: a caller that may only write a key can learn whether the key exists (SECURITY.md).
 *
 * The rights follow from the operation's description: who may send it, and which keys it touches (ops/access.ts).
 *
 *   request                           rights needed
 *   write with a condition            write and read: a CONFLICT returns the current record
 *   put of a lock waiter's key        write on all keys with the given prefix, because the server appends a suffix
 *   write with a fencing token        also read on the keys of the lock
 */
import { unreachable } from '../../kv/contract/assert.ts';
import { type TextRange, textRange } from '../../kv/tables/key-text.ts';
import type { AnyQuery, Bytes, Operation } from '../../kv/contract/operation.ts';
import { rangeOf, type Touch, touchesOf } from '../../ops/access.ts';
import { OPS } from '../../ops/index.ts';
import type { Who } from '../../ops/spec.ts';
import { prefixRange } from '../../wire/keys/ranges.ts';

export type Need =
  | { readonly right: 'read' | 'write'; readonly keys: TextRange }
  | { readonly right: 'someWrite' | 'observe' | 'snapshot' | 'all' };

const ALL: readonly Need[] = [{ right: 'all' }];
const OBSERVE: readonly Need[] = [{ right: 'observe' }];
const SOME_WRITE: readonly Need[] = [{ right: 'someWrite' }];
const NOTHING: readonly Need[] = [];

const NEEDS: Readonly<Record<Exclude<Who, 'keys'>, readonly Need[]>> = {
  writer: SOME_WRITE,
  owner: NOTHING,
  admin: ALL,
  leader: ALL,
};

export function needsOf(operation: Operation): readonly Need[] {
  const { who } = OPS[operation.type];
  return who === 'keys' ? touchesOf(operation).map(needOf) : NEEDS[who];
}

export function needsOfQuery(query: AnyQuery): readonly Need[] {
  switch (query.type) {
    case 'get':
    case 'scan':
    case 'past':
    case 'txn':
      return touchesOf(query).map(needOf);
    case 'fenceVerify':
      return [reads(allUnder(query.line))];
    case 'fenceList':
    case 'leaseList':
    case 'sessionList':
      return OBSERVE;
    // No right is needed here: the node checks the lease's owner when it answers (clients/connections.ts).
    case 'leaseInspect':
      return NOTHING;
    default:
      return unreachable(query);
  }
}

/** Returns the rights that a watch needs. The right to read the keys also covers their previous values in events. */
export function needsOfWatch(keys: TextRange): readonly Need[] {
  return [reads(keys)];
}

function needOf(touch: Touch): Need {
  const keys = touch.isPrefix ? allUnder(touch.key) : textRange(rangeOf(touch));
  return { right: touch.does === 'read' ? 'read' : 'write', keys };
}

function reads(keys: TextRange): Need {
  return { right: 'read', keys };
}

function allUnder(prefix: Bytes): TextRange {
  return textRange(prefixRange(prefix));
}
