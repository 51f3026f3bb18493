/**
 * The interface through which a command accesses its process, such as the standard streams. Tests substitute
 * a fake.
 */
import type { Readable, Writable } from 'node:stream';

export interface Io {
  readonly stdin: Readable & {
    readonly isTTY?: boolean;
    readonly fd?: number;
  };
  /** Standard output, for results only. */
  readonly stdout: OutputStream;
  /** Standard error, for errors, progress and all other messages. */
  readonly stderr: OutputStream;
  readonly env: Readonly<Record<string, string | undefined>>;
}

export type OutputStream = Writable & {
  readonly isTTY?: boolean;
  readonly fd?: number;
  readonly columns?: number | undefined;
};

/** Writes a chunk and respects backpressure: waits for `drain`, so that output does not pile up in memory. */
export async function writeWithBackpressure(stream: Writable, chunk: string | Uint8Array): Promise<void> {
  if (stream.write(chunk) || stream.destroyed) return;
  await new Promise<void>((resolve) => {
    const go = (): void => {
      stream.off('drain', go);
      stream.off('close', go);
      resolve();
    };
    stream.once('drain', go);
    stream.once('close', go);
  });
}

/**
 * Waits until the stream's buffer is flushed, for at most `withinMs`. At exit, Node.js discards buffered
 * output that did not fit into a pipe.
 */
export async function waitForFlush(stream: Writable, withinMs: number): Promise<void> {
  if (stream.writableLength === 0 || stream.destroyed) return;
  await new Promise<void>((resolve) => {
    const timer = setTimeout(resolve, withinMs);
    stream.write('', () => {
      clearTimeout(timer);
      resolve();
    });
  });
}
