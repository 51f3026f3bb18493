import { percentile } from '../../test/support/trials/figures.ts';
import type { Driver } from './drivers/contract.ts';
import type { Result } from './load-protocol.ts';

/** Each value begins with the time at which its put began, measured by this process's clock. */
const STAMP_BYTES = 8;

/**
 * Many watches of all keys in one client. Counts the events during the measurement and measures their delay.
 */
export class WatchLoad {
  readonly #delaysMs: number[] = [];
  readonly #isMeasuring: () => boolean;

  constructor(isMeasuring: () => boolean) {
    this.#isMeasuring = isMeasuring;
  }

  /** Resolves when all watches receive events. */
  async gather({ watch }: Driver, count: number): Promise<void> {
    if (count === 0) return;
    if (watch === undefined) throw new Error('this contender has no watch');
    await Promise.all(Array.from({ length: count }, () => watch('key-', (value) => this.#hear(value))));
  }

  result(): Pick<Result, 'events' | 'delayP50Ms' | 'delayP99Ms'> {
    return {
      events: this.#delaysMs.length,
      delayP50Ms: percentile(this.#delaysMs, 0.5),
      delayP99Ms: percentile(this.#delaysMs, 0.99),
    };
  }

  #hear(value: Uint8Array) {
    if (!this.#isMeasuring()) return;
    const begunAt = new DataView(value.buffer, value.byteOffset).getFloat64(0);
    this.#delaysMs.push(performance.now() - begunAt);
  }
}

export function stamped(value: Uint8Array): Uint8Array {
  const copy = value.slice();
  new DataView(copy.buffer, copy.byteOffset, STAMP_BYTES).setFloat64(0, performance.now());
  return copy;
}
