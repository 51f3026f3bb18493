/**
 * An in-process client of the node, which speaks Quorate's client protocol. It gives each request an id, and routes
 * each answer to the etcd call that is waiting for it.
 */
import type { ClientMessage, ServerMessage } from '../../wire/messages/client-protocol.ts';
import { decodeServerFrame, encodeClientMessages } from '../../wire/messages/client-codec.ts';
import { CLIENT_FRAME_ELEMENTS_MAX, SERVER_FRAME_BYTES_MAX } from '../../wire/defaults.ts';
import { joinFrames } from '../../wire/frames/frame.ts';
import { QuorateError } from '../../wire/errors.ts';
import { fromFailedMessage } from '../../wire/failures.ts';
import { CLIENT_PROTOCOL } from '../../wire/versions.ts';
import { decodeWatchEvents, type WatchEvent } from '../../wire/messages/watch-events.ts';
import { LocalSocket } from './local-socket.ts';

type Numbered<Kind extends ClientMessage['type']> = Omit<Extract<ClientMessage, { type: Kind }>, 'id'>;
export type ReadAnswer = Extract<ServerMessage, { type: 'answer' }>;
export type WriteAnswer = Extract<ServerMessage, { type: 'written' }>;
/** A message from the node to a watch: events, a progress notification, or a failure that ends the watch. */
export type WatchNews = Extract<ServerMessage, { type: 'progress' | 'failed' }> | WatchEvents;

export interface WatchEvents extends Omit<Extract<ServerMessage, { type: 'events' }>, 'events'> {
  readonly events: readonly WatchEvent[];
  /** The encoded size of the events, which counts against the watch's flow-control window. */
  readonly bytes: number;
}

type Told = Exclude<ServerMessage, { type: 'events' }> | WatchEvents;

interface Open {
  /** Delivers a message from the node to this request. Returns true if the request expects more messages. */
  readonly tell: (message: Told) => boolean;
  readonly isWrite: boolean;
}

const ID_MAX = 2 ** 32 - 1;
/**
 * Queued requests are sent to the node together in one frame of at most this size; a larger request gets a frame of its
 * own. An element takes at least one byte, so the frame stays within the node's limits for both elements and bytes.
 */
const SHARED_FRAME_BYTES = CLIENT_FRAME_ELEMENTS_MAX;

/** How many answers from the node are delivered in a row before other work may run. */
const ANSWERS_PER_PIECE = 8;

export class NodeLink {
  readonly socket: LocalSocket;
  /** Resolves when this client may use the event loop again. Await it before each small step of a long task. */
  readonly turn: () => Promise<void>;
  readonly #accept: (socket: LocalSocket) => void;
  readonly #open = new Map<number, Open>();
  /** Resolves when all frames that the node has sent so far were passed to their calls. */
  #delivered: Promise<void> = Promise.resolve();
  /** The large responses that are currently being encoded. Delivery of further answers waits for them. */
  readonly #writing = new Set<Promise<unknown>>();
  #outbox: Uint8Array[] = [];
  #outboxBytes = 0;
  #lastId = 0;
  #closedBy: QuorateError | null = null;
  #term = 0;

  /** `accept` registers the link's socket with the node as a client connection. */
  constructor(accept: (socket: LocalSocket) => void, turn: () => Promise<void>) {
    this.turn = turn;
    this.socket = new LocalSocket(async (frame) => {
      this.#delivered = this.#delivered
        .then(() => this.#received(frame))
        .catch((error: unknown) => this.#broken(error));
      await this.#delivered;
    });
    this.socket.on('close', () => {
      const reason = new QuorateError('UNAVAILABLE', 'the node has closed the connection');
      this.#delivered = this.#delivered.then(() => this.#closed(reason));
    });
    this.#accept = accept;
    accept(this.socket);
    this.#send({
      type: 'hello',
      protocolMin: CLIENT_PROTOCOL.min,
      protocolMax: CLIENT_PROTOCOL.max,
      client: 'etcd',
      clusterId: null,
    });
  }

  /** The highest Raft term that the node has reported. */
  get term(): number {
    return this.#term;
  }

  /** True if the link has no pending request, no watch, and no response that the etcd client has yet to read. */
  get isIdle(): boolean {
    return this.#open.size === 0 && this.socket.bufferedAmount === 0;
  }

  /** Sends a read request to the node and returns the answer. Rejects with the node's error if the request fails. */
  async read(request: Numbered<'read'>): Promise<ReadAnswer> {
    const answer = await this.#ask(request, false);
    if (answer.type === 'answer') return answer;
    throw new QuorateError('INTERNAL', `a read was answered with ${answer.type}`);
  }

  /**
   * Sends a write request to the node and returns the answer. Rejects if the node fails the request. If the state
   * machine refuses the operation, the promise resolves, and the answer's `reply` is a failure.
   */
  async write(request: Numbered<'write'>): Promise<WriteAnswer> {
    const answer = await this.#ask(request, true);
    if (answer.type === 'written') return answer;
    throw new QuorateError('INTERNAL', `a write was answered with ${answer.type}`);
  }

