/**
 * Sends join requests, with which a node asks to become a member or learns the current membership (cluster-members.ts
 * answers them). They are sent in these cases:
 *
 *   the data directory is new          from the start until the node is a member
 *   there was no leader for long       the members may have changed: the others may no longer connect to this node,
 *                                      or this node was replaced or removed
 *   a member has not connected here    this node may have moved, and the others still use its old address
 *                                      (moved-members.ts)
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
import type { Genesis, PlaceWanted } from '../../wire/messages/peer-protocol.ts';

export interface PlaceSearchOptions {
  readonly clock: Clock;
  /** The interval for checking whether this node must ask for the membership. It is longer than an election takes. */
  readonly everyMs: Millis;
  /** Builds the join request. It is built anew each time, because the node may have become a member meanwhile. */
  readonly question: () => PlaceWanted;
  /** Returns the nodes to ask now; none if there is a leader and all expected peers are connected. */
  readonly peers: () => readonly PeerAddress[];
  /** Called at each periodic check, every `everyMs`. */
  readonly looked: () => void;
}

export interface PlaceSearchEffects {
  admitted(genesis: Genesis, membership: MembershipAt): void;
  /** Called when the cluster has permanently removed this node's data directory from the membership, or replaced it. */
  replaced(why: string): void;
  /** Called with a log message whenever a peer gives a new reason why this node cannot join yet. */
  waits(why: string): void;
  failed(error: QuorateError): void;
}

/**
 * How long peers must keep reporting that another process runs under this node's name before this node stops. The wait
 * is extended to twice `everyMs` if that is longer. A few reports may be a false alarm: a peer's connection to a dead
 * machine can seem alive for up to 30 heartbeats (transport/peers/link-tuning.ts).
 */
const RIVAL_MS: Millis = 5_000;
const RIVAL_SILENT_MS: Millis = 3_000;

export class PlaceSearch {
  readonly #links: PeerLinksOptions;
  readonly #options: PlaceSearchOptions;
  readonly #effects: PlaceSearchEffects;
  /**
   * Each peer's latest reason for refusing this node's join request. A NO_QUORUM refusal is not stored, because it
   * means only that the peer is unable to decide on the request.
   */
  readonly #refusals = new Map<string, string>();
  #seeker: PlaceSeeker | null = null;
  #cancelLook: Cancel = () => {};
  #wasInOrder = true;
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

  start(): void {
    if (this.#options.question().memberSince === null) this.#ask();
    this.#lookLater();
  }

  /**
   * Asks the other nodes for the current membership at once. Called when a handshake fails because one of the two nodes
   * does not recognize the other as a member. Such a failure suggests that the membership has changed.
   */
  hurry(): void {
    if (this.#isStopped || this.#seeker !== null) return;
    this.#wasInOrder = false;
    if (this.#options.peers().length > 0) this.#ask();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelLook();
    this.#seeker?.stop();
  }

  #lookLater(): void {
    const { clock, everyMs } = this.#options;
    this.#cancelLook = clock.schedule(everyMs, () => this.#look());
  }

  #look(): void {
    this.#lookLater();
    this.#options.looked();
    if (this.#options.question().memberSince === null) return;
    const isInOrder = this.#options.peers().length === 0;
    this.#seeker?.stop();
    this.#seeker = null;
    if (!isInOrder && !this.#wasInOrder) this.#ask();
    this.#wasInOrder = isInOrder;
  }

  #ask(): void {
    const handlers: PlaceSeekerHandlers = {
      admitted: (genesis, membership, index) => {
        if (!this.#isStopped) this.#effects.admitted(genesis, { membership, index });
      },
      refused: (peer, why, code) => this.#refused(peer, why, code),
    };
    const links = { ...this.#links, peers: this.#options.peers() };
    this.#seeker = new PlaceSeeker(links, this.#options.question(), handlers);
    this.#seeker.start();
  }

  #refused(peer: string, why: string, code: ErrorCode): void {
    if (this.#isStopped) return;
    if (code === 'EPOCH_FENCED') return this.#effects.replaced(why);
    if (code === 'INCARNATION_FENCED') return this.#hasRival(why);
    // This version of Quorate does not support the cluster's feature level (format and protocol version), so stop.
    if (code === 'PROTOCOL_MISMATCH') return this.#effects.failed(new QuorateError(code, why));
    const isKnown = this.#refusals.get(peer) === why;
    this.#refusals.delete(peer);
    if (code === 'NO_QUORUM') return;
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
