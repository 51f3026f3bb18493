/**
 * Stops Node's HTTP/1.1 parser behind the last request of a connection. The parser reads all that has arrived in one
 * turn, and one read can hold thousands of requests, or ten thousand chunks of a body. Forty connections with such
 * chunks blocked a node for seconds. Node.js has no public way to stop the parser, so this wraps its callback.
 */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';

/** The result with which the callback makes the parser skip the rest of its data, as after an upgrade. */
const STOP = 2;

/**
 * Skips every request that arrives once `isLast` returns true, and a chunked body of the request that made it true.
 * Call it after the HTTP server has taken the connection.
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
export function parserOf(socket: Duplex): object | null {
  return 'parser' in socket && typeof socket.parser === 'object' ? socket.parser : null;
}

export function isChunked({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined;
}

/** Returns true if the HTTP parser has rejected bytes. That is also how it reports the rest of a skipped request. */
export function isParseError(error: Error): boolean {
  return 'code' in error && String(error.code).startsWith('HPE_');
}
