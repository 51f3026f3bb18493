import type { Caller } from '../../kv/contract/caller.ts';
import type { ChangePlace } from '../../kv/records/changes.ts';
import type { TextRange } from '../../kv/tables/key-text.ts';
import type { Revision } from '../../kv/contract/operation.ts';
import type { Millis } from '../../raft/contract/types.ts';
import type { RequestId, WatchFilter } from '../../wire/messages/client-protocol.ts';
import type { ConnectionId } from '../contract/loop-io.ts';

/** A watched key range with its options. All watches that share a topic get the same encoded events. */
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
 * The state of one watch. The node stores only the watch's position in history, and never buffers changes for it.
 *
 *   `at` is a position   the watch is behind: it reads history in pieces, as fast as the client's flow control allows
 *   `at` is null         the watch is up to date (a follower of its topic): it gets new changes as they are applied
 */
export interface Watch {
  readonly connection: ConnectionId;
  readonly caller: Caller;
  /** True if the watch's adapter takes events as objects. A WebSocket client gets them encoded. */
  readonly isLocal: boolean;
  readonly id: RequestId;
  readonly topic: Topic;
  /** The size in bytes of the range's start and end keys, as the client sent them. */
  readonly rangeBytes: number;
  readonly from: Revision;
  /** An idle watch gets a progress message after this long; 0 disables these messages. */
  readonly progressMs: Millis;
  /**
   * Flow control: the bytes that may still be sent before the client grants more. Negative if the last message exceeded
   * this allowance.
   */
  credit: number;
  at: ChangePlace | null;
  /**
   * The history position of a change that was read for this watch but is held back; null if there is none. Each message
   * must say whether it is the last of its revision. So when reading stops in the middle of a revision, the last change
   * is held back until the node knows whether more follow.
   */
  held: ChangePlace | null;
  /** True if the client has requested a progress message and has not got it yet. */
  isAsked: boolean;
  /** When the watch got its last message. */
  toldAt: Millis;
}
