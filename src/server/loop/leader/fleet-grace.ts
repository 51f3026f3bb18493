/**
 * Computes the grace period after a restart or a failover, in which a fleet (`MIN_FLEET_SIZE` or more
 * clients) may be unable to renew its leases. Cluster time pauses during that period (outage-tracker.ts). A
 * fleet's renewals are delayed for two reasons:
 *
 * - All clients lose a node at once, and move their requests and watches. This takes CPU time in proportion
 *   to their number, and their renewals wait behind that work.
 * - Clients that have lost all their connections need a new one, and thousands of TLS handshakes take longer
 *   than a TTL. The leader cannot see the clients that still wait, but it sees those that arrive. Every
 *   client connects to every node, so the other nodes need not report theirs.
 */
import type { Millis } from '../../../base/clock.ts';

/** Fewer clients than this recover well within a TTL, and get no grace period. */
export const MIN_FLEET_SIZE = 32;
/**
 * The grace period after the loss of a node. With 2,000 clients on two cores, renewals were up to 7 s late.
 */
const FAILOVER_GRACE_PER_CLIENT_MS = 3;
const MAX_FAILOVER_GRACE_MS = 10_000;
/**
 * Each reconnecting client extends the grace period by this much, so it continues while one client per second
 * arrives.
 */
const GRACE_PER_RECONNECT_MS = 1_000;
const MAX_GRACE_AFTER_RECONNECT_MS = 3_000;
/**
 * Only clients that arrive this soon after a restart count. Otherwise any client could stop cluster time at
 * will.
 */
export const RECONNECT_WINDOW_MS = 300_000;
/**
 * A peer link that flaps restarts that window each time, and could keep cluster time paused. So all grace
 * periods draw on one budget of this size, which refills only outside grace periods. Once the budget is used
 * up, cluster time therefore advances at least half of the time. The budget is not persisted, so a node that
 * restarts has all of it again.
 */
const MAX_BUDGET_MS = 300_000;

export class FleetGrace {
  readonly #countClients: () => number;
  #until: Millis;
  /** When this node started, or last saw another node stop or start. */
  #restartSeenAt: Millis;
  /** The most connections that this node has had at a reconnect since `#restartSeenAt`. */
  #peakConnectionCount = 0;
  #failoverGraceUntil: Millis = Number.NEGATIVE_INFINITY;
  /** What remains of `MAX_BUDGET_MS` at `#until`. */
  #budgetMs = MAX_BUDGET_MS;

  /**
   * `countClients` estimates the number of clients of the cluster. It returns 0 if there is no lease to
   * protect.
   */
  constructor(countClients: () => number, now: Millis) {
    this.#countClients = countClients;
    this.#until = now;
    this.#restartSeenAt = now;
  }

  /** The end of the grace period, which is usually in the past. */
  get until(): Millis {
    return this.#until;
  }

  /**
   * Called in each turn in which this node still replays its log. It accepts no client until that is done.
   */
  onReplaying(now: Millis): void {
    this.#until = Math.max(this.#until, now);
  }

  onNodeStarted(now: Millis): void {
    this.#openReconnectWindow(now);
  }

  #openReconnectWindow(now: Millis): void {
    this.#restartSeenAt = now;
    this.#peakConnectionCount = 0;
  }

  /** Called when the link to another node closes, and when this node takes over as the leader. */
  onNodeLost(now: Millis): void {
    this.#openReconnectWindow(now);
    const clientCount = this.#countClients();
    // A grace period lasts at most as long as the time since the previous one ended. Otherwise no lease would
    // expire while a node keeps crashing.
    const earnedMs = now - this.#failoverGraceUntil;
    if (clientCount < MIN_FLEET_SIZE || earnedMs <= 0) return;
    const graceMs = Math.min(clientCount * FAILOVER_GRACE_PER_CLIENT_MS, MAX_FAILOVER_GRACE_MS, earnedMs);
    this.#failoverGraceUntil = now + graceMs;
    this.#extendTo(this.#failoverGraceUntil, now);
  }

  /**
   * Called for each client that had lost all its connections. A follower counts them too, because it may be
   * elected.
   */
  onClientReconnected(connectionCount: number, now: Millis): void {
    // Count a reconnect only if the number of connections reaches a new peak, as it does while a fleet
    // returns. Otherwise one client that keeps losing its connection could keep cluster time paused.
    if (connectionCount <= this.#peakConnectionCount) return;
    this.#peakConnectionCount = connectionCount;
    if (this.#countClients() < MIN_FLEET_SIZE || now - this.#restartSeenAt > RECONNECT_WINDOW_MS) return;
    const extended = Math.max(this.#until, now) + GRACE_PER_RECONNECT_MS;
    this.#extendTo(Math.min(extended, now + MAX_GRACE_AFTER_RECONNECT_MS), now);
  }

  #extendTo(until: Millis, now: Millis): void {
    const start = Math.max(this.#until, now);
    const budgetMs = Math.min(MAX_BUDGET_MS, this.#budgetMs + start - this.#until);
    const grantedMs = Math.min(budgetMs, Math.max(0, until - start));
    this.#budgetMs = budgetMs - grantedMs;
    this.#until = start + grantedMs;
  }
}
