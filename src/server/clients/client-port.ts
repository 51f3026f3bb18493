/**
 * The node's end of all client connections, whatever their protocol (api/connection.ts). All messages for a client from
 * one event-loop turn are delivered together. A client that does not read its answers gets backpressure: the node stops
 * reading from it, sends it no watch events, and does not answer its reads. So only the results of writes in flight can
 * accumulate. If those results become too large, the client is disconnected.
 */
import type { Adapter, ClientInfo, Connection, NodeResponse } from '../../api/connection.ts';
import type { Caller } from '../../kv/contract/caller.ts';
import type { Cancel } from '../../transport/index.ts';
import { clientFrameBytesMax } from '../../wire/defaults.ts';
import type { QuorateError } from '../../wire/errors.ts';
import type { ReceivedMessage } from '../../wire/messages/client-protocol.ts';
import type { ClientMemory, Held } from './client-memory.ts';
import { checkedLocally } from './local-requests.ts';
import { groupByBytes } from '../contract/group-by-bytes.ts';
import type { HostClock } from '../contract/host.ts';
import type { ConnectionId, LoopEvent } from '../contract/loop-io.ts';
import { messageBytes } from '../contract/message-bytes.ts';
import type { NodeLimits } from '../config/settings.ts';

/** If an adapter holds more unsent bytes than this, the node stops reading from that client. */
const BUFFERED_BYTES_PAUSE = 1024 * 1024;
/**
 * The target size of one delivery, which is one frame for a WebSocket client; one large answer may exceed it. The SDK
 * accepts much larger frames.
 */
const FRAME_BYTES = 4 * 1024 * 1024;
/**
 * A client is disconnected if the unsent results of its writes exceed this size. This can happen only if the client
 * asks for large previous values and uses no session. A session has its own, much lower limit for results.
 */
const UNTAKEN_BYTES_MAX = 64 * 1024 * 1024;

/**
 * The maximum number of clients that get low-priority messages in one flush. A new leader, for example, is announced to
 * all clients. Sending that to ten thousand at once would delay votes, heartbeats and answers by 0.1 s.
 */
const TOLD_PER_FLUSH = 100;

interface Client {
  readonly info: ClientInfo;
  readonly adapter: Adapter;
  readonly outbox: NodeResponse[];
  readonly untaken: Held;
  /** The memory that the adapter holds for the client's requests. */
  readonly unfinished: Held;
  closing: boolean;
  /** True while the adapter holds too many unsent bytes, because the client does not read its answers fast enough. */
  paused: boolean;
}

interface ClientPortParts {
  readonly post: (event: LoopEvent) => void;
  readonly limits: NodeLimits;
  readonly clock: HostClock;
  readonly memory: ClientMemory;
  /** Tells the scheduler of the requests of etcd and HTTP clients. `FrameIntake` does that for frames. */
  readonly arrived?: (caller: Caller) => void;
}

export class ClientPort {
  readonly #parts: ClientPortParts;
  readonly #post: (event: LoopEvent) => void;
  readonly #clients = new Map<ConnectionId, Client>();
  /** The connections that have answers or watch events to send. Those with low-priority messages are in `#told`. */
  #answered = new Set<ConnectionId>();
  readonly #told = new Set<ConnectionId>();
  readonly #memory: ClientMemory;
  #lastId: ConnectionId = 0;
  #httpCount = 0;
  /** Cancels the scheduled flush of the remaining low-priority messages; null if no flush is scheduled. */
  #cancelRest: Cancel | null = null;

  constructor(parts: ClientPortParts) {
    this.#parts = parts;
    this.#memory = parts.memory;
    this.#post = parts.post;
  }

  /** The number of connections, without those that stand for a single HTTP request. */
  get count(): number {
    return this.#clients.size - this.#httpCount;
  }

  open(info: ClientInfo, adapter: Adapter): Connection {
    const { caller, address, protocol } = info;
    this.#lastId += 1;
    const connection = this.#lastId;
    const client: Client = {
      info,
      adapter,
      outbox: [],
      untaken: this.#memory.opened(caller, () => this.#giveUp(client)),
      unfinished: this.#memory.opened(caller, () => this.#giveUp(client), 'requests'),
      closing: false,
      paused: false,
    };
    this.#clients.set(connection, client);
    if (protocol === 'http') this.#httpCount += 1;
    this.#post({ type: 'clientOpened', connection, caller, address, isLocal: protocol !== 'websocket' });
    return {
      get isClosing() {
        return client.closing;
      },
      send: (requests) => this.#receive(connection, client, requests),
      unsentChanged: () => this.#unsentChanged(connection, client),
      holdsRequests: (bytes) => this.#memory.receives(client.unfinished, bytes),
      close: () => this.#closed(connection, client),
    };
  }

  #receive(connection: ConnectionId, { info, closing }: Client, requests: readonly ReceivedMessage[]): void {
    if (closing) return;
    if (info.protocol !== 'websocket') this.#parts.arrived?.(info.caller);
    const maxBytes = clientFrameBytesMax(this.#parts.limits.requestBytesMax);
    const messages =
      info.protocol === 'websocket' ? requests : requests.map((request) => checkedLocally(request, maxBytes));
    this.#post({ type: 'clientMessages', connection, messages });
  }

  #closed(connection: ConnectionId, client: Client): void {
    if (!this.#clients.delete(connection)) return;
    client.closing = true;
    if (client.info.protocol === 'http') this.#httpCount -= 1;
    this.#forget(client);
    this.#answered.delete(connection);
    this.#told.delete(connection);
    this.#post({ type: 'clientClosed', connection });
  }

