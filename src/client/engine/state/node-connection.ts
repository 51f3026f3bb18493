/**
 * A link is a connection whose handshake has completed. It tracks its requests, its watches and the node's
 * liveness.
 */
import type { Millis } from '../../../base/clock.ts';
import type { ClientLimits, RequestId, Topology } from '../../../wire/messages/client-protocol.ts';
import { maxRenewalDelayMs } from '../../../wire/operations/write-priority.ts';
import {
  isKeepAliveRequest,
  isRenewalRequest,
  isWorkerRequest,
  isWrite,
  type RequestPayload,
} from '../rules/request-payload.ts';
import {
  BUSY_PING_INTERVAL_MS,
  CONGESTED_AFTER_MS,
  DEAD_TIMEOUT_MS,
  MAX_FIRST_UPLOAD_BYTES,
  MAX_IN_FLIGHT_WRITES,
  MAX_LINK_BYTES,
  MAX_PING_INTERVAL_MS,
  MEASURING_PING_INTERVAL_MS,
  MIN_RESEND_DELAY_MS,
  MIN_UPLOAD_BYTES,
  MIN_UPLOAD_BYTES_PER_MS,
  QUIET_PING_INTERVAL_MS,
  STALE_CONNECTION_MS,
  STALE_LEADER_RESEND_DELAY_MS,
  SUSPECT_TIMEOUT_MS,
} from '../rules/timeouts-and-limits.ts';
import type { OpenWatch, WatchUrgency } from './open-watch.ts';
import { RoundTripEstimator } from './proximity.ts';

/** The number that identifies a socket within this client. It is never reused. */
export type ConnectionId = number;

export type RequestPhase =
  | { readonly at: 'queued' }
  | { readonly at: 'delayed' }
  | {
      readonly at: 'inFlight';
      readonly link: NodeConnection;
      readonly sentAt: Millis;
      /** The size of this request plus the bytes that were in flight on the connection when it was sent. */
      readonly bytes: number;
    }
  | { readonly at: 'settled' };

export const QUEUED: RequestPhase = { at: 'queued' };

export const DELAYED: RequestPhase = { at: 'delayed' };

export const SETTLED: RequestPhase = { at: 'settled' };

/** The fields of a request that `NodeConnection` needs. */
interface ConnectionRequest {
  readonly payload: RequestPayload;
  readonly bytes: number;
  readonly deadline: Millis;
  phase: RequestPhase;
}

/** What the handshake has shown about a node. */
interface Handshake {
  readonly nodeId: string;
  readonly limits: ClientLimits;
  readonly view: Topology;
  readonly isBehind: boolean;
  /** The time from `hello` to `welcome`. */
  readonly tookMs: Millis;
}

export class NodeConnection {
  readonly connection: ConnectionId;
  readonly nodeId: string;
  readonly limits: ClientLimits;
  readonly openedAt: Millis;
  /** Number of requests in flight on this connection. */
  inFlight = 0;
  readonly watches = new Map<RequestId, OpenWatch>();
  readonly watchCounts: Record<WatchUrgency, number> = { high: 0, normal: 0, low: 0 };
  /** The client as a whole needs a ping after this much silence. The connection pool sets it. */
  maxSilentMs: Millis = Infinity;
  view: Topology;
  readonly roundTrip: RoundTripEstimator;
  /** Whether the node was behind the others when it last reported its revision. */
  isBehind: boolean;
  /** When the watches of this connection move to a better node; null while there is none. */
  watchesMoveAt: Millis | null = null;
  /** Until this time new watches avoid the node, because it has rejected or lost one. */
  rejectsWatchesUntil: Millis = -Infinity;
  /**
   * True if the node has announced its shutdown or is no longer a member. The connection then gets no new
   * requests, and is closed once it has none in flight.
   */
  leaving = false;
  /** True while a frame is partly received. The frame's messages cannot be read until it is complete. */
  isArriving = false;
  #bytes = 0;
  /** How many of the requests in flight are writes of the application. */
  #writeCount = 0;
  /**
   * How many of the requests in flight are renewals, and when the response to the most urgent one is late.
   */
  #renewalCount = 0;
  #renewalLateAt: Millis = Infinity;
  /**
   * The node's report of term and leader (`view`) that was current when it last responded to a write; null
   * before that.
   */
  #viewAtLastWrite: Topology | null = null;
  /**
   * Upload speed in bytes per millisecond, measured on the last large upload; null before the first
   * measurement.
   */
  #measuredBytesPerMs: number | null = null;
  #lastReceivedAt: Millis;
  /** When the pending ping is estimated to reach the node; null if no ping is outstanding. */
  #pingedAt: Millis | null = null;
  #lastPingAt: Millis;
  /** When the last request or ping was sent. On a stale connection, only an answered ping counts. */
  #lastSentAt: Millis;
  /** When the newest request or ping that the node has answered was sent. */
  #answeredSentAt: Millis = -Infinity;
  /** When the node last responded to a read that had waited for `MIN_RESEND_DELAY_MS`. */
  #lastSlowReadAt: Millis = -Infinity;
  #nonce = 0;
  #suspected = false;
  /**
   * When the client noticed that another node reports a leader in a higher term than this node's. Null while
   * this node is up to date. `becomesOutdated` sets it to Infinity, so that it reports each such lag only
   * once.
   */
  #outdatedSince: Millis | null = null;

