/**
 * Stores the values of current records and of history, packed into blocks in the order of arrival. New values
 * are appended to the open block. When the memory budget is exceeded, the oldest blocks are moved to disk;
 * these are called cold blocks:
 *
 *   cold ── cold ── … ── oldest in memory ── … ── newest ── open
 *                   └─────────────── budget ──────────────────┘
 *
 * A value keeps its block number and offset when its block moves to disk. Reading does not load a block back
 * into memory, so a scan cannot evict other values. Only `RecordRows.readValueAndMaybeCache` moves single
 * values back.
 *
 * A value is owned by a record's row or a history event, which must release it. A block is freed when its
 * last value is released. Until then released values waste space in the block; `ValueDefragmenter` moves the
 * live values out.
 *
 * A write that keeps its value gives the value another owner (`share`). In place of a block number, all
 * owners then hold the number of a `SharedValue`, so that the value can be moved without finding them.
 */
import { invariant } from '../../base/assert.ts';
import { mappedBytes } from '../../base/mapped-bytes.ts';
import type { Bytes } from '../contract/operation-and-query-types.ts';
import { COST_US, type WorkMeter } from '../cost/meter.ts';
import type { ColdBlockHandle, ColdBlockStore, MemoryOptions } from './memory-options.ts';

export type BlockNumber = number;

/** The block number of an empty or discarded value, which is not stored anywhere. */
export const NO_BLOCK: BlockNumber = 0;

export interface ValueLocation {
  readonly block: BlockNumber;
  readonly offset: number;
}

interface ValueBlock {
  readonly bytes: number;
  liveBytes: number;
  /**
   * Number of bytes in use from the start of the block. The rest is uninitialized and never written to disk.
   */
  filledBytes: number;
  /** The block's bytes; null if the block was moved to disk. */
  content: ArrayBufferLike | null;
  cold: ColdBlockHandle;
}

interface SharedValue {
  block: BlockNumber;
  offset: number;
  owners: number;
}

/** Numbers from this one on refer to a `SharedValue`. */
const FIRST_SHARED: BlockNumber = 2 ** 30;

export interface ValueStorageStats {
  /** Total size of the value blocks in memory, including the space of values that were already released. */
  readonly memoryBytes: number;
  /** Total size of the blocks that were moved to disk, in bytes. */
  readonly coldBytes: number;
  /** Number of value reads since startup that were served from memory; `coldReads` counts those from disk. */
  readonly memoryReads: number;
  readonly coldReads: number;
}

/**
 * How much of a record's value a response needs: the bytes, only the length, or nothing. A node uses `length`
 * for a response that it will neither send nor store, to avoid reading the value from disk. The length is
 * still needed, because all nodes must agree on whether the response exceeds the size limit.
 */
export type ValueReadMode = 'value' | 'length' | 'nothing';

const NO_LOCATION: ValueLocation = { block: NO_BLOCK, offset: 0 };
const NOTHING: Bytes = new Uint8Array(0);
const NOT_COLD: ColdBlockHandle = -1;
/**
 * A value counts as large if it exceeds this fraction of the block size. If a large value does not fit in the
 * block that is being filled, it gets a block of its own. Starting a new shared block instead would waste the
 * rest of the old one.
 */
const LARGE_VALUE_FRACTION = 1 / 4;
/**
 * If moving a block to disk fails for lack of space, retry after memory use has grown by this many blocks.
 */
const BLOCKS_BETWEEN_TRIES = 64;
/**
 * Defragmentation (moving live values out of mostly empty blocks) starts only when
 * `wasted bytes > live bytes + WASTE_MARGIN_BLOCKS * blockBytes`. This margin avoids defragmenting a small
 * store.
 */
const WASTE_MARGIN_BLOCKS = 4;
/**
 * If defragmentation finds no value to move, it pauses to avoid repeating the useless search. It resumes once
 * the values released since then add up to this fraction of the total size of all blocks.
 */
const DEFRAG_RESUME_FRACTION = 1 / 8;
/**
 * Every 8th single-key read from disk also moves its value back into memory. So frequently read values soon
 * end up in memory.
 */
