/**
 * Limits the memory that clients use in the node, over WebSocket and HTTP: responses that they have not read
 * yet, messages that are queued for them, and their requests and open calls. A slow connection is normal, so
 * each client may hold some mebibytes for minutes. Ten thousand such clients would use up all memory, so
 * there is also a total limit. Responses to reads may fill half of the total limit (the read budget):
 *
 *   condition                                     effect
 *   less than half of the read budget is used     no read waits
 *   a principal holds more than its weight times  its reads wait until clients have read some responses. Clients that
 *   the free part of the read budget              make no progress for STALLED_MS are disconnected
 *   requests use half of the limit                the principal that holds most for requests loses its largest
 *                                                 connection
 *   the whole limit is used                       the principal that holds most for responses loses the connection
 *                                                 that has stalled longest
 *
 * In both cases, connections without credentials go first. So they cannot make a node disconnect any other
 * client.
 */
import type { Cancel, Millis } from '../../../base/clock.ts';
import type { Principal, PrincipalWeights } from '../../../kv/contract/principal.ts';
import type { ResponseMemory } from '../../contract/loop-types.ts';
import type { HostClock } from '../../host/node-host.ts';
import { type BudgetAccount, MemoryBudget } from '../../scheduling/memory-budget.ts';

/**
 * When a memory limit is exceeded, clients are disconnected until usage has fallen to this fraction of the
 * limit. Finding the slowest clients scans all clients, so the margin keeps that scan rare.
 */
const LOW_WATER_FRACTION = 7 / 8;
/**
 * The fraction of the client memory limit that read responses may use. The rest is for data that cannot be
 * delayed: results of writes, and incoming requests.
 */
const SHARE_FOR_READS = 1 / 2;
const SHARE_FOR_REQUESTS = 1 / 2;
/**
 * While reads wait for memory, a client that makes no progress for this long is disconnected. The time is
 * long because progress is visible only when a whole frame was sent, which takes many seconds on a slow,
 * shared link.
 */
const STALLED_MS = 30_000;
const STALL_CHECK_INTERVAL_MS = 1_000;

/** What a client's memory is used for: responses that it has not read yet, or its requests and open calls. */
type MemoryUse = 'responses' | 'requests';

/** The memory that one client holds, either for its responses or for its requests. */
export class Reservation {
  readonly account: BudgetAccount;
  readonly disconnect: () => void;
  readonly use: MemoryUse;
  sentBytes = 0;
  waitingBytes = 0;
  /**
   * When the client last made progress. If this object counts responses, progress means that the socket's
   * send buffer shrank or was empty. If it counts requests, progress means that a whole request arrived;
   * single bytes do not count.
   */
  lastProgressAt: Millis;
  isOpen = true;

  constructor(account: BudgetAccount, lastProgressAt: Millis, disconnect: () => void, use: MemoryUse) {
    this.account = account;
    this.lastProgressAt = lastProgressAt;
    this.disconnect = disconnect;
    this.use = use;
  }

  get bytes(): number {
    return this.sentBytes + this.waitingBytes;
  }
}

interface ClientMemoryParts {
  readonly maxBytes: number;
  readonly clock: Pick<HostClock, 'now' | 'schedule'>;
  readonly onMemoryFreed: () => void;
  readonly weights?: PrincipalWeights | undefined;
}

export class ClientMemory implements ResponseMemory {
  readonly #maxBytes: number;
  readonly #clock: Pick<HostClock, 'now' | 'schedule'>;
  readonly #onMemoryFreed: () => void;
  readonly #clients = new Set<Reservation>();
  /** A principal may hold as much for responses as is free. Its share of `requests` is not limited here. */
  readonly #pools: Readonly<Record<MemoryUse, MemoryBudget>>;
  /** The size of responses that were created in this event-loop turn and are not sent yet. */
  #pendingResponseBytes = 0;
  /** True while a read is waiting for memory for its response. */
  #hasWaiters = false;
  #cancelStallCheck: Cancel | null = null;

  /** `onMemoryFreed` is called when memory may have become free after a read had to wait for it. */
  constructor({ maxBytes, clock, onMemoryFreed, weights }: ClientMemoryParts) {
    this.#pools = { responses: new MemoryBudget(1, weights), requests: new MemoryBudget(1, weights) };
    this.#maxBytes = maxBytes;
    this.#clock = clock;
    this.#onMemoryFreed = onMemoryFreed;
  }

