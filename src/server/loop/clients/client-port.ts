/**
 * The node's end of all client connections, whatever their protocol (api/connection.ts). All messages for a
 * client from one event-loop turn are delivered together. A client that does not read its responses gets
 * backpressure: the node stops reading from it, sends it no watch events, and does not serve its reads. So
 * only the results of writes in flight can accumulate. If those results become too large, the client is
 * disconnected.
 */

import type { ApiConnection, ApiResponse, ClientInfo, ProtocolAdapter } from '../../../api/connection.ts';
import type { Cancel } from '../../../base/clock.ts';
import type { Principal } from '../../../kv/contract/principal.ts';
import { responseBytes } from '../../../ops/response-size.ts';
import type { DecisionLogger } from '../../../raft/contract/io.ts';
import { maxClientFrameBytes } from '../../../wire/defaults.ts';
import type { ErrorCode, QuorateError } from '../../../wire/errors.ts';
import type { InvalidRequest, ReceivedMessage } from '../../../wire/messages/client-protocol.ts';
import type { NodeLimits } from '../../config/settings.ts';
import type { ClientEffects, ConnectionId, LoopEvent } from '../../contract/loop-types.ts';
import type { HostClock, LoopObserver } from '../../host/node-host.ts';
import type { ClientMemory, Reservation } from './client-memory.ts';

/** If an adapter holds more unsent bytes than this, the node stops reading from that client. */
const BUFFERED_BYTES_PAUSE = 1024 * 1024;
/**
 * The target size of one delivery, which is one frame for a WebSocket client; one large response may exceed
 * it. The SDK accepts much larger frames.
 */
const FRAME_BYTES = 4 * 1024 * 1024;
/**
 * A client is disconnected if the unsent results of its writes exceed this size. This can happen only if the
 * client asks for large previous values and uses no session. A session has its own, much lower limit for
 * results.
 */
const MAX_UNSENT_BYTES = 64 * 1024 * 1024;

/**
 * The maximum number of clients that get low-priority messages in one flush. A new leader, for example, is
 * announced to all clients. Sending that to ten thousand at once would delay votes, heartbeats and responses
 * by 0.1 s.
 */
const MAX_NOTIFIED_PER_FLUSH = 100;

interface PortClient {
  readonly info: ClientInfo;
  readonly adapter: ProtocolAdapter;
  readonly outbox: ApiResponse[];
  readonly responseMemory: Reservation;
  /** The memory that the adapter holds for the client's requests. */
  readonly requestMemory: Reservation;
  closing: boolean;
  /**
   * True while the adapter holds too many unsent bytes, because the client does not read its responses fast
   * enough.
   */
  paused: boolean;
}

interface ClientPortParts {
  readonly post: (event: LoopEvent) => void;
  readonly limits: NodeLimits;
  readonly clock: HostClock;
  readonly memory: ClientMemory;
  /**
   * Tells the scheduler that an etcd or HTTP client has sent a request. For WebSockets, `FrameReceiver` does.
   */
  readonly recordArrival?: (principal: Principal) => void;
  /** Logs each message for `--log-level trace`, without its keys and values. */
  readonly trace?: DecisionLogger | undefined;
  readonly tap?: LoopObserver | undefined;
}

export class ClientPort implements ClientEffects {
  readonly #parts: ClientPortParts;
  readonly #post: (event: LoopEvent) => void;
  readonly #clients = new Map<ConnectionId, PortClient>();
  /**
   * The connections that have responses or watch events to send. Those with low-priority messages are in
   * `#withNotifications`.
   */
  #withResponses = new Set<ConnectionId>();
  readonly #withNotifications = new Set<ConnectionId>();
  readonly memory: ClientMemory;
  #lastId: ConnectionId = 0;
  #httpCount = 0;
  /** Cancels the scheduled flush of the remaining low-priority messages; null if no flush is scheduled. */
  #cancelNextFlush: Cancel | null = null;

  constructor(parts: ClientPortParts) {
    this.#parts = parts;
    this.memory = parts.memory;
    this.#post = parts.post;
  }

  /** The number of connections, without those that stand for a single HTTP request. */
  get count(): number {
    return this.#clients.size - this.#httpCount;
  }