const COLD_READS_PER_PROMOTION = 8;
/** A memory mapping consists of whole pages, so it would waste too much for a smaller block. */
const MIN_MAPPED_BYTES = 16 * 1_024;
/**
 * Further blocks come from malloc, because Linux allows a process 65,530 mappings by default
 * (`vm.max_map_count`).
 */
const MAX_MAPPED_BLOCKS = 20_000;

export class ValueBlocks {
  readonly #blockBytes: number;
  readonly #cold: ColdBlockStore | null;
  readonly #budgetBytes: number;
  readonly #discardsValues: boolean;
  readonly #blocks: (ValueBlock | null)[] = [null];
  readonly #released: BlockNumber[] = [];
  /** The blocks in memory, oldest first, except the block that is being filled. */
  readonly #inMemory = new Set<BlockNumber>();
  readonly #shared: (SharedValue | null)[] = [];
  readonly #releasedShared: number[] = [];
  readonly #meter: WorkMeter;
  readonly #preciseNow: () => number;
  #open: ValueBlock = newBlock(0);
  #openNumber: BlockNumber = NO_BLOCK;
  #openContent: Bytes = NOTHING;
  #filled = 0;
  #liveBytes = 0;
  #releasedBytes = 0;
  #resumeDefragAtBytes = 0;
  #memoryBytes = 0;
  #coldBytes = 0;
  #memoryReads = 0;
  #coldReads = 0;
  #coldPointReads = 0;
  /**
   * A buffer of zeros; `zeroFilledValue` returns slices of it. It is never written to, so it takes hardly any
   * physical memory.
   */
  #zeros = NOTHING;
  /**
   * Blocks are moved to disk when memory use exceeds this threshold. It normally equals the memory budget,
   * but is raised when the disk is full, to delay the next attempt.
   */
  #spillAboveBytes: number;

  constructor(
    meter: WorkMeter,
    { blockBytes, spill, discardsValues = false, preciseNow = () => 0 }: MemoryOptions,
  ) {
    this.#discardsValues = discardsValues;
    this.#preciseNow = preciseNow;
    this.#meter = meter;
    this.#blockBytes = blockBytes;
    this.#cold = spill?.cold ?? null;
    this.#budgetBytes = spill?.budgetBytes ?? Number.POSITIVE_INFINITY;
    this.#spillAboveBytes = this.#budgetBytes;
  }

  get status(): ValueStorageStats {
    return {
      memoryBytes: this.#memoryBytes,
      coldBytes: this.#coldBytes,
      memoryReads: this.#memoryReads,
      coldReads: this.#coldReads,
    };
  }

