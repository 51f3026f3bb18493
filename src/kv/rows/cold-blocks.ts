/** How much memory values may use, and where further blocks are stored. */
import type { Bytes } from '../contract/operation.ts';

/** A handle for a block of values that is stored outside of memory. It may be reused once the block is freed. */
export type ColdBlock = number;

/**
 * A store on disk for the value blocks of one state machine that exceed its memory budget. The content need not outlive
 * the process, so it is never synced. All calls are synchronous, because the state machine is synchronous.
 */
export interface ColdBlocks {
  /** Stores a block and returns its handle; null if there is no space now. Throws if the store is broken. */
  write(content: Bytes): ColdBlock | null;
  /** Returns a copy of a part of a block. Throws if the bytes are not those that were written. */
  read(block: ColdBlock, offset: number, length: number): Bytes;
  free(block: ColdBlock): void;
  /** Frees all blocks. The store must not be used afterwards. */
  close(): void;
}

/** Memory settings of a state machine. They may differ between nodes, because no reply depends on them. */
export interface StateMemory {
  /**
   * 32-bit seed of the hash table of keys. Clients must not be able to guess it, or they could choose keys that
   * collide.
   */
  readonly keySeed: number;
  /** Size of a block, which is written and freed as a whole. */
  readonly blockBytes: number;
  /** The memory budget for values and the store for blocks beyond it; null if all values stay in memory. */
  readonly beyond: { readonly budgetBytes: number; readonly cold: ColdBlocks } | null;
}

/**
 * Default size of a value block, in bytes. Writing a block to disk takes about 50 µs. The garbage collector sees the
 * hundreds of values in a block as one object.
 */
export const VALUE_BLOCK_BYTES: number = 64 * 1_024;

export const ALL_IN_MEMORY: StateMemory = {
  keySeed: 0,
  blockBytes: VALUE_BLOCK_BYTES,
  beyond: null,
};
