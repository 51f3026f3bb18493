/**
 * Wraps a socket and passes its data to the HTTP/2 server in small pieces, letting other work run in between.
 * With the raw socket, Node.js would parse all received data of all connections in one event-loop turn, and
 * one MiB can contain 30,000 calls.
 *
 * Three things that gRPC clients send would make Node.js fail their calls, and are changed on the way:
 * - The `:authority` header is replaced (replace-authority.ts).
 * - RST_STREAM frames get the code CANCEL. After NO_ERROR, Node.js 26.0 never closes a stream whose response
 *   waits for flow control, which blocks the later responses of the connection.
 * - DATA frames of closed streams are removed. They were on their way when a call was rejected. nghttp2 1.68,
 *   which early releases of Node.js 26 have, gives up a connection after 1,000 of them.
 *
 * When nghttp2 gives up a connection, it sends GOAWAY with an error and ignores all further data, but Node.js
 * may keep the socket open. Its watches would be silent for ever, so the socket is closed here.
 */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

import { withoutPool } from '../../wire/bytes/unpooled.ts';
import { FRAME_HEADER_BYTES, replaceAuthority } from './replace-authority.ts';

/**
 * Limits for how much data is passed to the HTTP/2 server at a time. A piece has one frame for each
 * `FRAME_US` that the client may still use in this turn: about 100 frames (50 calls) for a node's only
 * client, and 16 if there are others. Pieces should be large, because Node.js often takes only one in a turn,
 * and the calls of a turn share a log write or a read index. The last frame may exceed the size limit.
 */
const FRAME_US = 100;
const MIN_PIECE_FRAMES = 16;
const MAX_PIECE_FRAMES = 128;
const PIECE_BYTES = 16 * 1024;

/**
 * While the socket has at most this many unsent bytes, writes are reported as complete immediately. Above
 * that, the HTTP/2 server has to wait for the socket.
 */
const MAX_UNSENT_BYTES = 32 * 1024;
/**
 * If Node.js writes a call's response in one event-loop turn, it writes the status at the start of the third.
 */
const STATUS_DELAY_TURNS = 3;

/** Constants of the HTTP/2 wire format (RFC 9113, sections 3.4, 4.1, 4.2 and 6). */
const PREFACE_BYTES = 24;
const MAX_FRAME_BYTES = 16 * 1024;
const DATA_FRAME = 0;
const HEADERS_FRAME = 1;
const RESET_FRAME = 3;
const RESET_PAYLOAD_BYTES = 4;
const CANCEL_CODE = 8;
const GOAWAY_FRAME = 7;
const WINDOW_UPDATE_FRAME = 8;
const CONTINUATION_FRAME = 9;
const MAX_UINT31 = 0x7fff_ffff;

const NO_BYTES = Buffer.alloc(0);

/** The maximum size of the headers of a call, both as sent and decompressed. HTTP/1.1 has the same limit. */
export const MAX_HEADER_BYTES = 16 * 1024;

interface ThrottledSocketHost {
  /** Resolves when this connection may use the event loop again. */
  readonly turn: () => Promise<void>;
  /** Returns the time that this connection may still use in the current event-loop turn. */
  readonly remainingUs: () => number;
  readonly isClosed: (streamId: number) => boolean;
}

export class ThrottledSocket extends Duplex {
  readonly #socket: Socket;
  readonly #host: ThrottledSocketHost;
  /**
   * The number of bytes until the next HTTP/2 frame header. A connection begins with a preface instead of a
   * frame.
   */
  #restBytes = PREFACE_BYTES;
  /** The size of the latest headers. Node.js keeps incomplete headers and emits no event for them. */
  #headerBytes = 0;
  /**
   * Received bytes that have not been passed to the HTTP/2 server yet. The socket is paused while they exceed
   * the maximum frame size.
   */
  #received: Buffer = NO_BYTES;
  #isReadRequested = false;
  /**
   * The payload of removed DATA frames that the client still counts against the connection's flow-control
   * window.
   */
  #removedBytes = 0;
  #isUpdatingWindow = false;
  /** Counts down the turns until the socket is uncorked; null if it is not corked. */
  #uncorkTimer: NodeJS.Immediate | null = null;

