/**
 * The request engine of the SDK: a state machine without I/O or a clock. Input methods report events to it, and `drain`
 * returns the resulting actions:
 *
 *   submit, watch, opened, received, lost …    what the caller and the sockets did
 *   drain(now)                                 sockets to open and close, frames to send, results, next wake-up
 *
 * Call any number of input methods and then `drain` once, so that requests from one event-loop turn share a frame.
 */
import type { ClientLimits, ServerMessage, TopologyMember } from '../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../wire/errors.ts';
import { Connections, type ConnectionsOptions, type Dial } from './connections.ts';
import { endpointStatus, type EndpointStatus } from './state/endpoint-status.ts';
import type { ConnectionId, Link } from './state/link.ts';
import type { WatchId, WatchNews, WatchTerms } from './state/open-watch.ts';
import { type Frame, Outbox } from './state/outbox.ts';
import type { Asker, Request, Settlement } from './state/request.ts';
import { Requests, type RequestsOptions } from './requests.ts';
import type { Random } from './rules/retry-policy.ts';
import { routesOver } from './state/routing.ts';
import { SeenHistory } from './state/seen-history.ts';
import type { SessionStatus } from './sessions/session-keeper.ts';
import { lacksSession } from './sessions/session-writes.ts';
import { LISTEN_MS, type Millis, OWN_PAUSE_MS } from './rules/timing.ts';
import { Watches } from './watches.ts';
import { wantsLeader, type Work } from './rules/work.ts';

import * as failures from './state/failures.ts';

export interface EngineOptions extends ConnectionsOptions, RequestsOptions {}

export interface Output {
  readonly dials: readonly Dial[];
  readonly frames: readonly Frame[];
  readonly hangUps: readonly ConnectionId[];
  readonly settled: readonly Settlement[];
  readonly news: readonly WatchNews[];
  /** Set once, when a client that has begun to work meets a second cluster. It keeps to its own. */
  readonly warning: QuorateError | null;
  /** When to call `drain` again if no event arrives earlier; Infinity if no timer is needed. */
  readonly wakeAt: Millis;
}

/** What this client knows of the cluster. */
export interface EngineStatus {
  readonly clusterId: string | null;
  readonly term: number;
  readonly leader: string | null;
  readonly members: readonly TopologyMember[];
  readonly endpoints: readonly EndpointStatus[];
  /** The session of this client; null with `sessions: false`. */
  readonly session: SessionStatus | null;
  /**
   * WRONG_CLUSTER while an address leads to a second cluster, unless the option `clusterId` is set. HISTORY_FORKED if
   * the cluster has lost writes that this client has seen. Otherwise null.
   */
  readonly conflict: QuorateError | null;
}

export class Engine {
  readonly #connections: Connections;
  readonly #requests: Requests;
  readonly watches: Watches;
  readonly #outbox = new Outbox();
  #phase: 'lazy' | 'running' | 'closed' = 'lazy';
  /** Why the client has closed itself; null if it has not. All its calls fail with this error. */
  failure: QuorateError | null = null;
  readonly #seen = new SeenHistory();
  #hasWarned = false;
  #leader: string | null = null;
  #wakeAt: Millis = Infinity;
  /**
   * Until this time, requests in flight neither time out nor are resent to another node. It is set when the engine's
   * timer fires late. A late timer means that this process was busy or paused, so answers may be waiting unread in the
   * sockets.
   */
  #listensUntil: Millis = 0;

