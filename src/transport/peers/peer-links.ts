/**
 * Maintains one connection to every other node. The node's event loop receives `onUp`, `onDown` and `onMessages`. In
 * each iteration, the loop calls `send` any number of times and then `flush` once. If a peer connects again, the new
 * connection replaces the old connection, which is probably half-open: the peer has already given it up.
 */
import type { Endpoint } from '../../wire/names/endpoints.ts';
import type { Genesis, PeerMessage } from '../../wire/messages/peer-protocol.ts';
import { FIRST_LEVEL } from '../../wire/versions.ts';
import { systemClock } from '../sockets/clock.ts';
import type { Cancel, Clock } from '../sockets/clock.ts';
import { Dialler } from './dialler.ts';
import { dialWebSocket } from '../sockets/dial-socket.ts';
import type { FrameSocket } from '../sockets/frame-socket.ts';
import { dials, judgeHello, type Members, otherCertificate, ownHello } from './handshake.ts';
import type { LinkEnd, LinkOwner, OtherEnd } from './link-owner.ts';
import { answerHeartbeats, linkTuning } from './link-tuning.ts';
import type { LinkTuning } from './link-tuning.ts';
import { PeerLink } from './peer-link.ts';
import { addressesOf } from './peer-links-io.ts';
import type {
  KnownMembers,
  LinkWarning,
  PeerLinksHandlers,
  PeerLinksOptions,
  PeerLinksStats,
  RejectedPeer,
} from './peer-links-io.ts';
import { contested, foreign, legible, WarningFilter } from './warnings.ts';

interface Slot {
  readonly id: string;
  /** Opens the connection to this peer; null if the peer is the side that connects. */
  readonly dialler: Dialler | null;
  link: PeerLink | null;
  /** Cancels the timer that disconnects a removed member; null unless that timer is running. */
  leaving: Cancel | null;
  downs: number;
  lastDown: LinkEnd | null;
  /** How often the peer has replaced a live connection with a new one. Reset every `CONTEST_WINDOW_HEARTBEATS`. */
  contests: number;
  /** The last handshake with this peer that one of the two sides rejected. */
  rejected: { readonly at: number; readonly warning: LinkWarning } | null;
}

/**
 * How often a peer may replace a working connection with a new one within `CONTEST_WINDOW_HEARTBEATS`. Above this
 * number, this node warns that two processes are running under the peer's name. Two such processes keep replacing each
 * other's connection, whereas a single process reconnects only after a failure.
 */
const CONTESTS_MAX = 2;
const CONTEST_WINDOW_HEARTBEATS = 40;
const CLOSE_BOUND_MS = 1_000;
const LEAVING_HEARTBEATS = 20;
/** How long a rejected handshake is reported. A peer that still runs is rejected again several times a second. */
const REJECTION_HOLDS_MS = 3_000;

export class PeerLinks {
  readonly #options: PeerLinksOptions;
  readonly #handlers: PeerLinksHandlers;
  readonly #clock: Clock;
  readonly #tuning: LinkTuning;
  readonly #owner: LinkOwner<PeerLink>;
  readonly #slots = new Map<string, Slot>();
  /** All connections that are not fully closed, including connections that have not completed the handshake. */
  readonly #connections = new Map<FrameSocket, PeerLink>();
  readonly #warnings = new WarningFilter();
  #genesis: Genesis | null;
  #members: Members | null;
  #level: number;
  #state: 'new' | 'running' | 'closed' = 'new';
  #cancelTick: Cancel = () => {};
  #ticks = 0;
  #refused = 0;
  #invalidFrames = 0;
  #messagesDropped = 0;

