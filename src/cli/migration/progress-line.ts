/** Shows progress on standard error: in one line that is rewritten on a terminal, and otherwise in a few lines. */
import type { Reporter } from '../../migration/index.ts';
import type { OutputStream } from '../terminal/io.ts';

const INTERVAL_MS = { terminal: 200, file: 5_000 } as const;
const CLEAR_LINE = '\r\u001B[K';

export class ProgressLine implements Reporter, Disposable {
  readonly #stream: OutputStream;
  #shown = { line: '', atMs: Number.NEGATIVE_INFINITY };

  constructor(stream: OutputStream) {
    this.#stream = stream;
  }

  progress(line: string): void {
    const { isTTY = false, columns = 0 } = this.#stream;
    const atMs = performance.now();
    if (atMs - this.#shown.atMs < INTERVAL_MS[isTTY ? 'terminal' : 'file'] || line === this.#shown.line)
      return;
    this.#shown = { line, atMs };
    this.#stream.write(
      isTTY ? `${CLEAR_LINE}${line.slice(0, columns > 1 ? columns - 1 : undefined)}` : `${line}\n`,
    );
  }

  notice(line: string): void {
    this[Symbol.dispose]();
    this.#stream.write(`${line}\n`);
  }

  [Symbol.dispose](): void {
    if (this.#stream.isTTY === true) this.#stream.write(CLEAR_LINE);
    this.#shown = { line: '', atMs: Number.NEGATIVE_INFINITY };
  }
}
