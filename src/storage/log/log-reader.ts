/**
 * Reads log entries by index. Entries are stored in blocks: one lookup finds the first block, and the
 * following blocks are read in order. Every block read from disk is verified, because LevelDB does not detect
 * flipped bits (docs/internals/storage.md). Recently read blocks are cached, because a lagging follower needs
 * consecutive ranges.
 */
import type { Entry } from '../../raft/contract/entry.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import { encodedEntryBytes } from '../../wire/log/entry-codec.ts';
import { corruptError, unsupportedFormatError } from '../contract/errors.ts';
import { isSameChainPoint } from '../contract/hash-chain.ts';
import type { EngineRecord, KeyValueEngine } from '../contract/interfaces.ts';
import { BLOCK_VERSION, decodeBlock, type LogBlock } from './block-codec.ts';
import { firstIndexOf } from './keys.ts';
import { readBlockAt, readBlocks } from './log-records.ts';

/**
 * Minimum number of bytes to read at once from consecutive blocks. Small writes create blocks of a single
 * entry, and reading those one by one would take most of a restart's time. Verifying this many bytes takes
 * about 2 ms.
 */
const PAGE_BYTES = 64 * 1024;
/**
 * The fraction of a full cache that is evicted at once. Evicting one block at a time would be slow, because
 * each new iteration of a Map must first skip all recently deleted entries.
 */
const EVICTED_FRACTION = 1 / 4;

export class LogReader {
  readonly #engine: KeyValueEngine;
  readonly #maxCacheBytes: number;
  /** Cached blocks by their first index, least recently used first. */
  readonly #cache = new Map<LogIndex, LogBlock>();
  #cacheBytes = 0;
  #latest: LogBlock | null = null;
  /**
   * Incremented when a truncation of the log begins and again when it is durable, so the value is odd in
   * between. A read uses it to detect a concurrent truncation. In that case its blocks may be outdated, and a
   * missing block is expected.
   */
  #truncations = 0;
  /** The last compacted index. Reads at or below this index return no entries. */
  #base: LogIndex;

  constructor(engine: KeyValueEngine, maxCacheBytes: number, base: LogIndex) {
    this.#engine = engine;
    this.#base = base;
    this.#maxCacheBytes = maxCacheBytes;
  }

