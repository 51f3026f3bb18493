/**
 * Closes connections that send their data in thousands of small pieces: the chunks of an HTTP/1.1 body, or TLS records.
 * Node.js handles all pieces that have arrived in one turn, and a piece of one byte costs as much as one of a kilobyte.
 * Four connections with such pieces blocked a node for 0.4 s. Node.js has no event for either kind of piece, so this
 * wraps callbacks of its HTTP parser.
 */
import { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type { HttpRejection } from './header-checks.ts';
import type { Clock } from '../sockets/clock.ts';
import { parserOf } from '../node-internals/http-parser.ts';
import { formatRawRejection } from './rejections.ts';

/** The most small pieces of a connection in one turn. */
export const MAX_PIECES = {
  /** Node.js stops reading a body after 64 KiB until its handler wants more, so chunks of 64 bytes stay below this. */
  chunks: 1_024,
  anonymousRecords: 256,
  /** Each request in flight may be several records, and they arrive together after a pause of the node. */
  identifiedRecords: 8_192,
} as const;
const SMALL_BYTES = 1_024;
/** Up to this count no timer is started, so that a usual request costs none. */
const UNTIMED_PIECES = 64;

const SMALL_CHUNKS: HttpRejection = {
  status: 400,
  code: 'INVALID_ARGUMENT',
  message: 'the body has too many small chunks; send larger ones, or a Content-Length',
};

interface ChunkGuardOptions {
  readonly clock: Clock;
  /** Nodes with credentials have no limit: they are trusted, and a closed link would fail requests of clients. */
  readonly isForNodes: boolean;
  /** Returns all connections except established WebSockets. */
  httpConnections(): readonly Duplex[];
  isResponsePending(socket: Duplex): boolean;
  /** Called before a connection is closed. */
  onClose(): void;
}

export class SmallChunkGuard {
  /** The connections that have sent a request with credentials. */
  readonly identified = new WeakSet<Duplex>();
  readonly #options: ChunkGuardOptions;

  constructor(options: ChunkGuardOptions) {
    this.#options = options;
  }

  /** Counts the pieces that the HTTP/1.1 parser reads. Call it after the HTTP server has taken the connection. */
  monitorHttpParser(socket: Duplex): void {
    const reject = (): void => {
      if (this.#options.isResponsePending(socket) && !socket.destroyed)
        socket.write(formatRawRejection(SMALL_CHUNKS));
      this.#dropAbusiveConnection(socket);
      abortRequestAndSkipBody(socket);
    };
    installBodyChunkCounter(
      socket,
      createSmallChunkCounter(this.#options.clock, () => MAX_PIECES.chunks, reject),
    );
    if (socket instanceof TLSSocket) installTlsRecordCounter(socket, this.#createTlsRecordCounter(socket));
  }

  /** Counts the records that pass through the socket's stream, as those of WebSocket and HTTP/2 do. */
  monitorTlsRecords(socket: TLSSocket): void {
    const count = this.#createTlsRecordCounter(socket);
    const push = socket.push.bind(socket);
    socket.push = (record: unknown, encoding) => {
      if (Buffer.isBuffer(record)) count(record.length);
      return !socket.destroyed && push(record, encoding);
    };
  }

  #createTlsRecordCounter(socket: Duplex): SmallChunkCounter {
    const maxIdentified = this.#options.isForNodes ? Number.POSITIVE_INFINITY : MAX_PIECES.identifiedRecords;
    const max = (): number => (this.identified.has(socket) ? maxIdentified : MAX_PIECES.anonymousRecords);
    return createSmallChunkCounter(this.#options.clock, max, () => this.#dropAbusiveConnection(socket));
  }

  #dropAbusiveConnection(socket: Duplex): void {
    if (socket.destroyed) return;
    this.#options.onClose();
    socket.destroy();
    pauseReadsForOneTurn(this.#options.httpConnections(), this.#options.clock);
  }
}

/** Receives the size of each piece. */
type SmallChunkCounter = (bytes: number) => void;

/** Returns a counter that calls `exceeded` for each small piece beyond `max()` in a turn. */
function createSmallChunkCounter(clock: Clock, max: () => number, exceeded: () => void): SmallChunkCounter {
  let pieces = 0;
  return (bytes) => {
    if (bytes >= SMALL_BYTES) return;
    pieces += 1;
    if (pieces > max()) exceeded();
    if (pieces !== UNTIMED_PIECES) return;
    clock.schedule(0, () => {
      pieces = 0;
    });
  };
}

const chunkCounters = new WeakMap<object, SmallChunkCounter>();
/** Node.js reuses a parser for other connections, together with its callback for chunks. */
const wrappedParsers = new WeakSet<object>();

function installBodyChunkCounter(socket: Duplex, count: SmallChunkCounter): void {
  const parser = parserOf(socket);
  if (parser === null) return;
  chunkCounters.set(socket, count);
  if (wrappedParsers.has(parser)) return;
  wrappedParsers.add(parser);
  wrapChunkCallback(parser);
}

/** This is a function of its own, so that the wrapper does not keep the parser's first connection in memory. */
function wrapChunkCallback(parser: object): void {
  hookParserCallback(parser, 'kOnBody', (chunk) => {
    if (Buffer.isBuffer(chunk)) chunkCounters.get(Reflect.get(parser, 'socket'))?.(chunk.length);
  });
}

/** Counts the records that the HTTP parser reads. They bypass the socket's stream. */
function installTlsRecordCounter(socket: Duplex, count: SmallChunkCounter): void {
  const parser = parserOf(socket);
  if (parser === null) return;
  // The parser reports the number of bytes, or an error.
  hookParserCallback(parser, 'kOnExecute', (result) => count(typeof result === 'number' ? result : 0));
}

/**
 * Aborts the request whose body is being parsed, and makes the parser skip the other chunks that it has already read.
 * They can be ten thousand. The caller must close the connection, and accept no further request on it.
 */
function abortRequestAndSkipBody(socket: Duplex): void {
  const parser = parserOf(socket);
  if (parser === null) return;
  const slot: unknown = Reflect.get(parser.constructor, 'kOnBody');
  const [request, free]: readonly unknown[] = [Reflect.get(parser, 'incoming'), Reflect.get(parser, 'free')];
  if (typeof slot !== 'number' || typeof free !== 'function' || !(request instanceof IncomingMessage)) return;
  // Its handler must not take the shortened body for a complete one.
  request.destroy();
  const callback: unknown = Reflect.get(parser, slot);
  Reflect.set(parser, slot, null);
  // Node.js calls `free` when it puts the parser aside for another connection.
  Reflect.set(parser, 'free', (): unknown => {
    Reflect.set(parser, slot, callback);
    Reflect.deleteProperty(parser, 'free');
    return Reflect.apply(free, parser, []);
  });
}

/**
 * Reads nothing more from these connections in this turn. A connection costs about 10 ms until it is closed, so
 * hundreds of them must not be handled in one turn. `socket.pause` would not do: the HTTP server and the handlers own
 * that state.
 */
function pauseReadsForOneTurn(sockets: readonly Duplex[], clock: Clock): void {
  const call = (method: 'readStop' | 'readStart'): void => {
    for (const socket of sockets) {
      const handle = Object(Reflect.get(socket, '_handle'));
      // `reading` says whether Node.js wants data. Neither method changes it.
      if (handle.reading === true) handle[method]?.();
    }
  };
  call('readStop');
  clock.schedule(0, () => call('readStart'));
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
    observe(values[0]);
    return Reflect.apply(callback, parser, values);
  });
}
