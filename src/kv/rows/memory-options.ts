/**
 * The memory settings of a state machine, and the interface of the disk store for values that exceed its
 * budget.
 */
import type { Bytes } from '../contract/operation-and-query-types.ts';

/**
 * A handle for a block of values that was moved to disk. The handle may be reused after the block is freed.
 */
export type ColdBlockHandle = number;

/**
 * Disk storage for the blocks of values that exceed a state machine's memory budget. The data is not needed
 * after a restart, so it is never fsynced. All calls are synchronous, because the state machine is
 * synchronous.
 */
export interface ColdBlockStore {
  /** Stores a block and returns its handle; null if there is no space now. Throws if the store is broken. */
  write(content: Bytes): ColdBlockHandle | null;
  /** Returns a copy of a byte range of a block. Throws if the data is corrupt. */
  read(block: ColdBlockHandle, offset: number, length: number): Bytes;
  free(block: ColdBlockHandle): void;
  /** Whether freed blocks still take disk space that `shrink` can return. */
  readonly canShrink: boolean;
  /** Returns some of that space to the file system, in about a millisecond. Throws if the store is broken. */
  shrink(): void;
  /** Frees all blocks. The store must not be used afterwards. */
  close(): void;
}

/** Memory settings of a state machine. They may differ between nodes, because no write depends on them. */
export interface MemoryOptions {
  /**
   * 32-bit seed of the hash table of keys. Clients must not be able to guess it, or they could choose keys
   * that collide.
   */
  readonly keySeed: number;
  /** Size of the blocks into which values are packed. A block is written to disk and freed as a whole. */
  readonly blockBytes: number;
  /**
   * The memory budget for values, and the disk store for values beyond that budget; null to keep all in
   * memory.
   */
  readonly spill: { readonly budgetBytes: number; readonly cold: ColdBlockStore } | null;
  /** True to hash values without storing them, for a state that is only checked. Reading a value then throws. */
  readonly discardsValues?: boolean | undefined;
  /**
   * Returns the time in milliseconds, with fractions, to measure reads of `spill.cold`. They cannot be
   * estimated: a read takes microseconds from the page cache, and milliseconds from a network volume. Omit it
   * for a state machine that serves no clients.
   *
   * The time decides only when a read yields, and how scans and watch events are divided into pages.
   * Replicated results must not depend on it.
   */
  readonly preciseNow?: (() => number) | undefined;
}

/**
 * Default size of the blocks into which values are packed, in bytes. At this size, writing a block to disk
 * takes about 50 µs, and the garbage collector sees one object instead of hundreds of values.
 */
export const VALUE_BLOCK_BYTES: number = 64 * 1_024;

export const ALL_IN_MEMORY: MemoryOptions = {
  keySeed: 0,
  blockBytes: VALUE_BLOCK_BYTES,
  spill: null,
};
