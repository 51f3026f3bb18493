/**
 * Maintains one connection to every other node. The node's event loop receives `onUp`, `onDown` and
 * `onMessages`. In each iteration, the loop calls `send` any number of times and then `flush` once. If a peer
 * connects again, the new connection replaces the old connection, which is probably half-open: the peer has
 * already given it up.
 */
import type { Cancel, Clock } from '../../base/clock.ts';
import { systemClock } from '../../base/system-clock.ts';
import type { Genesis, PeerHello, PeerMessage } from '../../wire/messages/peer-protocol.ts';
import type { Endpoint } from '../../wire/names/endpoints.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import { INITIAL_FEATURE_LEVEL } from '../../wire/versions.ts';
import { dialWebSocket } from '../sockets/dial-socket.ts';
import type { FrameSocket } from '../sockets/frame-socket.ts';
import { Dialer } from './dialer.ts';
import {
  checkCertificateNodeId,
  checkCommonFeatureLevel,
  checkHello,
  createHello,
  type MemberIncarnations,
  shouldDial,
} from './handshake.ts';
import type { LinkTuning } from './link-tuning.ts';
import { HEALTHY_TICK_HEARTBEATS, handshakeTimeoutHeartbeats, linkTuning } from './link-tuning.ts';
import { PeerLink } from './peer-link.ts';
import type { ExpectedPeerIds, LinkCloseReason, PeerLinkDeps } from './peer-link-deps.ts';
import type {
  KnownMembers,
  LinkWarning,
  PeerLinksHandlers,
  PeerLinksOptions,
  PeerLinksStats,
  RejectedPeer,
} from './peer-links-types.ts';
import { groupAddressesByPeer } from './peer-links-types.ts';
import { duplicateNodeWarning, sanitizeWarning, WarningFilter, wrongServerWarning } from './warnings.ts';

interface PeerState {
  readonly id: string;
  /** Opens the connection to this peer; null if the peer is the side that connects. */
  readonly dialer: Dialer | null;
  link: PeerLink | null;
  /** Cancels the timer that disconnects a removed member; null unless that timer is running. */
  cancelRemoval: Cancel | null;
  /**
   * How often an earlier process has replaced a live connection. Reset every `REPLACEMENT_WINDOW_HEARTBEATS`.
   */
  replacements: number;
  /** The ids of the last processes that have connected as this peer, the latest first. */
  processIds: readonly string[];
  /** The last handshake with this peer that one of the two sides rejected. */
  rejected: { readonly at: number; readonly warning: LinkWarning } | null;
}

/**
 * How often an earlier process of a peer may take a working connection from a later one within
 * `REPLACEMENT_WINDOW_HEARTBEATS`. Above this number, this node warns that two processes run under the peer's
 * name.
 *
 *   process ids in the hellos    counted    cause
 *   A A A A A                    0          one process reconnects
 *   A B C D E                    0          the peer restarts
 *   A B A B                      2          perhaps a delayed hello of A, which has exited
 *   A B A B A                    3          both run
 */
const MAX_REPLACEMENTS = 2;
const REPLACEMENT_WINDOW_HEARTBEATS = 40;
const MAX_PROCESS_IDS = 8;
/** Leaves most connections of the peer port to the members. */
const MAX_UNVERIFIED_CONNECTIONS = 8;
const CLOSE_TIMEOUT_MS = 1_000;
const REMOVAL_DELAY_HEARTBEATS = 20;
/**
 * How long a rejected handshake is reported. A peer that still runs is rejected again several times a second.
 */
export const REJECTION_REPORT_MS = 3_000;

