/**
 * Limits the total memory that nearly empty `SequenceMap`s retain. A map that will soon be refilled should keep its
 * large table, but thousands of idle maps should not. So the most recently emptied maps keep their tables. When the
 * total exceeds a limit, the maps that were emptied longest ago are shrunk.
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
 * Limit for the total number of hash table slots that nearly empty `SequenceMap`s may keep for reuse; about 8 MiB. It
 * is enough for 256 maps that once held 1,024 entries, or for 2,000 maps that once held 100.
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
