/**
 * Closes connections that send their data in thousands of small pieces: the chunks of an HTTP/1.1 body, or
 * TLS records. Node.js handles all pieces that have arrived in one turn, and a piece of one byte costs as
 * much as one of a kilobyte. Without a limit, four connections with such pieces block a node for 0.4 s.
 */
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';

import type { Clock } from '../../base/clock.ts';
import {
  abortRequestAndSkipBody,
  observeBodyChunks,
  observeParserReads,
} from '../node-internals/http-parser.ts';
import { observeStreamReads, suspendReads } from '../node-internals/streams.ts';
import type { HttpRejection } from './header-checks.ts';
import { formatRawRejection } from './rejections.ts';

/** The most small pieces of a connection in one turn. */
export const MAX_SMALL_CHUNKS = {
  /**
   * Node.js stops reading a body after 64 KiB until its handler wants more, so chunks of 64 bytes stay below
   * this.
   */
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
  message: 'the body has too many small chunks; use larger chunks or set Content-Length',
};

interface ChunkGuardOptions {
  readonly clock: Clock;
  /**
   * Nodes with credentials have no limit: they are trusted, and a closed link would fail requests of clients.
   */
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

  /**
   * Counts the pieces that the HTTP/1.1 parser reads. Call it after the HTTP server has taken the connection.
   */
  monitorHttpParser(socket: Duplex): void {
    const reject = (): void => {
      if (this.#options.isResponsePending(socket) && !socket.destroyed) {
        socket.write(formatRawRejection(SMALL_CHUNKS));
      }
      this.#dropAbusiveConnection(socket);
      abortRequestAndSkipBody(socket);
    };
    observeBodyChunks(
      socket,
      createSmallChunkCounter(this.#options.clock, () => MAX_SMALL_CHUNKS.chunks, reject),
    );
    if (socket instanceof TLSSocket) observeParserReads(socket, this.#createTlsRecordCounter(socket));
  }

  /** Counts the records that pass through the socket's stream, as those of WebSocket and HTTP/2 do. */
  monitorTlsRecords(socket: TLSSocket): void {
    observeStreamReads(socket, this.#createTlsRecordCounter(socket));
  }

  #createTlsRecordCounter(socket: Duplex): SmallChunkCounter {
    const maxIdentified = this.#options.isForNodes
      ? Number.POSITIVE_INFINITY
      : MAX_SMALL_CHUNKS.identifiedRecords;
    const max = (): number =>
      this.identified.has(socket) ? maxIdentified : MAX_SMALL_CHUNKS.anonymousRecords;
    return createSmallChunkCounter(this.#options.clock, max, () => this.#dropAbusiveConnection(socket));
  }

  #dropAbusiveConnection(socket: Duplex): void {
    if (socket.destroyed) return;
    this.#options.onClose();
    socket.destroy();
    // A connection costs about 10 ms until it is closed, so hundreds of them must not be handled in one turn.
    const resume = suspendReads(this.#options.httpConnections());
    this.#options.clock.schedule(0, resume);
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
