/**
 * An in-memory replacement for the scratch file to which a node spills values when it exceeds its memory budget.
 * Simulated nodes have a tiny budget, so that they exercise this path. Reading a freed block throws.
 */
import type { ColdBlock, ColdBlocks } from '../../kv/rows/cold-blocks.ts';

export class MemoryBlocks implements ColdBlocks {
  readonly #blocks = new Map<ColdBlock, Uint8Array>();
  #written = 0;

  /** The number of blocks that were written and not yet freed. */
  get size(): number {
    return this.#blocks.size;
  }

  write(content: Uint8Array): ColdBlock | null {
    this.#written += 1;
    this.#blocks.set(this.#written, Uint8Array.from(content));
    return this.#written;
  }

  read(block: ColdBlock, offset: number, length: number): Uint8Array {
    const content = this.#blocks.get(block);
    if (content === undefined || offset + length > content.length)
      throw new Error(`nothing was written there: ${length} bytes at ${offset} of block ${block}`);
    return content.slice(offset, offset + length);
  }

  free(block: ColdBlock): void {
    if (!this.#blocks.delete(block)) throw new Error(`block ${block} is free already`);
  }

  close(): void {
    this.#blocks.clear();
  }
}
