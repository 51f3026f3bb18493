import type { MemberId } from '../../../src/raft/contract/types.ts';
import type { PeerMessage } from '../../../src/wire/messages/peer-protocol.ts';
import type { SimulatedServer, World } from './simulated-server.ts';

interface End {
  readonly server: SimulatedServer;
  /** True from the moment this side has learned of the link until it has learned of its end. */
  up: boolean;
  /** The arrival time of the last message. Later messages do not arrive earlier. */
  lastArrival: number;
}

interface Link {
  readonly ends: readonly [End, End];
  broken: boolean;
  /** Messages that were in transit when the link broke still arrive, until the receiver learns of its end. */
  readonly trails: boolean;
}

/**
 * One link between any two servers. It delivers in order until it ends. Each side learns of the end at its own time.
 */
export class Links {
  readonly #world: World;
  readonly #links = new Map<string, Link>();
  readonly #cut = new Set<string>();
  #maxDelayMs: number;
  #lossPercent: number;

  constructor(world: World, maxDelayMs: number, lossPercent: number) {
    this.#world = world;
    this.#maxDelayMs = maxDelayMs;
    this.#lossPercent = lossPercent;
  }

  /** Reconnects two servers. If a side still considers the old link open, that link ends first. */
  connect(a: SimulatedServer, b: SimulatedServer): void {
    const name = pair(a.id, b.id);
    const old = this.#links.get(name);
    if (this.#cut.has(name) || old?.broken === false || a.running === null || b.running === null) return;
    for (const end of old?.ends ?? []) this.#tellDown(end);
    const { now } = this.#world.time;
    const end = (server: SimulatedServer): End => ({ server, up: false, lastArrival: now });
    const link: Link = { ends: [end(a), end(b)], broken: false, trails: this.#world.random.chance(50) };
    this.#links.set(name, link);
    for (const [side, peer] of [
      [link.ends[0], b],
      [link.ends[1], a],
    ] as const) {
      this.#arrive(link, side, () => {
        side.up = true;
        side.server.post({ type: 'peerUp', peer: peer.id, client: '' });
      });
    }
  }

  cut(a: MemberId, b: MemberId): void {
    this.#cut.add(pair(a, b));
    this.break(a, b);
  }

  mendAll(): void {
    this.#cut.clear();
  }

  /** Switches off all network faults. */
  calm(): void {
    this.mendAll();
    this.#maxDelayMs = 3;
    this.#lossPercent = 0;
  }

  break(a: MemberId, b: MemberId): void {
    const link = this.#links.get(pair(a, b));
    if (link === undefined || link.broken) return;
    link.broken = true;
    for (const end of link.ends) {
      this.#world.time.after(this.#world.random.between(0, 250), () => this.#tellDown(end));
    }
  }

  /** Closes all links of an ended process. */
  breakAll(id: MemberId): void {
    for (const other of this.#world.voters) this.break(id, other);
    for (const { ends } of this.#links.values()) {
      for (const end of ends) if (end.server.id === id) end.up = false;
    }
  }

  carry(from: MemberId, to: MemberId, messages: readonly PeerMessage[]): void {
    const link = this.#links.get(pair(from, to));
    const sender = link?.ends.find(({ server }) => server.id === from);
    const receiver = link?.ends.find(({ server }) => server.id === to);
    if (link === undefined || sender?.up !== true || receiver === undefined || link.broken) return;
    // The transport may drop the core's messages, which the core repeats; all others arrive or the link ends.
    const left = messages.filter(
      ({ type }) => type !== 'raft' || !this.#world.random.chance(this.#lossPercent),
    );
    if (left.length === 0) return;
    this.#arrive(link, receiver, () => {
      if (receiver.up) receiver.server.post({ type: 'peerMessages', peer: from, messages: left });
    });
  }

  #arrive(link: Link, end: End, run: () => void): void {
    const { time, random } = this.#world;
    end.lastArrival = Math.max(end.lastArrival, time.now + random.between(0, this.#maxDelayMs));
    time.after(end.lastArrival - time.now, () => {
      if (!link.broken || (link.trails && end.up)) run();
    });
  }

  #tellDown(end: End): void {
    if (!end.up) return;
    end.up = false;
    const other = [...this.#links.values()].find(({ ends }) => ends.includes(end));
    const peer = other?.ends.find((one) => one !== end)?.server.id;
    if (peer !== undefined) end.server.post({ type: 'peerDown', peer, closed: true });
  }
}

function pair(a: MemberId, b: MemberId): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`;
}