export class PeerLinks {
  readonly #options: PeerLinksOptions;
  readonly #handlers: PeerLinksHandlers;
  readonly #clock: Clock;
  readonly #tuning: LinkTuning;
  readonly #owner: PeerLinkDeps<PeerLink>;
  readonly #slots = new Map<string, PeerState>();
  /**
   * All connections that are not fully closed, including connections that have not completed the handshake.
   */
  readonly #connections = new Map<FrameSocket, PeerLink>();
  readonly #warnings = new WarningFilter();
  #genesis: Genesis | null;
  #members: MemberIncarnations | null;
  #level: number;
  #state: 'new' | 'running' | 'closed' = 'new';
  #cancelTick: Cancel = () => {};
  #windowHeartbeats = 0;
  #rejected = 0;
  #invalidFrames = 0;
  #messagesDropped = 0;

  constructor(options: PeerLinksOptions, handlers: PeerLinksHandlers) {
    this.#options = options;
    this.#handlers = handlers;
    this.#clock = options.clock ?? systemClock;
    this.#tuning = linkTuning(options.heartbeatMs, options.tuning);
    this.#genesis = options.genesis;
    this.#members = options.members ?? null;
    this.#level = options.level ?? INITIAL_FEATURE_LEVEL;
    this.#owner = this.#createLinkOwner();
    const found = groupAddressesByPeer(options.peers);
    for (const id of new Set([...found.keys(), ...(options.members?.keys() ?? [])])) {
      if (id !== options.self.nodeId) this.#slots.set(id, this.#createPeerState(id, found.get(id) ?? []));
    }
    for (const id of options.members === undefined ? options.self.voters : []) {
      if (id !== options.self.nodeId && !this.#slots.has(id)) {
        throw new Error(`no address for the voter ${id}`);
      }
    }
  }

