import type { ResponseMessage } from '../../../../src/client/engine/state/request.ts';
import type {
  AnyQueryResult,
  OperationResponse,
} from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { AuthenticationService, Caller, NodeHandlers } from '../../../../src/server/host/listening.ts';
import type { ReadLevel } from '../../../../src/wire/messages/client-protocol.ts';
import type { WorkloadRequest } from '../requests/operations.ts';

/** A request that has arrived at a node. */
export interface IncomingRequest extends Caller {
  readonly node: Pick<NodeHandlers, 'connect' | 'httpClient'>;
  readonly authentication: AuthenticationService;
  readonly timeoutMs: number;
  /** Aborts when the client's connection has ended. */
  readonly signal: AbortSignal;
  /** Resolves when the adapter may use the node's event loop again. */
  readonly nextTurn: () => Promise<void>;
}

/** One request in the terms of a protocol other than the SDK's. */
export interface ProtocolRequest {
  /** What the request means, as the history records it. */
  readonly meaning: WorkloadRequest;
  /**
   * Passes the request to the node's adapter, and returns what a client concludes from the response. Rejects
   * with a `QuorateError` that has the outcome which the protocol promises.
   */
  serve(arrival: IncomingRequest): Promise<ResponseMessage>;
}

/** Returns the most similar request that a protocol can express, or null if it has none. */
export type ProtocolTranslator = (meaning: WorkloadRequest) => ProtocolRequest | null;

export function toWriteResponse(response: OperationResponse): ResponseMessage {
  return { type: 'writeResponse', id: 0, term: 0, response };
}

export function toReadResponse(
  revision: number,
  level: ReadLevel,
  result: AnyQueryResult,
  ageMs = 0,
): ResponseMessage {
  return { type: 'readResponse', id: 0, term: 0, revision, level, ageMs, result };
}
