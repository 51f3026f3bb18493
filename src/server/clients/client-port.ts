/**
 * Manages the WebSocket connections of clients. All messages for a client from one event-loop turn are sent as one
 * frame. A client that does not read its answers gets backpressure: the node stops reading from it, sends it no watch
 * events, and does not answer its reads. So only the results of writes in flight can accumulate. If those results
 * become too large, the client is disconnected.
 */
import type { Caller } from '../../kv/contract/caller.ts';
import type { ServerMessage } from '../../wire/messages/client-protocol.ts';
import { encodeServerMessages } from '../../wire/messages/client-codec.ts';
import type { Millis } from '../../raft/contract/types.ts';
import type { Cancel, FrameSocket } from '../../transport/index.ts';
import { clientFrameBytesMax } from '../../wire/defaults.ts';
import type { ErrorCode, ErrorDetails } from '../../wire/errors.ts';
import type { BulkPauses } from './bulk-pauses.ts';
import type { ClientMemory, Held } from './client-memory.ts';
import { FrameIntake, type FrameSource } from './frame-intake.ts';
import { becauseOfBug } from '../contract/client-failure.ts';
import { groupByBytes } from '../contract/group-by-bytes.ts';
import type { HostClock } from '../contract/host.ts';
import type { ConnectionId, LoopEvent } from '../contract/loop-io.ts';
import { messageBytes } from '../contract/message-bytes.ts';
import { ReconnectDelays } from './reconnect-delays.ts';
import type { NodeLimits } from '../config/settings.ts';

/** If a socket's send buffer holds more bytes than this, the node stops reading from that client. */
const BUFFERED_BYTES_PAUSE = 1024 * 1024;
/** The target size of a frame to a client; one large answer may exceed it. The SDK accepts much larger frames. */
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

/** The most bytes of an incomplete message that are kept for a connection that was turned away. */
const REFUSED_BYTES_MAX = 16 * 1024;

/** WebSocket close codes (RFC 6455 §7.4.1). */
const CLOSE_GOING_AWAY = 1001;
const CLOSE_POLICY = 1008;

interface Client {
  readonly socket: FrameSocket;
  readonly source: FrameSource;
  readonly outbox: ServerMessage[];
  readonly untaken: Held;
  /**
   * The memory of a partly received message, and of received frames that the node's event loop has not processed yet.
   */
  readonly unfinished: Held;
  closing: boolean;
  /** True while the socket's send buffer is too full, because the client does not read its answers fast enough. */
  paused: boolean;
  /** The size of the received frames that the node's event loop has not processed yet. */
  aheadBytes: number;
  /** The size of the messages of which only a part has arrived. */
  partialBytes: number;
}

interface ClientPortParts {
  readonly post: (event: LoopEvent) => void;
  readonly limits: NodeLimits;
  readonly nextId: () => ConnectionId;
  readonly clock: HostClock;
  readonly memory: ClientMemory;
}

export class ClientPort {
  readonly #post: (event: LoopEvent) => void;
  readonly #nextId: () => ConnectionId;
  readonly #endOfTurn: HostClock['endOfTurn'];
  readonly #clients = new Map<ConnectionId, Client>();
  /** The connections that have answers or watch events to send. Those with low-priority messages are in `#told`. */
  #answered = new Set<ConnectionId>();
  readonly #told = new Set<ConnectionId>();
  readonly #intake: FrameIntake;
  readonly #returns = new ReconnectDelays();
  readonly #memory: ClientMemory;
  #invalidFrames = 0;
  /** Cancels the scheduled flush of the remaining low-priority messages; null if no flush is scheduled. */
  #cancelRest: Cancel | null = null;

  constructor({ post, limits, nextId, clock, memory }: ClientPortParts) {
    this.#memory = memory;
    this.#post = post;
    this.#endOfTurn = clock.endOfTurn;
    const frameBytesMax = clientFrameBytesMax(limits.requestBytesMax);
    this.#intake = new FrameIntake({ frameBytesMax }, clock, limits.callerWeights);
    this.#nextId = nextId;
  }