  open(info: ClientInfo, adapter: ProtocolAdapter): ApiConnection {
    const { principal, credential, address, protocol } = info;
    this.#lastId += 1;
    const connection = this.#lastId;
    const client: PortClient = {
      info,
      adapter,
      outbox: [],
      responseMemory: this.memory.open(principal, () => this.#terminate(client)),
      requestMemory: this.memory.open(principal, () => this.#terminate(client), 'requests'),
      closing: false,
      paused: false,
    };
    this.#clients.set(connection, client);
    if (protocol === 'http') this.#httpCount += 1;
    this.#post({
      type: 'clientOpened',
      connection,
      principal,
      credential,
      address,
      isLocal: protocol !== 'websocket',
    });
    return {
      get isClosing() {
        return client.closing;
      },
      send: (requests) => this.#receive(connection, client, requests),
      onUnsentBytesChanged: () => this.#onUnsentBytesChanged(connection, client),
      setBufferedRequestBytes: (bytes) => this.memory.setRequestBytes(client.requestMemory, bytes),
      close: () => this.#onClientClosed(connection, client),
    };
  }

  #receive(
    connection: ConnectionId,
    { info, closing }: PortClient,
    requests: readonly ReceivedMessage[],
  ): void {
    if (closing) return;
    if (info.protocol !== 'websocket') this.#parts.recordArrival?.(info.principal);
    const maxBytes = maxClientFrameBytes(this.#parts.limits.maxRequestBytes);
    const messages =
      info.protocol === 'websocket'
        ? requests
        : requests.map((request) => validateLocalRequest(request, maxBytes));
    for (const { type } of messages) {
      this.#parts.trace?.({ about: 'message' }, `received from client ${connection}: ${type}`);
    }
    this.#post({ type: 'clientMessages', connection, messages });
  }

  #onClientClosed(connection: ConnectionId, client: PortClient): void {
    if (!this.#clients.delete(connection)) return;
    client.closing = true;
    if (client.info.protocol === 'http') this.#httpCount -= 1;
    this.#releaseMemory(client);
    this.#withResponses.delete(connection);
    this.#withNotifications.delete(connection);
    this.#post({ type: 'clientClosed', connection });
  }

  send(connection: ConnectionId, message: ApiResponse): void {
    this.#parts.trace?.({ about: 'message' }, `sent to client ${connection}: ${message.type}`);
    this.#parts.tap?.responded(connection, message);
    const client = this.#clients.get(connection);
    if (client === undefined) return;
    client.outbox.push(message);
    (isNotification(message) ? this.#withNotifications : this.#withResponses).add(connection);
  }

  /**
   * Closes the connection after all queued messages are sent, or immediately if the client has stopped
   * reading.
   */
  close(connection: ConnectionId): void {
    const client = this.#clients.get(connection);
    if (client === undefined) return;
    client.closing = true;
    if (client.paused) return client.adapter.terminate();
    this.#withResponses.add(connection);
  }

  /** Delivers the queued messages of each client together. Called at the end of an event-loop turn. */
  flush(): void {
    // Most event-loop turns have no response to send, so check for that first. Replacing `#withResponses`
    // with a new set afterwards is cheaper than `clear()`.
    if (this.#withResponses.size > 0) {
      for (const connection of this.#withResponses) {
        this.#withNotifications.delete(connection);
        this.#flushTo(connection);
      }
      this.#withResponses = new Set();
    }
    this.memory.releasePendingResponses();
    if (this.#withNotifications.size > 0) this.#flushNotifications();
  }

  #flushNotifications(): void {
    let count = 0;
    for (const connection of this.#withNotifications) {
      if (count === MAX_NOTIFIED_PER_FLUSH) break;
      this.#withNotifications.delete(connection);
      this.#flushTo(connection);
      count += 1;
    }
    if (this.#withNotifications.size === 0) return;
    this.#cancelNextFlush ??= this.#parts.clock.endOfTurn(() => {
      this.#cancelNextFlush = null;
      this.flush();
    });
  }

  #flushTo(connection: ConnectionId): void {
    const client = this.#clients.get(connection);
    if (client !== undefined) this.#flushClient(connection, client);
  }

  /**
   * Sends the client's queued messages until its send buffer is full. The other messages stay queued and
   * unencoded, which costs little memory: they mostly refer to values that the state machine holds anyway.
   */
  #flushClient(connection: ConnectionId, client: PortClient): void {
    const { adapter } = client;
    deliver(client, client.closing ? Number.POSITIVE_INFINITY : BUFFERED_BYTES_PAUSE);
    if (client.closing) return adapter.close();
    const waitingBytes = totalBytes(client.outbox);
    if (waitingBytes > MAX_UNSENT_BYTES) return this.#terminate(client);
    this.memory.setUsage(client.responseMemory, adapter.unsentBytes, waitingBytes);
    this.#pauseIfSlow(connection, client);
    this.memory.enforceLimit();
  }

  #pauseIfSlow(connection: ConnectionId, client: PortClient): void {
    if (client.paused || client.adapter.unsentBytes <= BUFFERED_BYTES_PAUSE) return;
    client.paused = true;
    client.adapter.setSlow?.(true);
    this.#post({ type: 'clientSlow', connection, isSlow: true });
  }

  #onUnsentBytesChanged(connection: ConnectionId, client: PortClient): void {
    this.#resumeIfDrained(connection, client);
    if (client.closing) return;
    this.#pauseIfSlow(connection, client);
    this.memory.enforceLimit();
  }

  #terminate(client: PortClient): void {
    client.closing = true;
    client.outbox.length = 0;
    this.#releaseMemory(client);
    client.adapter.terminate();
  }

  #releaseMemory({ responseMemory, requestMemory }: PortClient): void {
    this.memory.close(responseMemory);
    this.memory.close(requestMemory);
  }

  #resumeIfDrained(connection: ConnectionId, client: PortClient): void {
    if (!this.#clients.has(connection)) return;
    this.memory.setUsage(client.responseMemory, client.adapter.unsentBytes);
    if (!client.paused || client.adapter.unsentBytes > BUFFERED_BYTES_PAUSE / 2) return;
    if (client.outbox.length > 0) return this.#flushClient(connection, client);
    client.paused = false;
    client.adapter.setSlow?.(false);
    this.#post({ type: 'clientSlow', connection, isSlow: false });
  }

  /**
   * Closes all connections. Queued messages are sent first, so that clients get the results of their writes.
   */
  closeAll(reason: QuorateError): void {
    this.#cancelNextFlush?.();
    this.#cancelNextFlush = null;
    this.#withNotifications.clear();
    for (const client of this.#clients.values()) {
      deliver(client, Number.POSITIVE_INFINITY);
      client.adapter.interrupt(reason);
    }
  }
}

