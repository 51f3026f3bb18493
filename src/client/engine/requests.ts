/**
 * Tracks all pending requests. Each request succeeds or fails exactly once, no later than its deadline. A write without
 * a session is retried only if a node has answered that the write was not applied.
 */
import { type QuorateError, untraced } from '../../wire/errors.ts';
import { fromFailedMessage } from '../../wire/failures.ts';
import { type Link, SETTLED } from './state/link.ts';
import { OpenRequests } from './state/open-requests.ts';
import type { Outbox } from './state/outbox.ts';
import { Overtaking } from './queues/overtaking.ts';
import { ID_RANGES, RequestIds } from './rules/request-ids.ts';
import {
  type Answer,
  type Answered,
  answers,
  type Asker,
  mayApplyTwice,
  type Failed,
  messageFor,
  newRequest,
  type Request,
  type Settlement,
} from './state/request.ts';
import { type Random, RetryBudget, retryDelayMs } from './rules/retry-policy.ts';
import { mayMove, route, type Routes } from './state/routing.ts';
import { REVISION_READ, type SeenHistory } from './state/seen-history.ts';
import { SessionKeeper, type SessionOptions } from './sessions/session-keeper.ts';
import {
  hasNumbers,
  lacksSession,
  renumber,
  settleSlot,
  takeSlot,
  wordOn,
} from './sessions/session-writes.ts';
import {
  answerWithinMs,
  FAREWELL_MS,
  type Millis,
  MOVE_MIN_MS,
  patienceMs,
  REVISION_READ_MS,
} from './rules/timing.ts';
import { wakeUnanswered } from './unanswered.ts';
import { WaitingRoom } from './queues/waiting-room.ts';
import { isNeverRefused, isWrite, type Work } from './rules/work.ts';

import * as failures from './state/failures.ts';

export interface RequestsOptions extends SessionOptions {
  /** Whether writes use a session, in which they take effect exactly once. */
  readonly sessions: boolean;
}

export class Requests {
  readonly #outbox: Outbox;
  readonly #random: Random;
  readonly #retry: boolean;
  readonly #seen: SeenHistory;
  readonly #ids = new RequestIds(ID_RANGES.requests);
  readonly #open = new OpenRequests();
  readonly #budget = new RetryBudget();
  readonly #overtaking = new Overtaking();
  readonly waiting = new WaitingRoom(this.#open);
  readonly #greetings = new Set<Request>();
  /** Opens and renews the client's session; null if sessions are disabled. */
  readonly sessions: SessionKeeper | null;
  #settled: Settlement[] = [];

  constructor(outbox: Outbox, random: Random, seen: SeenHistory, options: RequestsOptions) {
    this.#seen = seen;
    this.#outbox = outbox;
    this.#random = random;
    this.#retry = options.retry;
    this.sessions = options.sessions ? this.#keeper(options) : null;
  }

  #keeper(options: SessionOptions): SessionKeeper {
    return new SessionKeeper(
      {
        ask: this.submit.bind(this),
        bestError: (id) => this.#open.get(id)?.bestError ?? null,
        refused: (error) => this.#failWhere(lacksSession, failures.noSession(error)),
      },
      options,
      this.#random,
    );
  }

  get openCount(): number {
    return this.#open.size;
  }

  submit(work: Work, timeoutMs: Millis, now: Millis, asker: Asker = null): number {
    const id = this.#ids.take(this.#open);
    const { waiting } = this;
    const isOwn = typeof asker === 'function';
    if (!isOwn && !(isNeverRefused(work) ? waiting.hasRoomFor(work) : waiting.admits(timeoutMs, now))) {
      this.#settled.push({ id, asker, ok: false, error: failures.queueFull() });
      return id;
    }
    const request = newRequest(id, work, timeoutMs, now, asker);
    this.#open.add(request);
    if (work.kind === 'greeting') this.#greetings.add(request);
    else waiting.enqueue(request);
    return id;
  }

