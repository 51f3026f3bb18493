import type { ConnectionId } from '../contract/loop-io.ts';

/**
 * The most bytes to send in one event-loop turn: to `all` connections together, and to `each` single connection. The
 * last message may exceed a limit.
 */
export interface TurnLimits {
  readonly all: number;
  readonly each: number;
}

/** Limits the bytes sent in one event-loop turn, in total and per connection, so that every connection gets a share. */
export class TurnBytes {
  readonly #limits: TurnLimits;
  #all = 0;
  #each = new Map<ConnectionId, number>();

  constructor(limits: TurnLimits) {
    this.#limits = limits;
  }

  begin(): void {
    this.#all = 0;
    // Replace the map instead of clearing it: clearing is slower once V8 has moved the map to its old generation.
    if (this.#each.size > 0) this.#each = new Map();
  }

  sent(connection: ConnectionId, bytes: number): void {
    this.#all += bytes;
    this.#each.set(connection, (this.#each.get(connection) ?? 0) + bytes);
  }

  /** Whether this connection is below its own byte limit for this event-loop turn. Ignores the total limit. */
  allowsOf(connection: ConnectionId): boolean {
    return (this.#each.get(connection) ?? 0) < this.#limits.each;
  }

  /** Whether this connection, and all connections together, are below their byte limits for this event-loop turn. */
  allows(connection: ConnectionId): boolean {
    return this.#all < this.#limits.all && this.allowsOf(connection);
  }
}