  constructor(options: EngineOptions, random: Random) {
    this.#requests = new Requests(this.#outbox, random, this.#seen, options);
    this.watches = new Watches(this.#outbox, random, this.#seen, options);
    this.#connections = new Connections({
      options,
      random,
      outbox: this.#outbox,
      events: {
        connected: () => this.#seen.reconnected(),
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

  /** Number of requests that have neither succeeded nor failed yet. */
  get openRequests(): number {
    return this.#requests.openCount;
  }

  /**
   * Returns false if the client's queue is so full that `submit` would refuse a read or a put. The caller can then skip
   * encoding the request.
   */
  admits(timeoutMs: Millis, now: Millis): boolean {
    return this.#phase !== 'running' || this.#requests.waiting.admits(timeoutMs, now);
  }

  submit(work: Work, timeoutMs: Millis, now: Millis, asker: Asker = null): number {
    this.#start(timeoutMs);
    const id = this.#requests.submit(work, timeoutMs, now, asker);
    if (this.#phase === 'closed') this.#requests.closeAll(this.failure);
    return id;
  }

  watch(terms: WatchTerms, timeoutMs: Millis, now: Millis): WatchId {
    this.#start(timeoutMs);
    const id = this.watches.open(terms, timeoutMs, now);
    if (this.#phase === 'closed') this.watches.closeAll(this.failure);
    return id;
  }

  #start(timeoutMs: Millis): void {
    if (this.#phase !== 'lazy') return;
    this.#phase = 'running';
    this.#connections.hurry(timeoutMs);
  }

  /** Delays all writes that are submitted from now on. Pass the returned handle to `letWritesGo` to release them. */
  holdWrites(): number {
    return this.#requests.waiting.holdWrites();
  }

  letWritesGo(hold: number): void {
    this.#requests.waiting.letWritesGo(hold);
  }

  abort(id: number, reason: unknown): void {
    this.#requests.abort(id, reason);
  }

  opened(connection: ConnectionId): void {
    this.#connections.opened(connection);
  }

  received(connection: ConnectionId, messages: readonly ServerMessage[], now: Millis): void {
    this.#forgiveOwnPause(now);
    for (const message of messages) this.#receive(connection, message, now);
    this.#connections.linkOf(connection)?.heard(now);
  }

  /**
   * Records that part of a frame has arrived, which shows that the node is alive. Without this, the node would seem
   * dead while a large frame arrives over a slow connection.
   */
  stirred(connection: ConnectionId, now: Millis): void {
    this.#connections.linkOf(connection)?.heard(now, true);
  }

  lost(connection: ConnectionId, failure: QuorateError, now: Millis): void {
    this.#connections.lost(connection, failure, now);
  }

  /** Closes a connection because its node sent something invalid. */
  drop(connection: ConnectionId, failure: QuorateError, now: Millis): void {
    this.#connections.drop(connection, failure, now);
  }

  /** Records that `db.resolve` has found the outcome of a write, so the cluster may drop the write's stored reply. */
  resolved(session: bigint, sequence: number): void {
    this.#requests.sessions?.resolved(session, sequence);
  }

  /** Fails all calls and watches, now and in future: with `failure` if it is given, or else with CLOSED. */
  close(failure: QuorateError | null = null): void {
    this.#phase = 'closed';
    this.failure = failure;
    this.#requests.closeAll(failure);
    this.watches.closeAll(failure);
    const links = [...this.#connections.links()];
    const link = links.find(({ nodeId }) => nodeId === this.#leader) ?? links[0];
    if (link !== undefined && failure === null) this.#requests.sayFarewell(link);
    this.#connections.closeAll();
  }

  drain(now: Millis): Output {
    this.#forgiveOwnPause(now);
    this.#expire(now);
    // A closed client requests no wake-up, because the timer would keep the process running.
    this.#wakeAt = Infinity;
    const warning = this.#phase === 'running' ? this.#advance(now) : null;
    if (this.#phase === 'running') {
      this.#dispatch(now);
      this.#connections.pingTheSilent(now);
      const requestsWakeAt = this.#requests.wakeAt(now);
      const wakeAt = Math.min(this.#connections.wakeAt(now), requestsWakeAt, this.watches.wakeAt(now));
      this.#wakeAt = Math.max(wakeAt, this.#listensUntil);
    }
    const { dials, hangUps } = this.#connections.take();
    return {
      dials,
      frames: this.#outbox.take(),
      hangUps,
      settled: this.#requests.take(),
      news: this.watches.take(),
      warning,
      wakeAt: this.#wakeAt,
    };
  }

  /** Advances the connections. If they lead to two clusters, closes a new client, or returns the warning for an older one. */
  #advance(now: Millis): QuorateError | null {
    const wasSettled = this.#connections.isSettled;
    this.#connections.advance(now, now < this.#listensUntil);
    const conflict = this.#connections.isSettled && !this.#hasWarned ? this.#connections.conflict() : null;
    if (conflict === null) return null;
    this.#hasWarned = true;
    if (wasSettled) return conflict;
    this.close(conflict);
    return null;
  }

  status(): EngineStatus {
    const { clusterId, term, members } = this.#connections.view;
    const endpoints = [...this.#connections.endpoints].map(endpointStatus);
    const session = this.#requests.sessions?.status ?? null;
    const conflict = this.failure ?? this.#connections.conflict();
    return { clusterId, term, leader: this.#connections.leader(), members, endpoints, session, conflict };
  }

  #receive(connection: ConnectionId, message: ServerMessage, now: Millis): void {
    if (message.type === 'welcome') return this.#connections.welcomed(connection, message, now);
    if (message.type === 'failed' && message.id === 0) {
      return this.#connections.refused(connection, message, now);
    }
    const link = this.#connections.linkOf(connection);
    if (link === undefined) {
      const error = new QuorateError('FRAME_INVALID', 'sent a message before its welcome');
      return this.#connections.drop(connection, error, now);
    }
    switch (message.type) {
      case 'written':
      case 'answer':
        if (this.#requests.answered(link, message, now)) {
          if (this.#seen.fork !== null) this.close(this.#seen.fork);
          return;
        }
        return this.#connections.drop(
          connection,
          failures.brokenProtocol(link, 'sent an answer without a request'),
          now,
        );
      case 'failed':
        if (!this.watches.failed(link, message, now)) this.#requests.refused(link, message, now);
        return;
      case 'topology':
        return this.#connections.topologyChanged(link, message.topology, now);
      case 'goodbye':
        link.leaving = true;
        return;
      case 'progress':
      case 'events': {
        const flaw = this.watches.heard(link, message, now);
        if (flaw !== null) this.#connections.drop(connection, failures.brokenProtocol(link, flaw), now);
        return;
      }
      case 'pong':
        return;
    }
  }

  #dispatch(now: Millis): void {
    const refusal = this.#connections.refusedByAll();
    if (refusal !== null) {
      this.#requests.failWaiting(refusal);
      this.watches.failWaiting(refusal);
    }
    if (!this.#connections.isSettled) return;
    if (this.limits !== null) this.#requests.greeted();
    const leader = this.#connections.leader();
    if (leader !== null && leader !== this.#leader) this.#requests.leaderFound();
    this.#leader = leader;
    this.#requests.endDelays(now);
    const routes = routesOver(this.#connections.links(), leader, now);
    if (now >= this.#listensUntil) this.#requests.moveRepeatable(this.#connections.links(), routes, now);
    this.#requests.dispatch(routes, now);
    this.watches.dispatch(this.#connections.links(), routes, now);
    // A watch has no deadline. It would wait for ever for a cluster that another one has replaced.
    const conflict = this.#connections.links().next().done === true ? this.#connections.conflict() : null;
    if (conflict !== null) this.watches.failWaiting(conflict);
  }

  /**
   * Extends the timeouts if the timer fired so late that this process must have been paused. The nodes may have
   * answered during the pause, and their messages have not been read yet.
   */
  #forgiveOwnPause(now: Millis): void {
    const pausedMs = now - this.#wakeAt;
    // If the timer fired late, answers may be waiting unread in the sockets, so suspend timeouts for `LISTEN_MS`. Skip
    // this if the late timer is the one that ends such a suspension. Otherwise nothing would ever time out in a process
    // whose timers are always late.
    if (pausedMs > LISTEN_MS && this.#wakeAt !== this.#listensUntil) this.#listensUntil = now + LISTEN_MS;
    if (pausedMs < OWN_PAUSE_MS) return;
    this.#connections.forgive(pausedMs);
    this.watches.forgive(pausedMs);
    this.#wakeAt = now;
  }

  #expire(now: Millis): void {
    const isListening = now < this.#listensUntil;
    // If the client's own cluster has no leader and another cluster answers, it was probably replaced by that one.
    const cause = (): QuorateError | null => (this.#leader === null ? this.#connections.conflict() : null);
    this.#requests.expire(now, isListening, (request) => this.#whyWaiting(request, now), cause);
    if (!isListening)
      this.watches.expire(now, () => cause() ?? this.#whyUnreached(now) ?? failures.untakenWatch());
  }

  #whyWaiting(request: Request, now: Millis): QuorateError {
    const links: Link[] = [...this.#connections.links()];
    const bestError = lacksSession(request) ? (this.#requests.sessions?.bestError ?? null) : null;
    if (bestError !== null && links.length > 0) return failures.noSession(bestError);
    const unreached = this.#whyUnreached(now);
    if (unreached !== null) return unreached;
    const leaderless = wantsLeader(request.work) && this.#connections.leader() === null;
    return leaderless ? failures.nobodyLeads(links) : failures.notSent(request, now);
  }

  /** Returns an error that says why no node is reachable; null if at least one node is. */
  #whyUnreached(now: Millis): QuorateError | null {
    const links: Link[] = [...this.#connections.links()];
    if (links.length === 0) return this.#connections.unreachable();
    return links.every((link) => link.isSuspect(now)) ? failures.onlySilentNodes(links) : null;
  }
}
