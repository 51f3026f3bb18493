import { setImmediate as nextTurn } from 'node:timers/promises';

import type { Clock } from '../../../src/base/clock.ts';
import type { Listener } from '../../../src/transport/listener/listener.ts';
import { listen } from '../../../src/transport/listener/listener.ts';
import type { ListenerLimits } from '../../../src/transport/listener/listener-options.ts';
import type { PeerIdentity } from '../../../src/transport/peers/handshake.ts';
import type { LinkTuning } from '../../../src/transport/peers/link-tuning.ts';
import type { LinkCloseReason } from '../../../src/transport/peers/peer-link-deps.ts';
import { PeerLinks } from '../../../src/transport/peers/peer-links.ts';
import type { LinkWarning, PeerStats } from '../../../src/transport/peers/peer-links-types.ts';
import type { FrameSocket } from '../../../src/transport/sockets/frame-socket.ts';
import { PEER_SUBPROTOCOL } from '../../../src/wire/http/handshake.ts';
import type { Genesis, PeerHello, PeerMessage } from '../../../src/wire/messages/peer-protocol.ts';
import type { Endpoint } from '../../../src/wire/names/endpoints.ts';
import { identity, VOTERS } from './hellos.ts';

export const HEARTBEAT_MS = 50;
export const MAX_FRAME_BYTES = 4 * 1024 * 1024;
/** A generous timeout, not a bound that tests assert. */
const WAIT_TIMEOUT_MS = 20_000;

export type NodeEvent =
  | { readonly type: 'up'; readonly peer: string; readonly hello: PeerHello }
  | { readonly type: 'down'; readonly peer: string; readonly reason: LinkCloseReason }
  | { readonly type: 'messages'; readonly peer: string; readonly messages: readonly PeerMessage[] };

export interface TestNodeOptions {
  readonly self?: Partial<PeerIdentity>;
  readonly genesis?: Genesis;
  readonly clock?: Clock;
  readonly tuning?: Partial<LinkTuning>;
  readonly timeoutMultiplier?: () => number;
  readonly limits?: Partial<ListenerLimits>;
  /** The name in the certificate of every peer that connects. */
  readonly certified?: string;
}

/** A listener and peer links on a free port, with all their reports. */
export class TestNode {
  readonly id: string;
  readonly listener: Listener;
  readonly events: NodeEvent[] = [];
  readonly warnings: LinkWarning[] = [];
  readonly #options: TestNodeOptions;
  #links: PeerLinks | null = null;

  private constructor(id: string, listener: Listener, options: TestNodeOptions) {
    this.id = id;
    this.listener = listener;
    this.#options = options;
  }

  static async open(id: string, options: TestNodeOptions = {}): Promise<TestNode> {
    let node: TestNode | null = null;
    const listener = await listen({
      host: '127.0.0.1',
      port: 0,
      subprotocol: PEER_SUBPROTOCOL,
      maxFrameBytes: MAX_FRAME_BYTES,
      maxConnections: 16,
      allowedHosts: [],
      allowedOrigins: [],
      onConnection: (socket) => node?.accept(socket),
      ...(options.limits === undefined ? {} : { limits: options.limits }),
      ...(options.clock === undefined ? {} : { clock: options.clock }),
    });
    node = new TestNode(id, listener, options);
    return node;
  }

  /** A node that has not started yet accepts no connections. */
  accept(socket: FrameSocket): void {
    if (this.#links === null) socket.terminate();
    else this.#links.accept(socket, this.#options.certified);
  }

  get links(): PeerLinks {
    if (this.#links === null) throw new Error(`${this.id} has not joined`);
    return this.#links;
  }

  /** Sets the addresses of the other nodes. Nodes that are not in the list are unreachable. */
  join(addresses: Readonly<Record<string, Endpoint>>): void {
    const { self, genesis, clock, tuning, timeoutMultiplier } = this.#options;
    const nowhere = { host: '127.0.0.1', port: 1 };
    const own = identity(this.id, self);
    this.#links = new PeerLinks(
      {
        self: own,
        genesis: genesis ?? null,
        peers: VOTERS.map((id) => ({ id, address: addresses[id] ?? nowhere })),
        heartbeatMs: HEARTBEAT_MS,
        maxFrameBytes: MAX_FRAME_BYTES,
        random: () => 0.5,
        ...(clock === undefined ? {} : { clock }),
        ...(tuning === undefined ? {} : { tuning }),
        ...(timeoutMultiplier === undefined ? {} : { timeoutMultiplier }),
      },
      {
        onUp: (peer, hello) => this.events.push({ type: 'up', peer, hello }),
        onDown: (peer, reason) => this.events.push({ type: 'down', peer, reason }),
        onMessages: (peer, messages) => this.events.push({ type: 'messages', peer, messages }),
        onPeerStatus: (peerStatus) => peerStatus,
        onJoinRequest: () => ({ type: 'reject', code: 'WRONG_NODE', message: 'nobody joins here' }),
        onWarning: (warning) => this.warnings.push(warning),
      },
    );
    this.#links.start();
  }

  get eventSummaries(): readonly string[] {
    return this.events.map((event) => {
      if (event.type === 'down') return `down ${event.peer} ${event.reason}`;
      return event.type === 'up'
        ? `up ${event.peer}`
        : `${event.messages.length} messages from ${event.peer}`;
    });
  }

  get received(): readonly PeerMessage[] {
    return this.events.flatMap((event) => (event.type === 'messages' ? event.messages : []));
  }

  stats(peer: string): PeerStats {
    const found = this.links.stats().peers.find(({ id }) => id === peer);
    if (found === undefined) throw new Error(`${this.id} does not know ${peer}`);
    return found;
  }

  async close(): Promise<void> {
    await Promise.all([this.#links?.close(100), this.listener.close(100)]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/** Lets sockets work until the condition is true. A manual clock does not advance in the meantime. */
export async function until(what: string, holds: () => boolean): Promise<void> {
  const deadline = performance.now() + WAIT_TIMEOUT_MS;
  while (!holds()) {
    if (performance.now() > deadline) throw new Error(`timed out waiting for: ${what}`);
    await nextTurn();
  }
}

/**
 * Waits until all data in transit has arrived. Loopback has no delay: data passes one socket per turn, and no
 * path here has more than ten.
 */
export async function drainSockets(): Promise<void> {
  for (let turn = 0; turn < 50; turn += 1) await nextTurn();
}

export function addressesOf(...nodes: readonly TestNode[]): Record<string, Endpoint> {
  return Object.fromEntries(nodes.map((node) => [node.id, node.listener.address]));
}
