/**
 * Sends join requests, with which a node asks to become a member or learns the current membership
 * (cluster-members.ts responds to them). They are sent in these cases:
 *
 *   the data directory is new          from the start until the node is a member
 *   there was no leader for long       the members may have changed: the others may no longer connect to this node,
 *                                      or this node was replaced or removed
 *   a member is not connected          this node may have moved, and the member still uses its old address
 *                                      (moved-members.ts). Or the member has lost its data, or has missed changes of
 *                                      members: the request then greets it, which tells it where to ask (greeters.ts)
 */
import type { Cancel, Clock, Millis } from '../../../base/clock.ts';
import type { MembershipAt } from '../../../raft/contract/membership.ts';
import type {
  JoinRequesterHandlers,
  PeerEndpoint,
  PeerLinksOptions,
  RejectedPeer,
} from '../../../transport/index.ts';
import { JoinRequester } from '../../../transport/index.ts';
import { type ErrorCode, QuorateError } from '../../../wire/errors.ts';
import type {
  Genesis,
  JoinRequest,
  LogHistoryMessage,
  NamedAddress,
} from '../../../wire/messages/peer-protocol.ts';
import { formatEndpoint } from '../../../wire/names/endpoints.ts';

export interface JoinSchedulerOptions {
  readonly clock: Clock;
  /**
   * The interval for checking whether this node must ask for the membership. It is longer than an election
   * takes.
   */
  readonly everyMs: Millis;
  /**
   * Builds the join request. It is built anew each time, because the node may have become a member meanwhile.
   */
  readonly buildRequest: () => JoinRequest;
  /** Returns all other nodes if this node is not a member or has no leader; otherwise none. */
  readonly peers: () => readonly PeerEndpoint[];
  /** Returns the members that are not connected. */
  readonly missing: () => readonly PeerEndpoint[];
  /** Called at each periodic check, every `everyMs`. */
  readonly onPoll: () => void;
}

export interface JoinSchedulerEffects {
  admitted(genesis: Genesis, membership: MembershipAt, clients: readonly NamedAddress[]): void;
  /**
   * Called when the cluster has permanently removed this node's data directory from the membership, or
   * replaced it.
   */
  replaced(reason: string): void;
  /** Called with a log message whenever a peer gives a new reason why this node cannot join yet. */
  onWaiting(reason: string): void;
  /** Called when a response shows that `peer` is a member of a cluster with this node's cluster name. */
  onMemberFound(peer: string): void;
  /** Called when a peer reports that it has another history than this node. */
  reported(peer: string, report: LogHistoryMessage): void;
  /** Called when the node at `address` reports that a recovered cluster has replaced this node's cluster. */
  superseded(address: string, recoveredCluster: Genesis): void;
  failed(error: QuorateError): void;
}

/**
 * How long peers must keep reporting that another process runs under this node's name before this node stops.
 * The wait is extended to twice `everyMs` if that is longer. A few reports may be a false alarm: a peer's
 * connection to a dead machine can seem alive for up to 30 heartbeats (transport/peers/link-tuning.ts).
 */
export const DUPLICATE_CONFIRM_MS: Millis = 5_000;
const DUPLICATE_RESET_MS: Millis = 3_000;

/**
 * How often the nodes to ask are chosen. A member is asked if it was missing twice in a row: after 0.5 to
 * 1 s.
 */
const CHOOSE_INTERVAL_MS: Millis = 500;

/** How long a rejected certificate is reported. A peer that keeps it is rejected again every second. */
export const REJECTION_REPORT_MS: Millis = 3_000;

export class JoinScheduler {
  readonly #links: PeerLinksOptions;
  readonly #options: JoinSchedulerOptions;
  readonly #effects: JoinSchedulerEffects;
  /**
   * Each peer's latest reason for rejecting this node's join request. A NO_QUORUM rejection is not stored,
   * because it means only that the peer is unable to decide on the request.
   */
  readonly #rejections = new Map<string, string>();
  /** The latest response of each peer that is empty, too. */
  readonly #empty = new Map<string, string>();
  /** When and why this node has last rejected the certificate of each peer. */
  readonly #certificateRejections = new Map<string, { readonly at: Millis; readonly message: string }>();
  /** The running requests, and the addresses to which they go, as text. */
  #active: { readonly requester: JoinRequester; readonly targets: string } | null = null;
  #cancelPoll: Cancel = () => {};
  #cancelChoice: Cancel = () => {};
  #wasHealthy = true;
  /** True if this member asks all other nodes until the next periodic check, because it has no leader. */
  #targetsAll = false;
  #missingBefore: ReadonlySet<string> = new Set();
  /** The members that were missing at the last two choices. */
  #missingLong: ReadonlySet<string> = new Set();
  /** The times of the first and the latest report that another process runs under this node's name. */
  #duplicate: { readonly since: Millis; readonly until: Millis } | null = null;
  #isStopped = false;

  constructor(links: PeerLinksOptions, options: JoinSchedulerOptions, effects: JoinSchedulerEffects) {
    this.#links = links;
    this.#options = options;
    this.#effects = effects;
  }

