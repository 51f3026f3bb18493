/**
 * Simulates connections between processes on simulated hosts, subject to the current network faults.
 *
 * - A connection request reaches its target after a delay. The acceptance or rejection travels back with
 *   another delay.
 * - While a link is blocked, its packets wait until the link is unblocked.
 * - When a process is killed, its host closes its connections, and the other side notices after a delay.
 * - When a machine fails, the other side notices nothing (half-open) until it sends to the restarted machine.
 */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import { decodeClientFrame } from '../../../src/wire/messages/client-codec.ts';
import type { Endpoint } from '../../../src/wire/names/endpoints.ts';
import { formatEndpoint } from '../../../src/wire/names/endpoints.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { TraceHash } from '../kernel/trace-hash.ts';
import { WriteDuplicator } from './duplicate-writes.ts';
import type { HostProcess } from './host-process.ts';
import { dropMessages, MessageFaultInjector } from './message-faults.ts';
import type { DuplicateRate, NetworkConditions } from './network-conditions.ts';
import type { Delivery, SocketNetwork } from './simulated-socket.ts';
import { SimulatedSocket } from './simulated-socket.ts';

export interface ListeningPort {
  readonly owner: HostProcess;
  /**
   * Whether clients or other nodes connect to this port. message-faults.ts affects only 'peer' connections.
   */
  readonly kind: 'client' | 'peer';
  accept(socket: SimulatedSocket): void;
}

interface NetworkParts {
  readonly kernel: Kernel;
  readonly conditions: NetworkConditions;
  readonly trace: TraceHash;
  /**
   * Multiplies the size of frames from nodes to clients, so that a few frames fill the send buffer.
   * @default 1
   */
  readonly socketScale?: number;
}

export class Network implements SocketNetwork {
  readonly conditions: NetworkConditions;
  readonly messageFaults = new MessageFaultInjector();
  /** When a node received the hello of a client that reports `isReconnecting`, in ascending order. */
  readonly reconnectTimesMs: number[] = [];
  readonly #kernel: Kernel;
  readonly #trace: TraceHash;
  readonly #ports = new Map<string, ListeningPort>();
  readonly #pipes = new Map<SimulatedSocket, Pipe>();
  readonly #copies = new WriteDuplicator();
  #framesDelivered = 0;
  #framesHeld = 0;
  #responsesLost = 0;
  readonly #socketScale: number;

