/**
 * The journal is an undo log of the recent changes to a simulated disk. The simulator undoes unsynced changes to
 * simulate a power failure. It undoes synced changes to simulate a faulty disk that loses acknowledged data.
 */
import type { Change, DiskImage } from './image.ts';

export type Footing =
  /** The change is durable. */
  | 'synced'
  /** The change is in the page cache: the next process finds it, but a power failure may remove it. */
  | 'unsynced'
  /** The change was acknowledged, but is lost when the process that wrote it ends. */
  | 'doomed';

interface Entry {
  readonly change: Change;
  inverse: Change;
  footing: Footing;
}

/** How many recent changes are kept for undoing. Older changes become permanent, as if they were synced. */
const CHANGES_MAX = 64;

export class Journal {
  readonly #image: DiskImage;
  #entries: Entry[] = [];

  constructor(image: DiskImage) {
    this.#image = image;
  }

  /** The changes that can be reversed, the oldest first. */
  get entries(): readonly Readonly<Entry>[] {
    return this.#entries;
  }

  apply(change: Change, footing: Footing): void {
    this.#entries.push({ change, inverse: this.#image.apply(change), footing });
    while (this.#entries.length > CHANGES_MAX && this.#entries[0]?.footing !== 'doomed')
      this.#entries.shift();
  }

  /**
   * Marks all unsynced changes as synced. This models a journaling file system, where syncing one file also makes all
   * earlier changes durable.
   */
  sync(): void {
    for (const entry of this.#entries) if (entry.footing === 'unsynced') entry.footing = 'synced';
  }

  /**
   * Undoes every change for which `isKept` returns false, even if later changes are kept. Returns the number of undone
   * changes.
   */
  keep(isKept: (entry: Readonly<Entry>) => boolean): number {
    const entries = this.#entries;
    const kept = entries.filter(isKept);
    if (kept.length === entries.length) return 0;
    for (const { inverse } of entries.toReversed()) this.#image.apply(inverse);
    for (const entry of kept) entry.inverse = this.#image.apply(entry.change);
    this.#entries = kept;
    return entries.length - kept.length;
  }

  /** Clears the undo log. Call this after the image was changed directly, which makes the stored inverses invalid. */
  forget(): void {
    this.#entries = [];
  }
}