  /**
   * Dials the peers whose node id is larger than this node's. The other peers dial this node (see `accept`).
   */
  start(): void {
    if (this.#state !== 'new') {
      throw new Error(`cannot start the peer links: they are already ${this.#state}`);
    }
    this.#state = 'running';
    for (const slot of this.#slots.values()) slot.dialer?.start();
    this.#scheduleTick(1);
  }

  /**
   * Takes over an incoming connection. `certified` is the node id in the peer's certificate; null without
   * TLS.
   */
  readonly accept = (socket: FrameSocket, certified: string | null = null): void => {
    if (this.#state === 'closed') socket.terminate();
    else this.#createLink(socket, { dialed: null, certified }, this.#tuning.maxHelloWaitHeartbeats);
  };

  /**
   * Takes over an incoming connection whose certificate may be a client's. It can only send one join request.
   */
  acceptUnverified(socket: FrameSocket, certified: string): void {
    const open = [...this.#connections.values()].filter(({ remote }) => remote.isUnverified === true);
    const remote = { dialed: null, certified, isUnverified: true } as const;
    if (this.#state === 'closed' || open.length >= MAX_UNVERIFIED_CONNECTIONS) socket.terminate();
    else this.#createLink(socket, remote, this.#tuning.maxHelloWaitHeartbeats);
  }

  isUp(peer: string): boolean {
    return this.#slots.get(peer)?.link?.isUp ?? false;
  }

  /**
   * Returns the address at which this node dialed the peer. Returns null if the connection is down, or if the
   * peer opened it.
   */
  dialedAddress(peer: string): Endpoint | null {
    return this.isUp(peer) ? (this.#slots.get(peer)?.dialer?.dialedAddress ?? null) : null;
  }

  /** Queues the message. Returns false if there is no connection or the message was dropped. */
  send(peer: string, message: PeerMessage): boolean {
    return this.#slots.get(peer)?.link?.send(message) ?? false;
  }

  /**
   * Sends the queued messages of each peer, batched into frames of about 64 KiB. Called once per event-loop
   * turn.
   */
  flush(): void {
    for (const { link } of this.#slots.values()) link?.flush();
  }

  /**
   * Sets the cluster's bootstrapping record, whose cluster id goes into this node's hello messages. Closes
   * the connections to peers that are not members of that cluster.
   */
  setGenesis(genesis: Genesis): void {
    this.#genesis = genesis;
    for (const { link } of this.#slots.values()) if (link !== null) this.#rejectIfNoLongerAccepted(link);
  }

  /**
   * Repeats the handshake checks on an existing connection, after the cluster or its members have changed.
   * Closes the connection and returns true if the peer is no longer accepted.
   */
  #rejectIfNoLongerAccepted(link: PeerLink): boolean {
    if (link.hello === null) return false;
    const verdict = this.#owner.checkHello(link, link.hello);
    if (!verdict.accept) link.reject(link.hello, verdict);
    return !verdict.accept;
  }

  /**
   * Connects to new members, updates the addresses of members that have moved, and disconnects removed
   * members.
   */
  setMembers({ peers, members, level }: KnownMembers): void {
    if (this.#state === 'closed') return;
    this.#members = members;
    this.#level = level;
    const found = groupAddressesByPeer(peers);
    for (const slot of this.#slots.values()) if (!members.has(slot.id)) this.#scheduleDisconnect(slot);
    for (const id of members.keys()) {
      const addresses = found.get(id) ?? [];
      const known = this.#slots.get(id);
      if (known?.dialer) known.dialer.addresses = addresses;
      // If this peer was removed and is now a member again, cancel its scheduled disconnect. This can also
      // happen while this node replays old membership changes from its log.
      known?.cancelRemoval?.();
      if (known !== undefined) known.cancelRemoval = null;
      if (known?.link) this.#rejectIfNoLongerAccepted(known.link);
      if (id === this.#options.self.nodeId || known !== undefined) continue;
      const slot = this.#createPeerState(id, addresses);
      this.#slots.set(id, slot);
      if (this.#state === 'running') slot.dialer?.start();
    }
  }

  /**
   * Disconnects a removed member after a delay. The delay gives a removed leader time to transfer its
   * leadership.
   */
  #scheduleDisconnect(slot: PeerState): void {
    slot.cancelRemoval ??= this.#clock.schedule(REMOVAL_DELAY_HEARTBEATS * this.#options.heartbeatMs, () => {
      const { id, dialer, link } = slot;
      dialer?.stop();
      if (link !== null && !this.#rejectIfNoLongerAccepted(link)) link.terminate('rejected');
      this.#slots.delete(id);
    });
  }

  /** One warning message for each setting that differs between this node and a connected peer. */
  get settingMismatches(): readonly string[] {
    return [...this.#slots.values()].flatMap(({ link }) => link?.settingMismatches ?? []);
  }

  /** The members whose handshake with this node was just rejected, by either side. */
  get rejectedPeers(): readonly RejectedPeer[] {
    const since = this.#clock.now() - REJECTION_REPORT_MS;
    return [...this.#slots.values()].flatMap(({ id, rejected }) =>
      rejected === null || rejected.at < since
        ? []
        : [{ peer: id, code: rejected.warning.code, message: rejected.warning.message }],
    );
  }

  stats(): PeerLinksStats {
    const peers = [...this.#slots.values()].map(({ id, dialer, link }) => ({
      id,
      up: link?.isUp ?? false,
      bufferedBytes: link?.bufferedBytes ?? 0,
      link: link?.isUp === true ? { ...link.counters } : null,
      dialAttempts: dialer?.attempts ?? 0,
    }));
    let messagesDropped = this.#messagesDropped;
    for (const { link } of peers) messagesDropped += link?.messagesDropped ?? 0;
    return { peers, rejected: this.#rejected, invalidFrames: this.#invalidFrames, messagesDropped };
  }

  /**
   * Sends the queued messages and closes all connections. Destroys the connections that are still open after
   * `timeoutMs`. No handler is called.
   */
  async close(timeoutMs: number = CLOSE_TIMEOUT_MS): Promise<void> {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#cancelTick();
    for (const { dialer, cancelRemoval } of this.#slots.values()) {
      dialer?.stop();
      cancelRemoval?.();
    }
    const open = [...this.#connections];
    const gone = open.map(([socket]) => new Promise<void>((resolve) => socket.on('close', () => resolve())));
    for (const [, link] of open) link.stop();
    const cancel = this.#clock.schedule(timeoutMs, () => {
      for (const [socket] of open) socket.terminate();
    });
    await Promise.all(gone);
    cancel();
  }

  #createPeerState(id: string, addresses: readonly Endpoint[]): PeerState {
    const { self, maxFrameBytes, random } = this.#options;
    const dial = this.#options.dial ?? dialWebSocket;
    const options = { id, maxFrameBytes, random, clock: this.#clock, tuning: this.#tuning, dial };
    const handlers = {
      onOpen: (socket: FrameSocket, roundTripMs: number) => {
        const maxResponseHeartbeats = handshakeTimeoutHeartbeats(
          this.#tuning,
          roundTripMs / this.#options.heartbeatMs,
        );
        const other = { dialed: id, certified: null };
        slot.link = this.#createLink(socket, other, maxResponseHeartbeats);
      },
      onWrongServer: (address: Endpoint, reason: string) =>
        this.warn(wrongServerWarning(id, address, reason)),
    };
    const dialer = shouldDial(self.nodeId, id) ? new Dialer(options, addresses, handlers) : null;
    const slot: PeerState = {
      id,
      dialer,
      link: null,
      cancelRemoval: null,
      replacements: 0,
      processIds: [],
      rejected: null,
    };
    return slot;
  }

  #createLink(socket: FrameSocket, other: ExpectedPeerIds, maxResponseHeartbeats: number): PeerLink {
    const link = new PeerLink({ socket, remote: other, owner: this.#owner, maxResponseHeartbeats });
    this.#connections.set(socket, link);
    socket.on('close', () => this.#connections.delete(socket));
    return link;
  }

  #scheduleTick(heartbeats: number): void {
    this.#cancelTick = this.#clock.schedule(heartbeats * this.#options.heartbeatMs, () =>
      this.#tick(heartbeats),
    );
  }

  #tick(heartbeats: number): void {
    let isHealthy = this.#owner.timeoutMultiplier() === 1;
    for (const link of this.#connections.values()) {
      link.tick(heartbeats);
      isHealthy &&= link.isHealthy;
    }
    // A handler of a closed connection may have closed this object.
    if (this.#state === 'running') this.#scheduleTick(isHealthy ? HEALTHY_TICK_HEARTBEATS : 1);
    this.#windowHeartbeats += heartbeats;
    if (this.#windowHeartbeats < REPLACEMENT_WINDOW_HEARTBEATS) return;
    this.#windowHeartbeats = 0;
    for (const slot of this.#slots.values()) slot.replacements = 0;
  }

  #createLinkOwner(): PeerLinkDeps<PeerLink> {
    const { self, maxFrameBytes } = this.#options;
    return {
      tuning: this.#tuning,
      maxFrameBytes,
      timeoutMultiplier: this.#options.timeoutMultiplier ?? (() => 1),
      checkHello: ({ remote }, hello) =>
        checkHello(
          { self, genesis: this.#genesis, members: this.#members, level: this.#level, ...remote },
          hello,
        ),
      checkLevels: ({ remote }, levels) =>
        remote.isUnverified === true
          ? null
          : checkCommonFeatureLevel(self, remote.dialed ?? remote.certified ?? 'its peer', levels),
      createHello: (peer) => createHello({ self, genesis: this.#genesis }, peer),
      onHelloAccepted: (link, hello) => this.#onHelloAccepted(link, hello),
      onUp: (hello) => {
        this.#requirePeerState(hello.nodeId).dialer?.resetBackoff();
        this.#handlers.onUp(hello.nodeId, hello);
      },
      onMessages: (link, messages) => this.#handlers.onMessages(peerOf(link) ?? '', messages),
      onSettingsMismatch: (hello, sentences) => {
        for (const message of sentences) {
          this.warn({ kind: 'settings', peer: hello.nodeId, code: 'CONFIG_INVALID', message });
        }
      },
      handleJoinRequest: ({ remote }, question) => {
        const impostor = checkCertificateNodeId(remote.certified, question.nodeId);
        if (impostor !== null) return { type: 'reject', code: impostor.code, message: impostor.message };
        return this.#handlers.onJoinRequest(question, remote);
      },
      handlePeerStatus: ({ remote }, peerStatus) => {
        const impostor = checkCertificateNodeId(remote.certified, nodeNameOf(peerStatus.member));
        if (impostor === null && remote.isUnverified !== true) return this.#handlers.onPeerStatus(peerStatus);
        return {
          type: 'reject',
          code: 'WRONG_NODE',
          message: 'this certificate does not belong to a known node',
        };
      },
      onPeerRejected: ({ remote }, hello, { code, message }) => {
        this.#rejected += 1;
        // An unverified peer must not be able to make the status blame the member that its hello names.
        const peer =
          remote.isUnverified === true
            ? remote.certified
            : (hello?.nodeId ?? remote.dialed ?? remote.certified);
        this.warn({ kind: 'rejected', peer, code, message });
      },
      onRejectedByPeer: (link, { code, message }) =>
        this.warn({ kind: 'rejectedByPeer', peer: peerOf(link), code, message }),
      onInvalidFrame: (link, reason) => {
        this.#invalidFrames += 1;
        this.warn({ kind: 'invalidFrame', peer: peerOf(link), code: 'FRAME_INVALID', message: reason });
      },
      onClosed: (link, reason, wasUp) => this.#onLinkClosed(link, reason, wasUp),
    };
  }

  #onHelloAccepted(link: PeerLink, { nodeId, processId }: PeerHello): void {
    const slot = this.#requirePeerState(nodeId);
    const isEarlierProcess = slot.processIds.indexOf(processId) > 0;
    slot.processIds = [...new Set([processId, ...slot.processIds])].slice(0, MAX_PROCESS_IDS);
    const old = slot.link;
    slot.link = link;
    if (old === null) return;
    if (isEarlierProcess && old.isRecentlyActive) slot.replacements += 1;
    old.terminate('replaced');
    if (slot.replacements > MAX_REPLACEMENTS) this.warn(duplicateNodeWarning(slot.id));
  }

  #onLinkClosed(link: PeerLink, reason: LinkCloseReason, wasUp: boolean): void {
    this.#messagesDropped += link.counters.messagesDropped;
    const peer = peerOf(link);
    const slot = peer === null ? undefined : this.#slots.get(peer);
    if (slot === undefined || this.#state === 'closed') return;
    if (slot.link === link) slot.link = null;
    if (link.remote.dialed !== null) slot.dialer?.redial();
    if (!wasUp) return;
    this.#handlers.onDown(slot.id, reason);
  }

  /**
   * Returns the state kept for a peer whose hello was accepted. It always exists, because only members are
   * accepted.
   */
  #requirePeerState(id: string): PeerState {
    const slot = this.#slots.get(id);
    if (slot === undefined) throw new Error(`accepted a handshake from unknown peer ${id}`);
    return slot;
  }

  /** Passes a warning to `onWarning`, unless it was just reported. */
  warn(raw: LinkWarning): void {
    const warning = sanitizeWarning(raw);
    const slot = raw.peer === null ? undefined : this.#slots.get(raw.peer);
    if (slot !== undefined && (raw.kind === 'rejected' || raw.kind === 'rejectedByPeer')) {
      slot.rejected = { at: this.#clock.now(), warning };
    }
    if (this.#state === 'closed' || !this.#warnings.shouldReport(warning, this.#clock.now())) return;
    this.#handlers.onWarning(warning);
  }
}

function peerOf(link: PeerLink): string | null {
  return link.remote.dialed ?? link.hello?.nodeId ?? null;
}
