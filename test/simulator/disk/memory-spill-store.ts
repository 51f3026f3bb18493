/**
 * An in-memory replacement for the scratch file to which a node spills values when it exceeds its memory
 * budget. Simulated nodes have a tiny budget, so that they exercise this path. Reading a freed block throws.
 */
import type { ColdBlockHandle, ColdBlockStore } from '../../../src/kv/rows/memory-options.ts';

export class MemoryBlocks implements ColdBlockStore {
  readonly canShrink = false;
  readonly #blocks = new Map<ColdBlockHandle, Uint8Array>();
  #written = 0;
  #readCount = 0;

  get readCount(): number {
    return this.#readCount;
  }

  /** The number of blocks that were written and not yet freed. */
  get size(): number {
    return this.#blocks.size;
  }

  write(content: Uint8Array): ColdBlockHandle | null {
    this.#written += 1;
    this.#blocks.set(this.#written, Uint8Array.from(content));
    return this.#written;
  }

  read(block: ColdBlockHandle, offset: number, length: number): Uint8Array {
    const content = this.#blocks.get(block);
    if (content === undefined || offset + length > content.length) {
      throw new Error(`read outside the written data: ${length} bytes at ${offset} of block ${block}`);
    }
    this.#readCount += 1;
    return content.slice(offset, offset + length);
  }

  free(block: ColdBlockHandle): void {
    if (!this.#blocks.delete(block)) throw new Error(`block ${block} is free already`);
  }

  shrink(): void {}

  close(): void {
    this.#blocks.clear();
  }
}
