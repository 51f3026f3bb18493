/** Tells when progress may use the terminal, on which the command also prints its output and notices. */
import { fstatSync, readFileSync } from 'node:fs';
import { Writable } from 'node:stream';

import type { Io, OutputStream } from './io.ts';

/** Progress appears once the command has printed nothing for this long. */
const QUIET_MS = 1_000;
const NEWLINE = 0x0a;

export class SharedTerminal implements Disposable {
  /** Standard error, for the progress itself. */
  readonly stream: OutputStream;
  readonly #restore = new DisposableStack();
  #lastWriteAtMs = performance.now();
  #isAtLineStart = true;
  #pipe: 'unused' | 'used' | 'ignored' = 'unused';

  /**
   * Calls `beforeWrite` before anything else reaches the terminal. The streams themselves are intercepted, so
   * that no writer can bypass this, not even a warning of Node.js.
   */
  constructor({ stdout, stderr }: Io, beforeWrite: () => void) {
    const write = stderr.write.bind(stderr);
    this.stream = Object.defineProperties(
      new Writable({
        write: (chunk: Buffer, _encoding, done) => {
          write(chunk);
          done();
        },
      }),
      { isTTY: { value: true }, columns: { get: () => stderr.columns } },
    );
    const onPrint = (chunk: string | Uint8Array): void => {
      beforeWrite();
      this.#lastWriteAtMs = performance.now();
      this.#isAtLineStart = typeof chunk === 'string' ? chunk.endsWith('\n') : chunk.at(-1) === NEWLINE;
    };
    this.#intercept(stderr, onPrint);
    if (stdout.isTTY === true) {
      this.#intercept(stdout, onPrint);
    } else if (isPipe(stdout)) {
      this.#intercept(stdout, () => {
        if (this.#pipe !== 'unused') return;
        beforeWrite();
        this.#pipe = 'used';
      });
    }
  }

  /** False also after output to a pipe, because its reader, such as `less`, may print at any time. */
  get isFree(): boolean {
    const isQuiet = this.#isAtLineStart && performance.now() - this.#lastWriteAtMs >= QUIET_MS;
    return isQuiet && this.#pipe !== 'used' && !isBackgroundJob();
  }

  ignorePipe(): void {
    this.#pipe = 'ignored';
  }

  /** Prints a line of progress that stays. It overwrites the `^C` that the terminal may have echoed. */
  printLine(line: string): void {
    this.stream.write(`${this.#isAtLineStart ? '\r' : '\n'}${line}\n`);
    this.#isAtLineStart = true;
  }

  /** Notes that the user has finished a line of input, whose echo this process does not see. */
  markLineEnded(): void {
    this.#isAtLineStart = true;
    this.#lastWriteAtMs = performance.now();
  }

  [Symbol.dispose](): void {
    this.#restore.dispose();
  }

  #intercept(stream: OutputStream, listener: (chunk: string | Uint8Array) => void): void {
    const write = stream.write.bind(stream);
    stream.write = new Proxy(write, {
      apply: (target, self, args: [string | Uint8Array]) => {
        if (args[0].length > 0) listener(args[0]);
        return Reflect.apply(target, self, args);
      },
    });
    this.#restore.defer(() => void (stream.write = write));
  }
}

function isPipe({ fd }: OutputStream): boolean {
  if (fd === undefined) return false;
  const file = fstatSync(fd);
  // Some shells connect commands with sockets.
  return file.isFIFO() || file.isSocket();
}

/** Whether the shell has given the terminal to another job, as after `&`. Only Linux tells. */
function isBackgroundJob(): boolean {
  try {
    const fields = readFileSync('/proc/self/stat', 'latin1').split(') ').at(-1) ?? '';
    const [, , group, , , foregroundGroup] = fields.split(' ');
    return foregroundGroup !== '-1' && foregroundGroup !== group;
  } catch {
    return false;
  }
}
