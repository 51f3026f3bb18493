/**
 * A port that forwards connections to a node, and keeps its address when that node stops. The demo and test
 * clusters put it in front of the nodes that they host.
 */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';

import type { Cancel, Millis } from '../../base/clock.ts';
import { systemClock } from '../../base/system-clock.ts';
import { type Endpoint, formatEndpoint } from '../../wire/names/endpoints.ts';

const SOCKET_OPTIONS = { noDelay: true, allowHalfOpen: true };
/** The bytes in flight in one direction of a connection. Like a TCP window, it limits the rate under a delay. */
const WINDOW_BYTES = 4 * 2 ** 20;
/** What a packet counts beyond its bytes, so that the window also limits the number of tiny ones. */
const PACKET_OVERHEAD_BYTES = 128;

/** Returns the target of a new connection, or null to close the connection. Must not reject. */
type ChooseTarget = () => Endpoint | null | Promise<Endpoint | null>;

export class TcpProxy {
  /** The delay in each direction, so a round trip takes twice as long. A change applies to later bytes. */
  delayMs: Millis = 0;
  readonly #server = createServer(SOCKET_OPTIONS, (socket) => void this.#forward(socket));
  readonly #sockets = new Set<Socket>();
  #chooseTarget: ChooseTarget = () => null;
  #address = '';

  /** The address as `host:port`, once `open` has resolved. */
  get address(): string {
    return this.#address;
  }

  async open(address: Endpoint): Promise<void> {
    // Without `exclusive`, the workers of `node:cluster` would share one port.
    await once(this.#server.listen({ ...address, exclusive: true }), 'listening');
    const bound = this.#server.address();
    if (bound === null || typeof bound === 'string') throw new Error('the proxy has no TCP address');
    this.#address = formatEndpoint({ host: bound.address, port: bound.port });
    // Later errors come from accept(2). Each loses one connection, which its client makes again.
    this.#server.on('error', () => {});
  }

  forwardTo(chooseTarget: ChooseTarget): void {
    this.#chooseTarget = chooseTarget;
  }

  /** Closes all connections, and every new one until the next `forwardTo`. */
  disconnect(): void {
    this.#chooseTarget = () => null;
    for (const socket of this.#sockets) socket.destroy();
  }

  async close(): Promise<void> {
    this.disconnect();
    await new Promise((resolve) => {
      this.#server.close(resolve);
    });
  }

  async #forward(outer: Socket): Promise<void> {
    this.#track(outer);
    const target = await this.#chooseTarget();
    if (target === null || outer.destroyed) return void outer.destroy();
    const inner = connect({ ...target, ...SOCKET_OPTIONS });
    this.#track(inner);
    relay(outer, inner, () => this.delayMs);
    relay(inner, outer, () => this.delayMs);
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket));
    // A client may reset its connection before the target has been chosen.
    socket.on('error', () => {});
  }
}

/** What a socket receives: bytes, the end of the stream, or a reset. */
type Packet = Buffer | 'end' | 'reset';

/** Passes the packets of `source` to `sink` in order, each no earlier than its delay. */
function relay(source: Socket, sink: Socket, delayMs: () => Millis): void {
  const inFlight: { readonly packet: Packet; readonly dueAt: Millis }[] = [];
  let inFlightBytes = 0;
  let cancelTimer: Cancel | null = null;

  const send = (packet: Packet): void => {
    if (sink.destroyed) return;
    inFlight.push({ packet, dueAt: systemClock.now() + delayMs() });
    inFlightBytes += sizeOf(packet);
    deliverDue();
  };
  const deliverDue = (): void => {
    const now = systemClock.now();
    const firstPending = inFlight.findIndex(({ dueAt }) => dueAt > now);
    for (const { packet } of inFlight.splice(0, firstPending === -1 ? inFlight.length : firstPending)) {
      inFlightBytes -= sizeOf(packet);
      if (packet === 'end') sink.end();
      else if (packet === 'reset') sink.destroy();
      else sink.write(packet);
    }
    const [next] = inFlight;
    if (next !== undefined) {
      // Node.js rounds a fraction down, and a timer that fires early costs another millisecond.
      cancelTimer ??= systemClock.schedule(Math.ceil(next.dueAt - now), () => {
        cancelTimer = null;
        deliverDue();
      });
    }
    if (inFlightBytes >= WINDOW_BYTES || sink.writableNeedDrain) source.pause();
    else source.resume();
  };

  source.on('data', send);
  source.on('end', () => send('end'));
  source.on('error', () => send('reset'));
  sink.on('drain', deliverDue);
  sink.on('close', () => cancelTimer?.());
}

function sizeOf(packet: Packet): number {
  return PACKET_OVERHEAD_BYTES + (typeof packet === 'string' ? 0 : packet.length);
}
