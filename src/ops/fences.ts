/**
 * Operations for fencing, which keeps a former lock holder from writing.
 *
 * A lock is a wait queue of keys under one prefix. Each client in the queue has a sequential key: a key that
 * ends with the revision that created it. The client with the first sequential key holds the lock, and its
 * create revision is the fencing token. So every holder has a higher token than all earlier holders.
 *
 *   ~lock/nightly#0000000000000042   holds the lock; the token is 42
 *   ~lock/nightly#0000000000000057   waits
 *
 * A write that carries a token takes effect only if it is the current holder's token. A key prefix can be
 * fenced: then every write under that prefix must carry a token. A cluster that was restored from a backup
 * accepts only the tokens that it has issued itself.
 *
 * These operations create no revision, so the `revision` of their responses is the store's current one.
 */
import { defineOp } from './spec.ts';

/**
 * The size limit for the two keys of a fence. Every write is compared with the fences, and a client lists
 * them.
 */
export const MAX_FENCE_KEY_BYTES = 4_096;

/**
 * Makes writes under `prefix` require the fencing token of the lock whose wait queue is under `waitQueue`.
 * Replaces any earlier fence on that prefix.
 */
export const fenceSet = defineOp({
  tag: 15,
  since: 3,
  priority: 'normal',
  permission: 'admin',
  request: { prefix: 'fencedPrefix', waitQueue: 'key' },
  response: {},
});

/** Lets writes under `prefix` pass without a fencing token again. */
export const fenceRemove = defineOp({
  tag: 16,
  since: 3,
  priority: 'normal',
  permission: 'admin',
  request: { prefix: 'key' },
  /** `removed` is false if the prefix was not fenced. */
  response: { removed: 'bool' },
});
