/**
 * Decides how long the leader keeps overdue leases and sessions (expirer.ts), while a fleet of clients may be
 * unable to renew them. The allowed delay is proportional to the number of clients that an event affects:
 *
 *   event                  why renewals are late                     50 clients   2,000 clients
 *   this node takes over   all clients may need new connections      3 s          120 s
 *   clients reconnect      others still wait for their handshakes    10 s         120 s
 *   a peer is lost         clients are busy moving their watches     1.15 s       7 s
 *
 * The first two events start or extend a grace period. The loss of a peer does neither, because a sick node
 * repeats it forever. Each delay counts from the replicated deadline, so repeated events do not add up.
 *
 * When a period ends, all overdue leases expire at once. So it is measured in cluster time, which pauses
 * during an outage. Followers count reconnects too, so that a new leader continues the period of the old one.
 *
 * Pausing cluster time within a budget would not bound the delay, because each leader's budget would refill
 * while the others lead.
 */
import type { Millis } from '../../../base/clock.ts';

/**
 * In a rolling restart with 2,000 TLS clients on two cores, live leases are up to 80 s overdue, so a maximum
 * of 60 s would delete hundreds of them.
 */
export const MAX_OVERDUE_MS = 120_000;
const OVERDUE_PER_CLIENT_MS = 60;
/**
 * Even in a small fleet, a dial can hang for 10 s: after a power cut, or if a load balancer picks a frozen
 * node. A 10 s lease is then up to 7 s overdue.
 */
const MAX_HUNG_DIAL_OVERDUE_MS = 7_000;
/**
 * One client with a bad link does not show that others are waiting. So a reconnect adds only this much to the
 * time for hung dials, and to the length of the current period. Rarer reconnects cannot keep a period going.
 */
const GRACE_PER_RECONNECT_MS = 2_000;
/**
 * An overdue lease has no TTL left, so the period includes the time that a renewal of a 10 s lease normally
 * has to succeed.
 */
const BASE_GRACE_MS = 7_000;
/** With 2,000 clients on two cores, renewals are up to 7 s late after the loss of a node. */
const GRACE_PER_CLIENT_MS = 3;
export const MAX_GRACE_MS = 17_000;
/** The time that a regularly renewed 10 s lease has left when the leader notices the loss of a peer. */
const MIN_REMAINING_TTL_MS = 6_000;
/** Only clients that arrive this soon after a node's loss count, so a healthy cluster delays no expiry. */
export const RECONNECT_WINDOW_MS = 300_000;

interface GracePeriod {
  /** The cluster time at which the period ends. */
  untilMs: Millis;
  /** The number of clients when this node took over; 0 if it has not taken over during the period. */
  takeoverClientCount: number;
  reconnectCount: number;
  /** The most connections that this node has had at a reconnect. */
  peakConnectionCount: number;
}

export class FleetGrace {
  readonly #countClients: () => number;
  #period = newPeriod(0);
  /** The delay that the last loss of a peer allows, and the cluster time until which it does. */
  #peerLoss = { overdueMs: 0, untilMs: 0 };
  /** True from this node's election until its state is up to date. */
  #isTakingOver = false;
  /** When this node last started, took over, or lost a peer. */
  #nodeLostAt: Millis;

  /**
   * `countClients` estimates the number of clients of the cluster. It returns 0 if there is no lease to
   * protect.
   */
  constructor(countClients: () => number, now: Millis) {
    this.#countClients = countClients;
    this.#nodeLostAt = now;
  }

  /**
   * Returns how overdue a lease or session must be to expire. Returns Infinity until a new leader's state is
   * up to date, because a lease looks more overdue than it is while its renewals are not applied yet.
   */
  allowedOverdueMs(clusterTimeMs: Millis): Millis {
    if (this.#isTakingOver) return Number.POSITIVE_INFINITY;
    return Math.max(
      clusterTimeMs < this.#period.untilMs ? overdueMsDuring(this.#period) : 0,
      clusterTimeMs < this.#peerLoss.untilMs ? this.#peerLoss.overdueMs : 0,
    );
  }

  onElected(now: Millis): void {
    this.#nodeLostAt = now;
    this.#isTakingOver = true;
  }

  /** Called by a leader whose state is up to date. An older state may lack the fleet's sessions and leases. */
  completeTakeover(clusterTimeMs: Millis): void {
    if (!this.#isTakingOver) return;
    this.#isTakingOver = false;
    const period = this.#startOrExtendPeriod(clusterTimeMs, MAX_GRACE_MS);
    period.takeoverClientCount = Math.max(period.takeoverClientCount, this.#countClients());
    period.peakConnectionCount = 0;
  }

  /** Gives a 10 s lease as much time for its next renewal as a grace period would, but no more. */
  onPeerLost(clusterTimeMs: Millis, now: Millis): void {
    this.#nodeLostAt = now;
    const clientCount = this.#countClients();
    const durationMs = periodMs(clientCount);
    const overdueMs = Math.min(durationMs - MIN_REMAINING_TTL_MS, clientCount * OVERDUE_PER_CLIENT_MS);
    this.#peerLoss = { overdueMs, untilMs: clusterTimeMs + durationMs };
  }

  /** Called for each client that may hold leases and had lost all its connections. */
  onClientReconnected(connectionCount: number, clusterTimeMs: Millis, now: Millis): void {
    if (now - this.#nodeLostAt > RECONNECT_WINDOW_MS) return;
    // Count a reconnect only if the number of connections reaches a new peak, as it does while a fleet
    // returns. Otherwise one client that keeps losing its connection would count as a whole fleet.
    if (clusterTimeMs < this.#period.untilMs && connectionCount <= this.#period.peakConnectionCount) return;
    const period = this.#startOrExtendPeriod(clusterTimeMs, GRACE_PER_RECONNECT_MS);
    period.peakConnectionCount = connectionCount;
    // A takeover resets the peak, so the same clients may be reconnecting for a second time.
    if (period.reconnectCount < connectionCount) period.reconnectCount += 1;
  }

  #startOrExtendPeriod(clusterTimeMs: Millis, maxExtensionMs: Millis): GracePeriod {
    const { untilMs } = this.#period;
    const fullUntilMs = clusterTimeMs + periodMs(this.#countClients());
    if (clusterTimeMs >= untilMs) this.#period = newPeriod(fullUntilMs);
    else if (fullUntilMs > untilMs) this.#period.untilMs = Math.min(fullUntilMs, untilMs + maxExtensionMs);
    return this.#period;
  }
}

function newPeriod(untilMs: Millis): GracePeriod {
  return { untilMs, takeoverClientCount: 0, reconnectCount: 0, peakConnectionCount: 0 };
}

function periodMs(clientCount: number): Millis {
  return Math.min(BASE_GRACE_MS + clientCount * GRACE_PER_CLIENT_MS, MAX_GRACE_MS);
}

function overdueMsDuring({ takeoverClientCount, reconnectCount }: GracePeriod): Millis {
  const handshakesMs = Math.max(takeoverClientCount, reconnectCount) * OVERDUE_PER_CLIENT_MS;
  const hungDialMs = Math.min(reconnectCount * GRACE_PER_RECONNECT_MS, MAX_HUNG_DIAL_OVERDUE_MS);
  return Math.min(handshakesMs + hungDialMs, MAX_OVERDUE_MS);
}
