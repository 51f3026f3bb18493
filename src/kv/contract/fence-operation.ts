/**
 * Fencing. A line is a key prefix under which the holder of a lock and all waiters have tickets: keys that end with the
 * revision that created them. The first ticket in the line holds the lock, and its create revision is the fencing
 * token. So every holder has a higher token than all earlier holders.
 *
 *   ~lock/nightly#0000000000000042   holds; token 42
 *   ~lock/nightly#0000000000000057   next
 *
 * A write with a fence takes effect only while the fence's token is the current holder's token. Under a fenced prefix,
 * every write needs a fence.
 */
import type { Caller } from './caller.ts';
import type { Bytes, Revision } from './record.ts';

/**
 * A fencing token sent with a write. It is valid while the first ticket under `line` has `token` as its create
 * revision.
 */
export interface Fence {
  /** The key prefix of the lock's tickets; never empty. */
  readonly line: Bytes;
  readonly token: Revision;
}

export interface FencedPrefix {
  readonly prefix: Bytes;
  /**
   * The key prefix of the lock whose token a write under `prefix` needs. Neither `line` nor `prefix` may begin with the
   * other, or creating a ticket for the lock would itself need a token.
   */
  readonly line: Bytes;
}

/** A fenced prefix together with the caller that set the fence. */
export interface OwnedFence extends FencedPrefix {
  readonly caller: Caller;
}

export type FenceOperation =
  /** Fences a prefix, or removes its fence. Setting a fence on an already fenced prefix replaces that fence. */
  ({ readonly type: 'fenceSet' } & FencedPrefix) | { readonly type: 'fenceRemove'; readonly prefix: Bytes };

/** The reply to a fence operation. `revision` is the current revision, because these operations change no record. */
export type FenceReply =
  | { readonly type: 'fenceSet'; readonly revision: Revision }
  /** `removed` is false if the prefix was not fenced. */
  | { readonly type: 'fenceRemove'; readonly revision: Revision; readonly removed: boolean };

export type FenceQuery =
  | ({ readonly type: 'fenceVerify' } & Fence)
  /** Lists fenced prefixes above `after` in order; null for the first page. */
  | { readonly type: 'fenceList'; readonly after: Bytes | null };

export type FenceResult =
  /** `current`: the token of the holder; null if nobody holds the lock. */
  | { readonly type: 'fenceVerify'; readonly holds: boolean; readonly current: Revision | null }
  | { readonly type: 'fenceList'; readonly fences: readonly OwnedFence[]; readonly more: boolean };
