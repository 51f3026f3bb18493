/**
 * Wraps a socket and passes its data to the HTTP/2 server in small pieces, letting other work run in between. With the
 * raw socket, Node.js would parse all received data of all connections in one event-loop turn, and one MiB can contain
 * 30,000 calls.
 */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { replaceAuthoritySlashes } from './authority-header-fix.ts';

/**
 * Limits for how much data is passed to the HTTP/2 server at a time. A piece has one frame for each `FRAME_US` that the
 * client may still use in this turn: about 100 frames (50 calls) for a node's only client, and 16 if there are others.
 * Pieces should be large, because Node.js often takes only one in a turn, and the calls of a turn share a log write or
 * a read index. The last frame may exceed the size limit.
 */
const FRAME_US = 100;
const MIN_PIECE_FRAMES = 16;
const MAX_PIECE_FRAMES = 128;
const PIECE_BYTES = 16 * 1024;

/**
 * While the socket has at most this many unsent bytes, writes are reported as complete immediately. Above that, the
 * HTTP/2 server has to wait for the socket.
 */
const MAX_UNSENT_BYTES = 32 * 1024;
/** If Node.js writes a call's response in one event-loop turn, it writes the status at the start of the third. */
const STATUS_DELAY_TURNS = 3;

/** Constants of the HTTP/2 wire format (RFC 9113, sections 3.4, 4.1, 4.2 and 6.2). */
const PREFACE_BYTES = 24;
const FRAME_HEADER_BYTES = 9;
const MAX_FRAME_BYTES = 16 * 1024;
const HEADERS_FRAME = 1;
const CONTINUATION_FRAME = 9;

/** The maximum size of the headers of a call, both as sent and decompressed. HTTP/1.1 has the same limit. */
export const MAX_HEADER_BYTES = 16 * 1024;

interface EventLoopBudget {
  /** Resolves when this connection may use the event loop again. */
  readonly turn: () => Promise<void>;
  /** Returns the time that this connection may still use in the current event-loop turn. */
  readonly remainingUs: () => number;
}

export class ThrottledSocket extends Duplex {
  readonly #socket: Socket;
  readonly #host: EventLoopBudget;
  /** The number of bytes until the next HTTP/2 frame header. A connection begins with a preface instead of a frame. */
  #restBytes = PREFACE_BYTES;
  #hasSeenCall = false;
  /** The size of the latest headers. Node.js keeps incomplete headers and emits no event for them. */
  #headerBytes = 0;
  /**
   * Received bytes that have not been passed to the HTTP/2 server yet. The socket is paused while they exceed the
   * maximum frame size.
   */
  #received: Buffer = Buffer.alloc(0);
  #isReadRequested = false;
  /** Counts down the turns until the socket is uncorked; null if it is not corked. */
  #uncorkTimer: NodeJS.Immediate | null = null;

  /** The owner must destroy this stream when `socket` has closed. */
  constructor(socket: Socket, host: EventLoopBudget) {
    super({ readableHighWaterMark: 1 });
    this.#socket = socket;
    this.#host = host;
    this.on('resume', () => this.#scheduleNextPush());
    socket.on('data', (chunk: Buffer) => {
      this.#received = this.#received.length === 0 ? chunk : Buffer.concat([this.#received, chunk]);
      if (this.#received.length > FRAME_HEADER_BYTES + MAX_FRAME_BYTES) socket.pause();
      this.#scheduleNextPush();
    });
    socket.resume();
  }

  override _read(): void {
    this.#isReadRequested = true;
    this.#scheduleNextPush();
  }

  #scheduleNextPush(): void {
    if (!this.#isReadRequested) return;
    if (this.#received.length === 0) return void this.#socket.resume();
    if (this.readableFlowing !== true) return;
    this.#isReadRequested = false;
    void this.#host.turn().then(() => this.#pushNextFrames());
  }

  #pushNextFrames(): void {
    this.#isReadRequested = true;
    // The HTTP/2 server pauses this stream while it writes. It would parse the piece later, outside of any budget.
    if (this.readableFlowing !== true) return;
    const frames = Math.max(MIN_PIECE_FRAMES, this.#host.remainingUs() / FRAME_US);
    const piece = this.#takeNextFrames(Math.min(frames, MAX_PIECE_FRAMES));
    if (this.#headerBytes > MAX_HEADER_BYTES) return void this.destroy();
    if (piece.length === 0) return void this.#socket.resume();
    this.#isReadRequested = false;
    this.push(piece);
  }

  /** Removes and returns the next few frames of the received data. Returns an empty buffer if more data is needed. */
  #takeNextFrames(maxFrames: number): Buffer {
    const received = this.#received;
    let end = this.#restBytes;
    for (let frames = 0; frames < maxFrames && end < PIECE_BYTES; frames += 1) {
      if (end + FRAME_HEADER_BYTES > received.length) break;
      const payloadBytes = received.readUIntBE(end, 3);
      const payloadAt = end + FRAME_HEADER_BYTES;
      // etcdctl 3.4 sends an invalid `:authority` header, which `replaceAuthoritySlashes` repairs in the first HEADERS
      // frame. Wait until that frame is complete, unless it is oversized: the HTTP/2 server then closes the connection
      // anyway.
      if (!this.#hasSeenCall && received[end + 3] === HEADERS_FRAME && payloadBytes <= MAX_FRAME_BYTES) {
        if (payloadAt + payloadBytes > received.length) break;
        replaceAuthoritySlashes(received.subarray(payloadAt, payloadAt + payloadBytes));
        this.#hasSeenCall = true;
      }
      if (received[end + 3] === HEADERS_FRAME) this.#headerBytes = payloadBytes;
      if (received[end + 3] === CONTINUATION_FRAME) this.#headerBytes += payloadBytes;
      end = payloadAt + payloadBytes;
    }
    const piece = received.subarray(0, end);
    this.#restBytes = end - piece.length;
    this.#received = received.subarray(piece.length);
    return piece;
  }

  /**
   * Delays a small write until the next one, so that a call's response and its gRPC status share one TCP packet. A
   * second packet would cost as much CPU time as several calls.
   */
  override _writev(chunks: readonly { chunk: Buffer }[], done: (error?: Error | null) => void): void {
    const socket = this.#socket;
    const data = Buffer.concat(chunks.map(({ chunk }) => chunk));
    if (socket.writableLength + data.length > MAX_UNSENT_BYTES) {
      socket.write(data, done);
      return this.#uncorkAfter(0);
    }
    const isFirst = this.#uncorkTimer === null;
    if (isFirst) socket.cork();
    socket.write(data);
    this.#uncorkAfter(isFirst ? STATUS_DELAY_TURNS : 0);
    done();
  }

  #uncorkAfter(turns: number): void {
    if (this.#uncorkTimer !== null) clearImmediate(this.#uncorkTimer);
    this.#uncorkTimer = turns === 0 ? null : setImmediate(() => this.#uncorkAfter(turns - 1));
    if (turns === 0) this.#socket.uncork();
  }

  override _final(done: () => void): void {
    this.#socket.end(done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket.destroy();
    done(error);
  }
}
