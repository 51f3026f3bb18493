/**
 * The types for a write that the leader is about to append to the log, and for the origin that awaits its
 * result.
 */
import type { LogIndex, MemberId } from '../../../raft/contract/types.ts';
import type { EncodedRequest } from '../../../wire/log/envelope.ts';
import type { ForwardResult } from '../../../wire/messages/peer-protocol.ts';
import type { WriteRequest } from '../requests/request-table.ts';

export interface Proposal {
  readonly origin: ProposalOrigin;
  readonly encoded: EncodedRequest;
  /** True if the number of affected keys is unbounded, as in a range deletion. */
  readonly mayTakeLong: boolean;
  /** The estimated work beyond the request's size (`StateMachine.estimateKeyCount`). */
  keys: number;
  /** Whether the write is proposed even while other writes wait for the backlog of the log to shrink. */
  readonly hasPriority: boolean;
}

/**
 * The source of a proposal: a client of this node, a peer that forwarded a client's write, or the leader
 * itself.
 */
export type ProposalOrigin =
  | { readonly type: 'client'; readonly request: WriteRequest }
  | { readonly type: 'peer'; readonly batch: InboundBatch; readonly slot: number }
  /**
   * An operation that the leader creates itself. It is dropped when leadership ends, because the next leader
   * creates such operations anew. The callback `onAppended` gets the log index, or null if the operation was
   * not appended.
   */
  | { readonly type: 'own'; readonly onAppended: (index: LogIndex | null) => void };

/**
 * A batch of writes that another node has forwarded. The batch is acknowledged in one message, once all have
 * results.
 */
export interface InboundBatch {
  readonly peer: MemberId;
  /**
   * Identifies the peer connection on which the batch arrived. If the peer has reconnected, the response is
   * dropped.
   */
  readonly link: number | null;
  readonly batch: number;
  /** The result of each write, by its position (slot) in the batch; undefined until it is known. */
  readonly results: (ForwardResult | undefined)[];
  /** The number of writes without a result. */
  missing: number;
}
