/**
 * Tracks the grace period after a restart or a failover, in which a fleet (`MIN_FLEET_SIZE` or more clients)
 * may be unable to renew its leases. During that period, the leader expires only leases and sessions that are
 * overdue by `MAX_OVERDUE_MS` (expirer.ts). A fleet's renewals are delayed for two reasons:
 *
 * - All clients lose a node at once, and move their requests and watches. This takes CPU time in proportion
 *   to their number, and their renewals wait behind that work.
 * - Clients that have lost all their connections need a new one, and thousands of TLS handshakes take longer
 *   than a TTL. The leader cannot see the clients that still wait, but it sees those that arrive. Every
 *   client connects to every node, so the other nodes need not report theirs.
 *
 * When the period ends, all overdue leases expire at once. So it is measured in cluster time, which pauses
 * during an outage, and each of these events starts a full one: this node becomes the leader, it loses a
 * peer, or a client of a returning fleet arrives.
 */
import type { Millis } from '../../../base/clock.ts';

/** Fewer clients than this recover well within a TTL, and get no grace period. */
export const MIN_FLEET_SIZE = 32;
/**
 * The longest that grace periods delay an expiry. It counts from the replicated deadline, so it holds for any
 * sequence of leaders and clients. In a rolling restart with 2,000 TLS clients on two cores, live leases
 * were up to 80 s overdue, and a maximum of 60 s deleted 487 of them.
 */
export const MAX_OVERDUE_MS = 120_000;
/**
 * An overdue lease has no TTL left, so the period includes the time that a renewal of a 10 s lease normally
 * has to succeed.
 */
const BASE_GRACE_MS = 7_000;
/** With 2,000 clients on two cores, renewals were up to 7 s late after the loss of a node. */
const GRACE_PER_CLIENT_MS = 3;
export const MAX_GRACE_MS = 17_000;
/**
 * Only clients that arrive this soon after a restart count. Otherwise the ordinary reconnects of a growing
 * fleet would delay expiry.
 */
export const RECONNECT_WINDOW_MS = 300_000;

export class FleetGrace {
  readonly #countClients: () => number;
  /** The cluster time at which the grace period ends. */
  #untilMs: Millis = 0;
  /** True from an event that starts a grace period until `startIfRequested` has counted the clients. */
  #isRequested = false;
  /** When this node started, or last saw another node stop or start. */
  #restartSeenAt: Millis;
  /** The most connections that this node has had at a reconnect since `#restartSeenAt`. */
  #peakConnectionCount = 0;

  /**
   * `countClients` estimates the number of clients of the cluster. It returns 0 if there is no lease to
   * protect.
   */
  constructor(countClients: () => number, now: Millis) {
    this.#countClients = countClients;
    this.#restartSeenAt = now;
  }

  /**
   * Returns how overdue a lease or session must be to expire. Returns Infinity until a new leader's state is
   * up to date, because a lease looks more overdue than it is while its renewals are not applied yet.
   */
  allowedOverdueMs(clusterTimeMs: Millis): Millis {
    if (this.#isRequested) return Number.POSITIVE_INFINITY;
    return clusterTimeMs < this.#untilMs ? MAX_OVERDUE_MS : 0;
  }

  /** Called by a leader whose state is up to date. An older state may lack the fleet's sessions and leases. */
  startIfRequested(clusterTimeMs: Millis): void {
    if (!this.#isRequested) return;
    this.#isRequested = false;
    const clientCount = this.#countClients();
    if (clientCount < MIN_FLEET_SIZE) return;
    const graceMs = Math.min(BASE_GRACE_MS + clientCount * GRACE_PER_CLIENT_MS, MAX_GRACE_MS);
    this.#untilMs = Math.max(this.#untilMs, clusterTimeMs + graceMs);
  }

  /** Called when another node starts. */
  openReconnectWindow(now: Millis): void {
    this.#restartSeenAt = now;
    this.#peakConnectionCount = 0;
  }

  /** Called when the link to another node closes, and when this node takes over as the leader. */
  onNodeLost(now: Millis): void {
    this.openReconnectWindow(now);
    this.#isRequested = true;
  }

  /** Called for each client that may hold leases and had lost all its connections. */
  onClientReconnected(connectionCount: number, now: Millis): void {
    // Count a reconnect only if the number of connections reaches a new peak, as it does while a fleet
    // returns. Otherwise one client that keeps losing its connection would delay every expiry.
    if (connectionCount <= this.#peakConnectionCount) return;
    this.#peakConnectionCount = connectionCount;
    if (now - this.#restartSeenAt <= RECONNECT_WINDOW_MS) this.#isRequested = true;
  }
}
