/**
 * Shows progress on standard error: in one line that is rewritten on a terminal, and otherwise in a few
 * lines.
 */
import { escapeControlCharacters, escapeKeepingNewlines } from '../../base/printable.ts';
import { unescaped } from './escaping-stream.ts';
import type { OutputStream } from './io.ts';

const INTERVAL_MS = { terminal: 200, file: 5_000 } as const;
const CLEAR_LINE = '\r\u001B[K';
/** A backup or restore shows its progress once it has taken this long. */
export const PROGRESS_DELAY_MS = 2_000;

export class ProgressLine implements Disposable {
  readonly #stream: OutputStream;
  readonly #quietUntilMs: number;
  #shown = { line: '', atMs: Number.NEGATIVE_INFINITY };

  /** Shows no progress during the first `quietMs`. */
  constructor(stream: OutputStream, quietMs = 0) {
    this.#quietUntilMs = performance.now() + quietMs;
    this.#stream = unescaped(stream);
  }

  progress(text: string): void {
    const line = escapeControlCharacters(text);
    const { isTTY = false, columns = 0 } = this.#stream;
    const atMs = performance.now();
    if (atMs < this.#quietUntilMs) return;
    if (atMs - this.#shown.atMs < INTERVAL_MS[isTTY ? 'terminal' : 'file'] || line === this.#shown.line) {
      return;
    }
    this.#shown = { line, atMs };
    this.#stream.write(
      isTTY ? `${CLEAR_LINE}${line.slice(0, columns > 1 ? columns - 1 : undefined)}` : `${line}\n`,
    );
  }

  notice(line: string): void {
    this[Symbol.dispose]();
    this.#stream.write(`${escapeKeepingNewlines(line)}\n`);
  }

  [Symbol.dispose](): void {
    if (this.#stream.isTTY === true && this.#shown.line !== '') this.#stream.write(CLEAR_LINE);
    this.#shown = { line: '', atMs: Number.NEGATIVE_INFINITY };
  }
}