  /**
   * Stores a copy of the value and returns its location. The caller owns the stored value and must release
   * it.
   */
  add(value: Bytes): ValueLocation {
    const { length } = value;
    if (length === 0 || this.#discardsValues) return NO_LOCATION;
    this.#meter.charge(COST_US.valueByte * length);
    this.#liveBytes += length;
    if (length > this.#openContent.length - this.#filled) {
      if (length > this.#blockBytes * LARGE_VALUE_FRACTION) return this.#addInOwnBlock(value);
      this.#startNewBlock();
    }
    const offset = this.#filled;
    this.#openContent.set(value, offset);
    this.#filled += length;
    this.#open.liveBytes += length;
    return { block: this.#openNumber, offset };
  }

  /**
   * Gives a value one more owner. Returns the number that the caller and the new owner must use for it from
   * now on.
   */
  share(number: BlockNumber, offset: number): BlockNumber {
    if (number === NO_BLOCK) return NO_BLOCK;
    const shared = this.#sharedValue(number);
    if (shared !== null) {
      shared.owners += 1;
      return number;
    }
    const place = this.#releasedShared.pop() ?? this.#shared.length;
    this.#shared[place] = { block: number, offset, owners: 2 };
    return FIRST_SHARED + place;
  }

  /**
   * Moves a value, whose bytes are `value`, to the newest block. Returns the location that its owner must
   * store.
   */
  move(number: BlockNumber, value: Bytes): ValueLocation {
    const shared = this.#sharedValue(number);
    this.release(shared?.block ?? number, value.length);
    const location = this.add(value);
    if (shared === null) return location;
    shared.block = location.block;
    shared.offset = location.offset;
    return { block: number, offset: 0 };
  }

  #sharedValue(number: BlockNumber): SharedValue | null {
    if (number < FIRST_SHARED) return null;
    const shared = this.#shared[number - FIRST_SHARED] ?? null;
    invariant(shared !== null, 'referenced shared value not found');
    return shared;
  }

  #addInOwnBlock(value: Bytes): ValueLocation {
    const block = newBlock(value.length);
    const content = this.#allocate(value.length);
    content.set(value);
    block.content = content.buffer;
    block.filledBytes = value.length;
    block.liveBytes = value.length;
    const number = this.#assignBlockNumber(block);
    this.#inMemory.add(number);
    this.#spillToDisk(value.length);
    return { block: number, offset: 0 };
  }

  #startNewBlock(): void {
    const full = this.#open;
    const number = this.#openNumber;
    full.filledBytes = this.#filled;
    this.#open = newBlock(this.#blockBytes);
    this.#openContent = this.#allocate(this.#blockBytes);
    this.#open.content = this.#openContent.buffer;
    this.#openNumber = this.#assignBlockNumber(this.#open);
    this.#filled = 0;
    if (number === NO_BLOCK) return;
    this.#inMemory.add(number);
    if (full.liveBytes === 0) this.#freeBlock(number, full);
    this.#spillToDisk(this.#blockBytes);
  }

