/**
 * Removes the beginning of the log: whole blocks, a few with each write. They are looked up between the writes.
 *
 *   ├──┬───┬──┬─────┬──┬── …      blocks
 *   base         ▲ through
 *   ╰─ removed ──╯                the third one ends above it and stays
 *
 * State records are removed with the blocks before them.
 */
import type { LogIndex } from '../../raft/contract/types.ts';
import { decodeBlock } from './block-codec.ts';
import type { ChainPoint } from '../contract/chain.ts';
import type { KeyValueEngine } from '../contract/interfaces.ts';
import { blockKey, FIRST_KEY, firstIndexOf, stateKey } from './keys.ts';

/**
 * Maximum keys that one write deletes. A write usually adds two keys, so the log can shrink 64 times as fast as it
 * grows.
 */
const KEYS_A_WRITE = 128;

/** The part of a write that removes blocks. */
export interface Compacted {
  readonly base: ChainPoint;
  readonly deletes: readonly Uint8Array[];
}

export class LogCompaction {
  readonly #engine: KeyValueEngine;
  readonly #found: () => void;
  #base: ChainPoint;
  #through: LogIndex;
  /** The end of the log, if the whole log can be removed. */
  #end: ChainPoint | null = null;
  /** True from the start of a lookup of blocks to remove until the write that removes them is durable. */
  #isUnderWay = false;
  #next: Compacted | null = null;
  /** Blocks were removed, and their disk space is not free yet. */
  #holdsRoom = false;

  /** `found` is called when blocks were found that the next write can remove. */
  constructor(engine: KeyValueEngine, base: ChainPoint, found: () => void) {
    this.#engine = engine;
    this.#found = found;
    this.#base = base;
    this.#through = base.index;
  }

  /** The index up to which the log's entries may be removed. */
  get through(): LogIndex {
    return this.#through;
  }

  /** Whether there is something to remove. */
  get isWaiting(): boolean {
    return this.#next !== null;
  }

  /** Allows removal up to `through`; a lower value is ignored. Pass the log's `end` if the log ends at `through`. */
  raise(through: LogIndex, end: ChainPoint | null = null): void {
    if (through <= this.#through) return;
    this.#end = end;
    this.#through = through;
    this.#lookUp();
  }

  /** Returns the deletions that the write which is about to start should include; null for none. */
  take(): Compacted | null {
    const next = this.#next;
    this.#next = null;
    return next;
  }

  /** Reports that the write with these deletions is durable, and looks for more blocks to remove. */
  done({ base }: Compacted): void {
    this.#base = base;
    this.#isUnderWay = false;
    this.#holdsRoom = true;
    this.#lookUp();
  }

  #lookUp(): void {
    if (this.#isUnderWay) return;
    if (this.#base.index >= this.#through) return this.#reclaim();
    this.#isUnderWay = true;
    const through = this.#through;
    const found = (next: Compacted | null): void => {
      this.#next = next;
      this.#isUnderWay = next !== null;
      if (next !== null) return this.#found();
      if (this.#through > through) this.#lookUp();
      else this.#reclaim();
    };
    // Ignore a failed read, which other reads of the log will report. Compaction resumes when `through` increases
    // again.
    findWholeBlocks(this.#engine, this.#base, through, this.#end).then(found, () => found(null));
  }

  /** Asks the database to free the space of the deleted blocks. Called once, when no more blocks can be removed. */
  #reclaim(): void {
    if (this.#holdsRoom) this.#engine.reclaim(FIRST_KEY, stateKey(this.#base.index));
    this.#holdsRoom = false;
  }
}

/**
 * Returns the keys of the first blocks after `base` that end at or below `through`, and the resulting base; null if
 * there are none. `end` is the log's end if the whole log may be removed.
 */
async function findWholeBlocks(
  engine: KeyValueEngine,
  base: ChainPoint,
  through: LogIndex,
  end: ChainPoint | null,
): Promise<Compacted | null> {
  // Start at the state record for `base`. It may still exist, because it was the newest when the base was last moved.
  const keys = await engine.keys(stateKey(base.index), blockKey(through), KEYS_A_WRITE);
  // The whole log is removed, so the new base is known without reading a block, which might be damaged.
  if (end !== null && keys.length < KEYS_A_WRITE) {
    return { base: end, deletes: [...keys, stateKey(end.index)] };
  }
  // Search backwards for the last readable block that ends at or below `through`. Damaged blocks before it are removed
  // too, because a snapshot has their content.
  for (let count = keys.length; count > 0; count -= 1) {
    const key = keys[count - 1] ?? blockKey(0);
    const last = firstIndexOf(key) < 0 ? null : await endOfBlock(engine, key);
    if (last !== null && last.index <= through) {
      return { base: last, deletes: [...keys.slice(0, count), stateKey(last.index)] };
    }
  }
  return null;
}

/** Returns the chain point at the end of the block under `key`; null if the block is missing or damaged. */
async function endOfBlock(engine: KeyValueEngine, key: Uint8Array): Promise<ChainPoint | null> {
  const [record] = await engine.range(key, key, 1, false);
  const decoded = record === undefined ? null : decodeBlock(record.value);
  if (decoded?.kind !== 'sound' || decoded.block.previous.index + 1 !== firstIndexOf(key)) return null;
  return decoded.block.end;
}
