/**
 * Limits the concurrent handshakes with each address. If a process with hundreds of clients began all their
 * handshakes at once, they would share the CPU evenly and all time out together, again after each retry.
 * Addresses are independent, so a frozen node delays no connection to another one, and a process with few
 * clients never waits.
 *
 * A client needs only one connection to renew its leases, so clients that have none go first. Otherwise the
 * newest attempt goes first: under a backlog, the oldest one would time out in the middle of its handshake,
 * and waste that work.
 */
import type { Cancel } from '../../base/clock.ts';
import { messageOf } from '../../base/thrown.ts';
import type { ClientSocket, SocketEvents } from './platform.ts';

interface AddressQueue {
  activeCount: number;
  /** Each client has at most one connection attempt per address, which bounds this map. */
  readonly waiting: Map<() => void, ClientSockets>;
}

/** The number of one client's sockets in each state, over all addresses. */
type ClientSockets = Record<'handshaking' | 'open', number>;

export class HandshakeQueue {
  readonly #queues = new Map<string, AddressQueue>();
  readonly #clients = new WeakMap<object, ClientSockets>();
  readonly #maxConcurrent: number;
  readonly #whenStalled: (release: () => void) => Cancel;

  /**
   * `whenStalled` calls `release` once a handshake is only waiting for the network. That handshake continues,
   * but gives up its place. Otherwise a slow link, or one frozen node behind a load balancer, would hold up
   * all other clients.
   */
  constructor(maxConcurrent: number, whenStalled: (release: () => void) => Cancel) {
    this.#maxConcurrent = maxConcurrent;
    this.#whenStalled = whenStalled;
  }

  /**
   * Calls `connect` now or when it is this socket's turn. The handshake lasts until the socket opens or
   * closes. `client` is the same object for all sockets of one client.
   */
  open(
    client: object,
    url: string,
    events: SocketEvents,
    connect: (events: SocketEvents) => ClientSocket,
  ): ClientSocket {
    const queue = this.#queues.get(url) ?? { activeCount: 0, waiting: new Map() };
    const sockets = this.#clients.getOrInsertComputed(client, () => ({ handshaking: 0, open: 0 }));
    let socket: ClientSocket | undefined;
    let state: keyof ClientSockets | null = null;
    /** Set while this socket has a place in the queue. */
    let cancelStallTimer: Cancel | null = null;
    const release = (): void => {
      if (cancelStallTimer === null) return;
      cancelStallTimer();
      cancelStallTimer = null;
      queue.activeCount -= 1;
      this.#startWaiting(url, queue);
    };
    const enter = (next: keyof ClientSockets | null): void => {
      const previous = state;
      state = next;
      if (next !== null) sockets[next] += 1;
      if (previous !== null) sockets[previous] -= 1;
      release();
    };
    const start = (): void => {
      socket = connect({
        ...events,
        opened: () => {
          enter('open');
          events.opened();
        },
        closed: (...reason) => {
          enter(null);
          events.closed(...reason);
        },
      });
      enter('handshaking');
      cancelStallTimer = this.#whenStalled(release);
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
    if (queue.activeCount < this.#maxConcurrent) start();
    else queue.waiting.set(startLater, sockets);
    return {
      send: (frame) => socket?.send(frame),
      close: () => {
        if (queue.waiting.delete(startLater)) {
          queueMicrotask(() => events.closed('the connection was closed'));
        }
        socket?.close();
      },
    };
  }

  #startWaiting(url: string, queue: AddressQueue): void {
    while (queue.activeCount < this.#maxConcurrent) {
      const start = mostUrgent(queue.waiting);
      if (start === undefined) break;
      queue.waiting.delete(start);
      start();
    }
    if (queue.activeCount === 0) this.#queues.delete(url);
  }
}

/** Returns the newest attempt among those of the clients with the greatest need. */
function mostUrgent(waiting: AddressQueue['waiting']): (() => void) | undefined {
  let chosen: (() => void) | undefined;
  let greatestNeed = 0;
  for (const [start, sockets] of waiting) {
    const need = needOf(sockets);
    if (need < greatestNeed) continue;
    chosen = start;
    greatestNeed = need;
  }
  return chosen;
}

/** A handshake in progress counts for less than an open socket, because its node may be frozen. */
function needOf({ handshaking, open }: ClientSockets): number {
  if (open > 0) return 0;
  return handshaking > 0 ? 1 : 2;
}