  /** The owner must destroy this stream when `socket` has closed. */
  constructor(socket: Socket, host: ThrottledSocketHost) {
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
    // The HTTP/2 server pauses this stream while it writes. It would parse the piece later, outside of any
    // budget.
    if (this.readableFlowing !== true) return;
    const frames = Math.max(MIN_PIECE_FRAMES, this.#host.remainingUs() / FRAME_US);
    const receivedBytes = this.#received.length;
    const piece = this.#takeNextFrames(Math.min(frames, MAX_PIECE_FRAMES));
    if (this.#headerBytes > MAX_HEADER_BYTES) return void this.destroy();
    if (this.#received.length === receivedBytes) return void this.#socket.resume();
    if (piece.length === 0) {
      this.#scheduleNextPush();
    } else {
      this.#isReadRequested = false;
      this.push(piece);
    }
    this.#updateWindow();
  }

  /** Sends one WINDOW_UPDATE at a time, so that they do not pile up for a client that does not read. */
  #updateWindow(): void {
    if (this.#removedBytes < MAX_FRAME_BYTES || this.#isUpdatingWindow || !this.writable) return;
    const frame = Buffer.of(0, 0, 4, WINDOW_UPDATE_FRAME, 0, 0, 0, 0, 0, 0, 0, 0, 0);
    frame.writeUInt32BE(Math.min(this.#removedBytes, MAX_UINT31), FRAME_HEADER_BYTES);
    this.#removedBytes = 0;
    this.#isUpdatingWindow = true;
    this.write(frame, () => {
      this.#isUpdatingWindow = false;
      this.#updateWindow();
    });
  }

  /**
   * Removes the next few frames from the received data, and returns them as the HTTP/2 server is to see them.
   */
  #takeNextFrames(maxFrames: number): Buffer {
    const received = this.#received;
    const parts: Buffer[] = [];
    let unchangedAt = 0;
    let end = this.#restBytes;
    for (let frames = 0; frames < maxFrames && end < PIECE_BYTES; frames += 1) {
      if (end + FRAME_HEADER_BYTES > received.length) break;
      const type = received[end + 3];
      const payloadBytes = received.readUIntBE(end, 3);
      const streamId = received.readUInt32BE(end + 5) & MAX_UINT31;
      const frameEnd = end + FRAME_HEADER_BYTES + payloadBytes;
      const isLate = type === DATA_FRAME && this.#host.isClosed(streamId);
      // The HTTP/2 server closes the connection if a frame has an invalid size.
      const isReset = type === RESET_FRAME && payloadBytes === RESET_PAYLOAD_BYTES;
      if ((isReset || isLate || type === HEADERS_FRAME) && payloadBytes <= MAX_FRAME_BYTES) {
        if (frameEnd > received.length) break;
        const frame = received.subarray(end, frameEnd);
        if (isLate) this.#removedBytes += payloadBytes;
        if (isReset) frame.writeUInt32BE(CANCEL_CODE, FRAME_HEADER_BYTES);
        const changed = isLate ? NO_BYTES : isReset ? frame : replaceAuthority(frame);
        if (changed !== frame) {
          parts.push(received.subarray(unchangedAt, end), changed);
          unchangedAt = frameEnd;
        }
      }
      if (type === HEADERS_FRAME) this.#headerBytes = payloadBytes;
      if (type === CONTINUATION_FRAME) this.#headerBytes += payloadBytes;
      end = frameEnd;
    }
    this.#restBytes = Math.max(0, end - received.length);
    this.#received = received.subarray(end);
    const rest = received.subarray(unchangedAt, end);
    return parts.length === 0 ? rest : Buffer.concat([...parts, rest]);
  }

  /**
   * Delays a small write until the next one, so that a call's response and its gRPC status share one TCP
   * packet. A second packet would cost as much CPU time as several calls.
   */
  override _writev(chunks: readonly { chunk: Buffer }[], done: (error?: Error | null) => void): void {
    const socket = this.#socket;
    const data = withoutPool(() => Buffer.concat(chunks.map(({ chunk }) => chunk)));
    if (hasConnectionError(data)) {
      this.#uncorkAfter(0);
      // Do not wait for the write, because the client may never read it.
      socket.write(data);
      socket.destroy();
      return done();
    }
    if (socket.writableLength + data.length > MAX_UNSENT_BYTES) {
      // Drop an error, which would end all calls in one step. The socket closes, and the owner closes them
      // gradually.
      socket.write(data, () => done());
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

/** Returns true if one of the frames is GOAWAY with an error code. Node.js writes only whole frames. */
function hasConnectionError(frames: Buffer): boolean {
  const codeAt = FRAME_HEADER_BYTES + 4;
  for (let at = 0; at + codeAt + 4 <= frames.length; at += FRAME_HEADER_BYTES + frames.readUIntBE(at, 3)) {
    if (frames[at + 3] === GOAWAY_FRAME && frames.readUInt32BE(at + codeAt) !== 0) return true;
  }
  return false;
}
