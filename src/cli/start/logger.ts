/** The stream for the log of a node: standard error. A log that cannot be written never stops the node. */
import { write, writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { Writable } from 'node:stream';
import { WriteStream as Terminal } from 'node:tty';
import { makeNonBlocking, bufferedChunksOf } from '../../transport/node-internals/streams.ts';
import type { Io } from '../terminal/io.ts';

const RETRY_MS = 1_000;

/**
 * Returns the stream for the log, which never blocks the event loop. Node.js itself writes synchronously to terminals
 * and files, so a halted terminal (Ctrl-S) or a hanging disk would stop the node.
 */
export function createLogStream({ stdout, stderr }: Pick<Io, 'stdout' | 'stderr'>): Writable {
  for (const stream of [stdout, stderr]) {
    if (stream instanceof Terminal) makeNonBlocking(stream);
  }
  return stderr instanceof Socket ? stderr : createAsyncStderrStream();
}

/**
 * Writes to standard error in the thread pool. A write that fails, for example on a full disk, is retried. Lines that
 * still wait when the process exits, as after an uncaught exception, are written then, unless the file hangs.
 */
function createAsyncStderrStream(): Writable {
  let begunAtMs = 0;
  const writeAll = (bytes: Buffer, done: () => void): void => {
    write(2, bytes, (error, written) => {
      if (error !== null) setTimeout(() => writeAll(bytes, done), RETRY_MS).unref();
      else if (written < bytes.length) writeAll(bytes.subarray(written), done);
      else done();
    });
  };
  const stream = new Writable({
    writev: (lines, done) => {
      begunAtMs = performance.now();
      writeAll(Buffer.concat(lines.map(({ chunk }) => chunk)), done);
    },
  });
  process.once('exit', () => {
    const waiting = bufferedChunksOf(stream);
    try {
      if (waiting.length > 0 && performance.now() - begunAtMs < RETRY_MS)
        writeSync(2, Buffer.concat(waiting));
    } catch {
      // The log is the only place where this failure could be reported.
    }
  });
  return stream;
}
