/**
 * Sends large bodies of HTTP responses with backpressure. A page of values can be six times as large in JSON as in
 * memory, and thousands of pages may be requested at once. So a body is encoded in pieces, each after the previous
 * piece was flushed. Each turn of the event loop encodes one piece, round-robin among the callers. Other requests and
 * heartbeats are handled in between. Large request bodies are read piece by piece in the same round-robin queue.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Caller, CallerWeights } from '../../kv/contract/caller.ts';
import type { ClientMemory, Held } from '../clients/client-memory.ts';
import { CallerTurns } from '../contract/caller-turns.ts';
import type { HostClock } from '../contract/host.ts';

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
  readonly #endOfTurn: HostClock['endOfTurn'];
  /**
   * The round-robin queue of body pieces that can be processed now. A request is queued when more of its body has
   * arrived, and a response when its previous piece was flushed.
   */
  readonly #ready: CallerTurns<IncomingMessage | ServerResponse, () => void>;
  #isScheduled = false;

  constructor(memory: ClientMemory, { endOfTurn }: Pick<HostClock, 'endOfTurn'>, weights?: CallerWeights) {
    this.#ready = new CallerTurns(weights);
    this.memory = memory;
    this.#endOfTurn = endOfTurn;
  }

  /** Resolves when the next piece of the request's body may be read. */
  async turnOf(request: IncomingMessage, caller: Caller): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#ready.add(caller, request, resolve);
      this.#schedule();
    });
  }

  /** Sends a body in pieces. The status line and the headers must have been written already. */
  send(response: ServerResponse, body: Body, caller: Caller): void {
    const untaken = this.#follow(response, caller);
    if (untaken === null) return;
    const sending = { caller, response, pieces: body.pieces[Symbol.iterator](), untaken };
    response.once('close', () => this.#ready.take(caller, response));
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
    const { caller, response } = sending;
    if (response.destroyed) return;
    this.#ready.add(caller, response, () => this.#sendPiece(sending));
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#ready.isEmpty) return;
    this.#isScheduled = true;
    this.#endOfTurn(() => {
      this.#isScheduled = false;
      this.#ready.takeFirst()?.();
      this.#schedule();
    });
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
