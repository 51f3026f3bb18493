import type { LogIndex } from '../contract/types.ts';

interface Flight {
  readonly lastIndex: LogIndex;
  readonly bytes: number;
}

/** Unanswered appends to one peer, bounded by number and bytes. An empty window admits an append of any size. */
export class Window {
  readonly #messagesMax: number;
  readonly #bytesMax: number;
  readonly #flights: Flight[] = [];
  #bytes = 0;

  constructor(messagesMax: number, bytesMax: number) {
    this.#messagesMax = messagesMax;
    this.#bytesMax = bytesMax;
  }

  get messages(): number {
    return this.#flights.length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the unacknowledged appends, so that the simulator can compare states. */
  inside(): unknown {
    return this.#flights;
  }

  get full(): boolean {
    return this.#flights.length >= this.#messagesMax || (this.#bytes >= this.#bytesMax && this.messages > 0);
  }

  add(lastIndex: LogIndex, bytes: number): void {
    this.#flights.push({ lastIndex, bytes });
    this.#bytes += bytes;
  }

  /** Removes appends up to `match`, which the peer has acknowledged. */
  release(match: LogIndex): void {
    let count = 0;
    for (const flight of this.#flights) {
      if (flight.lastIndex > match) break;
      this.#bytes -= flight.bytes;
      count += 1;
    }
    if (count > 0) this.#flights.splice(0, count);
  }
}
