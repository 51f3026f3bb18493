import type { Millis } from '../../../base/clock.ts';
import type { Revision } from '../../../kv/contract/operation-and-query-types.ts';
import type { Principal } from '../../../kv/contract/principal.ts';
import type { ChangePosition } from '../../../kv/records/change-log.ts';
import type { TextRange } from '../../../kv/tables/key-text.ts';
import type { RequestId, WatchFilter } from '../../../wire/messages/client-protocol.ts';
import type { ConnectionId } from '../../contract/loop-types.ts';

/** A watched key range with its options. All watches that share a group get the same encoded events. */
export interface WatchGroup {
  readonly name: string;
  readonly range: TextRange;
  readonly filter: WatchFilter;
  readonly previous: boolean;
  /** The group's up-to-date watches. They are sent each new change as soon as it is applied. */
  readonly synced: Set<ServerWatch>;
  /** The number of watches on this group, including those that are catching up from history. */
  watches: number;
}

/**
 * The state of one watch. The node stores only the watch's position in history, and never buffers changes for
 * it.
 *
 *   `at` is a position   the watch is behind: it reads history in chunks, as fast as the client's flow control allows
 *   `at` is null         the watch is up to date (synced): it gets new changes as they are applied
 */
export interface ServerWatch {
  readonly connection: ConnectionId;
  readonly principal: Principal;
  /** True if the watch's adapter takes events as objects. A WebSocket client gets them encoded. */
  readonly isLocal: boolean;
  readonly id: RequestId;
  readonly group: WatchGroup;
  /** The size in bytes of the range's start and end keys, as the client sent them. */
  readonly rangeBytes: number;
  readonly from: Revision;
  /** An idle watch gets a progress message after this long; 0 disables these messages. */
  readonly progressMs: Millis;
  /**
   * Flow control: the bytes that may still be sent before the client grants more. Negative if the last
   * message exceeded this allowance.
   */
  credit: number;
  at: ChangePosition | null;
  /**
   * The history position of a change that was read for this watch but is held back; null if there is none.
   * Each message must say whether it is the last of its revision. So when reading stops in the middle of a
   * revision, the last change is held back until the node knows whether more follow.
   */
  heldBack: ChangePosition | null;
  /** True if the client has requested a progress message and has not got it yet. */
  isProgressRequested: boolean;
  /** When the watch got its last message. */
  lastSentAt: Millis;
}