  /** Why the node is not a member yet; null if no other node has given a reason. */
  get rejection(): string | null {
    return [...this.#rejections.values()].at(-1) ?? null;
  }

  /**
   * Returns the latest reason that `peer` gave for rejecting this node's join request; null if there is none.
   */
  lastRejectionBy(peer: string): string | null {
    return this.#rejections.get(peer) ?? this.#empty.get(peer) ?? null;
  }

  /**
   * The peers whose certificate this node has just rejected. Every node asks a missing member, so every node
   * knows.
   */
  get rejectedCertificates(): readonly RejectedPeer[] {
    const since = this.#options.clock.now() - REJECTION_REPORT_MS;
    return [...this.#certificateRejections].flatMap(([peer, { at, message }]) =>
      at < since ? [] : [{ peer, code: 'UNAUTHENTICATED', message }],
    );
  }

  start(): void {
    this.#chooseTargets();
    this.#schedulePoll();
  }

  /**
   * Asks the other nodes for the current membership immediately. Called when a handshake fails because one of
   * the two nodes does not recognize the other as a member. Such a failure suggests that the membership has
   * changed. Also called when this node has learned the address of a member.
   */
  requestNow(): void {
    if (this.#isStopped) return;
    this.#wasHealthy = false;
    this.#targetsAll = this.#options.peers().length > 0;
    this.#missingLong = this.#missingBefore = new Set(this.#options.missing().map(({ id }) => id));
    this.#sendRequests();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelPoll();
    this.#cancelChoice();
    this.#active?.requester.stop();
  }

  #schedulePoll(): void {
    const { clock, everyMs } = this.#options;
    this.#cancelPoll = clock.schedule(everyMs, () => this.#poll());
  }

  #poll(): void {
    this.#schedulePoll();
    this.#options.onPoll();
    const isHealthy = this.#options.peers().length === 0;
    this.#targetsAll = !isHealthy && !this.#wasHealthy;
    this.#wasHealthy = isHealthy;
    this.#sendRequests();
  }

  #chooseTargets(): void {
    this.#cancelChoice = this.#options.clock.schedule(CHOOSE_INTERVAL_MS, () => this.#chooseTargets());
    const missing = this.#options.missing().map(({ id }) => id);
    this.#missingLong = new Set(missing.filter((id) => this.#missingBefore.has(id)));
    this.#missingBefore = new Set(missing);
    this.#sendRequests();
  }

  /**
   * Directs the requests to the nodes that must be asked now. Does nothing if those are being asked already.
   */
  #sendRequests(): void {
    const { buildRequest, missing } = this.#options;
    const all = this.#targetsAll || buildRequest().memberSince === null ? this.#options.peers() : [];
    const peers = all.length > 0 ? all : missing().filter(({ id }) => this.#missingLong.has(id));
    const targets = peers.map(({ id, address }) => `${id}=${formatEndpoint(address)}`).join();
    if (targets === (this.#active?.targets ?? '')) return;
    this.#active?.requester.stop();
    this.#active = null;
    if (peers.length === 0) return;
    const handlers: JoinRequesterHandlers = {
      onAdmitted: (genesis, membership, index, clients) => {
        if (!this.#isStopped) this.#effects.admitted(genesis, { membership, index }, clients);
      },
      onRejected: (peer, reason, code) => this.#onRejected(peer, reason, code),
      onHistoryReport: (peer, report) => this.#effects.reported(peer, report),
      onRecoveredCluster: (address, genesis) => this.#effects.superseded(formatEndpoint(address), genesis),
      onWrongServer: (peer, message, code) => {
        if (code === 'UNAUTHENTICATED') {
          this.#certificateRejections.set(peer, { at: this.#options.clock.now(), message });
        }
        this.#recordRejection(peer, `cannot connect to ${peer}: ${message}`);
      },
    };
    const requester = new JoinRequester({ ...this.#links, peers }, buildRequest, handlers);
    this.#active = { requester, targets };
    requester.start();
  }

  #onRejected(peer: string, reason: string, code: ErrorCode): void {
    if (this.#isStopped) return;
    this.#empty.delete(peer);
    // Any node can return WRONG_CLUSTER, because the cluster name is compared first. Only members give the
    // other codes.
    if (code === 'NOT_BOOTSTRAPPED') this.#empty.set(peer, reason);
    else if (code !== 'WRONG_CLUSTER') this.#effects.onMemberFound(peer);
    if (code === 'MEMBER_REPLACED') return this.#effects.replaced(reason);
    if (code === 'MEMBER_RUNNING') return this.#onDuplicateReported(reason);
    // This version of Quorate does not support the cluster's feature level (format and protocol version), so
    // stop.
    if (code === 'FORMAT_UNSUPPORTED') return this.#effects.failed(new QuorateError(code, reason));
    if (code === 'NO_QUORUM' || code === 'NOT_BOOTSTRAPPED') this.#rejections.delete(peer);
    else this.#recordRejection(peer, reason);
  }

  #recordRejection(peer: string, reason: string): void {
    if (this.#isStopped) return;
    const isKnown = this.#rejections.get(peer) === reason;
    this.#rejections.delete(peer);
    this.#rejections.set(peer, reason);
    if (!isKnown) this.#effects.onWaiting(reason);
  }

  #onDuplicateReported(reason: string): void {
    const now = this.#options.clock.now();
    const isStill = this.#duplicate !== null && now - this.#duplicate.until < DUPLICATE_RESET_MS;
    this.#duplicate = { since: isStill ? (this.#duplicate?.since ?? now) : now, until: now };
    if (now - this.#duplicate.since >= Math.max(DUPLICATE_CONFIRM_MS, 2 * this.#options.everyMs)) {
      this.#effects.failed(new QuorateError('MEMBER_RUNNING', reason));
    }
  }
}
