import { ByteReader } from './byte-reader.ts';

const NOTHING = new Uint8Array(0);

/**
 * Reads byte ranges from a stream that arrives in chunks. A range within one chunk is read in place. A range
 * that spans chunks is copied once, when all of it has arrived.
 */
export class ChunkedBytes {
  readonly #chunks: Uint8Array[] = [];
  /** The current position in the first chunk. */
  #at = 0;
  #length = 0;

  /** The number of bytes that are not read yet. */
  get length(): number {
    return this.#length;
  }

  append(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    this.#chunks.push(chunk);
    this.#length += chunk.length;
  }

  /**
   * Returns a reader for the next `count` bytes. If they have not all arrived, returns null and reads
   * nothing.
   */
  take(count: number): ByteReader | null {
    if (count > this.#length) return null;
    const chunk = this.#chunks[0] ?? NOTHING;
    const from = this.#at;
    if (from + count > chunk.length) return new ByteReader(this.#takeAcrossChunks(count));
    this.#consumeFromFirstChunk(count);
    return new ByteReader(chunk, from, from + count);
  }

  #takeAcrossChunks(count: number): Uint8Array {
    const piece = new Uint8Array(count);
    for (let filled = 0; filled < count;) {
      const chunk = this.#chunks[0] ?? NOTHING;
      const part = chunk.subarray(this.#at, this.#at + count - filled);
      piece.set(part, filled);
      filled += part.length;
      this.#consumeFromFirstChunk(part.length);
    }
    return piece;
  }

  /** Consumes `count` bytes of the first chunk, and drops the chunk once it is fully consumed. */
  #consumeFromFirstChunk(count: number): void {
    this.#at += count;
    this.#length -= count;
    if (this.#at < (this.#chunks[0]?.length ?? 0)) return;
    this.#chunks.shift();
    this.#at = 0;
  }
}
