/**
 * Draws on the terminal's alternate screen, with the cursor hidden and line wrapping turned off. `Screen.restore`
 * returns the terminal to normal, and is safe to call at any time and more than once.
 */
import type { OutputStream } from '../terminal/io.ts';

const ENTER = '\u001b[?1049h\u001b[?25l\u001b[?7l';
const LEAVE = '\u001b[?7h\u001b[?25h\u001b[?1049l';
const HOME = '\u001b[H';
const ERASE_LINE = '\u001b[K';
const ERASE_BELOW = '\u001b[J';

export class Screen {
  readonly #stream: OutputStream;
  #isOurs = false;

  constructor(stream: OutputStream) {
    this.#stream = stream;
  }

  /** Draws over the previous content instead of clearing it, to avoid flicker. Lines that do not fit are left out. */
  draw(lines: readonly string[]): void {
    const enter = this.#isOurs ? '' : ENTER;
    this.#isOurs = true;
    const { rows = 0 } = this.#stream;
    const shown = (rows > 0 ? lines.slice(0, rows) : lines).map((line) => line + ERASE_LINE);
    this.#stream.write(enter + HOME + shown.join('\n') + ERASE_BELOW);
  }

  restore(): void {
    if (!this.#isOurs) return;
    this.#isOurs = false;
    this.#stream.write(LEAVE);
  }
}