  /**
   * Reads the entries from `from` to `to`, inclusive, up to about `maxBytes`. The result is empty only if the
   * entry at `from` was compacted, or was truncated during the read.
   */
  async read(from: LogIndex, to: LogIndex, maxBytes: number): Promise<readonly Entry[]> {
    if (from <= this.#base) return [];
    const truncations = this.#truncations;
    const entries: Entry[] = [];
    let bytes = 0;
    // If this read continues after the block that was read last, skip the search for the first block.
    let last = this.#latest?.end.index === from - 1 ? this.#latest : null;
    for (let next = from; next <= to && (entries.length === 0 || bytes < maxBytes);) {
      const block: LogBlock | null =
        last === null ? await this.blockAt(next) : await this.#blockAfter(last, maxBytes - bytes);
      const continues = block !== null && (last === null || isSameChainPoint(block.previous, last.end));
      if (!continues) {
        const wasTruncated = truncations % 2 === 1 || this.#truncations !== truncations;
        if (wasTruncated || next <= this.#base) return entries;
        throw corruptError(`the block with index ${next} is missing from the log`);
      }
      for (const entry of block.entries) {
        if (entry.index < next) continue;
        if (entry.index > to || (entries.length > 0 && bytes >= maxBytes)) break;
        entries.push(entry);
        bytes += encodedEntryBytes(entry);
      }
      last = block;
      next = block.end.index + 1;
    }
    return entries;
  }

  /** Returns the block that contains the entry at `index`; null if there is none. */
  async blockAt(index: LogIndex): Promise<LogBlock | null> {
    const cached = this.#findCached(index);
    if (cached !== null) return cached;
    const truncations = this.#truncations;
    const record = await readBlockAt(this.#engine, index);
    if (record === undefined) return null;
    const block = decodeBlockOrThrow(record, index);
    if (!containsIndex(block, index)) return null;
    if (this.#truncations === truncations) this.#addToCache(block);
    return block;
  }

  /**
   * Returns the block after the given block, or null if there is none. Also reads ahead a few blocks into the
   * cache.
   */
  async #blockAfter({ end }: LogBlock, wantedBytes: number): Promise<LogBlock | null> {
    const first = end.index + 1;
    const cached = this.#findCached(first);
    if (cached !== null) return cached;
    const truncations = this.#truncations;
    const [record, ...behind] = await readBlocks(this.#engine, first, Math.max(PAGE_BYTES, wantedBytes));
    if (record === undefined || firstIndexOf(record.key) !== first) return null;
    const block = decodeBlockOrThrow(record, first);
    if (this.#truncations !== truncations) return block;
    // Cache the blocks that were read ahead, and then the requested block, so that it is evicted last. Skip
    // corrupt blocks; the corruption is reported when a read needs such a block.
    for (const each of behind) {
      const decoded = decodeBlock(each.value);
      if (decoded.kind === 'valid' && matchesKey(decoded.block, each)) this.#addToCache(decoded.block);
    }
    this.#addToCache(block);
    return block;
  }

  /** Stops reads at or below `base`, because those entries are about to be deleted. */
  setBaseIndex(base: LogIndex): void {
    this.#base = base;
  }

  /**
   * Marks the start of a truncation. Call this before its batch is written: a read may see the batch before
   * the write's callback runs.
   */
  beginTruncation(): void {
    this.#truncations += 1;
  }

  /** Marks the end of a truncation, and drops the cached blocks with entries at or above `from`. */
  endTruncation(from: LogIndex): void {
    this.#truncations += 1;
    for (const block of this.#cache.values()) if (block.end.index >= from) this.#evict(block);
  }

  /**
   * Returns the cached block that contains the entry at `index`, or null. Only two blocks are considered: the
   * one that begins at `index`, and the one that was read last. That is enough for sequential reads.
   */
  #findCached(index: LogIndex): LogBlock | null {
    const beginning = this.#cache.get(index);
    const found =
      beginning ?? (this.#latest !== null && containsIndex(this.#latest, index) ? this.#latest : null);
    if (found !== null) this.#addToCache(found);
    return found;
  }

  /**
   * Caches the block as the most recently used. Evicts the least recently used blocks if the cache is too
   * large.
   */
  #addToCache(block: LogBlock): void {
    this.#evict(block);
    this.#cache.set(block.previous.index + 1, block);
    this.#cacheBytes += block.value.length;
    this.#latest = block;
    const maxBytes = this.#maxCacheBytes;
    if (this.#cacheBytes <= maxBytes) return;
    for (const oldest of this.#cache.values()) {
      if (this.#cacheBytes <= (oldest === block ? maxBytes : maxBytes * (1 - EVICTED_FRACTION))) return;
      this.#evict(oldest);
    }
  }

  #evict(block: LogBlock): void {
    const first = block.previous.index + 1;
    const known = this.#cache.get(first);
    if (known === undefined) return;
    this.#cache.delete(first);
    this.#cacheBytes -= known.value.length;
    if (this.#latest === known) this.#latest = null;
  }
}

function decodeBlockOrThrow(record: EngineRecord, index: LogIndex): LogBlock {
  const decoded = decodeBlock(record.value);
  if (decoded.kind === 'unsupported') {
    throw unsupportedFormatError('a log block', decoded.version, BLOCK_VERSION);
  }
  if (decoded.kind === 'corrupt' || !matchesKey(decoded.block, record)) {
    throw corruptError(`the log block for index ${index} failed verification`);
  }
  return decoded.block;
}

function matchesKey(block: LogBlock, { key }: EngineRecord): boolean {
  return block.previous.index + 1 === firstIndexOf(key);
}

function containsIndex(block: LogBlock, index: LogIndex): boolean {
  return block.previous.index < index && index <= block.end.index;
}
