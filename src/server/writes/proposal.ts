/** The types for a write that the leader is about to append to the log, and for the origin that awaits its result. */
import type { LogIndex, MemberId } from '../../raft/contract/types.ts';
import type { ForwardResult } from '../../wire/messages/peer-protocol.ts';
import type { EncodedRequest } from '../../wire/log/envelope.ts';
import type { WriteRequest } from '../contract/requests.ts';

export interface Proposal {
  readonly origin: Origin;
  readonly encoded: EncodedRequest;
  /** Whether the operation may affect any number of keys. `keys` estimates how many it affects (long-writes.ts). */
  readonly mayTakeLong: boolean;
  readonly keys: number;
}

/** The source of a proposal: a client of this node, a peer that forwarded a client's write, or the leader itself. */
export type Origin =
  | { readonly type: 'client'; readonly request: WriteRequest }
  | { readonly type: 'peer'; readonly batch: InboundBatch; readonly slot: number }
  /**
   * An operation that the leader creates itself. It is dropped when leadership ends, because the next leader creates
   * such operations anew. The callback `placed` gets the log index, or null if the operation was not appended.
   */
  | { readonly type: 'own'; readonly placed: (index: LogIndex | null) => void };

/** A batch of writes that another node has forwarded. The batch is answered in one message, once all have results. */
export interface InboundBatch {
  readonly peer: MemberId;
  /** The number of the connection on which the batch arrived (`LeaderView.linkTo`). It is answered only on that one. */
  readonly link: number | null;
  readonly batch: number;
  readonly results: (ForwardResult | undefined)[];
  missing: number;
  /**
   * Whether the batch contains a put, an increment or a transaction, which the leader may delay under load. If so, the
   * whole batch may be delayed, because it is answered in one message.
   */
  readonly canWait: boolean;
}
