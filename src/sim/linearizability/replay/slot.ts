import type { Operation, Reply } from '../../../kv/contract/operation.ts';
import type { ClientOperation } from '../history/history.ts';

/** One executed request of the log, with the reply that the replay calculated and its position in the order. */
export interface Slot {
  readonly index: number;
  readonly ordinal: number;
  readonly operation: Operation;
  readonly reply: Reply;
  readonly position: number;
  /** True if the request has created a revision. */
  readonly changed: boolean;
  /** The client's operation in the history that sent this request; null until one is assigned. */
  owner: ClientOperation | null;
}
