/** Reads a file or a stream from its start to its end, in parts of any length. */
import type { FileHandle } from 'node:fs/promises';

export interface ByteSource {
  /** Returns the next `length` bytes, or fewer at the end. */
  read(length: number): Promise<Buffer>;
  close(): Promise<void>;
}

export function fileSource(file: FileHandle): ByteSource {
  return {
    read: (length) =>
      fill(length, async (part, at) => (await file.read(part, at, length - at, null)).bytesRead),
    close: () => file.close(),
  };
}

export function streamSource(pieces: AsyncIterable<Uint8Array>): ByteSource {
  const iterator = pieces[Symbol.asyncIterator]();
  let rest: Uint8Array = new Uint8Array(0);
  const copyNext = async (part: Buffer, at: number): Promise<number> => {
    while (rest.length === 0) {
      const next = await iterator.next();
      if (next.done === true) return 0;
      rest = next.value;
    }
    const count = Math.min(rest.length, part.length - at);
    part.set(rest.subarray(0, count), at);
    rest = rest.subarray(count);
    return count;
  };
  return {
    read: (length) => fill(length, copyNext),
    close: async () => {
      await iterator.return?.();
    },
  };
}

/** Fills a new buffer by calls of `copyNext`, which returns how many bytes it has copied: 0 at the end. */
async function fill(
  length: number,
  copyNext: (part: Buffer, at: number) => Promise<number>,
): Promise<Buffer> {
  const part = Buffer.allocUnsafe(length);
  let filled = 0;
  while (filled < length) {
    const count = await copyNext(part, filled);
    if (count === 0) break;
    filled += count;
  }
  return part.subarray(0, filled);
}
