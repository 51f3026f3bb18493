/**
 * Stores the values of current records and of history, packed into blocks in the order of arrival. New values are
 * appended to the open block. When the memory budget is exceeded, the oldest blocks are moved to disk; these are called
 * cold blocks:
 *
 *   cold ── cold ── … ── oldest in memory ── … ── newest ── open
 *                   └─────────────── budget ──────────────────┘
 *
 * A value keeps its block number and offset when its block moves to disk. Reading does not load a block back into
 * memory, so a scan cannot evict other values. Only `RecordRows.recall` moves single values back.
 *
 * Each value has one owner, a record's row or a history event, which must release it. A block is freed when its last
 * value is released. Until then released values waste space in the block; `ValuePacking` moves the live values out.
 */
import { invariant } from '../contract/assert.ts';
import type { ColdBlock, ColdBlocks, StateMemory } from './cold-blocks.ts';
import type { Bytes } from '../contract/operation.ts';

export type BlockNumber = number;

/** The block number of an empty value, which is not stored anywhere. */
export const NO_BLOCK: BlockNumber = 0;

export interface ValuePlace {
  readonly block: BlockNumber;
  readonly offset: number;
}

interface Block {
  readonly bytes: number;
  liveBytes: number;
  /** Number of bytes in use from the start of the block. The rest is uninitialized and never written to disk. */
  filledBytes: number;
  /** The block's bytes; null if the block was moved to disk. */
  content: ArrayBufferLike | null;
  cold: ColdBlock;
}

export interface ValueStatus {
  /** Total size of the value blocks in memory, including the space of values that were already released. */
  readonly memoryBytes: number;
  /** Total size of the blocks that were moved to disk, in bytes. */
  readonly coldBytes: number;
  /** Number of value reads since startup that were served from memory; `coldReads` counts those from disk. */
  readonly memoryReads: number;
  readonly coldReads: number;
}

/**
 * How much of a record's value a reply needs: the bytes, only the length, or nothing. A node uses `length` for a reply
 * that it will neither send nor store, to avoid reading the value from disk. The length is still needed, because all
 * nodes must agree on whether the reply exceeds the size limit.
 */
export type ValueWanted = 'value' | 'length' | 'nothing';

const NOWHERE: ValuePlace = { block: NO_BLOCK, offset: 0 };
const NOTHING: Bytes = new Uint8Array(0);
const NOT_COLD: ColdBlock = -1;
/**
 * A value counts as large if it exceeds this fraction of the block size. If a large value does not fit in the block
 * that is being filled, it gets a block of its own. Starting a new shared block instead would waste the rest of the old
 * one.
 */
const SHARED_PART = 1 / 4;
/** If moving a block to disk fails for lack of space, retry after memory use has grown by this many blocks. */
const BLOCKS_BETWEEN_TRIES = 64;
/**
 * Defragmentation (moving live values out of mostly empty blocks) starts only when
 * `wasted bytes > live bytes + BLOCKS_WASTED * blockBytes`. This margin avoids defragmenting a small store.
 */
const BLOCKS_WASTED = 4;
/**
 * If defragmentation finds no value to move, it pauses to avoid repeating the useless search. It resumes once the
 * values released since then add up to this fraction of the total size of all blocks.
 */
const GONE_SINCE_IN_VAIN = 1 / 8;
/**
 * Every 8th single-key read from disk also moves its value back into memory. So frequently read values soon end up in
 * memory.
 */
const ASKED_TO_COME_BACK = 8;

