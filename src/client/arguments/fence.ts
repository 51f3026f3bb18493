/**
 * Converts the `fence` option to its wire form. A fence names a lock and a fencing token. A program sends it with a
 * write to prove that the program still holds the lock.
 */
import type { Fence } from '../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../wire/errors.ts';
import { waitQueuePrefix, toSequentialKey } from '../../wire/keys/wait-queue-keys.ts';
import { checkInteger } from './checked-options.ts';
import { keyBytes, keyText } from './keys.ts';
import type { FenceOptions, LockToken, LockIdentifier } from './options.ts';

/**
 * If `write` fails with FENCED (a stale fencing token), adds the lock's key and the token to the error message. A
 * program that holds several locks can then tell which lock it has lost.
 */
export function withFenceInError<T>(fence: Fence | undefined, write: Promise<T>): Promise<T> {
  if (fence === undefined) return write;
  return write.catch((error: unknown) => {
    if (!QuorateError.is(error) || error.code !== 'FENCED') throw error;
    const shown = keyText(toSequentialKey(fence.waitQueue, fence.token));
    const { outcome, details, cause } = error;
    throw new QuorateError('FENCED', `${error.message}; the write had ${shown}`, {
      outcome,
      details,
      cause,
    });
  });
}

export function toFenceField(options: FenceOptions): { readonly fence?: Fence } {
  return 'fence' in options ? { fence: toFence(options.fence) } : {};
}

export function toFence(grant: LockToken | undefined): Fence {
  const waitQueue = toWaitQueuePrefix(grant);
  return { waitQueue, token: checkInteger('token', grant?.token, 1) };
}

export function toWaitQueuePrefix(waitQueue: LockIdentifier | undefined): Uint8Array {
  if (typeof waitQueue === 'object' && waitQueue !== null) {
    if ('waitQueue' in waitQueue) return keyBytes(waitQueue.waitQueue, undefined);
    if ('lock' in waitQueue) return waitQueuePrefix('lock', waitQueue.lock);
    if ('election' in waitQueue) return waitQueuePrefix('election', waitQueue.election);
  }
  throw new QuorateError('INVALID_ARGUMENT', 'a fence needs a lock or an election, and a token');
}
