/**
 * Hooks into Node's HTTP/1.1 parser. The parser reads all that has arrived in one turn, and one read can hold
 * thousands of requests, or ten thousand chunks of a body. Forty connections with such chunks can block a
 * node for seconds. Node.js has no public way to observe or stop the parser, so these functions wrap its
 * callbacks.
 */
import { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';

/** The result with which the callback makes the parser skip the rest of its data, as after an upgrade. */
const STOP = 2;

/**
 * Skips every request that arrives once `isLast` returns true, and a chunked body of the request that made it
 * true. Call it after the HTTP server has taken the connection.
 */
export function stopParserAfterLastRequest(socket: Duplex, isLast: () => boolean): void {
  const parser = parserOf(socket);
  if (parser === null || !('onIncoming' in parser)) return;
  const { onIncoming } = parser;
  if (typeof onIncoming !== 'function') return;
  parser.onIncoming = (request: IncomingMessage, keepAlive: boolean): unknown => {
    if (isLast()) return STOP;
    const result: unknown = Reflect.apply(onIncoming, parser, [request, keepAlive]);
    return isLast() && isChunked(request) ? STOP : result;
  };
}

/** Returns the HTTP/1.1 parser that Node.js has given to the connection, if any. */
function parserOf(socket: Duplex): object | null {
  return 'parser' in socket && typeof socket.parser === 'object' ? socket.parser : null;
}

export function isChunked({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined;
}

/**
 * Returns true if the HTTP parser has rejected bytes. That is also how it reports the rest of a skipped
 * request.
 */
export function isParseError(error: Error): boolean {
  return 'code' in error && String(error.code).startsWith('HPE_');
}

const chunkCounters = new WeakMap<object, (bytes: number) => void>();
/** Node.js reuses a parser for other connections, together with its callback for chunks. */
const wrappedParsers = new WeakSet<object>();

/** Reports the size of each piece of a body. */
export function observeBodyChunks(socket: Duplex, count: (bytes: number) => void): void {
  const parser = parserOf(socket);
  if (parser === null) return;
  chunkCounters.set(socket, count);
  if (wrappedParsers.has(parser)) return;
  wrappedParsers.add(parser);
  wrapChunkCallback(parser);
}

/**
 * This is a function of its own, so that the wrapper does not keep the parser's first connection in memory.
 */
function wrapChunkCallback(parser: object): void {
  hookParserCallback(parser, 'kOnBody', (chunk) => {
    if (Buffer.isBuffer(chunk)) chunkCounters.get(Reflect.get(parser, 'socket'))?.(chunk.length);
  });
}

/**
 * Reports the size of each read of the parser: with TLS, of each record. These bypass the socket's stream.
 */
export function observeParserReads(socket: Duplex, count: (bytes: number) => void): void {
  const parser = parserOf(socket);
  if (parser === null) return;
  // The parser reports the number of bytes, or an error.
  hookParserCallback(parser, 'kOnExecute', (result) => count(typeof result === 'number' ? result : 0));
}

/**
 * Aborts the request whose body is being parsed, and makes the parser skip the other chunks that it has
 * already read. They can be ten thousand. The caller must close the connection, and accept no further request
 * on it.
 */
export function abortRequestAndSkipBody(socket: Duplex): void {
  const parser = parserOf(socket);
  if (parser === null) return;
  const slot: unknown = Reflect.get(parser.constructor, 'kOnBody');
  const request: unknown = Reflect.get(parser, 'incoming');
  const free: unknown = Reflect.get(parser, 'free');
  if (typeof slot !== 'number' || typeof free !== 'function' || !(request instanceof IncomingMessage)) return;
  // Its handler must not take the shortened body for a complete one.
  request.destroy();
  const callback: unknown = Reflect.get(parser, slot);
  Reflect.set(parser, slot, null);
  const restore = (): void => {
    socket.off('close', restore);
    Reflect.set(parser, slot, callback);
    Reflect.deleteProperty(parser, 'free');
  };
  // Node.js calls `free` when it puts the parser aside for another connection. If a later version does not,
  // that connection must still receive its bodies.
  Reflect.set(parser, 'free', (): unknown => {
    restore();
    return Reflect.apply(free, parser, []);
  });
  socket.once('close', restore);
}

function hookParserCallback(
  parser: object,
  name: 'kOnBody' | 'kOnExecute',
  observe: (first: unknown) => void,
): void {
  const slot: unknown = Reflect.get(parser.constructor, name);
  if (typeof slot !== 'number') return;
  const callback: unknown = Reflect.get(parser, slot);
  if (typeof callback !== 'function') return;
  Reflect.set(parser, slot, (...values: readonly unknown[]): unknown => {
    // Node.js goes on calling a callback that was removed during a read.
    if (Reflect.get(parser, slot) === null) return undefined;
    observe(values[0]);
    return Reflect.apply(callback, parser, values);
  });
}
