/**
 * Stores the values that exceed the memory budget. The file is not part of the durable data: it is never
 * synced, is unlinked as soon as it is open, and disappears with the process. After a restart the state is
 * rebuilt from snapshot and log.
 *
 *   slots of 64 KiB      the unit of allocation; a block of values occupies any free slots, adjacent or not
 *   pages of 4 KiB       the unit of reading and checking; their CRC-32s stay in memory
 *
 * Reading a value of 256 B reads one page, which takes about 7 µs from the system's page cache; reading the
 * whole slot would take 37 µs. The pages that were read last stay cached, which speeds up reads of
 * adjacent values. All other caching is left to the operating system.
 *
 * Node.js cannot punch holes into a file. So `shrink` moves the last slots into free ones, and truncates the
 * file.
 */
import { closeSync, ftruncateSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { crc32 } from 'node:zlib';

import type { ColdBlockHandle, ColdBlockStore } from '../../kv/rows/memory-options.ts';
import { QuorateError } from '../../wire/errors.ts';
import { ioError, isDiskFull } from '../contract/errors.ts';
import { isOutOfDescriptors } from './descriptor-retry.ts';

const SLOT_BYTES = 64 * 1_024;
const PAGE_BYTES = 4 * 1_024;
const PAGES_PER_SLOT = SLOT_BYTES / PAGE_BYTES;
const PRIVATE_FILE_MODE = 0o600;
/** The file keeps this many free slots (1 MiB), so that it is not truncated after every freed block. */
const SPARE_SLOTS = 16;
/** One call of `shrink` truncates at most this many slots, and moves the data of at most this many. */
const MAX_SLOTS_CUT = 64;
const MAX_SLOTS_MOVED = 4;

interface StoredBlock {
  readonly slots: number[];
  readonly bytes: number;
}

/** A part of the file that consists of whole pages. */
interface PageRange {
  readonly first: number;
  readonly content: Uint8Array;
}

const NO_PAGES: PageRange = { first: 0, content: new Uint8Array(0) };

export class ScratchFile implements ColdBlockStore {
  readonly #path: string;
  /** The file descriptor; null until the first block is written, because most nodes never need the file. */
  #descriptor: number | null = null;
  readonly #blocks: (StoredBlock | null)[] = [];
  readonly #freeBlocks: ColdBlockHandle[] = [];
  /** For each slot of the file: its block or, if the slot is free, its position in `#freeSlots`. */
  readonly #slots: (StoredBlock | number)[] = [];
  readonly #freeSlots: number[] = [];
  /** True if the disk had no space to move a slot. `shrink` then pauses until another block is freed. */
  #isShrinkPaused = false;
  /** The checksum of each page that was written. */
  readonly #checksums: number[] = [];
  readonly #buffer = new Uint8Array(SLOT_BYTES);
  #lastRead = NO_PAGES;

  constructor(path: string) {
    this.#path = path;
  }

  /**
   * Stores a block and returns its handle; null if the disk is full or no descriptor is free. Throws
   * IO_FAILED for other errors.
   */
  write(content: Uint8Array): ColdBlockHandle | null {
    const stored: StoredBlock = { slots: [], bytes: content.length };
    for (let at = 0; at < content.length; at += SLOT_BYTES) {
      const slot = this.#store(stored, content.subarray(at, at + SLOT_BYTES));
      if (slot === null) {
        for (const written of stored.slots) this.#freeSlot(written);
        return null;
      }
      stored.slots.push(slot);
    }
    const block = this.#freeBlocks.pop() ?? this.#blocks.length;
    this.#blocks[block] = stored;
    return block;
  }

  /** Writes a part of a block into a free or new slot, and returns the slot. Fails as `write` does. */
  #store(block: StoredBlock, part: Uint8Array): number | null {
    const slot = this.#freeSlots.at(-1) ?? this.#slots.length;
    try {
      this.#writeSlot(slot, part);
    } catch (error) {
      if (isDiskFull(error) || isOutOfDescriptors(error)) return null;
      throw this.#ioError(error);
    }
    this.#freeSlots.pop();
    this.#slots[slot] = block;
    return slot;
  }

  #freeSlot(slot: number): void {
    this.#slots[slot] = this.#freeSlots.push(slot) - 1;
  }

  #writeSlot(slot: number, part: Uint8Array): void {
    this.#lastRead = NO_PAGES;
    const descriptor = (this.#descriptor ??= openAndUnlink(this.#path));
    for (let written = 0; written < part.length;) {
      written += writeSync(descriptor, part, written, part.length - written, slot * SLOT_BYTES + written);
    }
    for (let page = 0; page * PAGE_BYTES < part.length; page += 1) {
      const content = part.subarray(page * PAGE_BYTES, (page + 1) * PAGE_BYTES);
      this.#checksums[slot * PAGES_PER_SLOT + page] = crc32(content);
    }
  }

  /** Reads part of a block. Throws IO_FAILED if the read fails or a checksum does not match. */
  read(block: ColdBlockHandle, offset: number, length: number): Uint8Array {
    const { slots, bytes } = this.#requireBlock(block);
    const result = new Uint8Array(length);
    for (let done = 0; done < length;) {
      const at = offset + done;
      const position = Math.floor(at / SLOT_BYTES);
      const from = at % SLOT_BYTES;
      const to = Math.min(from + length - done, SLOT_BYTES);
      const slotBytes = Math.min(bytes - position * SLOT_BYTES, SLOT_BYTES);
      result.set(this.#readSlot(slots[position] ?? -1, from, to, slotBytes), done);
      done += to - from;
    }
    return result;
  }

  /**
   * Reads the bytes [from, to) of a slot. The result is a view that is valid only until the next read.
   * `slotBytes` is the number of bytes in the slot that hold data.
   */
  #readSlot(slot: number, from: number, to: number, slotBytes: number): Uint8Array {
    const firstPage = Math.floor(from / PAGE_BYTES);
    const start = firstPage * PAGE_BYTES;
    const end = Math.min(Math.ceil(to / PAGE_BYTES) * PAGE_BYTES, slotBytes);
    const first = slot * PAGES_PER_SLOT + firstPage;
    const known = this.#lastRead;
    const ahead = (first - known.first) * PAGE_BYTES;
    if (ahead < 0 || ahead + end - start > known.content.length) this.#loadPagesIntoCache(first, end - start);
    const shift = (first - this.#lastRead.first) * PAGE_BYTES - start;
    return this.#lastRead.content.subarray(from + shift, to + shift);
  }

  #loadPagesIntoCache(first: number, length: number): void {
    this.#lastRead = NO_PAGES;
    const content = this.#buffer.subarray(0, length);
    let found = 0;
    try {
      found = readSync(this.#descriptor ?? -1, content, 0, length, first * PAGE_BYTES);
    } catch (error) {
      throw this.#ioError(error);
    }
    for (let page = 0; page * PAGE_BYTES < length; page += 1) {
      const sum = crc32(content.subarray(page * PAGE_BYTES, (page + 1) * PAGE_BYTES));
      if (found < length || sum !== this.#checksums[first + page]) throw this.#checksumError();
    }
    this.#lastRead = { first, content };
  }

  free(block: ColdBlockHandle): void {
    for (const slot of this.#requireBlock(block).slots) this.#freeSlot(slot);
    this.#isShrinkPaused = false;
    this.#blocks[block] = null;
    this.#freeBlocks.push(block);
  }

  get canShrink(): boolean {
    return this.#freeSlots.length > SPARE_SLOTS && !this.#isShrinkPaused && this.#descriptor !== null;
  }

  shrink(): void {
    if (!this.canShrink) return;
    for (let cut = 0, moved = 0; cut < MAX_SLOTS_CUT && moved < MAX_SLOTS_MOVED && this.canShrink; cut += 1) {
      const last = this.#slots.at(-1);
      if (typeof last === 'number') {
        this.#cutFreeSlot(last);
      } else if (last !== undefined) {
        this.#moveLastSlot(last);
        moved += 1;
      }
    }
    this.#checksums.length = this.#slots.length * PAGES_PER_SLOT;
    try {
      ftruncateSync(this.#descriptor ?? -1, this.#slots.length * SLOT_BYTES);
    } catch (error) {
      // A copy-on-write file system needs space even to truncate. The next call truncates these slots too.
      if (!isDiskFull(error)) throw this.#ioError(error);
    }
  }

  /** Removes the last slot of the file, which is at `position` in `#freeSlots`. */
  #cutFreeSlot(position: number): void {
    this.#slots.pop();
    const other = this.#freeSlots.pop();
    if (other === undefined || position === this.#freeSlots.length) return;
    this.#freeSlots[position] = other;
    this.#slots[other] = position;
  }

  /** Removes the last slot of the file, which belongs to `block`, by moving its data into a free slot. */
  #moveLastSlot(block: StoredBlock): void {
    const last = this.#slots.length - 1;
    const position = block.slots.indexOf(last);
    const bytes = Math.min(block.bytes - position * SLOT_BYTES, SLOT_BYTES);
    const slot = this.#store(block, this.#readSlot(last, 0, bytes, bytes));
    this.#isShrinkPaused = slot === null;
    if (slot === null) return;
    block.slots[position] = slot;
    this.#slots.pop();
  }

  close(): void {
    if (this.#descriptor !== null) closeSync(this.#descriptor);
    this.#descriptor = null;
  }

  #requireBlock(block: ColdBlockHandle): StoredBlock {
    const found = this.#blocks[block];
    if (found === undefined || found === null) throw new Error(`no block ${block} in the scratch file`);
    return found;
  }

  #ioError(error: unknown): QuorateError {
    const cause = Error.isError(error) ? error : new Error(String(error));
    return ioError(`the scratch file ${this.#path} could not be read or written`, cause);
  }

  /**
   * Returns the error for a checksum mismatch. The code is IO_FAILED, not CORRUPT, because CORRUPT would make
   * the node discard its log, which is not affected.
   */
  #checksumError(): QuorateError {
    const message = `the scratch file ${this.#path} is corrupt: read verification failed`;
    const hint = 'No durable data is lost. Restart the node, and check its disk and memory for faults.';
    return new QuorateError('IO_FAILED', message, { outcome: 'not-applied', details: { hint } });
  }
}

/**
 * Opens a file and unlinks it immediately. A crash in between leaves an empty file, which is reused later.
 */
function openAndUnlink(path: string): number {
  const descriptor = openSync(path, 'w+', PRIVATE_FILE_MODE);
  rmSync(path, { force: true });
  return descriptor;
}