  get count(): number {
    return this.#clients.size;
  }

  /** True if more than one caller (client identity) has sent frames recently. */
  get isShared(): boolean {
    return this.#intake.isShared;
  }

  get pauses(): BulkPauses {
    return this.#intake.pauses;
  }

  get invalidFrames(): number {
    return this.#invalidFrames;
  }

  accept(socket: FrameSocket, caller: Caller, address?: string): void {
    const connection = this.#nextId();
    const client: Client = {
      socket,
      source: {
        caller,
        receive: (messages) => {
          if (!client.closing) this.#post({ type: 'clientMessages', connection, messages });
        },
        condemn: (reason) => this.#condemn(client, reason),
        waits: (bytes) => {
          client.aheadBytes = bytes;
          this.#memory.receives(client.unfinished, bytes + client.partialBytes);
          readFrom(client);
        },
      },
      outbox: [],
      untaken: this.#memory.opened(caller, () => this.#giveUp(client)),
      unfinished: this.#memory.opened(caller, () => this.#giveUp(client), 'requests'),
      closing: false,
      paused: false,
      aheadBytes: 0,
      partialBytes: 0,
    };
    this.#clients.set(connection, client);
    this.#post({ type: 'clientOpened', connection, caller, address, isLocal: socket.isLocal });
    socket.on('message', (data, isBinary) => this.#received(client, data, isBinary));
    socket.on('unfinished', (bytes) => {
      client.partialBytes = bytes;
      this.#memory.receives(client.unfinished, bytes + client.aheadBytes);
    });
    socket.on('buffered', () => this.#buffered(connection, client));
    socket.on('close', () => {
      this.#clients.delete(connection);
      this.#intake.forget(client.source);
      this.#forget(client);
      this.#answered.delete(connection);
      this.#told.delete(connection);
      this.#post({ type: 'clientClosed', connection });
    });
    // Only count the error: the `ws` library closes the connection itself, and the close event follows.
    socket.on('error', () => {
      this.#invalidFrames += 1;
    });
  }

  /**
   * Refuses a connection because the node cannot serve clients yet. `recovering` is the error message to send if the
   * node has lost its data, and null if the node is merely starting.
   */
  turnAway(socket: FrameSocket, recovering: string | null, waitingFor: string, now: Millis): void {
    // No memory limit counts the data of this connection, and a client has no reason to send more than its hello.
    socket.on('unfinished', (bytes) => {
      if (bytes > REFUSED_BYTES_MAX) socket.terminate();
    });
    const details = { retryAfterMs: this.#returns.next(now) };
    if (recovering !== null) return refuse(socket, 'RECOVERING', recovering, details);
    refuse(socket, 'NO_QUORUM', `this node does not serve yet: ${waitingFor}`, details);
  }

  #received(client: Client, data: unknown, isBinary: boolean): void {
    if (client.closing) return;
    if (isBinary && data instanceof Uint8Array) return this.#intake.receive(client.source, data);
    this.#condemn(client, 'text frames are not supported');
  }

  #condemn(client: Client, reason: string): void {
    this.#invalidFrames += 1;
    refuse(client.socket, 'FRAME_INVALID', reason);
    client.closing = true;
  }

  send(connection: ConnectionId, message: ServerMessage): void {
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
    if (client.paused) return client.socket.terminate();
    this.#answered.add(connection);
  }

  /** Sends each client its queued messages as one frame. Called at the end of an event-loop turn. */
  flush(): void {
    this.#intake.turned();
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
    this.#cancelRest ??= this.#endOfTurn(() => {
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
    const { socket } = client;
    this.#send(connection, client, client.closing ? Number.POSITIVE_INFINITY : BUFFERED_BYTES_PAUSE);
    if (client.closing) return socket.close(CLOSE_POLICY);
    const waitingBytes = client.outbox.reduce((bytes, message) => bytes + messageBytes(message), 0);
    if (waitingBytes > UNTAKEN_BYTES_MAX) return this.#giveUp(client);
    this.#memory.holds(client.untaken, socket.bufferedAmount, waitingBytes);
    this.#pauseIfSlow(connection, client);
    this.#memory.makeRoom();
  }

  #pauseIfSlow(connection: ConnectionId, client: Client): void {
    if (client.paused || client.socket.bufferedAmount <= BUFFERED_BYTES_PAUSE) return;
    client.paused = true;
    readFrom(client);
    this.#post({ type: 'clientSlow', connection, isSlow: true });
  }