  constructor(options: PeerLinksOptions, handlers: PeerLinksHandlers) {
    this.#options = options;
    this.#handlers = handlers;
    this.#clock = options.clock ?? systemClock;
    this.#tuning = linkTuning(options.heartbeatMs, options.tuning);
    this.#genesis = options.genesis;
    this.#members = options.members ?? null;
    this.#level = options.level ?? FIRST_LEVEL;
    this.#owner = this.#ownLinks();
    const found = addressesOf(options.peers);
    for (const id of new Set([...found.keys(), ...(options.members?.keys() ?? [])])) {
      if (id !== options.self.nodeId) this.#slots.set(id, this.#newSlot(id, found.get(id) ?? []));
    }
    for (const id of options.members === undefined ? options.self.voters : []) {
      if (id !== options.self.nodeId && !this.#slots.has(id))
        throw new Error(`no address for the voter ${id}`);
    }
  }

  /** Dials the peers whose node id is larger than this node's. The other peers dial this node (see `accept`). */
  start(): void {
    if (this.#state !== 'new') throw new Error(`peer links are ${this.#state}`);
    this.#state = 'running';
    for (const slot of this.#slots.values()) slot.dialler?.start();
    this.#cancelTick = this.#clock.schedule(this.#options.heartbeatMs, this.#tick);
  }

  /** Takes over an incoming connection. `certified` is the node id in the peer's certificate; null without TLS. */
  readonly accept = (socket: FrameSocket, certified: string | null = null): void => {
    if (this.#state === 'closed') socket.terminate();
    else this.#connect(socket, { dialled: null, certified }, this.#tuning.strangerHeartbeatsMax);
  };

  isUp(peer: string): boolean {
    return this.#slots.get(peer)?.link?.isUp ?? false;
  }

  /**
   * Returns the address at which this node dialled the peer. Returns null if the connection is down, or if the peer
   * opened it.
   */
  reachedAt(peer: string): Endpoint | null {
    return this.isUp(peer) ? (this.#slots.get(peer)?.dialler?.reachedAt ?? null) : null;
  }

  /** Queues the message. Returns false if there is no connection or the message was dropped. */
  send(peer: string, message: PeerMessage): boolean {
    return this.#slots.get(peer)?.link?.send(message) ?? false;
  }

  /** Sends the queued messages of each peer, batched into frames of about 64 KiB. Called once per event-loop turn. */
  flush(): void {
    for (const { link } of this.#slots.values()) link?.flush();
  }

  /**
   * Sets the cluster's founding record, whose cluster id goes into this node's hello messages. Closes the connections
   * to peers that are not members of that cluster.
   */
  setGenesis(genesis: Genesis): void {
    this.#genesis = genesis;
    for (const { link } of this.#slots.values()) if (link !== null) this.#rejudge(link);
  }

  /**
   * Repeats the handshake checks on an existing connection, after the cluster or its members have changed. Closes the
   * connection and returns true if the peer is no longer accepted.
   */
  #rejudge(link: PeerLink): boolean {
    if (link.hello === null) return false;
    const verdict = this.#owner.judge(link, link.hello);
    if (!verdict.accept) link.refuse(link.hello, verdict);
    return !verdict.accept;
  }

  /** Connects to new members, updates the addresses of members that have moved, and disconnects removed members. */
  setMembers({ peers, members, level }: KnownMembers): void {
    if (this.#state === 'closed') return;
    this.#members = members;
    this.#level = level;
    const found = addressesOf(peers);
    for (const slot of this.#slots.values()) if (!members.has(slot.id)) this.#remove(slot);
    for (const id of members.keys()) {
      const addresses = found.get(id) ?? [];
      const known = this.#slots.get(id);
      if (known?.dialler) known.dialler.addresses = addresses;
      // If this peer was removed and is now a member again, cancel its scheduled disconnect. This can also happen while
      // this node replays old membership changes from its log.
      known?.leaving?.();
      if (known !== undefined) known.leaving = null;
      if (known?.link) this.#rejudge(known.link);
      if (id === this.#options.self.nodeId || known !== undefined) continue;
      const slot = this.#newSlot(id, addresses);
      this.#slots.set(id, slot);
      if (this.#state === 'running') slot.dialler?.start();
    }
  }

  /** Disconnects a removed member after a delay. The delay gives a removed leader time to transfer its leadership. */
  #remove(slot: Slot): void {
    slot.leaving ??= this.#clock.schedule(LEAVING_HEARTBEATS * this.#options.heartbeatMs, () => {
      const { id, dialler, link } = slot;
      dialler?.stop();
      if (link !== null && !this.#rejudge(link)) link.cut('refused');
      this.#slots.delete(id);
    });
  }

  /** One warning message for each setting that differs between this node and a connected peer. */
  get settingsDiffer(): readonly string[] {
    return [...this.#slots.values()].flatMap(({ link }) => link?.settingsDiffer ?? []);
  }

  /** The members whose handshake with this node was just rejected, by either side. */
  get rejectedPeers(): readonly RejectedPeer[] {
    const since = this.#clock.now() - REJECTION_HOLDS_MS;
    return [...this.#slots.values()].flatMap(({ id, rejected }) =>
      rejected === null || rejected.at < since
        ? []
        : [{ peer: id, code: rejected.warning.code, message: rejected.warning.message }],
    );
  }

  stats(): PeerLinksStats {
    const peers = [...this.#slots.values()].map(({ id, dialler, link, downs, lastDown }) => ({
      id,
      up: link?.isUp ?? false,
      bufferedBytes: link?.bufferedBytes ?? 0,
      link: link?.isUp === true ? { ...link.counters } : null,
      downs,
      lastDown,
      dialAttempts: dialler?.attempts ?? 0,
    }));
    let messagesDropped = this.#messagesDropped;
    for (const { link } of peers) messagesDropped += link?.messagesDropped ?? 0;
    return { peers, refused: this.#refused, invalidFrames: this.#invalidFrames, messagesDropped };
  }

  /**
   * Sends the queued messages and closes all connections. Destroys the connections that are still open after `boundMs`.
   * No handler is called.
   */
  async close(boundMs: number = CLOSE_BOUND_MS): Promise<void> {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#cancelTick();
    for (const { dialler, leaving } of this.#slots.values()) {
      dialler?.stop();
      leaving?.();
    }
    const open = [...this.#connections];
    const gone = open.map(([socket]) => new Promise<void>((resolve) => socket.on('close', () => resolve())));
    for (const [, link] of open) link.stop();
    const cancel = this.#clock.schedule(boundMs, () => {
      for (const [socket] of open) socket.terminate();
    });
    await Promise.all(gone);
    cancel();
  }

  #newSlot(id: string, addresses: readonly Endpoint[]): Slot {
    const { self, frameBytesMax, random } = this.#options;
    const dial = this.#options.dial ?? dialWebSocket;
    const options = { id, frameBytesMax, random, clock: this.#clock, tuning: this.#tuning, dial };
    const handlers = {
      onOpen: (socket: FrameSocket, roundTripMs: number) => {
        const answerTicksMax = answerHeartbeats(this.#tuning, roundTripMs / this.#options.heartbeatMs);
        const other = { dialled: id, certified: null };
        slot.link = this.#connect(socket, other, answerTicksMax);
      },
      onForeign: (address: Endpoint, reason: string) => this.#warn(foreign(id, address, reason)),
    };
    const dialler = dials(self.nodeId, id) ? new Dialler(options, addresses, handlers) : null;
    const slot: Slot = {
      id,
      dialler,
      link: null,
      leaving: null,
      downs: 0,
      lastDown: null,
      contests: 0,
      rejected: null,
    };
    return slot;
  }

  #connect(socket: FrameSocket, other: OtherEnd, answerTicksMax: number): PeerLink {
    const link = new PeerLink({ socket, other, owner: this.#owner, answerTicksMax });
    this.#connections.set(socket, link);
    socket.on('close', () => this.#connections.delete(socket));
    return link;
  }

  readonly #tick = (): void => {
    this.#cancelTick = this.#clock.schedule(this.#options.heartbeatMs, this.#tick);
    this.#ticks += 1;
    for (const link of this.#connections.values()) link.tick();
    if (this.#ticks % CONTEST_WINDOW_HEARTBEATS > 0) return;
    for (const slot of this.#slots.values()) slot.contests = 0;
  };

  #ownLinks(): LinkOwner<PeerLink> {
    const { self, frameBytesMax } = this.#options;
    return {
      tuning: this.#tuning,
      frameBytesMax,
      patience: this.#options.patience ?? (() => 1),
      judge: ({ other }, hello) =>
        judgeHello(
          { self, genesis: this.#genesis, members: this.#members, level: this.#level, ...other },
          hello,
        ),
      helloTo: (peer) => ownHello({ self, genesis: this.#genesis }, peer),
      claimed: (link, hello) => this.#claimed(link, this.#slotOf(hello.nodeId)),
      up: (hello) => {
        this.#slotOf(hello.nodeId).dialler?.succeeded();
        this.#handlers.onUp(hello.nodeId, hello);
      },
      messages: (link, messages) => this.#handlers.onMessages(peerOf(link) ?? '', messages),
      settings: (hello, sentences) => {
        for (const message of sentences) {
          this.#warn({ kind: 'settings', peer: hello.nodeId, code: 'CONFIG_INVALID', message });
        }
      },
      answerTo: ({ other }, question) => {
        const impostor = otherCertificate(other.certified, question.nodeId);
        if (impostor !== null) return { type: 'refuse', code: impostor.code, message: impostor.message };
        return this.#handlers.onPlaceWanted(question);
      },
      refused: (hello, { code, message }) => {
        this.#refused += 1;
        this.#warn({ kind: 'refused', peer: hello.nodeId, code, message });
      },
      told: (link, { code, message }) =>
        this.#warn({ kind: 'refusedByPeer', peer: peerOf(link), code, message }),
      invalid: (link, reason) => {
        this.#invalidFrames += 1;
        this.#warn({ kind: 'invalidFrame', peer: peerOf(link), code: 'FRAME_INVALID', message: reason });
      },
      ended: (link, reason, wasUp) => this.#ended(link, reason, wasUp),
    };
  }

  #claimed(link: PeerLink, slot: Slot): void {
    const old = slot.link;
    slot.link = link;
    if (old === null) return;
    if (old.isLively) slot.contests += 1;
    old.cut('replaced');
    if (slot.contests > CONTESTS_MAX) this.#warn(contested(slot.id));
  }

  #ended(link: PeerLink, reason: LinkEnd, wasUp: boolean): void {
    this.#messagesDropped += link.counters.messagesDropped;
    const peer = peerOf(link);
    const slot = peer === null ? undefined : this.#slots.get(peer);
    if (slot === undefined || this.#state === 'closed') return;
    if (slot.link === link) slot.link = null;
    if (link.other.dialled !== null) slot.dialler?.redial();
    if (!wasUp) return;
    slot.downs += 1;
    slot.lastDown = reason;
    this.#handlers.onDown(slot.id, reason);
  }

  /**
   * Returns the state kept for a peer whose hello was accepted. It always exists, because only members are accepted.
   */
  #slotOf(id: string): Slot {
    const slot = this.#slots.get(id);
    if (slot === undefined) throw new Error(`no slot for ${id}`);
    return slot;
  }

  #warn(said: LinkWarning): void {
    const warning = legible(said);
    const slot = said.peer === null ? undefined : this.#slots.get(said.peer);
    if (slot !== undefined && (said.kind === 'refused' || said.kind === 'refusedByPeer'))
      slot.rejected = { at: this.#clock.now(), warning };
    if (this.#state === 'closed' || !this.#warnings.passes(warning, this.#clock.now())) return;
    this.#handlers.onWarning(warning);
  }
}

function peerOf(link: PeerLink): string | null {
  return link.other.dialled ?? link.hello?.nodeId ?? null;
}