  #allocate(bytes: number): Bytes {
    const isMapped = bytes >= MIN_MAPPED_BYTES && this.#inMemory.size < MAX_MAPPED_BLOCKS;
    return isMapped ? mappedBytes(bytes) : Buffer.allocUnsafeSlow(bytes);
  }

  #assignBlockNumber(block: ValueBlock): BlockNumber {
    const number = this.#released.pop() ?? this.#blocks.length;
    this.#blocks[number] = block;
    this.#memoryBytes += block.bytes;
    return number;
  }

  /**
   * Moves the oldest blocks to disk while memory use exceeds the budget. `addedBytes` is the size of the
   * block that was just allocated, and each call stops after moving twice that much. So a large excess, as
   * after the disk was full, is written out gradually.
   */
  #spillToDisk(addedBytes: number): void {
    const cold = this.#cold;
    if (cold === null || this.#memoryBytes <= this.#spillAboveBytes) return;
    let spilledBytes = 0;
    for (const number of this.#inMemory) {
      if (this.#memoryBytes <= this.#budgetBytes || spilledBytes >= 2 * addedBytes) return;
      const block = this.#requireBlock(number);
      invariant(block.content !== null, 'in-memory value block has no data');
      const handle = cold.write(new Uint8Array(block.content, 0, block.filledBytes));
      this.#spillAboveBytes =
        handle === null ? this.#memoryBytes + BLOCKS_BETWEEN_TRIES * this.#blockBytes : this.#budgetBytes;
      if (handle === null) return;
      this.#inMemory.delete(number);
      block.cold = handle;
      block.content = null;
      this.#memoryBytes -= block.bytes;
      this.#coldBytes += block.bytes;
      spilledBytes += block.bytes;
    }
  }

  /**
   * Returns a value's bytes, from memory or disk. The caller must not modify them: they may be a view of the
   * block.
   */
  read(number: BlockNumber, offset: number, length: number): Bytes {
    if (length === 0) return new Uint8Array(0);
    const shared = this.#sharedValue(number);
    if (shared !== null) return this.read(shared.block, shared.offset, length);
    this.#meter.charge(COST_US.valueByte * length);
    const { content, cold } = this.#requireBlock(number);
    if (content !== null) {
      this.#memoryReads += 1;
      return new Uint8Array(content, offset, length);
    }
    invariant(this.#cold !== null, 'cannot read value block from disk: no block store configured');
    this.#coldReads += 1;
    const begunAt = this.#preciseNow();
    const value = this.#cold.read(cold, offset, length);
    this.#meter.countColdRead(length, 1_000 * (this.#preciseNow() - begunAt));
    return value;
  }

  /** Returns `length` zero bytes, as a placeholder for a value of which only the length is needed. */
  zeroFilledValue(length: number): Bytes {
    if (length > this.#zeros.length) this.#zeros = new Uint8Array(2 * length);
    return this.#zeros.subarray(0, length);
  }

  isCold(number: BlockNumber): boolean {
    return number !== NO_BLOCK && this.#requireBlock(number).content === null;
  }

  /**
   * Counts a single-key read from this block. Returns true if the caller should now move the value from disk
   * back into memory.
   */
  shouldMoveToMemory(number: BlockNumber): boolean {
    if (!this.isCold(number)) return false;
    this.#coldPointReads += 1;
    return this.#coldPointReads % COLD_READS_PER_PROMOTION === 0;
  }

  /**
   * Releases a value of `length` bytes, and frees its block if no live value remains there. Only the record
   * or history event that owns the value may call this.
   */
  release(number: BlockNumber, length: number): void {
    if (length === 0 || this.#discardsValues) return;
    const shared = this.#sharedValue(number);
    if (shared !== null) {
      shared.owners -= 1;
      if (shared.owners > 0) return;
      this.#shared[number - FIRST_SHARED] = null;
      this.#releasedShared.push(number - FIRST_SHARED);
      return this.release(shared.block, length);
    }
    const block = this.#requireBlock(number);
    block.liveBytes -= length;
    this.#liveBytes -= length;
    this.#releasedBytes += length;
    if (block.liveBytes === 0 && number !== this.#openNumber) this.#freeBlock(number, block);
  }

  #freeBlock(number: BlockNumber, block: ValueBlock): void {
    if (block.content === null) {
      this.#cold?.free(block.cold);
      this.#coldBytes -= block.bytes;
    } else {
      this.#inMemory.delete(number);
      this.#memoryBytes -= block.bytes;
    }
    this.#blocks[number] = null;
    this.#released.push(number);
  }

  /**
   * Whether the blocks should be defragmented. True if over half of their space is wasted, unless
   * `pauseDefragmentation` has paused defragmentation.
   */
  get isFragmented(): boolean {
    const isHalfWasted = this.#allBytes > 2 * this.#liveBytes + WASTE_MARGIN_BLOCKS * this.#blockBytes;
    return isHalfWasted && this.#releasedBytes >= this.#resumeDefragAtBytes;
  }

  /**
   * Pauses defragmentation until more values are released. Call it when a full search found no value to move.
   */
  pauseDefragmentation(): void {
    this.#resumeDefragAtBytes = this.#releasedBytes + this.#allBytes * DEFRAG_RESUME_FRACTION;
  }

  get #allBytes(): number {
    return this.#memoryBytes + this.#coldBytes;
  }

  /**
   * Whether live values fill less than half of the block. Always false for the block that is being filled.
   */
  isSparse(number: BlockNumber): boolean {
    if (number === NO_BLOCK) return false;
    const block = this.#requireBlock(number);
    return block !== this.#open && 2 * block.liveBytes < block.bytes;
  }

  /** The store of the blocks on disk; null if all values stay in memory. */
  get coldStore(): Pick<ColdBlockStore, 'canShrink' | 'shrink'> | null {
    return this.#cold;
  }

  /** Frees the blocks on disk. This object must not be used afterwards. */
  close(): void {
    this.#cold?.close();
  }

  #requireBlock(number: BlockNumber): ValueBlock {
    const block = this.#blocks[this.#sharedValue(number)?.block ?? number];
    invariant(block !== undefined && block !== null, 'value refers to an unallocated block');
    return block;
  }
}

function newBlock(bytes: number): ValueBlock {
  return { bytes, liveBytes: 0, filledBytes: 0, content: null, cold: NOT_COLD };
}
