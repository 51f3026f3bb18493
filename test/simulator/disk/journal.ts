/**
 * The journal is an undo log of the recent changes to a simulated disk. The simulator undoes unsynced changes
 * to simulate a power failure. It undoes synced changes to simulate a faulty disk that loses acknowledged
 * data.
 */
import type { DiskChange, DiskImage } from './image.ts';

export type SyncState =
  /** The change is durable. */
  | 'synced'
  /** The change is in the page cache: the next process finds it, but a power failure may remove it. */
  | 'unsynced'
  /** The change was acknowledged, but is lost when the process that wrote it ends. */
  | 'never stored';

interface JournalEntry {
  readonly change: DiskChange;
  inverse: DiskChange;
  syncState: SyncState;
}

/** How many recent changes are kept for undoing. Older changes become permanent, as if they were synced. */
const MAX_CHANGES = 64;

export class UndoJournal {
  readonly #image: DiskImage;
  #entries: JournalEntry[] = [];

  constructor(image: DiskImage) {
    this.#image = image;
  }

  /** The changes that can be reversed, the oldest first. */
  get entries(): readonly Readonly<JournalEntry>[] {
    return this.#entries;
  }

  apply(change: DiskChange, syncState: SyncState): void {
    this.#entries.push({ change, inverse: this.#image.apply(change), syncState });
    while (this.#entries.length > MAX_CHANGES && this.#entries[0]?.syncState !== 'never stored') {
      this.#entries.shift();
    }
  }

  /**
   * Marks all unsynced changes as synced. This models a journaling file system, where syncing one file also
   * makes all earlier changes durable.
   */
  sync(): void {
    for (const entry of this.#entries) if (entry.syncState === 'unsynced') entry.syncState = 'synced';
  }

  /**
   * Undoes every change for which `isKept` returns false, even if later changes are kept. Returns the number
   * of undone changes.
   */
  undoAllExcept(isKept: (entry: Readonly<JournalEntry>) => boolean): number {
    const entries = this.#entries;
    const kept = entries.filter(isKept);
    if (kept.length === entries.length) return 0;
    for (const { inverse } of entries.toReversed()) this.#image.apply(inverse);
    for (const entry of kept) entry.inverse = this.#image.apply(entry.change);
    this.#entries = kept;
    return entries.length - kept.length;
  }

  /**
   * Clears the undo log. Call this after the image was changed directly, which makes the stored inverses
   * invalid.
   */
  clear(): void {
    this.#entries = [];
  }
}
