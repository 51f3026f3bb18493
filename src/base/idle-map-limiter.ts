/**
 * Limits the total memory that nearly empty `SequenceMap`s retain. A map that will soon be refilled should
 * keep its large table, but thousands of idle maps should not. So the most recently emptied maps keep their
 * tables. When the total exceeds a limit, the maps that were emptied longest ago are shrunk.
 */
interface ShrinkableMap {
  /** Asks the map to shrink its table to the size that its current entries need. */
  shrink(): void;
}

interface RetainedMap {
  readonly map: ShrinkableMap;
  readonly slotCount: number;
}

/**
 * Limit for the total number of hash table slots that nearly empty `SequenceMap`s may keep for reuse; about
 * 8 MiB. It is enough for 256 maps that once held 1,024 entries, or for 2,000 maps that once held 100.
 */
const MAX_IDLE_SLOTS = 512 * 1024;

export class IdleMapLimiter {
  /** The nearly empty maps, oldest first. A map that has grown and been emptied again is listed twice. */
  readonly #retained: RetainedMap[] = [];
  #slotCount = 0;

  add(map: ShrinkableMap, slotCount: number): void {
    this.#retained.push({ map, slotCount });
    this.#slotCount += slotCount;
    while (this.#slotCount > MAX_IDLE_SLOTS) {
      const oldest = this.#retained.shift();
      if (oldest === undefined) return;
      this.#slotCount -= oldest.slotCount;
      oldest.map.shrink();
    }
  }
}