export class ValueBlocks {
  readonly #blockBytes: number;
  readonly #cold: ColdBlocks | null;
  readonly #budgetBytes: number;
  readonly #blocks: (Block | null)[] = [null];
  readonly #released: BlockNumber[] = [];
  /** The blocks in memory, oldest first, except the block that is being filled. */
  readonly #inMemory = new Set<BlockNumber>();
  #open: Block = newBlock(0);
  #openNumber: BlockNumber = NO_BLOCK;
  #openContent: Bytes = NOTHING;
  #filled = 0;
  #liveBytes = 0;
  #releasedBytes = 0;
  #restsUntilReleased = 0;
  #memoryBytes = 0;
  #coldBytes = 0;
  #memoryReads = 0;
  #coldReads = 0;
  #coldReadBytes = 0;
  #askedFor = 0;
  /**
   * A buffer of zeros; `blank` returns slices of it. It is never written to, so it takes hardly any physical memory.
   */
  #blank = NOTHING;
  /**
   * Blocks are moved to disk when memory use exceeds this threshold. It normally equals the memory budget, but is
   * raised when the disk is full, to delay the next attempt.
   */
  #spillAboveBytes: number;

  constructor({ blockBytes, beyond }: StateMemory) {
    this.#blockBytes = blockBytes;
    this.#cold = beyond?.cold ?? null;
    this.#budgetBytes = beyond?.budgetBytes ?? Number.POSITIVE_INFINITY;
    this.#spillAboveBytes = this.#budgetBytes;
  }

  get status(): ValueStatus {
    return {
      memoryBytes: this.#memoryBytes,
      coldBytes: this.#coldBytes,
      memoryReads: this.#memoryReads,
      coldReads: this.#coldReads,
    };
  }

  /** Stores a copy of the value and returns its location. The caller owns the stored value and must release it. */
  add(value: Bytes): ValuePlace {
    const { length } = value;
    if (length === 0) return NOWHERE;
    this.#liveBytes += length;
    if (length > this.#openContent.length - this.#filled) {
      if (length > this.#blockBytes * SHARED_PART) return this.#addAlone(value);
      this.#openNext();
    }
    const offset = this.#filled;
    this.#openContent.set(value, offset);
    this.#filled += length;
    this.#open.liveBytes += length;
    return { block: this.#openNumber, offset };
  }

  #addAlone(value: Bytes): ValuePlace {
    const block = newBlock(value.length);
    block.content = new Uint8Array(value).buffer;
    block.filledBytes = value.length;
    block.liveBytes = value.length;
    const number = this.#place(block);
    this.#inMemory.add(number);
    this.#makeRoom(value.length);
    return { block: number, offset: 0 };
  }

  #openNext(): void {
    const [full, number] = [this.#open, this.#openNumber];
    full.filledBytes = this.#filled;
    this.#open = newBlock(this.#blockBytes);
    // Leave the block uninitialized: zeroing it would cost as much as all other work for its values.
    this.#openContent = Buffer.allocUnsafeSlow(this.#blockBytes);
    this.#open.content = this.#openContent.buffer;
    this.#openNumber = this.#place(this.#open);
    this.#filled = 0;
    if (number === NO_BLOCK) return;
    this.#inMemory.add(number);
    if (full.liveBytes === 0) this.#drop(number, full);
    this.#makeRoom(this.#blockBytes);
  }

  #place(block: Block): BlockNumber {
    const number = this.#released.pop() ?? this.#blocks.length;
    this.#blocks[number] = block;
    this.#memoryBytes += block.bytes;
    return number;
  }

