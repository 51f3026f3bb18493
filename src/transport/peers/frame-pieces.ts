/**
 * Divides a large frame into pieces, each a frame of its own, so that the receiver sees that data arrives.
 *
 *   at 10 Mbit/s      heartbeats come every 50 ms; 300 ms of silence start an election, 500 ms end the connection
 *   a frame of 1 MiB  takes 840 ms, and nothing else arrives until it is complete
 *   a piece           takes 13 ms
 */
import type { PeerMessage } from '../../wire/messages/peer-protocol.ts';

export type Piece = Extract<PeerMessage, { type: 'piece' }>;

/**
 * Frames above this size are split into pieces. It is slightly larger than a piece with its header, so pieces are not
 * split again. Splitting 64 KiB costs both sides 30 µs of processor time. Unsplit, 64 KiB take 524 ms at 1 Mbit/s,
 * which is long enough for followers to start an election.
 */
export const WHOLE_FRAME_BYTES_MAX = 18 * 1024;
const PIECE_BYTES = 16 * 1024;
/**
 * The smallest piece that is accepted, except for the last. Each piece needs about 100 bytes of extra memory, so a
 * frame sent in one-byte pieces took 410 MB. All versions of Quorate send pieces of `PIECE_BYTES`.
 */
const PIECE_BYTES_MIN = 1024;

export function inPieces(frame: Uint8Array): readonly Piece[] {
  const pieces: Piece[] = [];
  for (let from = 0; from < frame.length; from += PIECE_BYTES) {
    const end = from + PIECE_BYTES;
    pieces.push({ type: 'piece', bytes: frame.subarray(from, end), isLast: end >= frame.length });
  }
  return pieces;
}

/** Reassembles a frame from its pieces. A connection has at most one incomplete frame at a time. */
export class PartialFrame {
  readonly #bytesMax: number;
  #pieces: Uint8Array[] = [];
  #bytes = 0;
  #hasGrown = false;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Returns the frame when it is complete. 'crumbled' means that a piece is empty, or too small without being the last.
   */
  add({ bytes, isLast }: Piece): Uint8Array | 'incomplete' | 'too large' | 'crumbled' {
    if (bytes.length < (isLast ? 1 : PIECE_BYTES_MIN)) return 'crumbled';
    this.#bytes += bytes.length;
    if (this.#bytes > this.#bytesMax) return 'too large';
    this.#pieces.push(bytes);
    this.#hasGrown = true;
    if (!isLast) return 'incomplete';
    const frame = Buffer.concat(this.#pieces);
    this.#pieces = [];
    this.#bytes = 0;
    this.#hasGrown = false;
    return frame;
  }

  /** Returns whether more of the frame has arrived since the last call and it is still incomplete. */
  takeGrowth(): boolean {
    const hasGrown = this.#hasGrown;
    this.#hasGrown = false;
    return hasGrown;
  }
}
