/** Shows the progress: on a terminal as one line that is overwritten, elsewhere as an occasional line. */

import type { OutputStream } from '../../../src/cli/terminal/io.ts';
import type { RunTotals } from '../index.ts';

const LINE_INTERVAL_MS = 10_000;
const CLEAR_LINE = '\r\u001b[K';

export class ProgressPrinter {
  readonly #stream: OutputStream;
  readonly #startedAtMs = performance.now();
  #printedAtMs = performance.now();
  #isLineOpen = false;

  constructor(stream: OutputStream) {
    this.#stream = stream;
  }

  get elapsedMs(): number {
    return performance.now() - this.#startedAtMs;
  }

  /**
   * Shows that a seed is about to run. `position` is its position among all seeds of this command, from 1.
   */
  printSeedStart(seed: number, position: number, { total, tally, violations }: ProgressTotals): void {
    const nowMs = performance.now();
    const isTerminal = this.#stream.isTTY === true;
    if (!isTerminal && nowMs - this.#printedAtMs < LINE_INTERVAL_MS) return;
    this.#printedAtMs = nowMs;
    const line =
      `seed ${seed}, ${position}${total === null ? '' : ` of ${total}`}: ` +
      `${tally.simulatedHours.toFixed(2)} simulated hours, ${tally.operations} operations, ` +
      `${violations === 0 ? 'no violation' : `${violations} failed`}, ${Math.round(this.elapsedMs / 1_000)} s`;
    this.#stream.write(
      isTerminal ? `${CLEAR_LINE}${line.slice(0, (this.#stream.columns ?? 80) - 1)}` : `${line}\n`,
    );
    this.#isLineOpen = isTerminal;
  }

  /** Prints a line that is not overwritten. */
  printNotice(line: string): void {
    this.clear();
    this.#stream.write(`${line}\n`);
  }

  clear(): void {
    if (this.#isLineOpen) this.#stream.write(CLEAR_LINE);
    this.#isLineOpen = false;
  }
}

export interface ProgressTotals {
  /** The number of seeds to run; null if only `--until` limits it. */
  readonly total: number | null;
  readonly tally: RunTotals;
  readonly violations: number;
}
