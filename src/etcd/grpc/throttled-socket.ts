/**
 * Wraps a socket and passes its data to the HTTP/2 server in small pieces, letting other work run in between. With the
 * raw socket, Node.js would parse all received data of all connections in one event-loop turn, and one MiB can contain
 * 30,000 calls.
 */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { replaceAuthoritySlashes } from './authority.ts';

/**
 * Limits for how much data is passed to the HTTP/2 server at a time: a number of HTTP/2 frames, and a size. The last
 * frame may exceed the size limit. A gRPC call has at least two frames, so 16 frames are at most 8 calls.
 */
const PIECE_FRAMES = 16;
const PIECE_BYTES = 16 * 1024;

/**
 * While the socket has at most this many unsent bytes, writes are reported as complete immediately. Above that, the
 * HTTP/2 server has to wait for the socket.
 */
const MAX_UNSENT_BYTES = 32 * 1024;

/** Constants of the HTTP/2 wire format (RFC 9113, sections 3.4, 4.1, 4.2 and 6.2). */
const PREFACE_BYTES = 24;
const FRAME_HEADER_BYTES = 9;
const MAX_FRAME_BYTES = 16 * 1024;
const HEADERS_FRAME = 1;
const CONTINUATION_FRAME = 9;

/** The maximum size of the headers of a call, both as sent and decompressed. HTTP/1.1 has the same limit. */
export const MAX_HEADER_BYTES = 16 * 1024;

export class ThrottledSocket extends Duplex {
  readonly #socket: Socket;
  readonly #turn: () => Promise<void>;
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

  /**
   * `turn` is awaited before each piece of data is passed to the HTTP/2 server, so that other work can run first. The
   * owner must destroy this stream when `socket` has closed.
   */
  constructor(socket: Socket, turn: () => Promise<void>) {
    super({ readableHighWaterMark: 1 });
    this.#socket = socket;
    this.#turn = turn;
    socket.on('data', (chunk: Buffer) => {
      this.#received = this.#received.length === 0 ? chunk : Buffer.concat([this.#received, chunk]);
      if (this.#received.length > FRAME_HEADER_BYTES + MAX_FRAME_BYTES) socket.pause();
      this.#pushNextPiece();
    });
    socket.resume();
  }

  override _read(): void {
    this.#isReadRequested = true;
    this.#pushNextPiece();
  }

  #pushNextPiece(): void {
    if (!this.#isReadRequested) return;
    const piece = this.#takePiece();
    if (this.#headerBytes > MAX_HEADER_BYTES) return void this.destroy();
    if (piece.length === 0) return void this.#socket.resume();
    this.#isReadRequested = false;
    void this.#turn().then(() => this.push(piece));
  }

  /** Removes and returns the next few frames of the received data. Returns an empty buffer if more data is needed. */
  #takePiece(): Buffer {
    const received = this.#received;
    let end = this.#restBytes;
    for (let frames = 0; frames < PIECE_FRAMES && end < PIECE_BYTES; frames += 1) {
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
   * Delays small writes briefly, so that a call's response and its gRPC status share one TCP packet. Node.js writes the
   * status two event-loop turns after the response. A second packet would cost as much CPU time as several calls.
   */
  override _writev(chunks: readonly { chunk: Buffer }[], done: (error?: Error | null) => void): void {
    const socket = this.#socket;
    const data = Buffer.concat(chunks.map(({ chunk }) => chunk));
    if (socket.writableLength + data.length > MAX_UNSENT_BYTES) {
      socket.uncork();
      socket.write(data, done);
      return;
    }
    if (socket.writableCorked > 0) {
      socket.write(data);
      socket.uncork();
    } else {
      socket.cork();
      socket.write(data);
      setImmediate(() => setImmediate(() => socket.uncork()));
    }
    done();
  }

  override _final(done: () => void): void {
    this.#socket.end(done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket.destroy();
    done(error);
  }
}
