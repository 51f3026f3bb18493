import type { ConnectionId } from '../contract/loop-io.ts';

/**
 * The most bytes to send in one turn, to `all` connections together and to `each`. The last message may exceed them.
 */
export interface TurnLimits {
  readonly all: number;
  readonly each: number;
}

/**
 * Limits what is sent in one turn of the loop, to all connections together and to each, so that all of them are served.
 */
export class TurnBytes {
  readonly #limits: TurnLimits;
  #all = 0;
  #each = new Map<ConnectionId, number>();

  constructor(limits: TurnLimits) {
    this.#limits = limits;
  }

  begin(): void {
    this.#all = 0;
    // A new map costs less than clearing one that V8 treats as long-lived.
    if (this.#each.size > 0) this.#each = new Map();
  }

  sent(connection: ConnectionId, bytes: number): void {
    this.#all += bytes;
    this.#each.set(connection, (this.#each.get(connection) ?? 0) + bytes);
  }

  /** Whether this connection is still below the per-connection byte limit of this turn. Ignores the total limit. */
  allowsOf(connection: ConnectionId): boolean {
    return (this.#each.get(connection) ?? 0) < this.#limits.each;
  }

  /** Whether both this connection and all connections together are still below their byte limits for this turn. */
  allows(connection: ConnectionId): boolean {
    return this.#all < this.#limits.all && this.allowsOf(connection);
  }
}
