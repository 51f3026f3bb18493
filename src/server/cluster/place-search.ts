/**
 * Sends join requests, with which a node asks to become a member or learns the current membership (cluster-members.ts
 * answers them). They are sent in these cases:
 *
 *   the data directory is new          from the start until the node is a member
 *   there was no leader for long       the members may have changed: the others may no longer connect to this node,
 *                                      or this node was replaced or removed
 *   a member is not connected          this node may have moved, and the member still uses its old address
 *                                      (moved-members.ts). Or the member has lost its data: the request then greets it,
 *                                      which tells it that the cluster exists and where to ask
 */
import type { MembershipAt } from '../../raft/contract/membership.ts';
import type { Millis } from '../../raft/contract/types.ts';
import { PlaceSeeker } from '../../transport/index.ts';
import type {
  Cancel,
  Clock,
  PeerAddress,
  PeerLinksOptions,
  PlaceSeekerHandlers,
} from '../../transport/index.ts';
import { type ErrorCode, QuorateError } from '../../wire/errors.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import type { Genesis, HistoryReport, PlaceWanted } from '../../wire/messages/peer-protocol.ts';

export interface PlaceSearchOptions {
  readonly clock: Clock;
  /** The interval for checking whether this node must ask for the membership. It is longer than an election takes. */
  readonly everyMs: Millis;
  /** Builds the join request. It is built anew each time, because the node may have become a member meanwhile. */
  readonly question: () => PlaceWanted;
  /** Returns all other nodes if this node is not a member or has no leader; otherwise none. */
  readonly peers: () => readonly PeerAddress[];
  /** Returns the members that are not connected. */
  readonly missing: () => readonly PeerAddress[];
  /** Called at each periodic check, every `everyMs`. */
  readonly looked: () => void;
}

export interface PlaceSearchEffects {
  admitted(genesis: Genesis, membership: MembershipAt): void;
  /** Called when the cluster has permanently removed this node's data directory from the membership, or replaced it. */
  replaced(why: string): void;
  /** Called with a log message whenever a peer gives a new reason why this node cannot join yet. */
  waits(why: string): void;
  /** Called when an answer shows that `peer` is a member of a cluster with this node's cluster name. */
  metMember(peer: string): void;
  /** Called when a peer answers that it has another history than this node. */
  reported(peer: string, report: HistoryReport): void;
  failed(error: QuorateError): void;
}

/**
 * How long peers must keep reporting that another process runs under this node's name before this node stops. The wait
 * is extended to twice `everyMs` if that is longer. A few reports may be a false alarm: a peer's connection to a dead
 * machine can seem alive for up to 30 heartbeats (transport/peers/link-tuning.ts).
 */
const RIVAL_MS: Millis = 5_000;
const RIVAL_SILENT_MS: Millis = 3_000;

/** How often the nodes to ask are chosen. A member is asked if it was missing twice in a row: after 0.5 to 1 s. */
const CHOOSE_EVERY_MS: Millis = 500;

export class PlaceSearch {
  readonly #links: PeerLinksOptions;
  readonly #options: PlaceSearchOptions;
  readonly #effects: PlaceSearchEffects;
  /**
   * Each peer's latest reason for refusing this node's join request. A NO_QUORUM refusal is not stored, because it
   * means only that the peer is unable to decide on the request.
   */
  readonly #refusals = new Map<string, string>();
  /** The latest answer of each peer that is empty, too. */
  readonly #empty = new Map<string, string>();
  /** The running requests, and the addresses to which they go, as text. */
  #asking: { readonly seeker: PlaceSeeker; readonly whom: string } | null = null;
  #cancelLook: Cancel = () => {};
  #cancelChoice: Cancel = () => {};
  #wasInOrder = true;
  /** True if this member asks all other nodes until the next periodic check, because it has no leader. */
  #asksAll = false;
  #missingBefore: ReadonlySet<string> = new Set();
  /** The members that were missing at the last two choices. */
  #missingLong: ReadonlySet<string> = new Set();
  /** The times of the first and the latest report that another process runs under this node's name. */
  #rival: { readonly since: Millis; readonly until: Millis } | null = null;
  #isStopped = false;

  constructor(links: PeerLinksOptions, options: PlaceSearchOptions, effects: PlaceSearchEffects) {
    this.#links = links;
    this.#options = options;
    this.#effects = effects;
  }

