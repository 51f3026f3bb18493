/** Reads key presses for `quorate top`. The terminal is in raw mode, so it echoes nothing and Ctrl-C is a character. */
import type { Io } from '../terminal/io.ts';
import { Deferred } from '../../base/deferred.ts';

const CTRL_C = '\u0003';
const CTRL_Z = '\u001a';

export class KeyboardInput implements Disposable {
  readonly #stdin: Io['stdin'];
  readonly #onSuspend: () => void;
  readonly #quit = new Deferred<'quit'>();

  /** `onSuspend` is called right before Ctrl-Z takes effect. */
  constructor(stdin: Io['stdin'], onSuspend: () => void) {
    this.#stdin = stdin;
    this.#onSuspend = onSuspend;
    if (!this.#isTerminal) return;
    stdin.setRawMode?.(true);
    stdin.on('data', this.#onInput);
    process.on('SIGCONT', this.#onResume);
  }

  /** Resolves when `q` is typed. */
  get quit(): Promise<'quit'> {
    return this.#quit.promise;
  }

  get #isTerminal(): boolean {
    return this.#stdin.isTTY === true;
  }

  readonly #onInput = (typed: Buffer | string): void => {
    const keys = String(typed);
    if (keys.includes(CTRL_C)) process.kill(process.pid, 'SIGINT');
    else if (keys.includes('q')) this.#quit.resolve('quit');
    else if (keys.includes(CTRL_Z)) {
      this.#onSuspend();
      this.#stdin.setRawMode?.(false);
      // Suspend the whole process group (pid 0), as Ctrl-Z does when the terminal is not in raw mode.
      process.kill(0, 'SIGTSTP');
    }
  };

  readonly #onResume = (): void => void this.#stdin.setRawMode?.(true);

  [Symbol.dispose](): void {
    if (!this.#isTerminal) return;
    process.off('SIGCONT', this.#onResume);
    this.#stdin.off('data', this.#onInput);
    this.#stdin.setRawMode?.(false);
    this.#stdin.pause();
  }
}
