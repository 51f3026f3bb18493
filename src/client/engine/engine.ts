/**
 * The request engine of the SDK: a state machine without I/O or a clock. Input methods report events to it,
 * and `drain` returns the resulting actions:
 *
 *   submit, watch, opened, received, lost …    what the caller and the sockets did
 *   drain(now)                                 sockets to open and close, frames to send, results, next wake-up
 *
 * Call any number of input methods and then `drain` once, so that requests from one event-loop turn share a
 * frame.
 */
import type { Millis } from '../../base/clock.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { ClientLimits, ServerMessage, TopologyMember } from '../../wire/messages/client-protocol.ts';
import { ConnectionPool } from './connection-pool.ts';
import type { ConnectionPoolOptions, RequestTrackerOptions } from './options.ts';
import type { SendQueues } from './queues/send-queues.ts';
import { RequestTracker } from './request-tracker.ts';
import { needsLeader, type RequestPayload } from './rules/request-payload.ts';
import type { RandomFunction } from './rules/retry-policy.ts';
import { LATE_TIMER_GRACE_MS, PROCESS_PAUSE_THRESHOLD_MS } from './rules/timeouts-and-limits.ts';
import type { SessionStatus } from './sessions/session-manager.ts';
import { needsSequenceNumber } from './sessions/session-writes.ts';
import { type EndpointStatus, toEndpointStatus } from './state/endpoint.ts';
import { FrameBatcher, type OutgoingFrame } from './state/frame-batcher.ts';
import type { ConnectionId, DialRequest, NodeConnection } from './state/node-connection.ts';
import type { WatchId, WatchParams, WatchUpdate } from './state/open-watch.ts';
import type {
  FailedMessage,
  PendingRequest,
  RequestResult,
  ResultReceiver,
  WriteResponseMessage,
} from './state/request.ts';
import * as failures from './state/request-errors.ts';
import { RevisionRollbackDetector } from './state/rollback-detector.ts';
import { computeRoutes } from './state/routing.ts';
import { WatchTracker } from './watch-tracker.ts';

export interface EngineOptions extends ConnectionPoolOptions, RequestTrackerOptions {}

/** What the engine has for the application: the results of requests, and the updates of watches. */
export interface EngineResults {
  readonly settled: readonly RequestResult[];
  readonly news: readonly WatchUpdate[];
}

export interface EngineOutput extends EngineResults {
  readonly dials: readonly DialRequest[];
  readonly frames: readonly OutgoingFrame[];
  readonly closes: readonly ConnectionId[];
  /**
   * Set once, if a client that already uses one cluster reaches a node of another. The client ignores that
   * cluster.
   */
  readonly warning: QuorateError | null;
  /** When to call `drain` again if no event arrives earlier; Infinity if no timer is needed. */
  readonly wakeAt: Millis;
}

/** What this client knows of the cluster. */
export interface EngineStatus {
  /** The cluster ID; `null` while it is unknown. */
  readonly clusterId: string | null;
  /** The latest Raft term that this client has seen. */
  readonly term: number;
  /** The node ID of the leader; `null` if none is known. */
  readonly leader: string | null;
  /** The members of the cluster. */
  readonly members: readonly TopologyMember[];
  /** The connection state of each configured or discovered address. */
  readonly endpoints: readonly EndpointStatus[];
  /** The session of this client; `null` with `sessions: false`. */
  readonly session: SessionStatus | null;
  /**
   * `WRONG_CLUSTER` while an address leads to a second cluster, unless the option `clusterId` is set.
   * `HISTORY_FORKED` if the cluster has lost writes that this client has seen. Otherwise `null`.
   */
  readonly conflict: QuorateError | null;
}

