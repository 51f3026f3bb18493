/**
 * Types for fencing, which keeps a former lock holder from writing.
 *
 * A lock is a wait queue of keys under one prefix, called its line. Each client in the queue has a ticket: a key that
 * ends with the revision that created it. The client with the first ticket holds the lock, and that ticket's create
 * revision is the fencing token. So every holder has a higher token than all earlier holders.
 *
 *   ~lock/nightly#0000000000000042   holds the lock; the token is 42
 *   ~lock/nightly#0000000000000057   waits
 *
 * A write that carries a token takes effect only if it is the current holder's token. A key prefix can be fenced: then
 * every write under that prefix must carry a token. A cluster that was restored from a backup accepts only the tokens
 * that it has issued itself.
 */
import type { Caller } from './caller.ts';
import type { Bytes, Revision } from './record.ts';

/**
 * A fencing token sent with a write, and the lock that the token belongs to. The token is valid while it equals the
 * create revision of the first key in the lock's wait queue. `line` is the key prefix of that queue.
 */
export interface Fence {
  /** The key prefix of the lock's wait queue; never empty. */
  readonly line: Bytes;
  readonly token: Revision;
}

export interface FencedPrefix {
  readonly prefix: Bytes;
  /**
   * Identifies the lock whose fencing token is required for writes under `prefix`. A lock is a wait queue of keys, and
   * `line` is their common prefix. Neither `line` nor `prefix` may start with the other. Otherwise a client could need
   * the lock's token to add its own key to the queue.
   */
  readonly line: Bytes;
}

/** A key prefix whose writes need a fencing token, together with the client identity that set this requirement. */
export interface OwnedFence extends FencedPrefix {
  readonly caller: Caller;
}

export type FenceOperation =
  /**
   * `fenceSet` makes writes under a prefix require a lock's fencing token, and replaces any earlier fence on that
   * prefix. `fenceRemove` lifts the requirement.
   */
  ({ readonly type: 'fenceSet' } & FencedPrefix) | { readonly type: 'fenceRemove'; readonly prefix: Bytes };

/** The reply to `fenceSet` or `fenceRemove`. They create no revision, so `revision` is the store's current one. */
export type FenceReply =
  | { readonly type: 'fenceSet'; readonly revision: Revision }
  /** `removed` is false if the prefix was not fenced. */
  | { readonly type: 'fenceRemove'; readonly revision: Revision; readonly removed: boolean };

export type FenceQuery =
  | ({ readonly type: 'fenceVerify' } & Fence)
  /** Lists, in key order, the fenced prefixes that sort after `after`. Pass null to get the first page. */
  | { readonly type: 'fenceList'; readonly after: Bytes | null };

export type FenceResult =
  /**
   * `holds` is true if the given fencing token is valid. `current` is the lock holder's token; null if the lock is
   * free.
   */
  | { readonly type: 'fenceVerify'; readonly holds: boolean; readonly current: Revision | null }
  | { readonly type: 'fenceList'; readonly fences: readonly OwnedFence[]; readonly more: boolean };
