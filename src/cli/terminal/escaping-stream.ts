/** Standard error as commands get it: no name, path or message that they print can control the terminal. */
import { Writable } from 'node:stream';

import { escapeKeepingNewlines } from '../../base/printable.ts';
import type { Io, OutputStream } from './io.ts';

class EscapingStream extends Writable {
  readonly target: OutputStream;

  constructor(target: OutputStream) {
    super({ decodeStrings: false });
    this.target = target;
  }

  get isTTY(): boolean {
    return this.target.isTTY === true;
  }

  get columns(): number | undefined {
    return this.target.columns;
  }

  override _write(chunk: string | Buffer, _encoding: string, done: () => void): void {
    this.target.write(escapeKeepingNewlines(chunk.toString()));
    done();
  }
}

export function withEscapedStderr(io: Io): Io {
  return {
    // Node.js opens standard input on first use.
    get stdin() {
      return io.stdin;
    },
    stdout: io.stdout,
    stderr: new EscapingStream(unescaped(io.stderr)),
    env: io.env,
  };
}

/** Returns the underlying stream, for colors, cursor movements and logs. Its caller escapes users' text. */
export function unescaped(stream: OutputStream): OutputStream {
  return stream instanceof EscapingStream ? stream.target : stream;
}
