import type { Caller } from '../../kv/contract/caller.ts';
import type { ChangePlace } from '../../kv/records/changes.ts';
import type { TextRange } from '../../kv/tables/key-text.ts';
import type { Revision } from '../../kv/contract/operation.ts';
import type { Millis } from '../../raft/contract/types.ts';
import type { RequestId, WatchFilter } from '../../wire/messages/client-protocol.ts';
import type { ConnectionId } from '../contract/loop-io.ts';

/** A range with options. All watches with the same topic get the same bytes. */
export interface Topic {
  readonly name: string;
  readonly range: TextRange;
  readonly filter: WatchFilter;
  readonly previous: boolean;
  /** The topic's up-to-date watches. They are sent each new change as soon as it is applied. */
  readonly followers: Set<Watch>;
  /** The number of watches on this topic, including those that are catching up from history. */
  watches: number;
}

/**
 * What a node stores for a watch: its position, but never the changes that it has missed.
 *
 *   `at` is a position   the watch is behind: it gets changes from history, in pieces, while it has credit
 *   `at` is null         the watch is a follower of its topic: it has all changes, and gets new ones at once
 */
export interface Watch {
  readonly connection: ConnectionId;
  readonly caller: Caller;
  readonly id: RequestId;
  readonly topic: Topic;
  /** The size of the range in the request. */
  readonly rangeBytes: number;
  readonly from: Revision;
  /** An idle watch gets a progress message after this long; 0 disables these messages. */
  readonly progressMs: Millis;
  /**
   * The bytes that may still be sent before the client grants more. Negative if the last message exceeded the credit.
   */
  credit: number;
  at: ChangePlace | null;
  /**
   * While a revision is read in pieces: the position of its last matching change so far. That change is held back until
   * it is known whether more follow, because each message says whether it completes the revision.
   */
  held: ChangePlace | null;
  /** True if the client has requested a progress message and has not got it yet. */
  isAsked: boolean;
  /** When the watch got its last message. */
  toldAt: Millis;
}