  /**
   * `socketScale` multiplies the size of frames from nodes to clients, so that a few frames fill the send
   * buffer.
   */
  constructor({ kernel, conditions, trace, socketScale = 1 }: NetworkParts) {
    this.#socketScale = socketScale;
    this.conditions = conditions;
    this.#kernel = kernel;
    this.#trace = trace;
    conditions.onLinkUnblocked(() => this.#releaseHeld());
  }

  get counts(): Readonly<Record<'framesDelivered' | 'framesHeld' | 'responsesLost', number>> {
    return {
      framesDelivered: this.#framesDelivered,
      framesHeld: this.#framesHeld,
      responsesLost: this.#responsesLost,
    };
  }

  /**
   * Accepts connections at the address until the listening process dies or the returned function is called.
   */
  listen(address: Endpoint, port: ListeningPort): () => void {
    const name = formatEndpoint(address);
    this.#ports.set(name, port);
    return () => {
      if (this.#ports.get(name) === port) this.#ports.delete(name);
    };
  }

  dial(from: HostProcess, address: Endpoint): SimulatedSocket {
    const socket = new SimulatedSocket(from, this);
    this.#sendSyn(socket, address);
    return socket;
  }

  /**
   * Sends a connection request. While the link is blocked, the request is retried every second, like a TCP
   * SYN.
   */
  #sendSyn(socket: SimulatedSocket, address: Endpoint): void {
    const { host } = address;
    const { conditions } = this;
    const nowMs = this.#kernel.now();
    const thereMs = conditions.randomLatencyMs(socket.owner.host, host, nowMs);
    this.#kernel.schedule(thereMs, () => {
      if (socket.isClosed || !socket.owner.isAlive) return;
      if (conditions.isBlocked(socket.owner.host, host) || conditions.isBlocked(host, socket.owner.host)) {
        this.#kernel.schedule(1_000, () => this.#sendSyn(socket, address));
        return;
      }
      this.#acceptOrReject(socket, address);
    });
  }

  #acceptOrReject(socket: SimulatedSocket, address: Endpoint): void {
    const backMs = this.conditions.randomLatencyMs(address.host, socket.owner.host, this.#kernel.now());
    const port = this.#ports.get(formatEndpoint(address));
    if (port === undefined || !port.owner.isAlive) {
      this.runLater(socket, backMs, () =>
        socket.rejectConnection(`no process listens at ${formatEndpoint(address)}`),
      );
      return;
    }
    const scale = port.kind === 'client' ? this.#socketScale : 1;
    const accepted = new SimulatedSocket(port.owner, this, scale);
    accepted.connect(socket);
    socket.connect(accepted);
    this.#createPipe(socket, accepted, port.kind, false);
    const back = this.#createPipe(accepted, socket, port.kind, true);
    back.lastArrivalMs = this.#kernel.now() + backMs;
    this.runLater(socket, backMs, () => socket.emitOpen());
    port.owner.run(() => port.accept(accepted));
  }

  #createPipe(
    from: SimulatedSocket,
    to: SimulatedSocket,
    kind: ListeningPort['kind'],
    isBack: boolean,
  ): Pipe {
    const pipe: Pipe = {
      from,
      to,
      kind,
      isFromServer: isBack,
      lastArrivalMs: 0,
      inFlight: [],
      held: 0,
      framesArrived: 0,
    };
    this.#pipes.set(from, pipe);
    return pipe;
  }

  runLater(socket: SimulatedSocket, delayMs: number, task: () => void): void {
    this.#kernel.schedule(delayMs, () => socket.owner.run(task));
  }

  removeSocket(socket: SimulatedSocket): void {
    const pipe = this.#pipes.get(socket);
    // Keep this direction of the connection while it has messages in transit: they must arrive despite the
    // close.
    if (pipe?.inFlight.length === 0) this.#pipes.delete(socket);
  }

  transmit(from: SimulatedSocket, delivery: Delivery): void {
    const pipe = this.#pipes.get(from);
    if (pipe === undefined) return;
    if (delivery.type === 'end') return this.#send(pipe, delivery);
    const draws = this.conditions.randomStreamOfLink(from.owner.host, pipe.to.owner.host);
    if (pipe.kind === 'client') {
      const { responsesLostPercent: percent, lateCopies } = this.conditions;
      if (lateCopies !== null) this.#scheduleDuplicates(pipe, delivery.bytes, lateCopies, draws);
      const mayGetLost = pipe.isFromServer && pipe.to.owner.followsStream !== true && hasFirstFrame(pipe);
      const isLost = percent > 0 && mayGetLost && draws.chance(percent);
      if (isLost) {
        this.#responsesLost += 1;
        return from.releaseBytes(delivery.bytes.length);
      }
      return this.#send(pipe, delivery);
    }
    const { isPeerMessageLost } = this.conditions;
    const frame =
      isPeerMessageLost === null
        ? delivery.bytes
        : dropMessages(delivery.bytes, (message) => isPeerMessageLost(pipe.to.owner.host, message));
    if (frame === null) return from.releaseBytes(delivery.bytes.length);
    const { inOrder, later, replays } = this.messageFaults.inject(
      frame,
      this.conditions.linkQuality.messages,
      draws,
    );
    if (inOrder === null) from.releaseBytes(delivery.bytes.length);
    else this.#send(pipe, delivery, inOrder);
    for (const { delayMs, bytes } of later) {
      this.#kernel.schedule(delayMs, () => this.#deliverExtraFrame(pipe, bytes));
    }
    for (const { delayMs, bytes } of replays) {
      this.#kernel.schedule(delayMs, () => this.#redeliverOldFrame(pipe, bytes));
    }
  }

  #scheduleDuplicates(
    pipe: Pipe,
    frame: Uint8Array,
    { percent, lateMs }: DuplicateRate,
    draws: RandomStream,
  ): void {
    if (!pipe.isFromServer) return this.#copies.onRequest(pipe.from, frame);
    const { host } = pipe.to.owner;
    for (const copy of this.#copies.duplicateAnsweredWrites(pipe.to, frame)) {
      if (!draws.chance(percent)) continue;
      this.#kernel.schedule(draws.below(lateMs), () => this.#deliverDuplicate(host, copy, draws));
    }
  }

  /**
   * Delivers a duplicate of a client's write on one of the current connections of the client's host, chosen
   * randomly.
   */
  #deliverDuplicate(host: string, copy: Uint8Array, draws: RandomStream): void {
    const pipes = [...this.#pipes.values()].filter(
      (pipe) =>
        pipe.kind === 'client' &&
        !pipe.isFromServer &&
        pipe.from.owner.host === host &&
        isHandshakeDone(pipe),
    );
    if (pipes.length > 0) this.#deliverExtraFrame(draws.pick(pipes), copy);
  }

  /**
   * Schedules the arrival of a frame, or of the end of the connection. `bytes` is the frame as altered by a
   * fault; if given, the receiver gets it instead of the original. The sender's send buffer always counts the
   * original's length.
   */
  #send(pipe: Pipe, delivery: Delivery, bytes?: Uint8Array): void {
    const nowMs = this.#kernel.now();
    const from = pipe.from.owner.host;
    const to = pipe.to.owner.host;
    const sentBytes = delivery.type === 'frame' ? delivery.bytes.length : 0;
    pipe.lastArrivalMs =
      Math.max(pipe.lastArrivalMs, nowMs + this.conditions.randomLatencyMs(from, to, nowMs)) +
      this.conditions.transferMs(from, to, sentBytes);
    pipe.inFlight.push({ delivery, bytes });
    this.#kernel.schedule(pipe.lastArrivalMs - nowMs, () => {
      if (pipe.held === 0 && !this.#isBlocked(pipe)) return this.#deliverNext(pipe);
      this.#framesHeld += 1;
      pipe.held += 1;
    });
  }

  #deliverNext(pipe: Pipe): void {
    const next = pipe.inFlight.shift();
    if (next !== undefined) this.#deliverToSocket(pipe, next.delivery, next.bytes);
  }

  #deliverToSocket(pipe: Pipe, delivery: Delivery, bytes?: Uint8Array): void {
    if (delivery.type === 'frame') pipe.from.releaseBytes(delivery.bytes.length);
    else this.#pipes.delete(pipe.from);
    if (!pipe.to.owner.isAlive) {
      // The receiving process is dead. If the sender is alive and the receiver's host is up again, reset the
      // connection, as that host's operating system would.
      if (delivery.type === 'frame' && pipe.from.owner.isAlive) this.#resetIfPeerRestarted(pipe);
      return;
    }
    if (pipe.to.isClosed) return;
    const arrived =
      delivery.type === 'frame' && bytes !== undefined ? { type: 'frame' as const, bytes } : delivery;
    if (arrived.type === 'frame') this.#recordDeliveredFrame(arrived.bytes);
    pipe.to.owner.run(() => {
      if (isReconnectingHello(pipe, arrived)) this.reconnectTimesMs.push(this.#kernel.now());
      pipe.framesArrived += 1;
      pipe.to.receive(arrived);
    });
  }

  #recordDeliveredFrame(bytes: Uint8Array): void {
    this.#framesDelivered += 1;
    this.#trace.number(this.#kernel.now());
    this.#trace.bytes(bytes);
  }

  /** Delivers an extra frame at once, ahead of the messages in transit on this connection. */
  #deliverExtraFrame(pipe: Pipe, bytes: Uint8Array): void {
    if (!isHandshakeDone(pipe) || !pipe.to.isOpen || !pipe.to.owner.isAlive || this.#isBlocked(pipe)) return;
    this.#recordDeliveredFrame(bytes);
    pipe.to.owner.run(() => pipe.to.receive({ type: 'frame', bytes }));
  }

  /**
   * Delivers old Raft messages again, on the current connection between the two nodes. That connection may be
   * newer than `old`, on which the messages were first sent.
   */
  #redeliverOldFrame(old: Pipe, bytes: Uint8Array): void {
    const from = old.from.owner.host;
    const to = old.to.owner.host;
    for (const pipe of this.#pipes.values()) {
      const fits = pipe.kind === 'peer' && pipe.from.owner.host === from && pipe.to.owner.host === to;
      if (fits && isHandshakeDone(pipe) && pipe.to.isOpen) return this.#deliverExtraFrame(pipe, bytes);
    }
  }

  #releaseHeld(): void {
    const nowMs = this.#kernel.now();
    for (const pipe of this.#pipes.values()) {
      if (pipe.held === 0 || this.#isBlocked(pipe)) continue;
      const delayMs = this.conditions.randomLatencyMs(pipe.from.owner.host, pipe.to.owner.host, nowMs);
      this.#kernel.schedule(delayMs, () => this.#deliverHeld(pipe));
    }
  }

  #deliverHeld(pipe: Pipe): void {
    while (pipe.held > 0 && !this.#isBlocked(pipe)) {
      pipe.held -= 1;
      this.#deliverNext(pipe);
    }
  }

  #isBlocked({ from, to }: Pipe): boolean {
    return this.conditions.isBlocked(from.owner.host, to.owner.host);
  }

  /**
   * Closes all connections of a killed process, as the operating system does, so that the other sides notice.
   */
  closeConnectionsOf(owner: HostProcess): void {
    for (const pipe of this.#pipesOf(owner)) this.#send(pipe, { type: 'end' });
  }

  /** Resets one connection of a running host. Both sides notice, and messages in transit are lost. */
  resetRandomConnection(host: string): void {
    const pipes = [...this.#pipes.values()].filter(({ from, to }) => from.owner.host === host && to.isOpen);
    if (pipes.length === 0) return;
    const { from, to } = this.conditions.randomStreamOfLink(host, host).pick(pipes);
    for (const socket of [from, to]) {
      this.#pipes.delete(socket);
      socket.owner.run(() => socket.reset());
    }
  }

  /**
   * Drops the connections of a failed machine without closing them. The other sides notice nothing
   * (half-open).
   */
  dropConnectionsSilently(owner: HostProcess): void {
    for (const pipe of this.#pipesOf(owner)) this.#pipes.delete(pipe.from);
  }

  #pipesOf(owner: HostProcess): readonly Pipe[] {
    return [...this.#pipes.values()].filter((pipe) => pipe.from.owner === owner);
  }

  #resetIfPeerRestarted(pipe: Pipe): void {
    const back: Pipe = {
      ...pipe,
      from: pipe.to,
      to: pipe.from,
      isFromServer: !pipe.isFromServer,
      inFlight: [],
      held: 0,
      lastArrivalMs: this.#kernel.now(),
    };
    const isHostUp = [...this.#ports.values()].some(
      ({ owner }) => owner.host === pipe.to.owner.host && owner.isAlive,
    );
    if (isHostUp) this.#send(back, { type: 'end' });
  }
}

/** One direction of a connection. */
interface Pipe {
  readonly from: SimulatedSocket;
  readonly to: SimulatedSocket;
  readonly kind: 'client' | 'peer';
  /** True for the direction from the side that accepted the connection to the side that dialed. */
  readonly isFromServer: boolean;
  /**
   * The time at which the most recently sent message will arrive. Later messages never arrive before this
   * time.
   */
  lastArrivalMs: number;
  /** The messages in transit, in the order of sending, which is also the order of arrival. */
  readonly inFlight: { readonly delivery: Delivery; readonly bytes: Uint8Array | undefined }[];
  /** How many messages in `inFlight` are overdue because the link between the two hosts is blocked. */
  held: number;
  /**
   * The number of frames delivered so far. The network injects duplicated or replayed messages only after two
   * frames have arrived, so that it does not disturb the handshake.
   */
  framesArrived: number;
}

/**
 * Whether the first frame in this direction has arrived. That frame belongs to the handshake, so the
 * simulator drops responses to a client only after it has arrived.
 */
function hasFirstFrame({ framesArrived }: Pipe): boolean {
  return framesArrived >= 1;
}

function isReconnectingHello(pipe: Pipe, delivery: Delivery): boolean {
  if (hasFirstFrame(pipe) || pipe.kind !== 'client' || pipe.isFromServer) return false;
  if (delivery.type !== 'frame') return false;
  const decoded = decodeClientFrame(delivery.bytes, { maxFrameBytes: delivery.bytes.length });
  return decoded.ok && decoded.value.some((each) => each.type === 'hello' && each.isReconnecting === true);
}

function isHandshakeDone({ framesArrived }: Pipe): boolean {
  return framesArrived >= 2;
}
