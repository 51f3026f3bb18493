/**
 * Sends large bodies of HTTP responses with backpressure. A page of values can be six times as large in JSON
 * as in memory, and thousands of pages may be requested concurrently. So a body is encoded in pieces, each
 * after the previous piece was flushed. The pieces run in the scheduler's lane `io`, so that other requests
 * and heartbeats are handled in between. Large request bodies are read piece by piece in the same lane.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';

import type { Principal } from '../../../kv/contract/principal.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { ClientMemory, Reservation } from '../../loop/clients/client-memory.ts';
import type { IoLane } from '../../scheduling/io-lane.ts';
import type { Micros } from '../../scheduling/lane.ts';

/** The cost of one piece of a body, with the system call that sends or receives it. */
const PIECE_US: Micros = 1_000;

export interface ResponseBody {
  /** The bytes of memory that the body holds until its last piece is created. */
  readonly bytes: number;
  /** The body in pieces, which are created lazily. Each piece takes less than a millisecond to create. */
  readonly pieces: Iterable<Uint8Array>;
}

interface BodyInProgress {
  readonly principal: Principal;
  readonly response: ServerResponse;
  readonly pieces: Iterator<Uint8Array>;
  readonly reservation: Reservation;
}

export class HttpBodies {
  readonly memory: ClientMemory;
  readonly #lane: IoLane;

  constructor(memory: ClientMemory, lane: IoLane) {
    this.memory = memory;
    this.#lane = lane;
  }

  /** Resolves when the next piece of a request's body may be read. */
  async waitForTurn(principal: Principal): Promise<void> {
    await new Promise<void>((resolve) => {
      const run = (): 'done' => {
        this.#lane.charge(principal, PIECE_US);
        resolve();
        return 'done';
      };
      this.#lane.add({ principal, run });
    });
  }

  /** Sends a body in pieces. The status line and the headers must have been written already. */
  send(response: ServerResponse, body: ResponseBody, principal: Principal): void {
    const reservation = this.#openReservation(response, principal);
    if (reservation === null) return;
    const sending = { principal, response, pieces: body.pieces[Symbol.iterator](), reservation };
    this.memory.setUsage(reservation, 0, body.bytes);
    this.memory.enforceLimit();
    this.#scheduleNextPiece(sending);
  }

  /**
   * Counts a finished response against the client memory limit while its bytes are still in the socket's send
   * buffer.
   */
  trackUnsent(response: ServerResponse, principal: Principal): void {
    const bytes = response.socket?.writableLength ?? 0;
    if (bytes === 0 || !response.writableEnded) return;
    const reservation = this.#openReservation(response, principal);
    if (reservation === null) return;
    this.memory.setUsage(reservation, bytes, 0);
    this.memory.enforceLimit();
  }

  /** Tracks the memory of a response until it closes. Returns null if the client has already disconnected. */
  #openReservation(response: ServerResponse, principal: Principal): Reservation | null {
    if (response.destroyed) return null;
    const reservation = this.memory.open(principal, () => response.destroy());
    response.once('close', () => this.memory.close(reservation));
    return reservation;
  }

  #scheduleNextPiece(sending: BodyInProgress): void {
    const { principal, response } = sending;
    if (response.destroyed) return;
    const forget = (): void => this.#lane.delete(task);
    const run = (): 'done' => {
      response.off('close', forget);
      this.#lane.charge(principal, PIECE_US);
      this.#sendPiece(sending);
      return 'done';
    };
    const task = { principal, run };
    // The task holds the body's memory, so it must not outlast the response.
    response.once('close', forget);
    this.#lane.add(task);
  }

  #sendPiece(sending: BodyInProgress): void {
    const { response, pieces, reservation } = sending;
    const piece = pieces.next();
    if (piece.done === true) {
      response.end();
      return;
    }
    response.write(piece.value, () => {
      this.memory.setUsage(reservation, 0);
      this.#scheduleNextPiece(sending);
    });
    this.memory.setUsage(reservation, response.socket?.writableLength ?? 0);
  }
}

// Reads the bodies of HTTP requests.

const INITIAL_BUFFER_BYTES = 4 * 1024;

/**
 * Reads the body of a request. Rejects with REQUEST_TOO_LARGE if it exceeds `maxBytes`. Until the body is
 * complete, its buffer counts against the client memory limit.
 */
export async function readBody(
  request: IncomingMessage,
  { principal, bodies }: { readonly principal: Principal; readonly bodies: HttpBodies },
  maxBytes: number,
): Promise<Buffer> {
  const { memory } = bodies;
  const reservation = memory.open(principal, () => request.destroy(), 'requests');
  // Copy into one growing buffer instead of keeping a list of chunks: a client may send its body in tiny
  // chunks.
  let body: Buffer = Buffer.allocUnsafeSlow(INITIAL_BUFFER_BYTES);
  let bytes = 0;
  try {
    for await (const chunk of request.iterator({ destroyOnReturn: false })) {
      const piece = Buffer.isBuffer(chunk) ? chunk : Buffer.from(String(chunk));
      bytes += piece.length;
      if (bytes > maxBytes) break;
      // Yield to other work before copying more of a large body. Copying hundreds of bodies at once would
      // block heartbeats long enough to cause an election.
      if (bytes > INITIAL_BUFFER_BYTES) await bodies.waitForTurn(principal);
      if (bytes > body.length) body = growBuffer(body, Math.max(bytes, 2 * body.length));
      piece.copy(body, bytes - piece.length);
      memory.setRequestBytes(reservation, body.length);
    }
  } finally {
    memory.close(reservation);
  }
  if (bytes <= maxBytes) return body.subarray(0, bytes);
  // Read and discard the rest of the body, because the next request follows it on this connection.
  request.resume();
  const details = { limit: maxBytes };
  throw new QuorateError('REQUEST_TOO_LARGE', `the request body exceeds ${maxBytes} bytes`, { details });
}

function growBuffer(body: Buffer, length: number): Buffer {
  const larger = Buffer.allocUnsafeSlow(length);
  body.copy(larger);
  return larger;
}