export class Engine {
  readonly #connections: ConnectionPool;
  readonly #requests: RequestTracker;
  readonly watches: WatchTracker;
  readonly #outbox = new FrameBatcher();
  #phase: 'lazy' | 'running' | 'closed' = 'lazy';
  /** Why the client has closed itself; null if it has not. All its calls fail with this error. */
  failure: QuorateError | null = null;
  readonly #history = new RevisionRollbackDetector();
  #hasWarned = false;
  #leader: string | null = null;
  #wakeAt: Millis = Infinity;
  /**
   * Until this time, requests in flight neither time out nor are resent to another node. It is set when the
   * engine's timer fires late. A late timer means that this process was busy or paused, so responses may be
   * waiting unread in the sockets.
   */
  #graceUntil: Millis = 0;
  /** When the first request since the last `drain` was submitted. */
  #firstSubmitAt: Millis = Infinity;
  /** The `arrival` of the newest request at the last `drain`. */
  #drainedArrival = 0;

  constructor(options: EngineOptions, random: RandomFunction) {
    this.#requests = new RequestTracker(this.#outbox, random, this.#history, options);
    this.watches = new WatchTracker(this.#outbox, random, this.#history, options);
    this.#connections = new ConnectionPool({
      options,
      random,
      outbox: this.#outbox,
      events: {
        connected: () => this.#history.reconnected(),
        linkLost: (link, failure, now) => {
          this.#requests.linkLost(link, failure, now);
          this.watches.linkLost(link, failure, now);
        },
      },
    });
  }

  /** The limits that the nodes set for clients; null until the first handshake with a node has completed. */
  get limits(): ClientLimits | null {
    return this.#connections.view.limits;
  }

  /** The highest revision that a node has reported in a response or on a watch. */
  get seenRevision(): number {
    return this.#history.revision;
  }

  /** Changes only at the first handshake, and when the client follows a recovery. */
  get clusterId(): string | null {
    return this.#connections.view.clusterId;
  }

  /** Number of requests that have neither succeeded nor failed yet. */
  get openRequests(): number {
    return this.#requests.openCount;
  }

  get queues(): Readonly<
    Pick<SendQueues, 'admits' | 'arrivals' | 'progress' | 'hasBacklog' | 'holdWrites' | 'waitsForSpace'>
  > {
    return this.#requests.waiting;
  }

  submit(
    payload: RequestPayload,
    timeoutMs: Millis,
    now: Millis,
    receiver: ResultReceiver = null,
    isDeadline = true,
  ): number {
    this.#startIfLazy(timeoutMs);
    this.#connections.onRequest(payload, now);
    const id = this.#requests.submit(payload, timeoutMs, now, receiver, isDeadline);
    this.#firstSubmitAt = Math.min(this.#firstSubmitAt, now);
    if (this.#phase === 'closed') this.#requests.closeAll(this.failure);
    return id;
  }

  watch(terms: WatchParams, timeoutMs: Millis, now: Millis): WatchId {
    this.#startIfLazy(timeoutMs);
    const id = this.watches.open(terms, timeoutMs, now);
    if (this.#phase === 'closed') this.watches.closeAll(this.failure);
    return id;
  }

  #startIfLazy(timeoutMs: Millis): void {
    if (this.#phase !== 'lazy') return;
    this.#phase = 'running';
    this.#connections.capSeedWait(timeoutMs);
  }

  abort(id: number, reason: unknown): void {
    this.#requests.abort(id, reason);
  }

  opened(connection: ConnectionId, now: Millis): void {
    this.#connections.opened(connection, now);
  }

  received(connection: ConnectionId, messages: readonly ServerMessage[], now: Millis): void {
    this.#handleProcessPause(now);
    for (const message of messages) this.#handleServerMessage(connection, message, now);
    this.#connections.linkOf(connection)?.onBytes(now);
  }

  /**
   * Records that part of a frame has arrived, which shows that the node is alive. Without this, the node
   * would seem dead while a large frame arrives over a slow connection.
   */
  onBytes(connection: ConnectionId, now: Millis): void {
    this.#connections.linkOf(connection)?.onBytes(now, true);
  }

  lost(connection: ConnectionId, failure: QuorateError, now: Millis): void {
    this.#connections.lost(connection, failure, now);
  }

  /**
   * Reports time that has passed for the cluster but not on the monotonic clock. No call times out because of
   * it, so a forward jump of the wall clock at worst replaces the connections.
   */
  onHostSlept(sleptMs: Millis, now: Millis): void {
    for (const endpoint of this.#connections.endpoints) endpoint.onHostSlept(sleptMs);
    this.#requests.sessions?.onHostSlept(sleptMs);
    this.#wakeAt = Math.min(this.#wakeAt, now);
  }

  /** Closes a connection because its node sent something invalid. */
  drop(connection: ConnectionId, failure: QuorateError, now: Millis): void {
    this.#connections.drop(connection, failure, now);
  }

  /** Fails all calls and watches, now and in future: with `failure` if it is given, or else with CLOSED. */
  close(failure: QuorateError | null = null): void {
    this.#phase = 'closed';
    this.failure = failure;
    this.#requests.closeAll(failure);
    this.watches.closeAll(failure);
    const { links } = this.#connections;
    const link = links.find(({ nodeId }) => nodeId === this.#leader) ?? links[0];
    if (link !== undefined && failure === null) this.#requests.closeSession(link);
    this.#connections.closeAll();
  }

  /**
   * If a request has been settled, takes the results ahead of `drain`, which must still follow. Otherwise
   * returns null, and also if the client has failed: `drain` then has to close the sockets first.
   */
  takeResults(): EngineResults | null {
    if (!this.#requests.hasSettled || this.failure !== null) return null;
    return { settled: this.#requests.take(), news: this.watches.take() };
  }

  /**
   * Dispatches the new requests and takes their frames ahead of `drain`, which must still follow. Returns no
   * frames if a timer is due. Also returns none once the application has been submitting calls for a long
   * time without yielding, because no response can be read until it yields.
   */
  takeFrames(now: Millis): EngineOutput['frames'] {
    const isLate = now >= this.#wakeAt || now - this.#firstSubmitAt >= PROCESS_PAUSE_THRESHOLD_MS;
    if (this.#phase !== 'running' || isLate) return [];
    this.#dispatchAndPlanWakeUp(now);
    return this.#outbox.take();
  }

  drain(now: Millis): EngineOutput {
    this.#handleProcessPause(now);
    // A synchronous loop that makes very many calls can take seconds, in which none of them can complete.
    // So the client's timeout starts only now for the new requests.
    const { arrivals, progress } = this.queues;
    if (arrivals > this.#drainedArrival) progress.record(this.#drainedArrival + 1, now);
    this.#drainedArrival = arrivals;
    this.#firstSubmitAt = Infinity;
    this.#expireRequestsAndWatches(now);
    // A closed client requests no wake-up, because the timer would keep the process running.
    this.#wakeAt = Infinity;
    const warning = this.#phase === 'running' ? this.#advanceConnections(now) : null;
    if (this.#phase === 'running') this.#dispatchAndPlanWakeUp(now);
    const { dials, closes } = this.#connections.take();
    return {
      dials,
      frames: this.#outbox.take(),
      closes,
      settled: this.#requests.take(),
      news: this.watches.take(),
      warning: warning ?? this.watches.takeWarning(),
      wakeAt: this.#wakeAt,
    };
  }

  /**
   * Advances the connections, and checks whether they lead to two clusters. A client that was still choosing
   * its cluster is then closed. One that already uses a cluster keeps it, and this method returns a warning.
   */
  #advanceConnections(now: Millis): QuorateError | null {
    const wasSettled = this.#connections.isSettled;
    this.#connections.advance(now, now < this.#graceUntil);
    const conflict = this.#connections.isSettled && !this.#hasWarned ? this.#connections.conflict() : null;
    if (conflict === null) return null;
    this.#hasWarned = true;
    if (wasSettled) return conflict;
    this.close(conflict);
    return null;
  }

  /**
   * Whether a node that knows a leader responds. The result is `unknown` while the client makes its first
   * connections, just after this process was paused, and after the application has closed the client.
   */
  service(now: Millis): 'available' | 'lost' | 'unknown' {
    if (this.#phase !== 'running') return this.failure === null ? 'unknown' : 'lost';
    const { links, endpoints, isSettled } = this.#connections;
    const isLed = links.some((link) => !link.leaving && !link.isSuspect(now) && link.view.leader !== null);
    if (isLed && this.#connections.leader() !== null) return 'available';
    const isStarting = !isSettled && [...endpoints].some(({ isPendingSeed }) => isPendingSeed);
    return isStarting || now < this.#graceUntil ? 'unknown' : 'lost';
  }

  /** Returns the error that says why the client has no service. */
  outageError(now: Millis): QuorateError {
    const cause = this.failure ?? this.#connections.conflict() ?? this.#unreachableError(now);
    return cause ?? failures.noLeaderError(this.#connections.links);
  }

  status(): EngineStatus {
    const { clusterId, term, members } = this.#connections.view;
    const endpoints = [...this.#connections.endpoints].map(toEndpointStatus);
    const session = this.#requests.sessions?.status ?? null;
    const conflict = this.failure ?? this.#connections.conflict();
    return { clusterId, term, leader: this.#connections.leader(), members, endpoints, session, conflict };
  }

  #handleServerMessage(connection: ConnectionId, message: ServerMessage, now: Millis): void {
    if (message.type === 'welcome') return this.#connections.onWelcome(connection, message, now);
    if (message.type === 'failed' && message.id === 0) {
      return this.#connections.rejected(connection, message, now);
    }
    const link = this.#connections.linkOf(connection);
    if (link === undefined) {
      const error = new QuorateError('FRAME_INVALID', 'sent a message before the handshake');
      return this.#connections.drop(connection, error, now);
    }
    if ((message.type === 'failed' || message.type === 'writeResponse') && isUnauthenticated(message)) {
      return this.#logInAgain(link, message, now);
    }
    switch (message.type) {
      case 'writeResponse':
      case 'readResponse': {
        const matchesRequest = this.#requests.onResponse(link, message, now);
        if (!matchesRequest) {
          const violation = failures.protocolViolation(link, 'sent a response without a request');
          return this.#connections.drop(connection, violation, now);
        }
        if (this.#history.fork !== null) this.close(this.#history.fork);
        return;
      }
      case 'failed': {
        const wasWatch = this.watches.failed(link, message, now);
        if (!wasWatch) this.#requests.rejected(link, message, now);
        return;
      }
      case 'topology':
        return this.#connections.topologyChanged(link, message.topology, now);
      case 'goodbye':
        link.leaving = true;
        return;
      case 'progress':
      case 'events': {
        const violation = this.watches.onMessage(link, message, now);
        if (violation !== null) {
          this.#connections.drop(connection, failures.protocolViolation(link, violation), now);
        }
        return;
      }
      case 'pong':
        return this.#connections.onPong(link, message, now);
    }
  }

  /**
   * Handles the expiry or revocation of the credential with which a connection was opened. The client may
   * have a newer one by now, such as a renewed certificate. So it reconnects and retries, and only a rejected
   * handshake fails calls with UNAUTHENTICATED.
   */
  #logInAgain(link: NodeConnection, { type, id }: FailedMessage | WriteResponseMessage, now: Millis): void {
    link.leaving = true;
    if (type === 'writeResponse') this.#requests.markNotApplied(link, id);
    const message = `${link.nodeId} no longer accepts the credentials for this connection`;
    this.#handleServerMessage(
      link.connection,
      { type: 'failed', id, code: 'UNAVAILABLE', message, outcome: 'not-applied', details: {} },
      now,
    );
  }

  #dispatchAndPlanWakeUp(now: Millis): void {
    this.#dispatchRequestsAndWatches(now);
    this.#connections.sendDuePings(this.#history.revision, now);
    const requestsWakeAt = this.#requests.wakeAt(now);
    const wakeAt = Math.min(this.#connections.wakeAt(now), requestsWakeAt, this.watches.wakeAt(now));
    this.#wakeAt = Math.max(wakeAt, this.#graceUntil);
  }

  #dispatchRequestsAndWatches(now: Millis): void {
    const rejection = this.#connections.rejection();
    if (rejection !== null) {
      this.#requests.failWaiting(rejection);
      this.watches.failWaiting(rejection);
    }
    if (!this.#connections.isSettled) return;
    if (this.limits !== null) this.#requests.onConnected();
    const leader = this.#connections.leader();
    if (leader !== null && leader !== this.#leader) {
      this.#requests.leaderFound();
      this.watches.leaderFound();
    }
    this.#leader = leader;
    this.#requests.endDelays(now);
    const { links } = this.#connections;
    const routes = computeRoutes(links, leader, now);
    if (now >= this.#graceUntil) this.#requests.resendPending(links, routes, now);
    this.#requests.dispatch(routes, now);
    this.#requests.waiting.measureRate(now);
    this.watches.dispatch(links, routes, now);
    // If only another cluster responds, fail the waiting watches. They have no deadline, and would wait
    // forever.
    const conflict = links.length === 0 ? this.#connections.conflict() : null;
    if (conflict !== null) this.watches.failWaiting(conflict);
  }

  /**
   * Extends the timeouts if the timer fired so late that this process must have been paused. The nodes may
   * have responded during the pause, and their messages have not been read yet.
   */
  #handleProcessPause(now: Millis): void {
    const pausedMs = now - this.#wakeAt;
    // If the timer fired late, responses may be waiting unread in the sockets, so suspend timeouts for
    // `LATE_TIMER_GRACE_MS`. Skip this if the late timer is the one that ends such a suspension. Otherwise
    // nothing would ever time out in a process whose timers are always late.
    if (pausedMs > LATE_TIMER_GRACE_MS && this.#wakeAt !== this.#graceUntil) {
      this.#graceUntil = now + LATE_TIMER_GRACE_MS;
    }
    if (pausedMs < PROCESS_PAUSE_THRESHOLD_MS) return;
    this.#connections.extendTimeouts(pausedMs);
    this.watches.extendTimeouts(pausedMs);
    this.#wakeAt = now;
  }

  #expireRequestsAndWatches(now: Millis): void {
    const isInGrace = now < this.#graceUntil;
    // If the client's own cluster has no leader and another cluster responds, it was probably replaced by
    // that one.
    const cause = (): QuorateError | null => (this.#leader === null ? this.#connections.conflict() : null);
    this.#requests.expire(now, isInGrace, (request) => this.#queuedTimeoutError(request, now), cause);
    if (!isInGrace) {
      this.watches.expire(
        now,
        () => cause() ?? this.#unreachableError(now) ?? failures.watchStartTimeoutError(),
      );
    }
  }

  #queuedTimeoutError(request: PendingRequest, now: Millis): QuorateError {
    const { links } = this.#connections;
    const bestError = needsSequenceNumber(request) ? (this.#requests.sessions?.bestError ?? null) : null;
    if (bestError !== null && links.length > 0) return failures.noSessionError(bestError);
    const unreached = this.#unreachableError(now);
    if (unreached !== null) return unreached;
    const leaderless = needsLeader(request.payload) && this.#connections.leader() === null;
    return leaderless ? failures.noLeaderError(links) : failures.queueTimeoutError(request, now);
  }

  /** Returns an error that says why no node is reachable; null if at least one node is. */
  #unreachableError(now: Millis): QuorateError | null {
    const { links } = this.#connections;
    if (links.length === 0) return this.#connections.unreachable();
    return links.every((link) => link.isSuspect(now)) ? failures.allNodesUnresponsiveError(links) : null;
  }
}

function isUnauthenticated(message: FailedMessage | WriteResponseMessage): boolean {
  if (message.type === 'failed') return message.code === 'UNAUTHENTICATED';
  return message.response.type === 'failure' && message.response.failure.code === 'UNAUTHENTICATED';
}
