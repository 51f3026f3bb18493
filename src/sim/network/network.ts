/**
 * Simulates connections between processes on simulated hosts, subject to the current network faults.
 *
 * - A connection request reaches its target after a delay. The acceptance or refusal travels back with another delay.
 * - While a link is blocked, its packets wait until the link is unblocked.
 * - When a process is killed, its host closes its connections, and the other side notices after a delay.
 * - When a machine fails, the other side notices nothing (half-open) until it sends to the restarted machine.
 */
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import type { Endpoint } from '../../wire/names/endpoints.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { RandomStream } from '../kernel/random.ts';
import type { TraceHash } from '../kernel/trace-hash.ts';
import { isGreeted, isWelcomed, type Lane } from './lane.ts';
import { LateCopies } from './late-copies.ts';
import { MessageTreatment } from './message-faults.ts';
import type { HostProcess } from './host-process.ts';
import { SimulatedSocket } from './simulated-socket.ts';
import type { Delivery, SocketNetwork } from './simulated-socket.ts';
import type { CopyRate, Weather } from './weather.ts';

export interface Port {
  readonly resident: HostProcess;
  /** Whether clients or other nodes connect to this port. message-faults.ts affects only 'peer' connections. */
  readonly kind: 'client' | 'peer';
  accept(socket: SimulatedSocket): void;
}

interface NetworkParts {
  readonly kernel: Kernel;
  readonly weather: Weather;
  readonly trace: TraceHash;
  /** Multiplies the size of frames from nodes to clients, so that a few frames fill the send buffer. @default 1 */
  readonly socketScale?: number;
}

export class Network implements SocketNetwork {
  readonly weather: Weather;
  readonly treatment = new MessageTreatment();
  readonly #kernel: Kernel;
  readonly #trace: TraceHash;
  readonly #ports = new Map<string, Port>();
  readonly #lanes = new Map<SimulatedSocket, Lane>();
  readonly #copies = new LateCopies();
  #framesDelivered = 0;
  #framesHeld = 0;
  #answersLost = 0;
  readonly #socketScale: number;

