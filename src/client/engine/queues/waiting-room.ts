/**
 * Queues the requests that are not in flight: those that are ready to send, and those that wait for a retry. The number
 * of requests, their total size and their expected wait are limited. A program that submits requests faster than the
 * cluster handles them gets OVERLOADED.
 */
import { KeyOrder } from './key-order.ts';
import { inTurn, Lane } from './lane.ts';
import { DELAYED, QUEUED } from '../state/link.ts';
import type { OpenRequests } from '../state/open-requests.ts';
import { QueuePace } from './queue-pace.ts';
import type { Request } from '../state/request.ts';
import type { RetryBudget } from '../rules/retry-policy.ts';
import { lacksSession } from '../sessions/session-writes.ts';
import { type Millis, WAITING_BYTES_MAX, WAITING_MAX, waitMsMax } from '../rules/timing.ts';
import { isUrgent, wantsLeader, type Work } from '../rules/work.ts';
import { REVISION_READ } from '../state/seen-history.ts';

export class WaitingRoom {
  readonly #aheadLane = new Lane();
  readonly #leaderLane = new Lane();
  /**
   * The queue of writes that still need a sequence number from the client's session. Under overload it can hold
   * thousands of writes. Keeping them separate lets the engine skip them all at once while no sequence number is free.
   */
  readonly #unnumberedLane = new Lane();
  readonly #anyLane = new Lane();
  readonly #delayed = new Lane();
  /** Requests whose retry is postponed until the retry budget (a token bucket) has a token for them. */
  readonly #tokenless = new Lane();
  readonly #open: OpenRequests;
  #bytes = 0;
  #arrivals = 0;
  #lastHold = 0;
  /** The handles of the `holdWrites` calls that have not been released yet, oldest first. */
  readonly #holds = new Set<number>();
  /**
   * The writes that were submitted while `holdWrites` was in effect. Each maps to the newest `holdWrites` handle at
   * that time, and waits until that handle and all older ones are released.
   */
  readonly #heldBack = new Map<Request, number>();
  readonly order = new KeyOrder();
  readonly #pace = new QueuePace();
  /** Number of queued requests, including writes that wait for earlier writes to the same key (key-order.ts). */
  #queued = 0;
  /** Number of requests that have left the queue since `#pace` (the measured dequeue rate) was last updated. */
  #left = 0;

  constructor(open: OpenRequests) {
    this.#open = open;
  }

  /**
   * Yields the queues of requests in the order in which they are sent:
   *
   * 1. urgent requests, such as lease renewals
   * 2. requests for the leader
   * 3. reads that any node can serve; they are separate so that a full connection to the leader does not delay them
   *
   * `hasNumber` returns whether the session has a free sequence number for another write.
   */
  *queues(hasNumber: () => boolean): Generator<Iterable<Request>> {
    yield this.#aheadLane;
    do yield inTurn(this.#leaderLane, this.#unnumberedLane, hasNumber);
    while (this.order.letGo(this.#unnumberedLane));
    yield this.#anyLane;
  }

  /** Whether any queued write is waiting for a session to open or for a free sequence number. */
  get someLacksSession(): boolean {
    return this.#unnumberedLane.size > 0;
  }

  get someLackToken(): boolean {
    return this.#tokenless.size > 0;
  }

  get size(): number {
    return this.#queued + this.#delayed.size + this.#tokenless.size;
  }

  /** Whether to accept a new request, given the queue's size and expected wait. Retries bypass this check. */
  admits(timeoutMs: Millis, now: Millis): boolean {
    if (this.size === 0) return true;
    if (this.size >= WAITING_MAX || this.#bytes >= WAITING_BYTES_MAX) return false;
    return this.#pace.waitMs(this.#queued, now) <= waitMsMax(timeoutMs);
  }

  /**
   * Whether the queue has room for a request that bypasses the normal overload check, such as a deletion. For these
   * requests the queue limit is twice `WAITING_MAX`. For urgent ones, such as lease renewals, it is three times.
   */
  hasRoomFor(work: Work): boolean {
    return this.size < (isUrgent(work) ? 3 : 2) * WAITING_MAX;
  }

  /**
   * Delays all writes that arrive from now on, and returns a handle. The writes are sent once `letWritesGo` has been
   * called with this handle and with all older handles.
   */
  holdWrites(): number {
    this.#lastHold += 1;
    this.#holds.add(this.#lastHold);
    return this.#lastHold;
  }

  letWritesGo(hold: number): void {
    this.#holds.delete(hold);
    if (this.#holds.size === 0) this.#heldBack.clear();
  }

  isHeldBack(request: Request): boolean {
    if (this.order.holds(request)) return true;
    const [oldest] = this.#heldBack.size === 0 ? [] : this.#holds;
    return oldest !== undefined && oldest <= (this.#heldBack.get(request) ?? 0);
  }

  enqueue(request: Request): void {
    const isNew = request.attempts === 0;
    if (this.#holds.size > 0 && isNew && request.work.kind === 'write') {
      this.#heldBack.set(request, this.#lastHold);
    }
    if (!isNew) {
      this.order.block(request);
      this.#open.wake(request, request.deadline);
    }
    this.#arrivals += 1;
    request.arrival = this.#arrivals;
    request.place = QUEUED;
    this.#laneOf(request).push(request);
    this.#queued += 1;
    this.#bytes += request.bytes;
  }

  delay(request: Request, until: Millis): void {
    this.order.block(request);
    this.#delay(request, this.order.turnOf(request, until), this.#delayed);
  }

  awaitToken(request: Request): void {
    this.order.block(request);
    this.#delay(request, request.deadline, this.#tokenless);
  }

  #delay(request: Request, until: Millis, lane: Lane): void {
    this.#open.wake(request, until);
    request.place = DELAYED;
    lane.push(request);
    this.#bytes += request.bytes;
  }

  remove(request: Request): void {
    const { lane } = request;
    if (lane === null) return;
    if (this.#heldBack.size > 0) this.#heldBack.delete(request);
    lane.remove(request);
    this.#bytes -= request.bytes;
    if (request.place !== QUEUED) return;
    this.#queued -= 1;
    this.#left += 1;
  }

  /** Queues the requests whose retry delay is over, and updates the measured rate at which the queue empties. */
  turn(now: Millis, budget: RetryBudget): void {
    this.#pace.turn(this.#left, this.#queued, now);
    this.#left = 0;
    for (const request of this.#open.dueBy(now)) {
      if (request.lane === this.#delayed) this.#endDelay(request);
    }
    for (const request of this.#tokenless) {
      if (!budget.take(now)) return;
      request.skipsBudget = true;
      this.#endDelay(request);
    }
  }

  /** Cuts short the retry delay of the requests that match the predicate `concerned`, and queues them for sending. */
  endDelaysOf(concerned: (request: Request) => boolean): void {
    for (const lane of [this.#delayed, this.#tokenless]) {
      for (const request of lane) if (concerned(request)) this.#endDelay(request);
    }
  }

  #endDelay(request: Request): void {
    this.remove(request);
    this.enqueue(request);
  }

  #laneOf(request: Request): Lane {
    if (isUrgent(request.work)) return this.#aheadLane;
    if (lacksSession(request)) return this.#unnumberedLane;
    // Writes wait for this read, so it must not queue behind them.
    if (request.work === REVISION_READ) return this.#anyLane;
    return wantsLeader(request.work) ? this.#leaderLane : this.#anyLane;
  }
}
