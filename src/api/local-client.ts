/**
 * Offers a connection to the node as promises and callbacks. The HTTP and etcd adapters and the node's own
 * tasks use it. It gives each request an id, and routes each response to the code that waits for it.
 */

import { messageOf } from '../base/thrown.ts';
import type {
  AnyQueryResult,
  Operation,
  OperationResponse,
} from '../kv/contract/operation-and-query-types.ts';
import { withoutPool } from '../wire/bytes/unpooled.ts';
import { QuorateError } from '../wire/errors.ts';
import type {
  ClientMessage,
  ReceivedWrite,
  RequestId,
  ServerMessage,
} from '../wire/messages/client-protocol.ts';
import { errorFromFailedMessage, errorFromFailure } from '../wire/messages/failure-to-error.ts';
import { encodeOperation } from '../wire/operations/operation-codec.ts';
import type {
  ApiConnection,
  ApiResponse,
  ConnectionOpener,
  DecodedWatchEvents,
  ProtocolAdapter,
} from './connection.ts';

type MessageFields<Type extends ClientMessage['type']> = Omit<
  Extract<ClientMessage, { type: Type }>,
  'type' | 'id'
>;
type FailedMessage = Extract<ServerMessage, { type: 'failed' }>;

export interface LocalReadResponse
  extends Omit<Extract<ServerMessage, { type: 'readResponse' }>, 'type' | 'id'> {
  readonly result: Exclude<AnyQueryResult, { type: 'failure' }>;
}

export interface LocalWriteResponse {
  readonly term: number;
  readonly response: Exclude<OperationResponse, { type: 'failure' }>;
}

/**
 * A message from the node to a watch: events, a progress notification, or a failure that terminates the
 * watch.
 */
export type LocalWatchMessage =
  Extract<ServerMessage, { type: 'progress' }> | DecodedWatchEvents | FailedMessage;

/**
 * Reads and writes. Both reject with a `QuorateError` if the node or the state machine rejects the request.
 */
export interface KvClient {
  read(request: MessageFields<'read'>): Promise<LocalReadResponse>;
  write(
    request: { readonly operation: Operation } & Pick<ReceivedWrite, 'timeoutMs' | 'isUrgent'>,
  ): Promise<LocalWriteResponse>;
}

interface PendingLocalCall {
  readonly type: 'read' | 'write' | 'watch';
  readonly listener: (response: ApiResponse) => void;
}

const MAX_ID = 2 ** 32 - 1;

export class LocalClient implements KvClient, ProtocolAdapter {
  /** null if the node has rejected the connection. */
  protected readonly connection: ApiConnection | null = null;
  readonly #pending = new Map<RequestId, PendingLocalCall>();
  #lastId = 0;
  #closedBy: QuorateError | null = null;

  /** If `connect` throws, every request fails with its error. */
  constructor(connect: ConnectionOpener) {
    try {
      this.connection = connect(this);
    } catch (error) {
      this.#closedBy = asQuorateError(error);
    }
  }

  /** True once new requests fail, because the connection is closed or about to close. */
  get isClosed(): boolean {
    return this.#closedBy !== null;
  }

  /** The number of reads, writes and watches that have not finished. */
  get pendingCount(): number {
    return this.#pending.size;
  }

