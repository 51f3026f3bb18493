/**
 * The socket that HTTP/2 reads from. Given the real one, Node.js would read everything that has arrived on all
 * connections in one turn, and a mebibyte can contain 30,000 calls. This one passes on small pieces, each in its turn.
 */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { hideSlashes } from './authority.ts';

/** At most some 130 calls. */
const PIECE_BYTES = 4 * 1024;

/** So many bytes may wait in the socket although HTTP/2 was told that they are sent. */
const HELD_BYTES_MAX = 32 * 1024;

/** From RFC 9113, sections 3.4, 4.1, 4.2 and 6.2. */
const PREFACE_BYTES = 24;
const FRAME_HEADER_BYTES = 9;
const FRAME_BYTES_MAX = 16 * 1024;
const HEADERS_FRAME = 1;

export class PacedSocket extends Duplex {
  readonly #socket: Socket;
  readonly #turn: () => Promise<void>;
  /** What comes next. Frames are passed on one by one until the first call, whose headers may need `hideSlashes`. */
  #expected: 'preface' | 'frame' | 'anything' = 'preface';
  /** Received and not passed on yet. The socket is paused while this has a piece. */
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
    if (this.#nextBytes() === 0) return void this.#socket.resume();
    this.#isWanted = false;
    void this.#turn().then(() => this.push(this.#takePiece()));
  }

  /** Returns the size of the next piece, or 0 if it has not arrived completely. */
  #nextBytes(): number {
    const { length } = this.#received;
    if (this.#expected === 'anything') return Math.min(length, PIECE_BYTES);
    if (this.#expected === 'preface') return length < PREFACE_BYTES ? 0 : PREFACE_BYTES;
    if (length < FRAME_HEADER_BYTES) return 0;
    // HTTP/2 closes the connection when it sees the header of a larger frame.
    const bytes = FRAME_HEADER_BYTES + Math.min(this.#received.readUIntBE(0, 3), FRAME_BYTES_MAX);
    return length < bytes ? 0 : bytes;
  }

  #takePiece(): Buffer {
    const piece = this.#received.subarray(0, this.#nextBytes());
    this.#received = this.#received.subarray(piece.length);
    if (this.#expected === 'preface') {
      this.#expected = 'frame';
    } else if (this.#expected === 'frame' && piece[3] === HEADERS_FRAME) {
      hideSlashes(piece.subarray(FRAME_HEADER_BYTES));
      this.#expected = 'anything';
    }
    return piece;
  }

  /**
   * HTTP/2 writes the status of a call two turns after its response. Both are sent together, because a client can use
   * neither alone, and each packet costs both sides as much as several calls.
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