/** Passes a client's queued messages to its adapter, until the adapter holds more than `maxUnsentBytes`. */
function deliver({ adapter, outbox }: PortClient, maxUnsentBytes: number): void {
  while (outbox.length > 0 && adapter.unsentBytes <= maxUnsentBytes) {
    let count = 0;
    let bytes = 0;
    for (const message of outbox) {
      const size = bytesOf(message);
      if (count > 0 && bytes + size > FRAME_BYTES) break;
      count += 1;
      bytes += size;
    }
    adapter.deliver(outbox.splice(0, count), bytes);
  }
}

function bytesOf(message: ApiResponse): number {
  if (message.type === 'changes') return message.bytes;
  if (message.type === 'events') return responseBytes(message.events);
  if (message.type === 'readResponse') return responseBytes(message.result);
  return responseBytes(message.type === 'writeResponse' ? message.response : message);
}

function totalBytes(messages: readonly ApiResponse[]): number {
  return messages.reduce((bytes, message) => bytes + bytesOf(message), 0);
}

/**
 * Returns true for low-priority messages, which are sent after responses and watch events. They are small
 * notifications that may go to thousands of clients at once.
 */
function isNotification({ type }: ApiResponse): boolean {
  return type === 'progress' || type === 'topology' || type === 'goodbye';
}

/**
 * Checks what the type system cannot check in a request that an adapter has built in this process. For a
 * WebSocket client, the frame decoder makes these checks. The node then checks sizes and permissions for all
 * clients alike. Returns the request, or an `InvalidRequest` in its place, which fails only that request.
 */
function validateLocalRequest(request: ReceivedMessage, maxOperationBytes: number): ReceivedMessage {
  if (request.type !== 'read' && request.type !== 'write' && request.type !== 'watch') return request;
  const invalid = (code: ErrorCode, message: string): InvalidRequest => ({
    type: 'invalid',
    id: request.id,
    code,
    message,
  });
  // A larger write would not fit into a frame between nodes.
  if (request.type === 'write' && request.operation.length > maxOperationBytes) {
    const message = `write is too large: ${request.operation.length} bytes; the limit is ${maxOperationBytes}`;
    return invalid('REQUEST_TOO_LARGE', message);
  }
  if (request.type === 'watch' && request.from < 1) {
    return invalid('INVALID_ARGUMENT', `watch start revision must be at least 1, got ${request.from}`);
  }
  const number = findInvalidNumber(request);
  return number === null ? request : invalid('INVALID_ARGUMENT', `the number ${number} is out of range`);
}

/**
 * Returns a number in `value` that no request may have, or null if there is none. Every `number` of a request
 * is a count, a revision or a duration, and every `bigint` is a signed 64-bit integer.
 */
function findInvalidNumber(value: unknown): number | bigint | null {
  if (typeof value === 'number') return Number.isSafeInteger(value) && value >= 0 ? null : value;
  if (typeof value === 'bigint') return BigInt.asIntN(64, value) === value ? null : value;
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return null;
  for (const field of Object.values(value)) {
    const number = findInvalidNumber(field);
    if (number !== null) return number;
  }
  return null;
}
