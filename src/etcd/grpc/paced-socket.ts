/**
 * The socket that HTTP/2 reads from. Given the real one, Node.js would read everything that has arrived on all
 * connections in one turn, and a mebibyte can contain 30,000 calls. This one passes on small pieces, each in its turn.
 */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { hideSlashes } from './authority.ts';

/** A piece ends with the frame that reaches one of these limits. A call has two frames or more. */
const PIECE_FRAMES = 16;
const PIECE_BYTES = 16 * 1024;

/** Up to this many unsent bytes, a write is reported as done at once. Beyond that, HTTP/2 waits for the socket. */
const HELD_BYTES_MAX = 32 * 1024;

/** From RFC 9113, sections 3.4, 4.1, 4.2 and 6.2. */
const PREFACE_BYTES = 24;
const FRAME_HEADER_BYTES = 9;
const FRAME_BYTES_MAX = 16 * 1024;
const HEADERS_FRAME = 1;

export class PacedSocket extends Duplex {
  readonly #socket: Socket;
  readonly #turn: () => Promise<void>;
  /** The bytes until the next frame begins. */
  #restBytes = PREFACE_BYTES;
  #hasSeenCall = false;
  /** The bytes that were received and not passed on yet. The socket is paused while they are more than a frame. */
  #received: Buffer = Buffer.alloc(0);
  #isWanted = false;

  /** `turn` resolves when the next piece may be passed on. */
  constructor(socket: Socket, turn: () => Promise<void>) {
    super({ readableHighWaterMark: 1 });
    this.#socket = socket;
    this.#turn = turn;
    socket.on('data', (chunk: Buffer) => {
      this.#received = this.#received.length === 0 ? chunk : Buffer.concat([this.#received, chunk]);
      if (this.#received.length > FRAME_HEADER_BYTES + FRAME_BYTES_MAX) socket.pause();
      this.#passOn();
    });
    socket.once('close', () => this.destroy());
    socket.resume();
  }

  override _read(): void {
    this.#isWanted = true;
    this.#passOn();
  }

  #passOn(): void {
    if (!this.#isWanted) return;
    const piece = this.#takePiece();
    if (piece.length === 0) return void this.#socket.resume();
    this.#isWanted = false;
    void this.#turn().then(() => this.push(piece));
  }

  /** Returns no bytes if more must arrive first. */
  #takePiece(): Buffer {
    const received = this.#received;
    let end = this.#restBytes;
    for (let frames = 0; frames < PIECE_FRAMES && end < PIECE_BYTES; frames += 1) {
      if (end + FRAME_HEADER_BYTES > received.length) break;
      const payloadBytes = received.readUIntBE(end, 3);
      const payloadAt = end + FRAME_HEADER_BYTES;
      // HTTP/2 closes the connection when it sees the header of a larger frame.
      if (!this.#hasSeenCall && received[end + 3] === HEADERS_FRAME && payloadBytes <= FRAME_BYTES_MAX) {
        if (payloadAt + payloadBytes > received.length) break;
        hideSlashes(received.subarray(payloadAt, payloadAt + payloadBytes));
        this.#hasSeenCall = true;
      }
      end = payloadAt + payloadBytes;
    }
    const piece = received.subarray(0, end);
    this.#restBytes = end - piece.length;
    this.#received = received.subarray(piece.length);
    return piece;
  }

  /**
   * HTTP/2 writes the status of a call two turns after its response. The response is held back so that both
   * share one packet, because a packet costs as much processor time as several calls.
   */
  override _writev(chunks: readonly { chunk: Buffer }[], done: (error?: Error | null) => void): void {
    const socket = this.#socket;
    const data = Buffer.concat(chunks.map(({ chunk }) => chunk));
    if (socket.writableLength + data.length > HELD_BYTES_MAX) {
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