  /** Starts a watch that passes its messages to `heard`. Returns the watch's id, for `credit` and `cancel`. */
  watch(request: Numbered<'watch'>, heard: (news: WatchNews) => void): number {
    return this.#request(request, {
      isWrite: false,
      tell: (message) => {
        if (message.type === 'events' || message.type === 'progress' || message.type === 'failed')
          heard(message);
        return message.type !== 'failed';
      },
    });
  }

  credit(id: number, bytes: number): void {
    if (this.#open.has(id)) this.#send({ type: 'credit', id, bytes });
  }

  askProgress(id: number): void {
    if (this.#open.has(id)) this.#send({ type: 'askProgress', id });
  }

  cancel(id: number): void {
    if (this.#open.delete(id)) this.#send({ type: 'cancel', id });
  }

  /**
   * Opens a new connection to the node with the same client identity, for cleanup that must run even if this connection
   * is closed.
   */
  another(): NodeLink {
    return new NodeLink(this.#accept, this.turn);
  }

  /**
   * Awaits `writing`, a task that encodes a large response, and returns its result. Meanwhile this link holds back
   * further answers from the node. The node sees them as unread and stops answering this client, so large responses
   * cannot pile up in memory.
   */
  async whileWriting<T>(writing: Promise<T>): Promise<T> {
    this.#writing.add(writing);
    try {
      return await writing;
    } finally {
      this.#writing.delete(writing);
    }
  }

  close(): void {
    this.socket.close();
  }

  async #ask(request: Numbered<'read'> | Numbered<'write'>, isWrite: boolean): Promise<Told> {
    return await new Promise((resolve, reject) => {
      this.#request(request, {
        isWrite,
        tell: (message) => {
          if (message.type === 'failed') reject(fromFailedMessage(message));
          else resolve(message);
          return false;
        },
      });
    });
  }

  #request(request: Numbered<'read'> | Numbered<'write'> | Numbered<'watch'>, open: Open): number {
    const id = this.#nextId();
    this.#open.set(id, open);
    try {
      if (this.#closedBy !== null) throw this.#closedBy;
      // Put `id` before the spread, because V8 11 is slow at adding a property after it has copied an object.
      this.#send({ id, ...request });
    } catch (error) {
      this.#tell(id, failureOf(id, error));
    }
    return id;
  }

  #nextId(): number {
    do this.#lastId = this.#lastId === ID_MAX ? 1 : this.#lastId + 1;
    while (this.#open.has(this.#lastId));
    return this.#lastId;
  }

  /**
   * Queues a message for the node. Messages from the same event-loop turn are sent as one frame, up to a size limit.
   * The message is encoded at once, so that an error is thrown in the call that has caused it.
   */
  #send(message: ClientMessage): void {
    const frame = encodeClientMessages([message]);
    if (this.#outboxBytes + frame.length > SHARED_FRAME_BYTES) this.#flush();
    if (this.#outbox.length === 0) setImmediate(() => this.#flush());
    this.#outbox.push(frame);
    this.#outboxBytes += frame.length;
  }

  #flush(): void {
    const frames = this.#outbox;
    this.#outbox = [];
    this.#outboxBytes = 0;
    if (frames.length > 0) this.socket.deliver(joinFrames(frames));
  }

  async #received(frame: Uint8Array): Promise<void> {
    await this.#nextPiece();
    const decoded = decodeServerFrame(frame, { frameBytesMax: SERVER_FRAME_BYTES_MAX });
    if (!decoded.ok) throw new Error(`the node has sent an invalid frame: ${decoded.reason}`);
    let count = 0;
    for (const message of decoded.value) {
      if (message.type === 'events') await this.#tellWatches(message);
      else if (message.type === 'failed' && message.id === 0) await this.#closed(fromFailedMessage(message));
      else this.#heard(message);
      count += 1;
      if (count % ANSWERS_PER_PIECE === 0) await this.#nextPiece();
    }
  }

  async #nextPiece(): Promise<void> {
    if (this.#writing.size > 0) await Promise.allSettled(this.#writing);
    await this.turn();
  }

  async #tellWatches(message: Extract<ServerMessage, { type: 'events' }>): Promise<void> {
    const decoded = decodeWatchEvents(message.events, { frameBytesMax: SERVER_FRAME_BYTES_MAX });
    if (!decoded.ok) throw new Error(`the node has sent invalid events: ${decoded.reason}`);
    const told = { ...message, events: decoded.value, bytes: message.events.length };
    for (const id of message.ids) {
      this.#tell(id, told);
      await this.#nextPiece();
    }
  }

  #heard(message: Exclude<ServerMessage, { type: 'events' }>): void {
    if ('topology' in message) this.#term = Math.max(this.#term, message.topology.term);
    if ('id' in message) this.#tell(message.id, message);
  }

  #tell(id: number, message: Told): void {
    const open = this.#open.get(id);
    if (open !== undefined && !open.tell(message)) this.#open.delete(id);
  }

  /** Closes the link because a frame of the node could not be delivered. It is unknown which requests it answered. */
  async #broken(error: unknown): Promise<void> {
    await this.#closed(asQuorateError(error));
    this.close();
  }

  /** Fails all pending requests because the connection has closed. Pending writes get the outcome `unknown`. */
  async #closed({ code, message, details }: QuorateError): Promise<void> {
    this.#closedBy ??= new QuorateError(code, message, { details });
    const open = [...this.#open];
    this.#open.clear();
    for (const [id, { tell, isWrite }] of open) {
      tell({ type: 'failed', id, code, message, outcome: isWrite ? 'unknown' : 'not-applied', details });
      await this.turn();
    }
  }
}

function asQuorateError(error: unknown): QuorateError {
  if (QuorateError.is(error)) return error;
  return new QuorateError('INTERNAL', error instanceof Error ? error.message : String(error));
}

/** Returns the failure of a request that was not sent. */
function failureOf(id: number, error: unknown): Told {
  const { code, message, details } = asQuorateError(error);
  return { type: 'failed', id, code, message, outcome: 'not-applied', details };
}