  /** `socketScale` multiplies the size of frames from nodes to clients, so that a few frames fill the send buffer. */
  constructor({ kernel, weather, trace, socketScale = 1 }: NetworkParts) {
    this.#socketScale = socketScale;
    this.weather = weather;
    this.#kernel = kernel;
    this.#trace = trace;
    weather.onChange(() => this.#releaseHeld());
  }

  get counts(): Readonly<Record<'framesDelivered' | 'framesHeld' | 'answersLost', number>> {
    return {
      framesDelivered: this.#framesDelivered,
      framesHeld: this.#framesHeld,
      answersLost: this.#answersLost,
    };
  }

  /** Accepts connections at the address until the listening process dies or the returned function is called. */
  listen(address: Endpoint, port: Port): () => void {
    const name = formatEndpoint(address);
    this.#ports.set(name, port);
    return () => {
      if (this.#ports.get(name) === port) this.#ports.delete(name);
    };
  }

  dial(from: HostProcess, address: Endpoint): SimulatedSocket {
    const socket = new SimulatedSocket(from, this);
    this.#knock(socket, address);
    return socket;
  }

  /** Sends a connection request. While the link is blocked, the request is retried every second, like a TCP SYN. */
  #knock(socket: SimulatedSocket, address: Endpoint): void {
    const { host } = address;
    const { weather } = this;
    const nowMs = this.#kernel.now();
    const thereMs = weather.delayMs(socket.owner.host, host, nowMs);
    this.#kernel.schedule(thereMs, () => {
      if (socket.isClosed || !socket.owner.isAlive) return;
      if (weather.isBlocked(socket.owner.host, host) || weather.isBlocked(host, socket.owner.host)) {
        this.#kernel.schedule(1_000, () => this.#knock(socket, address));
        return;
      }
      this.#answer(socket, address);
    });
  }

  #answer(socket: SimulatedSocket, address: Endpoint): void {
    const backMs = this.weather.delayMs(address.host, socket.owner.host, this.#kernel.now());
    const port = this.#ports.get(formatEndpoint(address));
    if (port === undefined || !port.resident.isAlive) {
      this.later(socket, backMs, () => socket.refuse(`no process listens at ${formatEndpoint(address)}`));
      return;
    }
    const scale = port.kind === 'client' ? this.#socketScale : 1;
    const accepted = new SimulatedSocket(port.resident, this, scale);
    accepted.connect(socket);
    socket.connect(accepted);
    this.#lane(socket, accepted, port.kind, false);
    const back = this.#lane(accepted, socket, port.kind, true);
    back.lastArrivalMs = this.#kernel.now() + backMs;
    this.later(socket, backMs, () => socket.announceOpen());
    port.resident.run(() => port.accept(accepted));
  }

  #lane(from: SimulatedSocket, to: SimulatedSocket, kind: Port['kind'], isBack: boolean): Lane {
    const lane: Lane = { from, to, kind, isBack, lastArrivalMs: 0, underWay: [], held: 0, framesArrived: 0 };
    this.#lanes.set(from, lane);
    return lane;
  }

  later(socket: SimulatedSocket, delayMs: number, task: () => void): void {
    this.#kernel.schedule(delayMs, () => socket.owner.run(task));
  }

  forget(socket: SimulatedSocket): void {
    const lane = this.#lanes.get(socket);
    // Keep this direction of the connection while it has messages in transit: they must arrive despite the close.
    if (lane?.underWay.length === 0) this.#lanes.delete(socket);
  }

  transmit(from: SimulatedSocket, delivery: Delivery): void {
    const lane = this.#lanes.get(from);
    if (lane === undefined) return;
    if (delivery.type === 'end') return this.#send(lane, delivery);
    const draws = this.weather.streamOf(from.owner.host, lane.to.owner.host);
    if (lane.kind === 'client') {
      const { answersLostPercent: percent, lateCopies } = this.weather;
      if (lateCopies !== null) this.#copyLater(lane, delivery.bytes, lateCopies, draws);
      const mayGetLost = lane.isBack && lane.to.owner.followsStream !== true && isWelcomed(lane);
      const isLost = percent > 0 && mayGetLost && draws.chance(percent);
      if (isLost) {
        this.#answersLost += 1;
        return from.arrived(delivery.bytes.length);
      }
      return this.#send(lane, delivery);
    }
    const { inTurn, later, replays } = this.treatment.treat(
      delivery.bytes,
      this.weather.climate.messages,
      draws,
    );
    if (inTurn === null) from.arrived(delivery.bytes.length);
    else this.#send(lane, delivery, inTurn);
    for (const { delayMs, bytes } of later) this.#kernel.schedule(delayMs, () => this.#inject(lane, bytes));
    for (const { delayMs, bytes } of replays) this.#kernel.schedule(delayMs, () => this.#replay(lane, bytes));
  }

  #copyLater(lane: Lane, frame: Uint8Array, { percent, lateMs }: CopyRate, draws: RandomStream): void {
    if (!lane.isBack) return this.#copies.asked(lane.from, frame);
    const { host } = lane.to.owner;
    for (const copy of this.#copies.answered(lane.to, frame)) {
      if (!draws.chance(percent)) continue;
      this.#kernel.schedule(draws.below(lateMs), () => this.#bringCopy(host, copy, draws));
    }
  }

  /**
   * Delivers a duplicate of a client's write on one of the current connections of the client's host, chosen randomly.
   */
  #bringCopy(host: string, copy: Uint8Array, draws: RandomStream): void {
    const lanes = [...this.#lanes.values()].filter(
      (lane) => lane.kind === 'client' && !lane.isBack && lane.from.owner.host === host && isGreeted(lane),
    );
    if (lanes.length > 0) this.#inject(draws.pick(lanes), copy);
  }

  /**
   * Schedules the arrival of a frame, or of the end of the connection. `bytes` is the frame as altered by a fault; if
   * given, the receiver gets it instead of the original. The sender's send buffer always counts the original's length.
   */
  #send(lane: Lane, delivery: Delivery, bytes?: Uint8Array): void {
    const nowMs = this.#kernel.now();
    const [from, to] = [lane.from.owner.host, lane.to.owner.host];
    const sentBytes = delivery.type === 'frame' ? delivery.bytes.length : 0;
    lane.lastArrivalMs =
      Math.max(lane.lastArrivalMs, nowMs + this.weather.delayMs(from, to, nowMs)) +
      this.weather.transferMs(from, to, sentBytes);
    lane.underWay.push({ delivery, bytes });
    this.#kernel.schedule(lane.lastArrivalMs - nowMs, () => {
      if (lane.held === 0 && !this.#isBlocked(lane)) return this.#bringNext(lane);
      this.#framesHeld += 1;
      lane.held += 1;
    });
  }

  #bringNext(lane: Lane): void {
    const next = lane.underWay.shift();
    if (next !== undefined) this.#arrive(lane, next.delivery, next.bytes);
  }

  #arrive(lane: Lane, delivery: Delivery, bytes?: Uint8Array): void {
    if (delivery.type === 'frame') lane.from.arrived(delivery.bytes.length);
    else this.#lanes.delete(lane.from);
    if (!lane.to.owner.isAlive) {
      // The receiving process is dead. If the sender is alive and the receiver's host is up again, reset the
      // connection, as that host's operating system would.
      if (delivery.type === 'frame' && lane.from.owner.isAlive) this.#reset(lane);
      return;
    }
    if (lane.to.isClosed) return;
    const arrived =
      delivery.type === 'frame' && bytes !== undefined ? { type: 'frame' as const, bytes } : delivery;
    if (arrived.type === 'frame') this.#count(arrived.bytes);
    lane.to.owner.run(() => {
      lane.framesArrived += 1;
      lane.to.receive(arrived);
    });
  }

  #count(bytes: Uint8Array): void {
    this.#framesDelivered += 1;
    this.#trace.number(this.#kernel.now());
    this.#trace.bytes(bytes);
  }

  /** Delivers an extra frame at once, ahead of the messages in transit on this connection. */
  #inject(lane: Lane, bytes: Uint8Array): void {
    if (!isGreeted(lane) || !lane.to.isOpen || !lane.to.owner.isAlive || this.#isBlocked(lane)) return;
    this.#count(bytes);
    lane.to.owner.run(() => lane.to.receive({ type: 'frame', bytes }));
  }

  /**
   * Delivers old Raft messages again, on the current connection between the two nodes. That connection may be newer
   * than `old`, on which the messages were first sent.
   */
  #replay(old: Lane, bytes: Uint8Array): void {
    const [from, to] = [old.from.owner.host, old.to.owner.host];
    for (const lane of this.#lanes.values()) {
      const fits = lane.kind === 'peer' && lane.from.owner.host === from && lane.to.owner.host === to;
      if (fits && isGreeted(lane) && lane.to.isOpen) return this.#inject(lane, bytes);
    }
  }

  #releaseHeld(): void {
    const nowMs = this.#kernel.now();
    for (const lane of this.#lanes.values()) {
      if (lane.held === 0 || this.#isBlocked(lane)) continue;
      const delayMs = this.weather.delayMs(lane.from.owner.host, lane.to.owner.host, nowMs);
      this.#kernel.schedule(delayMs, () => this.#bringHeld(lane));
    }
  }

  #bringHeld(lane: Lane): void {
    while (lane.held > 0 && !this.#isBlocked(lane)) {
      lane.held -= 1;
      this.#bringNext(lane);
    }
  }

  #isBlocked({ from, to }: Lane): boolean {
    return this.weather.isBlocked(from.owner.host, to.owner.host);
  }

  /** Closes all connections of a killed process, as the operating system does, so that the other sides notice. */
  processKilled(resident: HostProcess): void {
    for (const lane of this.#lanesOf(resident)) this.#send(lane, { type: 'end' });
  }

  /** Resets one connection of a running host. Both sides notice, and messages in transit are lost. */
  reset(host: string): void {
    const lanes = [...this.#lanes.values()].filter(({ from, to }) => from.owner.host === host && to.isOpen);
    if (lanes.length === 0) return;
    const { from, to } = this.weather.streamOf(host, host).pick(lanes);
    for (const socket of [from, to]) {
      this.#lanes.delete(socket);
      socket.owner.run(() => socket.reset());
    }
  }

  /** Drops the connections of a failed machine without closing them. The other sides notice nothing (half-open). */
  machineLost(resident: HostProcess): void {
    for (const lane of this.#lanesOf(resident)) this.#lanes.delete(lane.from);
  }

  #lanesOf(resident: HostProcess): readonly Lane[] {
    return [...this.#lanes.values()].filter((lane) => lane.from.owner === resident);
  }

  #reset(lane: Lane): void {
    const { from: to, to: from, isBack } = lane;
    const turned = { from, to, isBack: !isBack, underWay: [], held: 0, lastArrivalMs: this.#kernel.now() };
    const back: Lane = { ...lane, ...turned };
    const isHostUp = [...this.#ports.values()].some(
      ({ resident }) => resident.host === lane.to.owner.host && resident.isAlive,
    );
    if (isHostUp) this.#send(back, { type: 'end' });
  }
}