  constructor(connection: ConnectionId, welcome: Handshake, now: Millis) {
    this.connection = connection;
    this.nodeId = welcome.nodeId;
    this.limits = welcome.limits;
    this.view = welcome.view;
    this.isBehind = welcome.isBehind;
    this.roundTrip = new RoundTripEstimator(welcome.tookMs);
    this.openedAt = now;
    this.#lastReceivedAt = now;
    this.#lastPingAt = now;
    this.#lastSentAt = now - welcome.tookMs;
  }

  /** Whether the node reports itself as the leader. */
  get isLeader(): boolean {
    return this.view.leader === this.nodeId;
  }

  /** Whether the node has not heard of the leader that has replaced it. It may be frozen. */
  get isDeposed(): boolean {
    return this.#outdatedSince === Infinity && this.isLeader;
  }

  /**
   * Whether this node is known to forward writes to the leader. That is true if it has responded to a write
   * since its latest report of who leads. Naming a leader is not enough, because a node keeps naming a dead
   * leader for a while.
   */
  get forwardsWrites(): boolean {
    return this.#viewAtLastWrite === this.view;
  }

  get #uploadBytesPerMs(): number {
    return this.#measuredBytesPerMs ?? MIN_UPLOAD_BYTES_PER_MS;
  }

  /**
   * Whether the connection can take this request now. An idle connection takes a request of any size, even
   * while a renewal is held. Urgent requests (`isKeepAliveRequest`) ignore the byte limit and may use twice
   * the node's limit of requests in flight.
   */
  canAccept({ payload, bytes }: ConnectionRequest): boolean {
    const most = Math.max(1, this.limits.maxInFlight);
    if (isKeepAliveRequest(payload)) return this.inFlight < 2 * most;
    // With the byte limit, smaller requests could use up the room before a large job outcome ever fits.
    if (isWorkerRequest(payload) && this.inFlight < most) return true;
    const maxBytes = this.#measuredBytesPerMs === null ? MAX_FIRST_UPLOAD_BYTES : MAX_LINK_BYTES;
    return this.inFlight === this.#renewalCount || (this.inFlight < most && this.#bytes + bytes <= maxBytes);
  }

  /**
   * Whether other writes leave no room for this one. Reads may then pass it. They must not pass a write that
   * only reads block, or they could starve it.
   */
  isFullOfWrites(write: ConnectionRequest): boolean {
    return this.#writeCount >= MAX_IN_FLIGHT_WRITES || (this.#writeCount > 0 && !this.canAccept(write));
  }

  add(request: ConnectionRequest, sentAt: Millis): void {
    this.inFlight += 1;
    if (request.payload.kind === 'write') this.#writeCount += 1;
    this.#lastSentAt = sentAt;
    this.#bytes += request.bytes;
    request.phase = { at: 'inFlight', link: this, sentAt, bytes: this.#bytes };
    if (!isRenewalRequest(request.payload)) return;
    this.#renewalCount += 1;
    // The leader may hold the renewal back. Allow as much time again for the commit.
    const lateAt = sentAt + 2 * maxRenewalDelayMs(request.deadline - sentAt);
    this.#renewalLateAt = Math.min(this.#renewalLateAt, lateAt);
  }

  /** Estimates, from the upload speed, when the node will have received the whole request. */
  arrivesBy({ phase }: ConnectionRequest): Millis {
    return phase.at === 'inFlight'
      ? phase.sentAt + bytesAboveInstantUpload(phase.bytes) / this.#uploadBytesPerMs
      : 0;
  }

  /**
   * Records that the request was served, and updates the measured upload speed. The response proves that the
   * node has received the request and all bytes that were sent before it.
   */
  onResponse(request: ConnectionRequest, now: Millis): void {
    const { phase } = request;
    if (isWrite(request)) this.#viewAtLastWrite = this.view;
    if (phase.at !== 'inFlight') return;
    if (!isWrite(request) && now - phase.sentAt >= MIN_RESEND_DELAY_MS) this.#lastSlowReadAt = now;
    this.#answeredSentAt = Math.max(this.#answeredSentAt, phase.sentAt);
    if (bytesAboveInstantUpload(phase.bytes) === 0) return;
    this.#measuredBytesPerMs = Math.max(
      MIN_UPLOAD_BYTES_PER_MS,
      bytesAboveInstantUpload(phase.bytes) / (now - phase.sentAt),
    );
  }

  /** Removes a request from this connection's counts of requests and bytes in flight. */
  release(request: ConnectionRequest): void {
    this.inFlight -= 1;
    if (request.payload.kind === 'write') this.#writeCount -= 1;
    this.#bytes -= request.bytes;
    if (this.#renewalCount === 0 || !isRenewalRequest(request.payload)) return;
    this.#renewalCount -= 1;
    if (this.#renewalCount === 0) this.#renewalLateAt = Infinity;
  }

  /** Records that a frame or a part of a frame has arrived, which shows that the node is alive. */
  onBytes(now: Millis, isArriving = false): void {
    this.isArriving = isArriving;
    this.#lastReceivedAt = now;
    this.#pingedAt = null;
    this.#suspected = false;
  }

  /**
   * Returns true if a ping has just become overdue (see `isSuspect`). Returns true only once per period of
   * silence.
   */
  becomesSuspect(now: Millis): boolean {
    if (this.#suspected || !this.isSuspect(now)) return false;
    this.#suspected = true;
    return true;
  }

  /**
   * Detects a node that has missed a change of leader. Returns true when the node's term has been lower than
   * `term` for `STALE_LEADER_RESEND_DELAY_MS`, and false on later calls. `term` is the highest term for which
   * any node reports a leader.
   */
  becomesOutdated(term: number, now: Millis): boolean {
    if (this.view.term >= term) this.#outdatedSince = null;
    else this.#outdatedSince ??= now;
    if (now < this.#staleTermDeadline) return false;
    this.#outdatedSince = Infinity;
    return true;
  }

  /** Whether a ping has been pending for `SUSPECT_TIMEOUT_MS`. A suspect node gets no new requests. */
  isSuspect(now: Millis): boolean {
    return this.#pingedAt !== null && now >= this.#pingedAt + SUSPECT_TIMEOUT_MS;
  }

  /**
   * If the node is suspect and has been silent for `QUIET_PING_INTERVAL_MS`, returns when it was pinged;
   * otherwise null.
   */
  unansweredPingAt(now: Millis): Millis | null {
    return this.isSuspect(now) && this.silentMs(now) >= QUIET_PING_INTERVAL_MS ? this.#pingedAt : null;
  }

  isDead(now: Millis): boolean {
    return this.#pingedAt !== null && now >= this.#pingedAt + DEAD_TIMEOUT_MS;
  }

  /** Whether the node may have closed the connection (`STALE_CONNECTION_MS`). It gets no new requests. */
  isStale(now: Millis): boolean {
    return now - this.#lastSentAt >= STALE_CONNECTION_MS;
  }

  /**
   * Whether the connection has no further use. Even a stale one waits for its requests in flight, because their
   * responses may be unread in its socket.
   */
  isDrained(now: Millis): boolean {
    return this.inFlight === 0 && (this.leaving || this.isStale(now));
  }

  /** Whether a request in flight, or its response, may be waiting behind other data in the socket. */
  isCongested({ phase }: ConnectionRequest, now: Millis): boolean {
    return phase.at === 'inFlight' && this.#answeredSentAt < Math.max(phase.sentAt, now - CONGESTED_AFTER_MS);
  }

  /** Whether a backlog of read responses, or a large frame, is still arriving. */
  isDownloading(now: Millis): boolean {
    return this.isArriving || now - this.#lastSlowReadAt < CONGESTED_AFTER_MS;
  }

  silentMs(now: Millis): Millis {
    return now - this.#lastReceivedAt;
  }

  /** If a ping is due, records it as sent and returns its nonce; otherwise returns null. */
  ping(now: Millis): number | null {
    if (this.#pingedAt !== null || now < this.#nextPingDueAt()) return null;
    // The ping is queued behind the bytes in flight, so its timeout starts after their estimated upload time.
    this.#pingedAt = now + bytesAboveInstantUpload(this.#bytes) / this.#uploadBytesPerMs;
    this.#lastPingAt = now;
    if (!this.isStale(now)) this.#lastSentAt = now;
    this.#nonce += 1;
    return this.#nonce;
  }

  /** Measures the round trip, if this is the response to the newest ping. */
  onPong(nonce: number, now: Millis): void {
    if (nonce !== this.#nonce) return;
    this.roundTrip.add(now - this.#lastPingAt);
    this.#lastSentAt = Math.max(this.#lastSentAt, this.#lastPingAt);
    this.#answeredSentAt = Math.max(this.#answeredSentAt, this.#lastPingAt);
  }

  #nextPingDueAt(): Millis {
    const hasWatches = this.watches.size > 0;
    const isBusy =
      this.inFlight > this.#renewalCount || this.watchCounts.high > 0 || (this.isDeposed && hasWatches);
    const busyAt = this.#lastReceivedAt + BUSY_PING_INTERVAL_MS;
    const maxSilentMs = Math.min(
      this.maxSilentMs,
      this.isBehind ? MEASURING_PING_INTERVAL_MS : Infinity,
      this.watchCounts.normal > 0 ? QUIET_PING_INTERVAL_MS : Infinity,
    );
    // The first ping comes early, because it gives the first exact round trip.
    const maxIntervalMs =
      this.#nonce === 0 ? MEASURING_PING_INTERVAL_MS : MAX_PING_INTERVAL_MS / (hasWatches ? 2 : 1);
    return Math.min(
      isBusy ? busyAt : Math.max(busyAt, this.#renewalLateAt),
      // Even if responses trickle in, only a pong shows that a late renewal is not stuck in the socket.
      Math.max(this.#renewalLateAt, this.#lastPingAt + BUSY_PING_INTERVAL_MS),
      this.#lastReceivedAt + maxSilentMs,
      this.#lastPingAt + maxIntervalMs,
    );
  }

  /**
   * Extends the ping timeout by `pausedMs`, the time for which this process was paused and could not read a
   * response.
   */
  extendTimeouts(pausedMs: Millis): void {
    if (this.#pingedAt !== null) this.#pingedAt += pausedMs;
  }

  /** Counts a sleep of the host toward the time in which the client has sent nothing. */
  onHostSlept(sleptMs: Millis): void {
    this.#lastSentAt -= sleptMs;
    this.#lastPingAt -= sleptMs;
  }

  wakeAt(now: Millis): Millis {
    return Math.min(this.#staleTermDeadline, this.#nextPingCheckAt(now));
  }

  /**
   * When the client gives up on a node that has missed a change of leader, and resends its requests
   * elsewhere. Infinity if the node is up to date. Also Infinity while a frame is arriving, because that
   * frame may report the new leader.
   */
  get #staleTermDeadline(): Millis {
    return this.#outdatedSince === null || this.isArriving
      ? Infinity
      : this.#outdatedSince + STALE_LEADER_RESEND_DELAY_MS;
  }

  #nextPingCheckAt(now: Millis): Millis {
    if (this.#pingedAt === null) return this.#nextPingDueAt();
    return this.isSuspect(now) ? this.#pingedAt + DEAD_TIMEOUT_MS : this.#pingedAt + SUSPECT_TIMEOUT_MS;
  }
}

/**
 * Returns the number of bytes for which upload time is estimated. The first `MIN_UPLOAD_BYTES` count as
 * instant.
 */
function bytesAboveInstantUpload(bytes: number): number {
  return Math.max(0, bytes - MIN_UPLOAD_BYTES);
}

export interface DialRequest {
  readonly connection: ConnectionId;
  /** `host:port`. */
  readonly address: string;
}