  /** Why the node is not a member yet; null if no other node has given a reason. */
  get refusal(): string | null {
    return [...this.#refusals.values()].at(-1) ?? null;
  }

  /** Returns the latest reason that `peer` gave for refusing this node's join request; null if there is none. */
  answerOf(peer: string): string | null {
    return this.#refusals.get(peer) ?? this.#empty.get(peer) ?? null;
  }

  start(): void {
    this.#choose();
    this.#lookLater();
  }

  /**
   * Asks the other nodes for the current membership at once. Called when a handshake fails because one of the two nodes
   * does not recognize the other as a member. Such a failure suggests that the membership has changed. Also called
   * when this node has learned the address of a member.
   */
  hurry(): void {
    if (this.#isStopped) return;
    this.#wasInOrder = false;
    this.#asksAll = this.#options.peers().length > 0;
    this.#missingLong = this.#missingBefore = new Set(this.#options.missing().map(({ id }) => id));
    this.#ask();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelLook();
    this.#cancelChoice();
    this.#asking?.seeker.stop();
  }

  #lookLater(): void {
    const { clock, everyMs } = this.#options;
    this.#cancelLook = clock.schedule(everyMs, () => this.#look());
  }

  #look(): void {
    this.#lookLater();
    this.#options.looked();
    const isInOrder = this.#options.peers().length === 0;
    this.#asksAll = !isInOrder && !this.#wasInOrder;
    this.#wasInOrder = isInOrder;
    this.#ask();
  }

  #choose(): void {
    this.#cancelChoice = this.#options.clock.schedule(CHOOSE_EVERY_MS, () => this.#choose());
    const missing = this.#options.missing().map(({ id }) => id);
    this.#missingLong = new Set(missing.filter((id) => this.#missingBefore.has(id)));
    this.#missingBefore = new Set(missing);
    this.#ask();
  }

  /** Directs the requests to the nodes that must be asked now. Does nothing if those are being asked already. */
  #ask(): void {
    const { question, missing } = this.#options;
    const all = this.#asksAll || question().memberSince === null ? this.#options.peers() : [];
    const peers = all.length > 0 ? all : missing().filter(({ id }) => this.#missingLong.has(id));
    const whom = peers.map(({ id, address }) => `${id}=${formatEndpoint(address)}`).join();
    if (whom === (this.#asking?.whom ?? '')) return;
    this.#asking?.seeker.stop();
    this.#asking = null;
    if (peers.length === 0) return;
    const handlers: PlaceSeekerHandlers = {
      admitted: (genesis, membership, index) => {
        if (!this.#isStopped) this.#effects.admitted(genesis, { membership, index });
      },
      refused: (peer, why, code) => this.#refused(peer, why, code),
      reported: (peer, report) => this.#effects.reported(peer, report),
      foreign: (peer, why) => this.#waits(peer, why),
    };
    const seeker = new PlaceSeeker({ ...this.#links, peers }, question, handlers);
    this.#asking = { seeker, whom };
    seeker.start();
  }

  #refused(peer: string, why: string, code: ErrorCode): void {
    if (this.#isStopped) return;
    this.#empty.delete(peer);
    // Any node can answer WRONG_CLUSTER, because the cluster name is compared first. Only members give the other codes.
    if (code === 'NOT_FOUNDED') this.#empty.set(peer, why);
    else if (code !== 'WRONG_CLUSTER') this.#effects.metMember(peer);
    if (code === 'EPOCH_FENCED') return this.#effects.replaced(why);
    if (code === 'INCARNATION_FENCED') return this.#hasRival(why);
    // This version of Quorate does not support the cluster's feature level (format and protocol version), so stop.
    if (code === 'PROTOCOL_MISMATCH') return this.#effects.failed(new QuorateError(code, why));
    if (code === 'NO_QUORUM' || code === 'NOT_FOUNDED') this.#refusals.delete(peer);
    else this.#waits(peer, why);
  }

  #waits(peer: string, why: string): void {
    if (this.#isStopped) return;
    const isKnown = this.#refusals.get(peer) === why;
    this.#refusals.delete(peer);
    this.#refusals.set(peer, why);
    if (!isKnown) this.#effects.waits(why);
  }

  #hasRival(why: string): void {
    const now = this.#options.clock.now();
    const isStill = this.#rival !== null && now - this.#rival.until < RIVAL_SILENT_MS;
    this.#rival = { since: isStill ? (this.#rival?.since ?? now) : now, until: now };
    if (now - this.#rival.since >= Math.max(RIVAL_MS, 2 * this.#options.everyMs))
      this.#effects.failed(new QuorateError('INCARNATION_FENCED', why));
  }
}
