/**
 * Limits the memory that nearly empty `SequenceMap`s keep. Some of them will be full again in a moment and need it.
 * Thousands of others may never be. So the maps that were emptied last keep their memory, and the oldest release theirs
 * when the total is too large.
 */
interface Emptied {
  /** Asks the map to shrink its table to the size that its current entries need. */
  letGo(): void;
}

interface Kept {
  readonly map: Emptied;
  readonly places: number;
}

/**
 * Limit for the slots of all nearly empty maps together, about 8 MiB. That is 256 maps that once had 1,024 entries, or
 * 2,000 maps that had a hundred.
 */
const PLACES_MAX = 512 * 1024;

export class EmptiedMaps {
  /** The nearly empty maps, oldest first. A map that has grown and been emptied again is listed twice. */
  readonly #kept: Kept[] = [];
  #places = 0;

  add(map: Emptied, places: number): void {
    this.#kept.push({ map, places });
    this.#places += places;
    while (this.#places > PLACES_MAX) {
      const oldest = this.#kept.shift();
      if (oldest === undefined) return;
      this.#places -= oldest.places;
      oldest.map.letGo();
    }
  }
}