  async read({ timeoutMs, level, minRevision, query }: MessageFields<'read'>): Promise<LocalReadResponse> {
    const id = this.#nextId();
    const response = await this.#sendAndAwaitResponse({
      type: 'read',
      id,
      timeoutMs,
      level,
      minRevision,
      query,
    });
    if (response.type !== 'readResponse') throw unexpectedResponseError('read', response);
    const { result } = response;
    if (result.type === 'failure') throw errorFromFailure(result.failure);
    return { ...response, result };
  }

  async write({
    operation,
    timeoutMs,
    isUrgent,
  }: Parameters<KvClient['write']>[0]): Promise<LocalWriteResponse> {
    // The log stores an operation in this encoding, and the node checks exactly the bytes that it will store.
    const encoded = withoutPool(() => encodeOperation(operation));
    const id = this.#nextId();
    const request = {
      type: 'write',
      id,
      timeoutMs,
      session: 0n,
      sequence: 0,
      operation: encoded,
      isUrgent,
    } as const;
    const response = await this.#sendAndAwaitResponse(request);
    if (response.type !== 'writeResponse') throw unexpectedResponseError('write', response);
    const { response: reply, term } = response;
    if (reply.type === 'failure') throw errorFromFailure(reply.failure, operation);
    return { response: reply, term };
  }

  /**
   * Starts a watch that passes its messages to `listener`. Returns its id, for `grantWatchCredit` and
   * `cancel`.
   */
  watch(request: MessageFields<'watch'>, listener: (response: LocalWatchMessage) => void): RequestId {
    const id = this.#nextId();
    this.#sendWithListener({ type: 'watch', id, ...request }, (response) => {
      if (response.type === 'changes' || response.type === 'progress' || response.type === 'failed') {
        listener(response);
      }
    });
    return id;
  }

  grantWatchCredit(id: RequestId, bytes: number): void {
    if (this.#pending.has(id)) this.connection?.send([{ type: 'credit', id, bytes }]);
  }

  requestProgress(id: RequestId): void {
    if (this.#pending.has(id)) this.connection?.send([{ type: 'requestProgress', id }]);
  }

  cancel(id: RequestId): void {
    if (this.#pending.delete(id)) this.connection?.send([{ type: 'cancel', id }]);
  }

  /** Closes the connection, and fails the pending requests with `reason`. */
  disconnect(reason: QuorateError = CONNECTION_CLOSED_ERROR): void {
    this.#closedBy ??= reason;
    this.connection?.close();
    this.failPending(reason);
  }

  get unsentBytes(): number {
    return 0;
  }

  deliver(responses: readonly ApiResponse[], _bytes: number): void {
    for (const response of responses) {
      for (const id of requestIdsOf(response)) this.routeResponse(id, response);
    }
  }

  close(): void {
    this.interrupt(CONNECTION_CLOSED_ERROR);
  }

  interrupt(reason: QuorateError): void {
    this.#closedBy ??= reason;
    // The node may be in the middle of an event-loop turn, which must not be entered again.
    queueMicrotask(() => this.disconnect(reason));
  }

  terminate(): void {
    this.close();
  }

  /** Passes a response to the request `id`, unless that has finished. */
  protected routeResponse(id: RequestId, response: ApiResponse): void {
    if (response.type === 'failed' && id === 0) return this.#onConnectionRejected(response);
    const pending = this.#pending.get(id);
    if (pending === undefined) return;
    if (pending.type !== 'watch' || response.type === 'failed') this.#pending.delete(id);
    pending.listener(response);
  }

  /** Fails the requests that were pending when the connection closed. */
  protected failPending(reason: QuorateError): void {
    for (const failure of this.failuresOfPending(reason)) this.routeResponse(failure.id, failure);
  }

  /**
   * Returns a failure for each pending request. A write gets the outcome `unknown`, because it may still
   * commit.
   */
  protected failuresOfPending(reason: QuorateError): readonly FailedMessage[] {
    return Array.from(this.#pending, ([id, { type }]) =>
      toFailedMessage(id, reason, type === 'write' ? 'unknown' : 'not-applied'),
    );
  }

  /**
   * Handles the node's rejection of the whole connection, which precedes all requests. None of them was
   * applied.
   */
  #onConnectionRejected(response: FailedMessage): void {
    this.#closedBy = errorFromFailedMessage(response);
    for (const id of this.#pending.keys()) this.routeResponse(id, { ...response, id });
  }

  async #sendAndAwaitResponse(
    request: Extract<ClientMessage, { type: 'read' | 'write' }>,
  ): Promise<ApiResponse> {
    return await new Promise((resolve, reject) => {
      this.#sendWithListener(request, (response) =>
        response.type === 'failed' ? reject(errorFromFailedMessage(response)) : resolve(response),
      );
    });
  }

  #sendWithListener(
    request: Extract<ClientMessage, { type: PendingLocalCall['type'] }>,
    listener: PendingLocalCall['listener'],
  ): void {
    if (this.#closedBy !== null) return listener(toFailedMessage(request.id, this.#closedBy, 'not-applied'));
    this.#pending.set(request.id, { type: request.type, listener });
    this.connection?.send([request]);
  }

  #nextId(): RequestId {
    do this.#lastId = this.#lastId === MAX_ID ? 1 : this.#lastId + 1;
    while (this.#pending.has(this.#lastId));
    return this.#lastId;
  }
}

/** The error of requests whose connection has closed for no more specific reason. */
export const CONNECTION_CLOSED_ERROR: QuorateError = new QuorateError(
  'UNAVAILABLE',
  'the node has closed the connection',
);

/** Returns the ids of the requests that a response is for. */
export function requestIdsOf(response: ApiResponse): readonly RequestId[] {
  if (response.type === 'changes') return response.ids;
  return 'id' in response ? [response.id] : [];
}

export function asQuorateError(error: unknown): QuorateError {
  if (QuorateError.is(error)) return error;
  return new QuorateError('INTERNAL', messageOf(error));
}

function toFailedMessage(
  id: RequestId,
  { code, message, details }: QuorateError,
  outcome: FailedMessage['outcome'],
): FailedMessage {
  return { type: 'failed', id, code, message, outcome, details };
}

function unexpectedResponseError(request: 'read' | 'write', { type }: ApiResponse): QuorateError {
  return new QuorateError('INTERNAL', `unexpected response to a ${request}: ${type}`);
}
