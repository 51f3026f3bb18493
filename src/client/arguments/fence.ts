/**
 * Converts the `fence` option to its wire form. A fence names a lock and a fencing token. A client sends it
 * with a write to prove that the client still holds the lock.
 */

import { isObject } from '../../base/is-object.ts';
import { hasCode, invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import { describeWaitQueue, waitQueuePrefix } from '../../wire/keys/wait-queue-keys.ts';
import type { Fence } from '../../wire/messages/client-protocol.ts';
import { checkInteger } from './checked-options.ts';
import { keyBytes, keyText } from './keys.ts';
import type { KeyspaceView } from './keyspace-view.ts';
import type { FenceOptions, LockIdentifier, LockToken } from './options.ts';

/**
 * If `write` fails with FENCED (a stale fencing token), adds the lock's name and the token to the error
 * message. A client that holds several locks can then tell which lock it has lost.
 */
export function withFenceErrorContext<T>(fence: Fence | undefined, write: Promise<T>): Promise<T> {
  if (fence === undefined) return write;
  return write.catch((error: unknown) => {
    if (!hasCode(error, 'FENCED')) throw error;
    const shown = `token ${fence.token} of ${describeWaitQueue(keyText(fence.waitQueue))}`;
    throw new QuorateError('FENCED', `${error.message}; the write used ${shown}`, error);
  });
}

/** The namespace in which the name of a lock or election is given. */
export type LockNames = Pick<KeyspaceView<never, unknown>, 'fullName'>;

export function toFenceField(options: FenceOptions, names: LockNames): { readonly fence?: Fence } {
  return 'fence' in options ? { fence: toFence(options.fence, names) } : {};
}

export function toFence(grant: LockToken | undefined, names: LockNames): Fence {
  const waitQueue = toWaitQueuePrefix(grant, names);
  return { waitQueue, token: checkInteger('token', grant?.token, 1) };
}

export function toWaitQueuePrefix(id: LockIdentifier | undefined, names: LockNames): Uint8Array {
  if (isObject(id)) {
    if ('waitQueue' in id) return keyBytes(id.waitQueue);
    if ('lock' in id) return waitQueuePrefix('lock', names.fullName('lock', id.lock));
    if ('election' in id) return waitQueuePrefix('election', names.fullName('election', id.election));
  }
  throw invalidArgumentError('fence requires a token and a lock or election');
}