  /** Fails a request that its caller has aborted, and cancels it at the node if it is in flight. */
  abort(id: number, reason: unknown): void {
    const request = this.#open.get(id);
    if (request !== undefined) this.#giveUp(request, failures.abortedBy(request, reason));
  }

  /** Completes the pending `connect` calls. Called once the client has settled on a cluster. */
  greeted(): void {
    for (const request of this.#greetings) this.#succeed(request, { type: 'greeted' });
  }

  /**
   * Handles a node's answer. Returns false if the answer does not match its request; the caller must then close the
   * connection. An answer that proves a fork leaves its request open, and the caller must close the client.
   */
  answered(link: Link, message: Answered, now: Millis): boolean {
    const asked = this.#open.inFlight(link, message.id);
    // Accept a late answer to a read even if the read has since been resent to another node. If the answer was slow
    // because it is large, waiting for the other node would take just as long again.
    const request = asked ?? (message.type === 'answer' ? this.#open.get(message.id) : undefined);
    if (request === undefined) return true;
    if (!answers(request, message)) return false;
    if (!this.#seen.admits(request, message, link.nodeId)) return true;
    if (asked === undefined) this.#outbox.callOff(request);
    else link.arrived(request, now);
    const word = message.type === 'written' ? wordOn(request, message, this.sessions) : 'final';
    if (word === 'final') this.#succeed(request, message);
    else {
      link.release(request);
      this.#overtaking.refused(request);
      if (word === 'anew') renumber(request);
      this.waiting.delay(request, word === 'anew' ? now : now + retryDelayMs(request.attempts, this.#random));
    }
    return true;
  }

  refused(link: Link, failed: Failed, now: Millis): void {
    const request = this.#open.inFlight(link, failed.id);
    if (request === undefined) return;
    const error = untraced(() => fromFailedMessage(failed));
    const safe = !mayApplyTwice(request) || error.outcome === 'not-applied';
    // A node that reports TIMEOUT has usually used up nearly all of the caller's time, so a retry is pointless. Retry
    // only if time is left, which happens when the node has capped a long timeout at its own maximum.
    const isOver = error.code === 'TIMEOUT' && request.deadline - now < MOVE_MIN_MS;
    const mayGoOn = this.#retry && safe && error.retryable && !isOver;
    if (!mayGoOn) return this.#fail(request, failures.lastWord(request, error));
    link.release(request);
    if (error.outcome === 'not-applied') this.#overtaking.refused(request);
    else this.#markUnknown(request);
    // If the write was certainly not applied, release its session sequence number; the retry gets a new one. A session
    // has a limited window of numbers. Holding one during a long retry delay could block later writes, even the
    // deletions that would free space on a full cluster.
    if (!request.outcomeUnknown) renumber(request);
    request.bestError = failures.betterError(request.bestError, error);
    // Prefer another node for the retry. The exception is a write that the leader refused with OVERLOADED, because
    // another node would only forward the write to the leader.
    request.avoid = isWrite(request) && error.code === 'OVERLOADED' && link.isLeader ? null : link;
    const atLeastMs = error.details.retryAfterMs ?? 0;
    const leaves = error.code === 'SHUTTING_DOWN' && request.attempts === 1;
    const delayMs = leaves ? 0 : atLeastMs + retryDelayMs(request.attempts, this.#random);
    this.waiting.delay(request, now + delayMs);
  }

  /**
   * Handles a lost connection. Its requests in flight are retried if retries are enabled. Writes without a session
   * cannot be retried safely, so they fail with outcome `unknown`.
   */
  linkLost(link: Link, failure: QuorateError, now: Millis): void {
    for (const request of this.#open.allInFlight(link)) {
      const error = failures.connectionLost(request, link, failure);
      if (mayApplyTwice(request) || !this.#retry) {
        this.#fail(request, error);
        continue;
      }
      link.release(request);
      this.#markUnknown(request);
      request.bestError = failures.betterError(request.bestError, error);
      const delayMs = request.attempts === 1 ? 0 : retryDelayMs(request.attempts, this.#random);
      this.waiting.delay(request, now + delayMs);
    }
  }

  /** Records that a write will be retried although the outcome of its last attempt is unknown. Ignores reads. */
  #markUnknown(request: Request): void {
    if (!isWrite(request)) return;
    request.outcomeUnknown = true;
    this.#overtaking.mayBeDone(request);
    this.#overtaking.markUnknown(request);
  }

  /** Retries at once the requests that were refused with NO_QUORUM. Called when a new leader is known. */
  leaderFound(): void {
    this.waiting.endDelaysOf((request) => {
      const concerned = request.bestError?.code === 'NO_QUORUM';
      if (concerned) request.skipsBudget = true;
      return concerned;
    });
  }

  /** Fails every request that is not in flight. Called when all endpoints have refused this client permanently. */
  failWaiting(error: QuorateError): void {
    this.#failWhere(({ place }) => place.at !== 'inFlight', error);
  }

  #failWhere(concerned: (request: Request) => boolean, error: QuorateError): void {
    for (const request of this.#open.all(concerned)) this.#fail(request, error);
  }

  /**
   * Fails the requests whose deadline has passed. `isListening` is true shortly after this process was paused. Requests
   * in flight do not time out during that period, because their answers may be waiting unread in a socket. `whyWaiting`
   * builds the error for a request that times out while it is queued. `cause` returns a better explanation, if any.
   */
  expire(
    now: Millis,
    isListening: boolean,
    whyWaiting: (request: Request) => QuorateError,
    cause: () => QuorateError | null,
  ): void {
    for (const request of this.#open.dueBy(now)) {
      const { deadline, place } = request;
      if (deadline > now || (isListening && place.at === 'inFlight')) continue;
      const final = untraced(() =>
        place.at === 'inFlight' ? failures.noAnswer(request, place.link, now) : whyWaiting(request),
      );
      request.bestError = cause() ?? request.bestError;
      this.#giveUp(request, failures.lastWord(request, final));
    }
  }

  /** Queues the requests whose retry delay is over. */
  endDelays(now: Millis): void {
    this.waiting.turn(now, this.#budget);
  }

  /**
   * Resends requests to another node if their node is silent, is slow to answer, or has not heard of the newest leader.
   * Only requests that are safe to repeat are resent.
   */
  moveRepeatable(links: Iterable<Link>, routes: Routes, now: Millis): void {
    if (!this.#retry) return;
    wakeUnanswered(links, routes.term, this.#open, now);
    for (const request of this.#open.dueBy(now)) {
      if (request.place.at !== 'inFlight') continue;
      const { link } = request.place;
      if (!mayMove(request, link, routes) || !(request.skipsBudget || this.#budget.take(now))) {
        this.#open.wake(request, now + MOVE_MIN_MS);
        continue;
      }
      link.release(request);
      this.#outbox.callOff(request);
      this.#markUnknown(request);
      request.avoid = link;
      request.skipsBudget = true;
      this.waiting.enqueue(request);
    }
  }

  /** Sends the queued requests for which a suitable connection has room. */
  dispatch(routes: Routes, now: Millis): void {
    this.sessions?.advance(now, () => this.waiting.someLacksSession);
    if (routes.links.length === 0) return;
    if (this.#seen.state === 'doubted') this.#askForRevision(now);
    for (const request of this.waiting.order.follow(routes, this.#open))
      this.#overtaking.markUnknown(request);
    for (const queue of this.waiting.queues(() => hasNumbers(this.sessions))) {
      for (const request of queue) {
        if (this.waiting.isHeldBack(request)) continue;
        const link = route(request, routes);
        if (link === null || (this.#seen.state === 'asking' && isWrite(request))) break;
        if (request.isOvertaken) {
          this.#fail(request, failures.overtaken(request));
          continue;
        }
        if (this.#overtaking.mustWait(request, this.#open)) continue;
        this.waiting.remove(request);
        const mayTry = request.attempts === 0 || request.skipsBudget || this.#budget.take(now);
        if (mayTry) this.#send(request, link, now);
        else this.waiting.awaitToken(request);
      }
    }
  }

  #askForRevision(now: Millis): void {
    this.#seen.state = 'asking';
    this.submit(REVISION_READ, REVISION_READ_MS, now, (settlement) => {
      this.#seen.state = !settlement.ok && settlement.error.retryable && this.#retry ? 'doubted' : 'trusted';
    });
  }

  #send(request: Request, link: Link, now: Millis): void {
    const { requestBytesMax } = link.limits;
    if (request.bytes > requestBytesMax) {
      return this.#fail(request, failures.requestTooLarge(request.bytes, requestBytesMax));
    }
    takeSlot(request, this.sessions);
    if (request.attempts === 0) {
      this.#budget.firstAttempt();
      request.seenBefore = this.#seen.revision;
    }
    request.attempts += 1;
    this.#overtaking.sent(request);
    request.skipsBudget = false;
    const leftMs = request.deadline - now;
    link.add(request, now);
    if (this.#retry) this.#open.wake(request, Math.max(now + patienceMs(leftMs), link.arrivesBy(request)));
    this.waiting.order.sent(request);
    this.#outbox.add(link.connection, messageFor(request, answerWithinMs(leftMs)), request.bytes);
  }

  closeAll(failure: QuorateError | null): void {
    for (const request of this.#open.all()) {
      this.#fail(request, failures.clientClosed(failures.effectSoFar(request), failure));
    }
  }

  /** Sends the request that closes the client's session, without waiting for the answer. */
  sayFarewell(link: Link): void {
    const operation = this.sessions?.farewell() ?? null;
    if (operation === null) return;
    const request = newRequest(this.#ids.take(this.#open), { kind: 'repeat', operation }, FAREWELL_MS, 0);
    this.#outbox.add(link.connection, messageFor(request, FAREWELL_MS), request.bytes);
  }

  take(): readonly Settlement[] {
    const settled = this.#settled;
    this.#settled = [];
    return settled;
  }

  wakeAt(now: Millis): Millis {
    const tokenAt = this.waiting.someLackToken ? this.#budget.availableAt(now) : Infinity;
    return Math.min(this.#open.nextDue, tokenAt, this.sessions?.wakeAt ?? Infinity);
  }

  #giveUp(request: Request, error: QuorateError): void {
    this.#outbox.callOff(request);
    this.#fail(request, error);
  }

  #succeed(request: Request, answer: Answer): void {
    if (!this.#leave(request)) return;
    if (answer.type === 'written' && answer.reply.type !== 'failure') this.#overtaking.mayBeDone(request);
    if (request.attempts > 1) this.#budget.retryAnswered();
    settleSlot(request, null, this.sessions);
    this.#tell(request, { id: request.id, asker: request.asker, ok: true, answer });
  }

  #fail(request: Request, error: QuorateError): void {
    const known = failures.asFarAsKnown(request, error);
    if (!this.#leave(request)) return;
    if (known.outcome === 'unknown') this.#overtaking.mayBeDone(request);
    const { id, asker } = request;
    this.#tell(request, { id, asker, ok: false, error: settleSlot(request, known, this.sessions) ?? known });
  }

  #tell({ asker }: Request, settlement: Settlement): void {
    if (typeof asker === 'function') asker(settlement);
    else this.#settled.push(settlement);
  }

  /** Removes the request from all queues and tables. Returns false if it has already succeeded or failed. */
  #leave(request: Request): boolean {
    const { place } = request;
    if (place.at === 'settled') return false;
    if (place.at === 'inFlight') place.link.release(request);
    else if (!this.#greetings.delete(request)) this.waiting.remove(request);
    request.place = SETTLED;
    this.waiting.order.unblock(request);
    this.#overtaking.settled(request);
    this.#open.delete(request);
    return true;
  }
}
