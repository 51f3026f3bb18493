/**
 * Limits the concurrent handshakes with each address. If a process with hundreds of clients began all their TLS
 * handshakes at once, they would share the CPU evenly and all time out together, again after each retry. Addresses are
 * independent, so a frozen node delays no connection to another one, and a process with few clients never waits.
 */
import { messageOf } from '../../wire/thrown.ts';
import type { ClientSocket, SocketEvents } from './platform.ts';

export const MAX_CONCURRENT_HANDSHAKES = 16;

interface AddressQueue {
  activeCount: number;
  /** Each client has at most one connection attempt per address, which bounds this set. */
  readonly waiting: Set<() => void>;
}

export class HandshakeQueue {
  readonly #queues = new Map<string, AddressQueue>();

  /** Calls `connect` now or when it is this socket's turn. The handshake lasts until the socket opens or closes. */
  open(url: string, events: SocketEvents, connect: (events: SocketEvents) => ClientSocket): ClientSocket {
    const queue = this.#queues.get(url) ?? { activeCount: 0, waiting: new Set() };
    let socket: ClientSocket | undefined;
    let isActive = false;
    const finish = (): void => {
      if (!isActive) return;
      isActive = false;
      queue.activeCount -= 1;
      this.#startWaiting(url, queue);
    };
    const start = (): void => {
      socket = connect({
        ...events,
        opened: () => {
          finish();
          events.opened();
        },
        closed: (...reason) => {
          finish();
          events.closed(...reason);
        },
      });
      isActive = true;
      queue.activeCount += 1;
      this.#queues.set(url, queue);
    };
    const startLater = (): void => {
      try {
        start();
      } catch (error) {
        queueMicrotask(() => events.closed(`cannot open a WebSocket: ${messageOf(error)}`));
      }
    };
    if (queue.activeCount < MAX_CONCURRENT_HANDSHAKES) start();
    else queue.waiting.add(startLater);
    return {
      send: (frame) => socket?.send(frame),
      close: () => {
        if (queue.waiting.delete(startLater))
          queueMicrotask(() => events.closed('the connection was closed'));
        socket?.close();
      },
    };
  }

  #startWaiting(url: string, queue: AddressQueue): void {
    for (const start of queue.waiting) {
      if (queue.activeCount >= MAX_CONCURRENT_HANDSHAKES) break;
      queue.waiting.delete(start);
      start();
    }
    if (queue.activeCount === 0) this.#queues.delete(url);
  }
}