  /**
   * Moves the oldest blocks to disk while memory use exceeds the budget. `addedBytes` is the size of the block that was
   * just allocated, and each call stops after moving twice that much. So a large excess, as after the disk was full, is
   * written out gradually.
   */
  #makeRoom(addedBytes: number): void {
    const cold = this.#cold;
    if (cold === null || this.#memoryBytes <= this.#spillAboveBytes) return;
    let spilledBytes = 0;
    for (const number of this.#inMemory) {
      if (this.#memoryBytes <= this.#budgetBytes || spilledBytes >= 2 * addedBytes) return;
      const block = this.#find(number);
      invariant(block.content !== null, 'a block in memory has its content');
      const place = cold.write(new Uint8Array(block.content, 0, block.filledBytes));
      this.#spillAboveBytes =
        place === null ? this.#memoryBytes + BLOCKS_BETWEEN_TRIES * this.#blockBytes : this.#budgetBytes;
      if (place === null) return;
      this.#inMemory.delete(number);
      block.cold = place;
      block.content = null;
      this.#memoryBytes -= block.bytes;
      this.#coldBytes += block.bytes;
      spilledBytes += block.bytes;
    }
  }

  /** Returns a value's bytes, from memory or disk. The caller must not modify them: they may be a view of the block. */
  read(number: BlockNumber, offset: number, length: number): Bytes {
    if (length === 0) return new Uint8Array(0);
    const { content, cold } = this.#find(number);
    if (content !== null) {
      this.#memoryReads += 1;
      return new Uint8Array(content, offset, length);
    }
    invariant(this.#cold !== null, 'what has left memory is somewhere');
    this.#coldReads += 1;
    this.#coldReadBytes += length;
    return this.#cold.read(cold, offset, length);
  }

  /** Returns `length` zero bytes, as a placeholder for a value of which only the length is needed. */
  blank(length: number): Bytes {
    if (length > this.#blank.length) this.#blank = new Uint8Array(2 * length);
    return this.#blank.subarray(0, length);
  }

  /** Bytes of values read from disk since startup. Each such read allocates a copy. */
  get coldReadBytes(): number {
    return this.#coldReadBytes;
  }

  isCold(number: BlockNumber): boolean {
    return number !== NO_BLOCK && this.#find(number).content === null;
  }

  /**
   * Counts a single-key read from this block. Returns true if the caller should now move the value from disk back into
   * memory.
   */
  comesBack(number: BlockNumber): boolean {
    if (!this.isCold(number)) return false;
    this.#askedFor += 1;
    return this.#askedFor % ASKED_TO_COME_BACK === 0;
  }

  /**
   * Releases a value of `length` bytes, and frees its block if no live value remains there. Only the record or history
   * event that owns the value may call this.
   */
  release(number: BlockNumber, length: number): void {
    if (length === 0) return;
    const block = this.#find(number);
    block.liveBytes -= length;
    this.#liveBytes -= length;
    this.#releasedBytes += length;
    if (block.liveBytes === 0 && number !== this.#openNumber) this.#drop(number, block);
  }

  #drop(number: BlockNumber, block: Block): void {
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
   * Whether the blocks should be defragmented. True if over half of their space is wasted, unless `lookedInVain` has
   * paused defragmentation.
   */
  get isWasteful(): boolean {
    const isHalfGone = this.#allBytes > 2 * this.#liveBytes + BLOCKS_WASTED * this.#blockBytes;
    return isHalfGone && this.#releasedBytes >= this.#restsUntilReleased;
  }

  /** Pauses defragmentation until more values are released. Call it when a full search found no value to move. */
  lookedInVain(): void {
    this.#restsUntilReleased = this.#releasedBytes + this.#allBytes * GONE_SINCE_IN_VAIN;
  }

  get #allBytes(): number {
    return this.#memoryBytes + this.#coldBytes;
  }

  /** Whether live values fill less than half of the block. Always false for the block that is being filled. */
  isSparse(number: BlockNumber): boolean {
    if (number === NO_BLOCK || number === this.#openNumber) return false;
    const { liveBytes, bytes } = this.#find(number);
    return 2 * liveBytes < bytes;
  }

  /** Frees the blocks on disk. This object must not be used afterwards. */
  close(): void {
    this.#cold?.close();
  }

  #find(number: BlockNumber): Block {
    const block = this.#blocks[number];
    invariant(block !== undefined && block !== null, 'a value stands in a block');
    return block;
  }
}

function newBlock(bytes: number): Block {
  return { bytes, liveBytes: 0, filledBytes: 0, content: null, cold: NOT_COLD };
}