  /**
   * Registers a client. `disconnect` is called if the client must be dropped to free memory, but never after
   * `close`. `principal` is null for a connection that has shown no credentials.
   */
  open(principal: Principal | null, disconnect: () => void, use: MemoryUse = 'responses'): Reservation {
    const reservation = new Reservation(this.#pools[use].open(principal), this.#clock.now(), disconnect, use);
    this.#clients.add(reservation);
    return reservation;
  }

  close(reservation: Reservation): void {
    if (!reservation.isOpen) return;
    this.setUsage(reservation, 0, 0);
    reservation.isOpen = false;
    this.#clients.delete(reservation);
    this.#pools[reservation.use].close(reservation.account);
    if (this.#clients.size > 0) return;
    this.#cancelStallCheck?.();
    this.#cancelStallCheck = null;
  }

  /**
   * Sets the memory that a client holds now: `sentBytes` in its socket's send buffer, and `waitingBytes`
   * elsewhere.
   */
  setUsage(reservation: Reservation, sentBytes: number, waitingBytes = reservation.waitingBytes): void {
    const before = reservation.bytes;
    // Usually the kernel takes each frame immediately, so that the client holds nothing before and after.
    if (!reservation.isOpen || before + sentBytes + waitingBytes === 0) return;
    const change = sentBytes + waitingBytes - before;
    const hasProgressed =
      reservation.use === 'requests'
        ? before === 0 || change < 0
        : reservation.sentBytes === 0 || sentBytes < reservation.sentBytes;
    if (hasProgressed) reservation.lastProgressAt = this.#clock.now();
    this.#pools[reservation.use].reserve(reservation.account, change);
    reservation.sentBytes = sentBytes;
    reservation.waitingBytes = waitingBytes;
    if (change < 0) this.#notifyWaiters();
  }

  /** Sets how many bytes a client holds for requests, and enforces the limits. */
  setRequestBytes(reservation: Reservation, bytes: number): void {
    this.setUsage(reservation, 0, bytes);
    const maxBytes = this.#maxBytes * SHARE_FOR_REQUESTS;
    if (this.#pools.requests.bytes > maxBytes) {
      this.#disconnectWhile(() => this.#pools.requests.bytes > maxBytes * LOW_WATER_FRACTION, 'requests');
    }
    this.enforceLimit();
  }

  /** Disconnects clients while all clients together hold more memory than `#maxBytes`. */
  enforceLimit(): void {
    if (this.#allBytes <= this.#maxBytes) return;
    this.#disconnectWhile(() => this.#allBytes > this.#maxBytes * LOW_WATER_FRACTION, 'responses');
  }

  get #allBytes(): number {
    return this.#pools.responses.bytes + this.#pools.requests.bytes;
  }

  /**
   * Returns true if there is memory to serve a read of this principal. If not, its reads must wait for
   * `onMemoryFreed`.
   */
  hasBudgetFor(principal: Principal): boolean {
    const { responses } = this.#pools;
    const maxBytes = this.#maxBytes * SHARE_FOR_READS - this.#pendingResponseBytes;
    if (responses.bytes < maxBytes && responses.exceededLimit(principal, 0, maxBytes) === null) return true;
    this.#hasWaiters = true;
    this.#scheduleStallCheck();
    return false;
  }

  reserve(bytes: number): void {
    this.#pendingResponseBytes += bytes;
  }

  /**
   * Releases the memory that `reserve` has reserved. Call it at the end of an event-loop turn, after
   * `setUsage` has accounted for all responses of the turn.
   */
  releasePendingResponses(): void {
    if (this.#pendingResponseBytes === 0) return;
    this.#pendingResponseBytes = 0;
    this.#notifyWaiters();
  }

  #notifyWaiters(): void {
    if (!this.#hasWaiters) return;
    this.#hasWaiters = false;
    this.#onMemoryFreed();
  }

  #scheduleStallCheck(): void {
    this.#cancelStallCheck ??= this.#clock.schedule(STALL_CHECK_INTERVAL_MS, () => {
      this.#cancelStallCheck = null;
      if (!this.#hasWaiters) return;
      const stalledSince = this.#clock.now() - STALLED_MS;
      for (const reservation of this.#clients) {
        if (
          reservation.use === 'responses' &&
          reservation.bytes > 0 &&
          reservation.lastProgressAt <= stalledSince
        ) {
          this.#disconnect(reservation);
        }
      }
      if (this.#hasWaiters) this.#scheduleStallCheck();
    });
  }

  /**
   * Disconnects clients while `isNeeded` returns true, in the order that the table at the top of this file
   * gives.
   */
  #disconnectWhile(isNeeded: () => boolean, use: MemoryUse): void {
    const holding = [...this.#clients].filter(
      (reservation) =>
        reservation.bytes > 0 && (reservation.use === use || reservation.account.principal === null),
    );
    for (const reservation of sortByLargestHolder(holding.toSorted(EVICTION_ORDER[use]))) {
      if (!isNeeded()) return;
      this.#disconnect(reservation);
    }
  }

  #disconnect(reservation: Reservation): void {
    if (!reservation.isOpen) return;
    this.close(reservation);
    reservation.disconnect();
  }
}

/** The order in which a principal loses its connections. */
const EVICTION_ORDER: Readonly<Record<MemoryUse, (one: Reservation, other: Reservation) => number>> = {
  requests: (one, other) => other.bytes - one.bytes || one.lastProgressAt - other.lastProgressAt,
  responses: (one, other) => one.lastProgressAt - other.lastProgressAt,
};

/**
 * Orders connections so that each belongs to the principal that holds most, for its weight, once the
 * connections before it are gone. The connections of one principal keep their order.
 */
function sortByLargestHolder(connections: readonly Reservation[]): readonly Reservation[] {
  const totals = new Map<BudgetAccount, number>();
  const ranked = connections.toReversed().map((reservation) => {
    const { account } = reservation;
    const total = (totals.get(account) ?? 0) + reservation.bytes;
    totals.set(account, total);
    return { reservation, rank: account.principal === null ? Number.MAX_VALUE : total / account.weight };
  });
  return ranked
    .toReversed()
    .toSorted((one, other) => other.rank - one.rank)
    .map(({ reservation }) => reservation);
}
