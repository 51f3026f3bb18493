/**
 * Holds the new gRPC connections of a node that is not ready, without responding to them. A client sends
 * calls only over a connection whose server has responded, so it uses the other nodes meanwhile. If the
 * connection were closed instead, the client would wait for up to two minutes before it tried this node
 * again.
 */
import type { Socket } from 'node:net';

import type { Cancel, Clock } from '../../../base/clock.ts';

/** A connection is closed after this time, so that a client that waits for this node alone tries another. */
const MAX_WAIT_MS = 5_000;
const MAX_WAITING = 1_024;

export class WaitingConnections {
  readonly #clock: Pick<Clock, 'schedule'>;
  readonly #waiting = new Map<Socket, { readonly serve: () => void; readonly cancel: Cancel }>();

  constructor(clock: Pick<Clock, 'schedule'>) {
    this.#clock = clock;
  }

  add(socket: Socket, serve: () => void): void {
    if (this.#waiting.size >= MAX_WAITING) return void socket.destroy();
    const cancel = this.#clock.schedule(MAX_WAIT_MS, () => {
      this.#waiting.delete(socket);
      socket.destroy();
    });
    this.#waiting.set(socket, { serve, cancel });
  }

  serveAll(): void {
    for (const { serve, cancel } of this.#waiting.values()) {
      cancel();
      serve();
    }
    this.#waiting.clear();
  }

  closeAll(): void {
    for (const [socket, { cancel }] of this.#waiting) {
      cancel();
      socket.destroy();
    }
    this.#waiting.clear();
  }
}
