import { percentile } from '../../test/support/trials/figures.mjs';

/** Each value begins with the time at which its put began, measured by this process's clock. */
const STAMP_BYTES = 8;

/**
 * Many watches of all keys in one client. Counts the events during the measurement and measures their delay.
 */
export class WatchLoad {
  #delaysMs = /** @type {number[]} */ ([]);
  #isMeasuring;

  /** @param {() => boolean} isMeasuring */
  constructor(isMeasuring) {
    this.#isMeasuring = isMeasuring;
  }

  /**
   * Resolves when all watches receive events.
   * @param {import('./load.mjs').Driver} driver
   * @param {number} count
   */
  async gather({ watch }, count) {
    if (count === 0) return;
    if (watch === undefined) throw new Error('this contender has no watch');
    await Promise.all(Array.from({ length: count }, () => watch('key-', (value) => this.#hear(value))));
  }

  result() {
    return {
      events: this.#delaysMs.length,
      delayP50Ms: percentile(this.#delaysMs, 0.5),
      delayP99Ms: percentile(this.#delaysMs, 0.99),
    };
  }

  /** @param {Uint8Array} value */
  #hear(value) {
    if (!this.#isMeasuring()) return;
    const begunAt = new DataView(value.buffer, value.byteOffset).getFloat64(0);
    this.#delaysMs.push(performance.now() - begunAt);
  }
}

/** @param {Uint8Array} value */
export function stamped(value) {
  const copy = value.slice();
  new DataView(copy.buffer, copy.byteOffset, STAMP_BYTES).setFloat64(0, performance.now());
  return copy;
}