  #buffered(connection: ConnectionId, client: Client): void {
    if (client.closing) return;
    this.#drained(connection, client);
    this.#pauseIfSlow(connection, client);
    this.#memory.makeRoom();
  }

  #send(connection: ConnectionId, client: Client, bufferedBytesMax: number): void {
    const { socket, outbox } = client;
    let sent = 0;
    for (const messages of groupByBytes(outbox, messageBytes, FRAME_BYTES)) {
      if (socket.bufferedAmount > bufferedBytesMax) break;
      socket.send(frameOf(messages), () => this.#drained(connection, client));
      sent += messages.length;
    }
    outbox.splice(0, sent);
  }

  #giveUp(client: Client): void {
    client.closing = true;
    client.outbox.length = 0;
    this.#forget(client);
    client.socket.terminate();
  }

  #forget({ untaken, unfinished }: Client): void {
    this.#memory.closed(untaken);
    this.#memory.closed(unfinished);
  }

  #drained(connection: ConnectionId, client: Client): void {
    if (!this.#clients.has(connection)) return;
    this.#memory.holds(client.untaken, client.socket.bufferedAmount);
    if (!client.paused || client.socket.bufferedAmount > BUFFERED_BYTES_PAUSE / 2) return;
    if (client.outbox.length > 0) return this.#flushClient(connection, client);
    client.paused = false;
    readFrom(client);
    this.#post({ type: 'clientSlow', connection, isSlow: false });
  }

  /** Closes all connections. Queued messages are sent first, so that clients get the results of their writes. */
  closeAll(): void {
    this.#cancelRest?.();
    this.#cancelRest = null;
    this.#told.clear();
    this.#intake.close();
    for (const [connection, client] of this.#clients) {
      this.#send(connection, client, Number.POSITIVE_INFINITY);
      // Resume a paused socket, so that the client's close frame can be read.
      client.socket.resume();
      client.socket.close(CLOSE_GOING_AWAY);
    }
  }
}

/** Encodes messages. An answer that cannot be encoded is replaced by a failure of its request. */
function frameOf(messages: readonly ServerMessage[]): Uint8Array {
  try {
    return encodeServerMessages(messages);
  } catch {
    return encodeServerMessages(messages.map(encodable));
  }
}

function encodable(answer: ServerMessage): ServerMessage {
  if (answer.type !== 'answer' && answer.type !== 'written') return answer;
  try {
    encodeServerMessages([answer]);
    return answer;
  } catch (error) {
    const [code, message, outcome] = becauseOfBug(
      error,
      answer.type === 'answer' ? 'not-applied' : 'unknown',
    );
    return { type: 'failed', id: answer.id, code, message, outcome, details: {} };
  }
}

/** Pauses reading from the socket while the client is slow or has unprocessed frames, and resumes it otherwise. */
function readFrom({ socket, paused, aheadBytes }: Client): void {
  if (paused || aheadBytes > 0) socket.pause();
  else socket.resume();
}

/**
 * Returns true for low-priority messages, which are sent after answers and watch events. They are small notifications
 * that may go to thousands of clients at once.
 */
function isNews({ type }: ServerMessage): boolean {
  return type === 'progress' || type === 'topology' || type === 'goodbye';
}

/** Refuses a connection: sends one message with the reason and closes it. */
function refuse(socket: FrameSocket, code: ErrorCode, message: string, details: ErrorDetails = {}): void {
  socket.send(
    encodeServerMessages([{ type: 'failed', id: 0, code, message, outcome: 'not-applied', details }]),
  );
  socket.close(CLOSE_POLICY);
}
