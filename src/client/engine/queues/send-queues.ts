/**
 * Queues the requests that are not in flight: those that are ready to send, and those that wait for a retry.
 * Their memory is limited. A request with the default timeout waits for as long as the queue moves. One with
 * a given timeout is rejected with OVERLOADED if it would wait for too much of that time.
 */
import type { Millis } from '../../../base/clock.ts';
import { isKeepAliveRequest, needsLeader, type RequestPayload } from '../rules/request-payload.ts';
import type { RetryBudget } from '../rules/retry-policy.ts';
import { MAX_WAITING_BYTES, maxQueueWaitMs, WAITING_OVERHEAD_BYTES } from '../rules/timeouts-and-limits.ts';
import { needsSequenceNumber } from '../sessions/session-writes.ts';
import { DELAYED, QUEUED } from '../state/node-connection.ts';
import type { PendingRequests } from '../state/pending-requests.ts';
import type { PendingRequest, TimeoutKind } from '../state/request.ts';
import { REVISION_READ } from '../state/rollback-detector.ts';
import { KeyWriteOrder } from './key-write-order.ts';
import { QueueProgress } from './queue-progress.ts';
import { QueueWaitEstimator } from './queue-wait-estimator.ts';
import { mergeByArrival, PendingRequestQueue } from './request-queue.ts';

export class SendQueues {
  readonly #urgentLane = new PendingRequestQueue();
  readonly #leaderLane = new PendingRequestQueue();
  /**
   * The queue of writes that still need a sequence number from the client's session. Under overload it can
   * hold thousands of writes. Keeping them separate lets the engine skip them all at once while no sequence
   * number is free.
   */
  readonly #unnumberedLane = new PendingRequestQueue();
  readonly #anyLane = new PendingRequestQueue();
  readonly #delayed = new PendingRequestQueue();
  /** Requests whose retry is postponed until the retry budget (a token bucket) has a token for them. */
  readonly #awaitingToken = new PendingRequestQueue();
  readonly #open: PendingRequests;
  #bytes = 0;
  #arrivals = 0;
  #lastHold = 0;
  /** The handles of the `holdWrites` calls that have not been released yet, oldest first. */
  readonly #holds = new Set<number>();
  /**
   * The writes that were submitted while `holdWrites` was in effect. Each maps to the newest `holdWrites`
   * handle at that time, and waits until that handle and all older ones are released.
   */
  readonly #heldBack = new Map<PendingRequest, number>();
  readonly order = new KeyWriteOrder();
  readonly #progress = new QueueProgress();
  readonly #waitEstimator = new QueueWaitEstimator();
  /**
   * Number of queued requests, including writes that wait for earlier writes to the same key
   * (key-write-order.ts).
   */
  #queued = 0;
  /**
   * Number of requests that have left the queue since `#waitEstimator` (the measured dequeue rate) was last
   * updated.
   */
  #dequeued = 0;

  constructor(open: PendingRequests) {
    this.#open = open;
  }