  send(connection: ConnectionId, message: NodeResponse): void {
    const client = this.#clients.get(connection);
    if (client === undefined) return;
    client.outbox.push(message);
    (isNews(message) ? this.#told : this.#answered).add(connection);
  }

  /** Closes the connection after all queued messages are sent, or at once if the client has stopped reading. */
  close(connection: ConnectionId): void {
    const client = this.#clients.get(connection);
    if (client === undefined) return;
    client.closing = true;
    if (client.paused) return client.adapter.terminate();
    this.#answered.add(connection);
  }

  /** Delivers the queued messages of each client together. Called at the end of an event-loop turn. */
  flush(): void {
    // Most event-loop turns have no answer to send, so check for that first. Replacing `#answered` with a new set
    // afterwards is cheaper than `clear()`.
    if (this.#answered.size > 0) {
      for (const connection of this.#answered) {
        this.#told.delete(connection);
        this.#flushTo(connection);
      }
      this.#answered = new Set();
    }
    this.#memory.flushed();
    if (this.#told.size > 0) this.#flushNews();
  }

  #flushNews(): void {
    let count = 0;
    for (const connection of this.#told) {
      if (count === TOLD_PER_FLUSH) break;
      this.#told.delete(connection);
      this.#flushTo(connection);
      count += 1;
    }
    if (this.#told.size === 0) return;
    this.#cancelRest ??= this.#parts.clock.endOfTurn(() => {
      this.#cancelRest = null;
      this.flush();
    });
  }

  #flushTo(connection: ConnectionId): void {
    const client = this.#clients.get(connection);
    if (client !== undefined) this.#flushClient(connection, client);
  }

  /**
   * Sends the client's queued messages until its send buffer is full. The other messages stay queued and unencoded,
   * which costs little memory: they mostly refer to values that the state machine holds anyway.
   */
  #flushClient(connection: ConnectionId, client: Client): void {
    const { adapter } = client;
    deliver(client, client.closing ? Number.POSITIVE_INFINITY : BUFFERED_BYTES_PAUSE);
    if (client.closing) return adapter.close();
    const waitingBytes = totalBytes(client.outbox);
    if (waitingBytes > UNTAKEN_BYTES_MAX) return this.#giveUp(client);
    this.#memory.holds(client.untaken, adapter.unsentBytes, waitingBytes);
    this.#pauseIfSlow(connection, client);
    this.#memory.makeRoom();
  }

  #pauseIfSlow(connection: ConnectionId, client: Client): void {
    if (client.paused || client.adapter.unsentBytes <= BUFFERED_BYTES_PAUSE) return;
    client.paused = true;
    client.adapter.setSlow?.(true);
    this.#post({ type: 'clientSlow', connection, isSlow: true });
  }

  #unsentChanged(connection: ConnectionId, client: Client): void {
    this.#drained(connection, client);
    if (client.closing) return;
    this.#pauseIfSlow(connection, client);
    this.#memory.makeRoom();
  }

  #giveUp(client: Client): void {
    client.closing = true;
    client.outbox.length = 0;
    this.#forget(client);
    client.adapter.terminate();
  }

  #forget({ untaken, unfinished }: Client): void {
    this.#memory.closed(untaken);
    this.#memory.closed(unfinished);
  }

  #drained(connection: ConnectionId, client: Client): void {
    if (!this.#clients.has(connection)) return;
    this.#memory.holds(client.untaken, client.adapter.unsentBytes);
    if (!client.paused || client.adapter.unsentBytes > BUFFERED_BYTES_PAUSE / 2) return;
    if (client.outbox.length > 0) return this.#flushClient(connection, client);
    client.paused = false;
    client.adapter.setSlow?.(false);
    this.#post({ type: 'clientSlow', connection, isSlow: false });
  }

  /** Closes all connections. Queued messages are sent first, so that clients get the results of their writes. */
  closeAll(reason: QuorateError): void {
    this.#cancelRest?.();
    this.#cancelRest = null;
    this.#told.clear();
    for (const client of this.#clients.values()) {
      deliver(client, Number.POSITIVE_INFINITY);
      client.adapter.interrupt(reason);
    }
  }
}

/** Passes a client's queued messages to its adapter, until that holds more than `maxUnsentBytes`. */
function deliver({ info, adapter, outbox }: Client, maxUnsentBytes: number): void {
  let count = 0;
  for (const messages of groupByBytes(outbox, bytesOf, FRAME_BYTES)) {
    if (adapter.unsentBytes > maxUnsentBytes) break;
    // A WebSocket counts the bytes of its frames, so the estimate is not computed a second time for it.
    adapter.deliver(messages, info.protocol === 'websocket' ? 0 : totalBytes(messages));
    count += messages.length;
  }
  outbox.splice(0, count);
}

function bytesOf(message: NodeResponse): number {
  return message.type === 'changes' ? message.bytes : messageBytes(message);
}

function totalBytes(messages: readonly NodeResponse[]): number {
  return messages.reduce((bytes, message) => bytes + bytesOf(message), 0);
}

/**
 * Returns true for low-priority messages, which are sent after answers and watch events. They are small notifications
 * that may go to thousands of clients at once.
 */
function isNews({ type }: NodeResponse): boolean {
  return type === 'progress' || type === 'topology' || type === 'goodbye';
}
