import type { Answer } from '../../../client/engine/state/request.ts';
import type { ClientCaller } from '../../../kv/contract/caller.ts';
import type { AnyQueryResult, Reply } from '../../../kv/contract/operation.ts';
import type { NodeHandlers } from '../../../server/contract/listening.ts';
import type { ReadLevel } from '../../../wire/messages/client-protocol.ts';
import type { Asked } from '../requests/operations.ts';

/** A request that has arrived at a node. */
export interface Arrival {
  readonly node: Pick<NodeHandlers, 'connect' | 'httpClient'>;
  readonly caller: ClientCaller;
  readonly address: string;
  readonly timeoutMs: number;
  /** Aborts when the client's connection has ended. */
  readonly signal: AbortSignal;
  /** Resolves when the adapter may use the node's event loop again. */
  readonly nextTurn: () => Promise<void>;
}

/** One request in the terms of a protocol other than the SDK's. */
export interface ProtocolRequest {
  /** What the request means, as the history records it. */
  readonly asked: Asked;
  /**
   * Passes the request to the node's adapter, and returns what a client concludes from the response. Rejects with a
   * `QuorateError` that has the outcome which the protocol promises.
   */
  serve(arrival: Arrival): Promise<Answer>;
}

/** Returns the most similar request that a protocol can express, or null if it has none. */
export type Protocol = (asked: Asked) => ProtocolRequest | null;

export function written(reply: Reply): Answer {
  return { type: 'written', id: 0, term: 0, reply };
}

export function read(revision: number, level: ReadLevel, result: AnyQueryResult, ageMs = 0): Answer {
  return { type: 'answer', id: 0, term: 0, revision, level, ageMs, result };
}
