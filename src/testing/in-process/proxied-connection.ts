/** One connection through a `TcpProxy`. It delays or drops what each end sends, as a network would. */
import type { Socket } from 'node:net';

import type { Cancel, Millis } from '../../base/clock.ts';
import { systemClock } from '../../base/system-clock.ts';

/** The bytes in flight in one direction. Like a TCP window, it limits the rate under a delay. */
const WINDOW_BYTES = 4 * 2 ** 20;
/** What a packet counts beyond its bytes, so that the window also limits the number of tiny ones. */
const PACKET_OVERHEAD_BYTES = 128;

export type Direction = 'requests' | 'responses';

interface Faults {
  readonly delayMs: Millis;
  readonly dropped: ReadonlySet<Direction>;
}

/** What a socket receives: bytes, the end of the stream, or a reset. */
type Packet = Buffer | 'end' | 'reset';

export class ProxiedConnection {
  readonly #client: Socket;
  readonly #faults: Faults;
  readonly #onClosed: () => void;
  readonly #openSockets = new Set<Socket>();
  #lines: readonly DelayLine[] = [];
  #hasLostPackets = false;

  /** `faults` may change at any time. Call `deliverDue` after a change of the delay. */
  constructor(client: Socket, faults: Faults, onClosed: () => void) {
    this.#client = client;
    this.#faults = faults;
    this.#onClosed = onClosed;
    this.#track(client);
  }

  get hasLostPackets(): boolean {
    return this.#hasLostPackets;
  }

  relayTo(target: Socket): void {
    this.#track(target);
    this.#lines = [
      this.#relay('requests', this.#client, target),
      this.#relay('responses', target, this.#client),
    ];
  }

  /** Discards what the client sends, as if its attempt to connect had not arrived. */
  hang(): void {
    this.#hasLostPackets = true;
    this.#client.resume();
  }

  deliverDue(): void {
    for (const line of this.#lines) line.deliverDue();
  }

  destroy(): void {
    for (const socket of this.#openSockets) socket.destroy();
  }

  #relay(direction: Direction, source: Socket, sink: Socket): DelayLine {
    return new DelayLine(source, sink, this.#faults, (packet) => {
      if (this.#faults.dropped.has(direction)) {
        this.#hasLostPackets = true;
        this.#releaseEndedSockets();
      } else if (packet === 'end') {
        sink.end();
      } else if (packet === 'reset') {
        sink.destroy();
      } else {
        sink.write(packet);
      }
    });
  }

  /** After a loss, the two ends cannot close in order. A client that keeps redialing would pile up sockets. */
  #releaseEndedSockets(): void {
    if (!this.#hasLostPackets) return;
    for (const socket of this.#openSockets) if (socket.readableEnded) socket.destroy();
  }

  #track(socket: Socket): void {
    this.#openSockets.add(socket);
    socket.on('end', () => this.#releaseEndedSockets());
    socket.on('close', () => {
      this.#openSockets.delete(socket);
      if (this.#openSockets.size === 0) this.#onClosed();
    });
    // A client may reset its connection before the target has been chosen.
    socket.on('error', () => {});
  }
}

/** Delivers the packets of `source` in order, each no earlier than the delay, and as fast as `sink` takes them. */
class DelayLine {
  readonly #source: Socket;
  readonly #sink: Socket;
  readonly #faults: Faults;
  readonly #deliver: (packet: Packet) => void;
  readonly #inFlight: { readonly packet: Packet; readonly sentAt: Millis }[] = [];
  #inFlightBytes = 0;
  #cancelTimer: Cancel | null = null;

  constructor(source: Socket, sink: Socket, faults: Faults, deliver: (packet: Packet) => void) {
    this.#source = source;
    this.#sink = sink;
    this.#faults = faults;
    this.#deliver = deliver;
    source.on('data', (bytes: Buffer) => this.#send(bytes));
    source.on('end', () => this.#send('end'));
    source.on('error', () => this.#send('reset'));
    sink.on('drain', () => this.deliverDue());
    sink.on('close', () => this.deliverDue());
  }

  #send(packet: Packet): void {
    this.#inFlight.push({ packet, sentAt: systemClock.now() });
    this.#inFlightBytes += sizeOf(packet);
    this.deliverDue();
  }

  deliverDue(): void {
    this.#cancelTimer?.();
    const isOpen = !this.#sink.destroyed;
    const dueSentAt = isOpen ? systemClock.now() - this.#faults.delayMs : Infinity;
    const firstPending = this.#inFlight.findIndex(({ sentAt }) => sentAt > dueSentAt);
    for (const { packet } of this.#inFlight.splice(0, firstPending === -1 ? Infinity : firstPending)) {
      this.#inFlightBytes -= sizeOf(packet);
      if (isOpen) this.#deliver(packet);
    }
    const [next] = this.#inFlight;
    // Node.js rounds a fraction down, and a timer that fires early costs another millisecond.
    this.#cancelTimer =
      next === undefined
        ? null
        : systemClock.schedule(Math.ceil(next.sentAt - dueSentAt), () => this.deliverDue());
    if (this.#inFlightBytes >= WINDOW_BYTES || this.#sink.writableNeedDrain) this.#source.pause();
    else this.#source.resume();
  }
}

function sizeOf(packet: Packet): number {
  return PACKET_OVERHEAD_BYTES + (typeof packet === 'string' ? 0 : packet.length);
}
