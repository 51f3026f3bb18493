/**
 * Splits a large frame into pieces, and sends each piece as a separate WebSocket frame. Without this, the
 * receiver would see nothing until the whole frame had arrived, and would assume that the sender had failed.
 * For example, at 10 Mbit/s a frame of 1 MiB takes 840 ms, while 300 ms of silence start an election and
 * 500 ms close the connection. A piece takes only 13 ms.
 */
import type { PeerMessage } from '../../wire/messages/peer-protocol.ts';

export type FrameFragment = Extract<PeerMessage, { type: 'piece' }>;

/**
 * Frames above this size are split into pieces. The limit is slightly larger than one piece with its header,
 * so that a piece is never split again.
 *
 * A higher limit would be risky on slow links. At 1 Mbit/s, an unsplit frame of 64 KiB takes 524 ms, and a
 * follower that receives nothing for so long starts an election. Splitting that frame costs only 30 µs of CPU
 * time.
 */
export const MAX_UNFRAGMENTED_FRAME_BYTES = 18 * 1024;
const PIECE_BYTES = 16 * 1024;
/**
 * The minimum size of each received piece of a split frame, except the last piece. The limit protects against
 * a malicious sender: each piece takes about 100 extra bytes of memory, so one frame sent in one-byte pieces
 * would take 410 MB. All versions of Quorate send pieces of `PIECE_BYTES`, well above this minimum.
 */
const MIN_PIECE_BYTES = 1024;

export function splitFrame(frame: Uint8Array): readonly FrameFragment[] {
  const pieces: FrameFragment[] = [];
  for (let from = 0; from < frame.length; from += PIECE_BYTES) {
    const end = from + PIECE_BYTES;
    pieces.push({ type: 'piece', bytes: frame.subarray(from, end), isLast: end >= frame.length });
  }
  return pieces;
}

/** Reassembles a frame from its pieces. A connection has at most one incomplete frame at a time. */
export class FrameAssembler {
  readonly #maxBytes: number;
  #pieces: Uint8Array[] = [];
  #bytes = 0;
  #hasGrown = false;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Adds a piece, and returns the frame if it is now complete. Returns 'too fragmented' for an invalid piece:
   * one that is empty, or one that is not the last and is below `MIN_PIECE_BYTES`.
   */
  add({ bytes, isLast }: FrameFragment): Uint8Array | 'incomplete' | 'too large' | 'too fragmented' {
    if (bytes.length < (isLast ? 1 : MIN_PIECE_BYTES)) return 'too fragmented';
    this.#bytes += bytes.length;
    if (this.#bytes > this.#maxBytes) return 'too large';
    this.#pieces.push(bytes);
    this.#hasGrown = true;
    if (!isLast) return 'incomplete';
    const frame = Buffer.concat(this.#pieces);
    this.#pieces = [];
    this.#bytes = 0;
    this.#hasGrown = false;
    return frame;
  }

  get isIncomplete(): boolean {
    return this.#pieces.length > 0;
  }

  /** Returns true if a piece has arrived since the last call and the frame is still incomplete. */
  hasGrownSinceLastCall(): boolean {
    const hasGrown = this.#hasGrown;
    this.#hasGrown = false;
    return hasGrown;
  }
}
