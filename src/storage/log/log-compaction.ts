/**
 * Removes compacted entries from the start of the log. Only whole blocks of entries are removed, a few with
 * each write. The blocks to remove are looked up between writes.
 *
 *   ├─────┬─────┬─────────┬── …     blocks
 *   ╰─ removed ─╯    ▲ through      the third block stays, because it ends after `through`
 *
 * The outdated state records (term, vote and log bounds) between the removed blocks are deleted with them.
 */
import type { LogIndex } from '../../raft/contract/types.ts';
import type { ChainPoint } from '../contract/hash-chain.ts';
import type { KeyValueEngine } from '../contract/interfaces.ts';
import { decodeBlock } from './block-codec.ts';
import { blockKey, FIRST_KEY, firstIndexOf, stateKey } from './keys.ts';

/**
 * Maximum number of keys that compaction deletes in one write. A write usually adds two keys, so the log can
 * shrink 64 times as fast as it grows.
 */
const MAX_DELETES_PER_WRITE = 128;

/** One step of compaction: the keys to delete, and the new last compacted entry (`base`). */
export interface CompactionStep {
  readonly base: ChainPoint;
  readonly deletes: readonly Uint8Array[];
}

export class LogCompaction {
  readonly #engine: KeyValueEngine;
  readonly #onDeletesReady: () => void;
  #base: ChainPoint;
  #through: LogIndex;
  /** The position of the log's last entry, if compaction may remove the entire log; otherwise null. */
  #end: ChainPoint | null = null;
  /**
   * True while a compaction step is in progress: from the search for blocks to delete until their deletion is
   * durable.
   */
  #isInProgress = false;
  #next: CompactionStep | null = null;
  /** True if blocks were deleted, but the database has not yet been asked to free their disk space. */
  #needsReclaim: boolean;

  /** `onDeletesReady` is called whenever deletions are ready to be included in the next write. */
  constructor(engine: KeyValueEngine, base: ChainPoint, onDeletesReady: () => void) {
    this.#engine = engine;
    this.#onDeletesReady = onDeletesReady;
    this.#base = base;
    this.#through = base.index;
    // The previous process may have exited before the space was freed.
    this.#needsReclaim = base.index > 0;
  }

  /** The index up to which the log's entries may be removed. */
  get through(): LogIndex {
    return this.#through;
  }

  /** Whether deletions are ready and waiting to be included in the next write. */
  get hasPendingStep(): boolean {
    return this.#next !== null;
  }

  /**
   * Allows the removal of entries up to `through`. If that was already allowed, only resumes unfinished work.
   * If `through` is the log's last index, pass the end of the log as `end`.
   */
  allowCompactionThrough(through: LogIndex, end: ChainPoint | null = null): void {
    if (through <= this.#through) return this.#planNextStep();
    this.#end = end;
    this.#through = through;
    this.#planNextStep();
  }

  /**
   * Returns the pending deletions and clears them; null if there are none. The caller must add them to its
   * next write.
   */
  takeStep(): CompactionStep | null {
    const next = this.#next;
    this.#next = null;
    return next;
  }

  /** Reports that the write with these deletions is durable, and looks for more blocks to remove. */
  onStepDurable({ base }: CompactionStep): void {
    this.#base = base;
    this.#isInProgress = false;
    this.#needsReclaim = true;
    this.#planNextStep();
  }

  #planNextStep(): void {
    if (this.#isInProgress) return;
    if (this.#base.index >= this.#through) return this.#reclaimDiskSpace();
    this.#isInProgress = true;
    const through = this.#through;
    const found = (next: CompactionStep | null): void => {
      this.#next = next;
      this.#isInProgress = next !== null;
      if (next !== null) return this.#onDeletesReady();
      if (this.#through > through) this.#planNextStep();
      else this.#reclaimDiskSpace();
    };
    // Treat a failed read as "no blocks to delete"; other readers of the log will report the error.
    // Compaction tries again the next time that `allowCompactionThrough` allows more entries to be removed.
    findDeletableBlocks(this.#engine, this.#base, through, this.#end).then(found, () => found(null));
  }

  /**
   * Asks the database to free the space of the deleted blocks. Called once, when no more blocks can be
   * removed.
   */
  #reclaimDiskSpace(): void {
    if (this.#needsReclaim) this.#engine.reclaim(FIRST_KEY, stateKey(this.#base.index));
    this.#needsReclaim = false;
  }
}

/**
 * Finds the next blocks of entries to delete. They must lie after `base`, the last compacted entry, and end
 * at or before `through`. Returns their keys and the position of their last entry, or null if there are no
 * such blocks. `end` is the log's last entry if the entire log may be removed, and otherwise null.
 */
async function findDeletableBlocks(
  engine: KeyValueEngine,
  base: ChainPoint,
  through: LogIndex,
  end: ChainPoint | null,
): Promise<CompactionStep | null> {
  // List the keys to delete. The range begins with the state record (term, vote and log bounds) at index
  // `base`. That record still exists if the previous compaction emptied the log, because the newest state
  // record is always kept.
  const keys = await engine.keys(stateKey(base.index), blockKey(through), MAX_DELETES_PER_WRITE);
  // If this step removes all remaining entries, the last compacted entry is simply the log's last entry,
  // `end`. Its term and hash are known without reading a block, so this step succeeds even if blocks are
  // corrupt.
  if (end !== null && keys.length < MAX_DELETES_PER_WRITE) {
    return { base: end, deletes: [...keys, stateKey(end.index)] };
  }
  // Search backwards for the last readable block that ends at or below `through`. Corrupt blocks before it
  // are removed too, because a snapshot has their content.
  for (let count = keys.length; count > 0; count -= 1) {
    const key = keys[count - 1] ?? blockKey(0);
    const last = firstIndexOf(key) < 0 ? null : await endOfBlock(engine, key);
    if (last !== null && last.index <= through) {
      return { base: last, deletes: [...keys.slice(0, count), stateKey(last.index)] };
    }
  }
  return null;
}

/**
 * Returns the last index, last term and hash of the block stored under `key`; null if it is missing or
 * corrupt.
 */
async function endOfBlock(engine: KeyValueEngine, key: Uint8Array): Promise<ChainPoint | null> {
  const [record] = await engine.range(key, key, 1, false);
  const decoded = record === undefined ? null : decodeBlock(record.value);
  if (decoded?.kind !== 'valid' || decoded.block.previous.index + 1 !== firstIndexOf(key)) return null;
  return decoded.block.end;
}
