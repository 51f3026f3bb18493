/**
 * Lets a snapshot be encoded while its earlier chunks are written. The chunks that arrive during one write
 * share the next write and its sync, as entries of the log do.
 */
import type { SnapshotWriter } from '../../../storage/index.ts';

/** The most chunks in one write: 2 MiB. */
export const MAX_BATCH_CHUNKS = 8;

export class BatchingWriter {
  readonly #writer: Pick<SnapshotWriter, 'write'>;
  readonly #chunkBytes: number;
  readonly #failed: (error: Error) => void;
  #filling: Uint8Array;
  /** The buffer of the current or last write. */
  #spare: Uint8Array;
  #filledBytes = 0;
  #phase: 'idle' | 'writing' | 'ended' = 'idle';
  #waiting: { readonly until: 'room' | 'durable'; readonly resume: () => void } | null = null;

  /** `failed` is called for the first write that fails. Nothing is written or resumed after that. */
  constructor(writer: Pick<SnapshotWriter, 'write'>, chunkBytes: number, failed: (error: Error) => void) {
    this.#writer = writer;
    this.#chunkBytes = chunkBytes;
    this.#failed = failed;
    this.#filling = new Uint8Array(MAX_BATCH_CHUNKS * chunkBytes);
    this.#spare = new Uint8Array(MAX_BATCH_CHUNKS * chunkBytes);
  }

  /** Appends a copy of the chunk. The caller must `wait` before it adds the next one. */
  add(chunk: Uint8Array): void {
    this.#filling.set(chunk, this.#filledBytes);
    this.#filledBytes += chunk.length;
    this.#writeIfIdle();
  }

  /**
   * Calls `resume` when there is room for another chunk, or when all chunks are durable. That may be
   * immediately.
   */
  wait(until: 'room' | 'durable', resume: () => void): void {
    if (this.#phase === 'ended') return;
    const hasRoom = this.#filledBytes + this.#chunkBytes <= this.#filling.length;
    const isReady = until === 'room' ? hasRoom : this.#phase === 'idle';
    this.#waiting = isReady ? null : { until, resume };
    if (isReady) resume();
  }

  /** Begins no further write, and calls no callback any more. */
  end(): void {
    this.#phase = 'ended';
  }

  #writeIfIdle(): void {
    if (this.#phase !== 'idle' || this.#filledBytes === 0) return;
    const batch = this.#filling.subarray(0, this.#filledBytes);
    [this.#filling, this.#spare] = [this.#spare, this.#filling];
    this.#filledBytes = 0;
    this.#phase = 'writing';
    this.#writer.write(batch, (error) => this.#onWritten(error));
  }

  #onWritten(error: Error | null): void {
    if (this.#phase === 'ended') return;
    this.#phase = error === null ? 'idle' : 'ended';
    if (error !== null) return this.#failed(error);
    this.#writeIfIdle();
    if (this.#waiting !== null) this.wait(this.#waiting.until, this.#waiting.resume);
  }
}