  /**
   * Yields the queues of requests in the order in which they are sent:
   *
   * 1. urgent requests, such as lease renewals
   * 2. requests for the leader
   * 3. reads that any node can serve; they are separate so that a full connection to the leader does not
   *    delay them
   *
   * `hasNumber` returns whether the session has a free sequence number for another write.
   */
  *queues(hasNumber: () => boolean): Generator<Iterable<PendingRequest>> {
    if (this.#urgentLane.size > 0) yield this.#urgentLane;
    do yield mergeByArrival(this.#leaderLane, this.#unnumberedLane, hasNumber);
    while (this.order.releaseUnblocked(this.#unnumberedLane));
    if (this.#anyLane.size > 0) yield this.#anyLane;
  }

  /** Whether any queued write is waiting for a session to open or for a free sequence number. */
  get needsSession(): boolean {
    return this.#unnumberedLane.size > 0;
  }

  get needsRetryToken(): boolean {
    return this.#awaitingToken.size > 0;
  }

  get size(): number {
    return this.#queued + this.#delayed.size + this.#awaitingToken.size;
  }

  get #memoryBytes(): number {
    return this.#bytes + this.size * WAITING_OVERHEAD_BYTES;
  }

  /** Whether to accept a new request, given the queue's size and expected wait. Retries bypass this check. */
  admits(timeoutMs: Millis, now: Millis, timeoutKind: TimeoutKind): boolean {
    if (this.size === 0) return true;
    if (this.#memoryBytes >= MAX_WAITING_BYTES) return false;
    if (timeoutKind === 'default') return true;
    return this.#waitEstimator.waitMs(this.#queued, now) <= maxQueueWaitMs(timeoutMs);
  }

  /**
   * Whether the queue has room for a request that bypasses the normal overload check, such as a deletion. For
   * these requests the queue limit is a quarter higher. For urgent ones, such as lease renewals, it is higher
   * by half.
   */
  canAccept(payload: RequestPayload): boolean {
    return this.#memoryBytes < (isKeepAliveRequest(payload) ? 1.5 : 1.25) * MAX_WAITING_BYTES;
  }

  /**
   * Records that a node has given its final response to a request. The response counts as movement of the
   * queue if other requests are waiting.
   *
   * It also counts if the request was retried while the queue was moving. A retry joins the end of the
   * queue, so it may complete last. Without a record, the call that made the request would treat the whole
   * wait as an outage (`EngineDriver.countDown`).
   */
  answered({ submittedAt, attempts, waitsSince }: PendingRequest, now: Millis): void {
    const hasWaitedAgain = attempts > 1 && this.movedAt(waitsSince) > submittedAt;
    if (this.#queued > 0 || this.needsRetryToken || hasWaitedAgain) this.#progress.answered(submittedAt, now);
  }

  /** Returns when the queue last moved, counting only responses to requests submitted by this time. */
  movedAt(submittedBy: Millis): Millis {
    return this.#progress.movedAt(submittedBy);
  }

  /**
   * Moves a default deadline by the time for which the request has waited in a moving queue. Attempts and
   * their backoff use up the timeout, so a request that is always rejected still ends.
   */
  extendDeadline(request: PendingRequest): void {
    if (request.timeoutKind === 'given' || request.lane === null || request.lane === this.#delayed) return;
    const deadline = this.#progress.movedAt(request.waitsSince) + request.leftBeforeWaitMs;
    if (deadline <= request.deadline) return;
    request.deadline = deadline;
    this.#open.setTimer(request, deadline);
  }

  /**
   * Delays all writes that arrive from now on, and returns a handle. The writes are sent once `releaseWrites`
   * has been called with this handle and with all older handles.
   */
  holdWrites(): number {
    this.#lastHold += 1;
    this.#holds.add(this.#lastHold);
    return this.#lastHold;
  }

  releaseWrites(hold: number): void {
    this.#holds.delete(hold);
    if (this.#holds.size === 0) this.#heldBack.clear();
  }

  isHeldBack(request: PendingRequest): boolean {
    if (this.order.mustWait(request)) return true;
    const [oldest] = this.#heldBack.size === 0 ? [] : this.#holds;
    return oldest !== undefined && oldest <= (this.#heldBack.get(request) ?? 0);
  }

  enqueue(request: PendingRequest, now: Millis): void {
    beginWait(request, now);
    const isNew = request.attempts === 0;
    if (this.#holds.size > 0 && isNew && request.payload.kind === 'write') {
      this.#heldBack.set(request, this.#lastHold);
    }
    if (!isNew) {
      this.order.block(request);
      this.#open.setTimer(request, request.deadline);
    }
    this.#arrivals += 1;
    request.arrival = this.#arrivals;
    request.phase = QUEUED;
    this.#queueFor(request).push(request);
    this.#queued += 1;
    this.#bytes += request.bytes;
  }

  delay(request: PendingRequest, until: Millis): void {
    this.order.block(request);
    this.#enqueueDelayed(request, this.order.orderedRetryAt(request, until), this.#delayed);
  }

  awaitToken(request: PendingRequest, now: Millis): void {
    beginWait(request, now);
    this.order.block(request);
    this.#enqueueDelayed(request, request.deadline, this.#awaitingToken);
  }

  #enqueueDelayed(request: PendingRequest, until: Millis, lane: PendingRequestQueue): void {
    this.#open.setTimer(request, until);
    request.phase = DELAYED;
    lane.push(request);
    this.#bytes += request.bytes;
  }

  remove(request: PendingRequest): void {
    const { lane } = request;
    if (lane === null) return;
    this.extendDeadline(request);
    if (this.#heldBack.size > 0) this.#heldBack.delete(request);
    lane.remove(request);
    this.#bytes -= request.bytes;
    if (request.phase !== QUEUED) return;
    this.#queued -= 1;
    this.#dequeued += 1;
  }

  /**
   * Updates the measured rate at which the queue empties. Call it after all requests that can be sent have
   * left.
   */
  measureRate(now: Millis): void {
    this.#waitEstimator.update(this.#dequeued, this.#queued, now);
    this.#dequeued = 0;
  }

  /** Queues the requests whose retry delay is over. */
  advance(now: Millis, budget: RetryBudget): void {
    if (this.#delayed.size === 0 && !this.needsRetryToken) return;
    for (const request of this.#open.dueBy(now)) {
      if (request.lane === this.#delayed) this.#endDelay(request, now);
    }
    for (const request of this.#awaitingToken) {
      if (!budget.take(now)) return;
      request.skipsBudget = true;
      this.#endDelay(request, now);
    }
  }

  /**
   * Cuts short the retry delay of the requests that match the predicate `matches`, and queues them for
   * sending.
   */
  endDelaysOf(now: Millis, matches: (request: PendingRequest) => boolean): void {
    for (const lane of [this.#delayed, this.#awaitingToken]) {
      for (const request of lane) if (matches(request)) this.#endDelay(request, now);
    }
  }

  #endDelay(request: PendingRequest, now: Millis): void {
    this.remove(request);
    this.enqueue(request, now);
  }

  #queueFor(request: PendingRequest): PendingRequestQueue {
    if (isKeepAliveRequest(request.payload)) return this.#urgentLane;
    if (needsSequenceNumber(request)) return this.#unnumberedLane;
    // Writes wait for this read, so it must not queue behind them.
    if (request.payload === REVISION_READ) return this.#anyLane;
    return needsLeader(request.payload) ? this.#leaderLane : this.#anyLane;
  }
}

function beginWait(request: PendingRequest, now: Millis): void {
  request.waitsSince = now;
  request.leftBeforeWaitMs = request.deadline - now;
}
