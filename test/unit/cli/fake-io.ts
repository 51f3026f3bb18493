import { PassThrough, Writable } from 'node:stream';

import type { Io } from '../../../src/cli/terminal/io.ts';

export interface FakeIo extends Io {
  /** What was written to standard output and standard error so far. */
  readonly captured: {
    readonly out: () => string;
    readonly outBytes: () => Buffer;
    readonly err: () => string;
  };
}

/** Returns standard streams that capture their output. They act as a terminal only if `columns` is given. */
export function fakeIo(
  options: {
    readonly env?: Record<string, string>;
    readonly columns?: number;
    readonly input?: string | Buffer;
  } = {},
): FakeIo {
  const out = collector(options.columns);
  const err = collector(options.columns);
  const stdin = new PassThrough();
  stdin.end(options.input ?? '');
  return {
    stdin,
    stdout: out.stream,
    stderr: err.stream,
    env: options.env ?? {},
    captured: { out: out.text, outBytes: out.bytes, err: err.text },
  };
}

function collector(columns: number | undefined): {
  readonly stream: Io['stdout'];
  readonly text: () => string;
  readonly bytes: () => Buffer;
} {
  const chunks: Buffer[] = [];
  const stream = new Writable({
    write: (chunk: Buffer, _encoding, done) => {
      chunks.push(chunk);
      done();
    },
  });
  const terminal = columns === undefined ? {} : { isTTY: true, columns };
  const bytes = (): Buffer => Buffer.concat(chunks);
  return { stream: Object.assign(stream, terminal), text: () => bytes().toString('utf8'), bytes };
}
