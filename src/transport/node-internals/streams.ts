/** Hooks into the streams of Node.js, and into the native handles below them. */
import type { Duplex, Writable } from 'node:stream';

/** Reports the size of each read, also while the stream is paused: with TLS, of each record. */
export function observeStreamReads(socket: Duplex, count: (bytes: number) => void): void {
  const push = socket.push.bind(socket);
  socket.push = (record: unknown, encoding) => {
    if (Buffer.isBuffer(record)) count(record.length);
    return !socket.destroyed && push(record, encoding);
  };
}

/**
 * Reads nothing more from these connections until the returned function is called. `socket.pause` would not
 * do: the HTTP server and the handlers own that state.
 */
export function suspendReads(sockets: readonly Duplex[]): () => void {
  const call = (method: 'readStop' | 'readStart'): void => {
    for (const socket of sockets) {
      const handle = Object(Reflect.get(socket, '_handle'));
      // `reading` says whether Node.js wants data. Neither method changes it.
      if (handle.reading === true) handle[method]?.();
    }
  };
  call('readStop');
  return () => call('readStart');
}

/** Makes writes to a terminal asynchronous. Returns false if the stream's handle has no method for that. */
export function makeNonBlocking(stream: Writable): boolean {
  return Object(Reflect.get(stream, '_handle')).setBlocking?.(false) !== undefined;
}

/** Returns the chunks that wait behind the write in progress. */
export function bufferedChunksOf(stream: Writable): readonly Buffer[] {
  const waiting: readonly { readonly chunk: Buffer }[] = Reflect.get(stream, 'writableBuffer') ?? [];
  return waiting.map(({ chunk }) => chunk);
}
