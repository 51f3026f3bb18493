/** A client of the node, in its process. Numbers the requests, and passes each answer to the call that waits for it. */
import type { ClientMessage, ServerMessage } from '../../wire/messages/client-protocol.ts';
import { decodeServerFrame, encodeClientMessages } from '../../wire/messages/client-codec.ts';
import { SERVER_FRAME_BYTES_MAX } from '../../wire/defaults.ts';
import { QuorateError } from '../../wire/errors.ts';
import { fromFailedMessage } from '../../wire/failures.ts';
import { CLIENT_PROTOCOL } from '../../wire/versions.ts';
import { decodeWatchEvents, type WatchEvent } from '../../wire/messages/watch-events.ts';
import { LocalSocket } from './local-socket.ts';

type Numbered<Kind extends ClientMessage['type']> = Omit<Extract<ClientMessage, { type: Kind }>, 'id'>;
export type ReadAnswer = Extract<ServerMessage, { type: 'answer' }>;
export type WriteAnswer = Extract<ServerMessage, { type: 'written' }>;
/** What a watch gets: events, progress, and at last perhaps a failure. */
export type WatchNews = Extract<ServerMessage, { type: 'progress' | 'failed' }> | WatchEvents;

export interface WatchEvents extends Omit<Extract<ServerMessage, { type: 'events' }>, 'events'> {
  readonly events: readonly WatchEvent[];
  /** What they cost of the credit. */
  readonly bytes: number;
}

type Told = Exclude<ServerMessage, { type: 'events' }> | WatchEvents;

interface Open {
  /** Returns true if more messages may follow. */
  readonly tell: (message: Told) => boolean;
  readonly isWrite: boolean;
}

const ID_MAX = 2 ** 32 - 1;
/** Above this size the outbox is sent at once. A frame may exceed the largest request only by half a MiB. */
const SHARED_FRAME_BYTES = 256 * 1024;

/** Passing on this many answers is one piece of work for `turn`. */
const ANSWERS_PER_PIECE = 8;

export class NodeLink {
  readonly socket: LocalSocket;
  /** Resolves when the caller's next small piece of work may begin. */
  readonly turn: () => Promise<void>;
  readonly #accept: (socket: LocalSocket) => void;
  readonly #open = new Map<number, Open>();
  /** Resolves when all frames that the node has sent so far were passed to their calls. */
  #delivered: Promise<void> = Promise.resolve();
  /** The long responses that are being written. */
  readonly #writing = new Set<Promise<unknown>>();
  #outbox: ClientMessage[] = [];
  #outboxBytes = 0;
  #lastId = 0;
  #closedBy: QuorateError | null = null;
  #term = 0;

  /** `accept` passes the socket to the node. */
  constructor(accept: (socket: LocalSocket) => void, turn: () => Promise<void>) {
    this.turn = turn;
    this.socket = new LocalSocket(async (frame) => {
      this.#delivered = this.#delivered.then(() => this.#received(frame));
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

  /** The newest term that the node has reported. */
  get term(): number {
    return this.#term;
  }

  /** There is no open request, no watch, and no answer that the etcd client has not taken. */
  get isIdle(): boolean {
    return this.#open.size === 0 && this.socket.bufferedAmount === 0;
  }

  /** Rejects with the error of the node. */
  async read(request: Numbered<'read'>): Promise<ReadAnswer> {
    const answer = await this.#ask(request, false);
    if (answer.type === 'answer') return answer;
    throw new QuorateError('INTERNAL', `a read was answered with ${answer.type}`);
  }

  /** Rejects with the error of the node. The reply of the state machine may be a failure. */
  async write(request: Numbered<'write'>): Promise<WriteAnswer> {
    const answer = await this.#ask(request, true);
    if (answer.type === 'written') return answer;
    throw new QuorateError('INTERNAL', `a write was answered with ${answer.type}`);
  }

  /** Returns the number of the watch, for `credit` and `cancel`. */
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

  /** Opens a new link for the same caller, for clean-up that must run even if this link is closed. */
  another(): NodeLink {
    return new NodeLink(this.#accept, this.turn);
  }

  /**
   * Returns the result of `writing`, which writes a long response. Meanwhile the node's frames wait and count as unread,
   * so that further responses do not pile up in memory.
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
    if (this.#closedBy !== null) {
      const { code, message, details } = this.#closedBy;
      open.tell({ type: 'failed', id, code, message, outcome: 'not-applied', details });
      return id;
    }
    this.#open.set(id, open);
    this.#send({ ...request, id });
    return id;
  }

  #nextId(): number {
    do this.#lastId = this.#lastId === ID_MAX ? 1 : this.#lastId + 1;
    while (this.#open.has(this.#lastId));
    return this.#lastId;
  }

  /** The requests of one turn share a frame, up to the size of a frame. */
  #send(message: ClientMessage): void {
    const isFirst = this.#outbox.length === 0;
    this.#outbox.push(message);
    this.#outboxBytes += message.type === 'write' ? message.operation.length : 0;
    if (this.#outboxBytes > SHARED_FRAME_BYTES) this.#flush();
    else if (isFirst) setImmediate(() => this.#flush());
  }

  #flush(): void {
    const messages = this.#outbox;
    this.#outbox = [];
    this.#outboxBytes = 0;
    if (messages.length > 0) this.socket.deliver(encodeClientMessages(messages));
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

  /** Fails all open requests. The effect of writes among them is unknown. */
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
