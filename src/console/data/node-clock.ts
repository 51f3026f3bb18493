/** The time of day as the page's node has it. The browser's clock may be wrong, and is only used to count on. */

/** The `Date` header has whole seconds. */
const HEADER_RESOLUTION_MS = 1_000;

export class NodeClock {
  #aheadOfBrowserMs = 0;

  /**
   * Takes the `Date` header of a response, whose request was sent at the browser's time `sentMs`. The clock
   * changes only as much as the header requires, so it does not jitter, and a correct browser stays exact.
   */
  adjust(header: string | null, sentMs: number): void {
    const dateMs = Date.parse(header ?? '');
    if (Number.isNaN(dateMs)) return;
    const leastMs = dateMs - Date.now();
    const mostMs = dateMs + HEADER_RESOLUTION_MS - sentMs;
    this.#aheadOfBrowserMs = Math.min(Math.max(this.#aheadOfBrowserMs, leastMs), mostMs);
  }

  /** Converts a `performance.now()` time to milliseconds since 1970. The default is the present. */
  timeMs(at = performance.now()): number {
    return Date.now() + this.#aheadOfBrowserMs - Math.round(performance.now() - at);
  }
}

export const nodeClock = new NodeClock();
