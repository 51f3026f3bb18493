/**
 * Sends large bodies of HTTP responses with backpressure. A page of values can be six times as large in JSON as in
 * memory, and thousands of pages may be requested at once. So a body is encoded in pieces, each after the previous
 * piece was flushed. The pieces run in the scheduler's lane `io`, so that other requests and heartbeats are handled in
 * between. Large request bodies are read piece by piece in the same lane.
 */
import type { ServerResponse } from 'node:http';
import type { Caller } from '../../kv/contract/caller.ts';
import type { ClientMemory, Held } from '../clients/client-memory.ts';
import type { IoLane } from '../scheduling/io-lane.ts';
import type { Micros } from '../scheduling/lane.ts';

/** The cost of one piece of a body, with the system call that sends or receives it. */
const PIECE_US: Micros = 1_000;

export interface Body {
  /** The bytes of memory that the body holds until its last piece is created. */
  readonly bytes: number;
  /** The body in pieces, which are created lazily. Each piece takes less than a millisecond to create. */
  readonly pieces: Iterable<Uint8Array>;
}

interface Sending {
  readonly caller: Caller;
  readonly response: ServerResponse;
  readonly pieces: Iterator<Uint8Array>;
  readonly untaken: Held;
}

export class HttpBodies {
  readonly memory: ClientMemory;
  readonly #lane: IoLane;

  constructor(memory: ClientMemory, lane: IoLane) {
    this.memory = memory;
    this.#lane = lane;
  }

  /** Resolves when the next piece of a request's body may be read. */
  async turnOf(caller: Caller): Promise<void> {
    await new Promise<void>((resolve) => {
      const run = (): 'done' => {
        this.#lane.charge(caller, PIECE_US);
        resolve();
        return 'done';
      };
      this.#lane.add({ principal: caller, run });
    });
  }

  /** Sends a body in pieces. The status line and the headers must have been written already. */
  send(response: ServerResponse, body: Body, caller: Caller): void {
    const untaken = this.#follow(response, caller);
    if (untaken === null) return;
    const sending = { caller, response, pieces: body.pieces[Symbol.iterator](), untaken };
    this.memory.holds(untaken, 0, body.bytes);
    this.memory.makeRoom();
    this.#continue(sending);
  }

  /**
   * Counts a finished response against the client memory limit while its bytes are still in the socket's send buffer.
   */
  sent(response: ServerResponse, caller: Caller): void {
    const bytes = response.socket?.writableLength ?? 0;
    if (bytes === 0 || !response.writableEnded) return;
    const untaken = this.#follow(response, caller);
    if (untaken === null) return;
    this.memory.holds(untaken, bytes, 0);
    this.memory.makeRoom();
  }

  /** Tracks the memory of a response until it closes. Returns null if the client has already disconnected. */
  #follow(response: ServerResponse, caller: Caller): Held | null {
    if (response.destroyed) return null;
    const untaken = this.memory.opened(caller, () => response.destroy());
    response.once('close', () => this.memory.closed(untaken));
    return untaken;
  }

  #continue(sending: Sending): void {
    const { caller: principal, response } = sending;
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

  #sendPiece(sending: Sending): void {
    const { response, pieces, untaken } = sending;
    const piece = pieces.next();
    if (piece.done === true) {
      response.end();
      return;
    }
    response.write(piece.value, () => {
      this.memory.holds(untaken, 0);
      this.#continue(sending);
    });
    this.memory.holds(untaken, response.socket?.writableLength ?? 0);
  }
}
