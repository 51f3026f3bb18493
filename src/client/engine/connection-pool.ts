/**
 * Keeps one connection to each known node, so that a new leader is already connected after a failover.
 * Decides when to connect, ping and disconnect. Each address goes through these phases:
 *
 *   idle ──► dialing ──► open ──► idle, with a backoff that grows with each consecutive failure
 *
 * Unless the options name a cluster id, the client settles on a cluster only when every address of its URL
 * has responded or failed once, or `SEED_TIMEOUT_MS` after the first handshake. If it has met two clusters by
 * then, it uses neither. A recovered cluster, which `quorate recover` has bootstrapped, is no second cluster:
 * the client switches to it for good.
 */
import type { Millis } from '../../base/clock.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Revision, ServerMessage, Topology } from '../../wire/messages/client-protocol.ts';
import { errorFromFailedMessage } from '../../wire/messages/failure-to-error.ts';
import { compareLineage } from '../../wire/names/lineage.ts';
import { CLIENT_PROTOCOL } from '../../wire/versions.ts';
import { ClusterView, hasConflictingLeaders, memberIdsByAddress, reportedLeader } from './cluster-view.ts';
import type { ConnectionPoolOptions } from './options.ts';
import { needsLeader, type RequestPayload } from './rules/request-payload.ts';
import type { RandomFunction } from './rules/retry-policy.ts';
import {
  ACTIVE_AFTER_REQUEST_MS,
  DISCOVERY_DELAY_MS,
  LEADERLESS_REDIAL_DELAY_MS,
  MAX_DIAL_TIMEOUT_MS,
  MAX_ENDPOINTS,
  MEASURING_PING_INTERVAL_MS,
  QUIET_PING_INTERVAL_MS,
  SEED_TIMEOUT_MS,
  STALE_CONNECTION_MS,
} from './rules/timeouts-and-limits.ts';
import { EndpointState, isPermanentRejection, type RedialUrgency } from './state/endpoint.ts';
import type { FrameBatcher } from './state/frame-batcher.ts';
import { type ConnectionId, type DialRequest, NodeConnection } from './state/node-connection.ts';
import { ReportedRevisions } from './state/proximity.ts';
import {
  clusterReplacedError,
  emptyNodeError,
  noNodeReachableError,
  pingTimeoutError,
  protocolViolation,
  splitBrainError,
  unrelatedClusterError,
} from './state/request-errors.ts';

export interface ConnectionEvents {
  /** Called when a connection is established while the client has no other. */
  connected(): void;
  /** Called when an established connection is closed. Its requests in flight will never get a response. */
  linkLost(link: NodeConnection, failure: QuorateError, now: Millis): void;
}

type WelcomeMessage = Extract<ServerMessage, { type: 'welcome' }>;
type PongMessage = Extract<ServerMessage, { type: 'pong' }>;
type FailedMessage = Extract<ServerMessage, { type: 'failed' }>;

interface ConnectionPoolDependencies {
  readonly options: ConnectionPoolOptions;
  readonly random: RandomFunction;
  readonly outbox: FrameBatcher;
  readonly events: ConnectionEvents;
}

export class ConnectionPool {
  readonly view: ClusterView;
  readonly #options: ConnectionPoolOptions;
  readonly #random: RandomFunction;
  readonly #outbox: FrameBatcher;
  readonly #events: ConnectionEvents;
  readonly #endpoints = new Map<string, EndpointState>();
  readonly #byConnection = new Map<ConnectionId, EndpointState>();
  readonly #revisions = new ReportedRevisions();
  /** Maps each member's address to its id, according to the latest membership report. */
  #memberIds: ReadonlyMap<string, string> = new Map();
  /** Maps the id of each node to the address at which the client last reached it. */
  readonly #reachedAt = new Map<string, string>();
  /** The established connections, in the order of their endpoints. */
  #links: readonly NodeConnection[] = [];
  #dials: DialRequest[] = [];
  #closes: ConnectionId[] = [];
  #nextConnection: ConnectionId = 1;
  #seedsMs = SEED_TIMEOUT_MS;
  #hasConflictingLeaders = false;
  /**
   * Since when the only connection has led through a proxy to a node without a leader; null if it does not.
   */
  #strandedSince: Millis | null = null;
  /** Until when the client counts as active, and until when it measures its distance to all nodes. */
  #activeUntil: Millis = -Infinity;
  #measuresUntil: Millis = -Infinity;
  /**
   * When the client stops waiting for the addresses of its URL. Infinity before the first handshake; null
   * once settled.
   */
  #settlesAt: Millis | null;

  constructor({ options, random, outbox, events }: ConnectionPoolDependencies) {
    this.#options = options;
    this.#random = random;
    this.#outbox = outbox;
    this.#events = events;
    this.#settlesAt = options.clusterId === null ? Infinity : null;
    this.view = new ClusterView(options.clusterId);
    for (const address of options.seeds) this.#endpoints.set(address, new EndpointState(address, true, null));
  }

  /** Whether the client has stopped waiting for the addresses of its URL to name their cluster. */
  get isSettled(): boolean {
    return this.#settlesAt === null;
  }

  /** Shortens the wait for the addresses of the URL, so that it leaves time for a call with this timeout. */
  capSeedWait(timeoutMs: Millis): void {
    this.#seedsMs = Math.min(this.#seedsMs, timeoutMs / 4);
  }

  /**
   * Returns an error if the addresses lead to two clusters, unless the application has named one by its id;
   * otherwise null.
   */
  conflict(): QuorateError | null {
    const isConflict =
      this.#hasConflictingLeaders || (this.#options.clusterId === null && this.#hasOtherCluster());
    if (!isConflict) return null;
    return this.#replacement() ?? splitBrainError([...this.#endpoints.values()], this.view.clusterId);
  }

  /**
   * Returns an error if no node of the client's cluster is connected, and another cluster responds at the
   * address of one; otherwise null. If the application has named its cluster by ID, a restart would not help.
   */
  #replacement(): QuorateError | null {
    if (this.#links.length > 0 || this.#options.clusterId !== null) return null;
    const taken = [...this.#endpoints.values()].find(
      ({ address, nodeId, failure }) =>
        failure?.code === 'WRONG_CLUSTER' && (nodeId !== null || this.#memberIds.has(address)),
    );
    return taken === undefined ? null : unrelatedClusterError(taken.address);
  }

  #hasOtherCluster(): boolean {
    for (const { failure } of this.#endpoints.values()) if (failure?.code === 'WRONG_CLUSTER') return true;
    return false;
  }

  get endpoints(): Iterable<EndpointState> {
    return this.#endpoints.values();
  }

  get links(): readonly NodeConnection[] {
    return this.#links;
  }

  /** Must be called whenever an endpoint enters or leaves the phase `open`. */
  #rebuildOpenConnections(): void {
    this.#links = [...this.#endpoints.values()].flatMap(({ phase }) =>
      phase.kind === 'open' ? phase.link : [],
    );
  }

  leader(): string | null {
    return reportedLeader(this.#links);
  }

  /**
   * Returns the state of an established connection; undefined if its handshake is incomplete or it has
   * closed.
   */
  linkOf(connection: ConnectionId): NodeConnection | undefined {
    const phase = this.#byConnection.get(connection)?.phase;
    return phase?.kind === 'open' ? phase.link : undefined;
  }

  opened(connection: ConnectionId, now: Millis): void {
    const endpoint = this.#byConnection.get(connection);
    if (endpoint === undefined) return;
    endpoint.helloAt = now;
    const { min, max } = CLIENT_PROTOCOL;
    const { clientName: client } = this.#options;
    // A node of an original cluster would reject the recovered cluster's id like any other. Its welcome tells
    // the two cases apart.
    const clusterId = this.view.originalClusters.length === 0 ? this.view.clusterId : null;
    const hello = { type: 'hello', minProtocol: min, maxProtocol: max, client, clusterId } as const;
    const isReconnecting = this.#reachedAt.size > 0 && this.#links.every(({ leaving }) => leaving);
    this.#outbox.add(connection, isReconnecting ? { ...hello, isReconnecting } : hello);
  }

  /** Handles a socket that has closed or failed to open. */
  lost(connection: ConnectionId, failure: QuorateError, now: Millis): void {
    const endpoint = this.#unregister(connection);
    if (endpoint !== undefined) this.#onClosed(endpoint, failure, now);
  }

  /** Closes a connection on the client's initiative, and records `failure` as the reason. */
  drop(connection: ConnectionId, failure: QuorateError, now: Millis): void {
    const endpoint = this.#unregister(connection);
    if (endpoint === undefined) return;
    this.#closes.push(connection);
    this.#onClosed(endpoint, failure, now);
  }

  #unregister(connection: ConnectionId): EndpointState | undefined {
    const endpoint = this.#byConnection.get(connection);
    this.#byConnection.delete(connection);
    this.#outbox.forget(connection);
    return endpoint;
  }

  #onClosed(endpoint: EndpointState, failure: QuorateError, now: Millis): void {
    const { phase } = endpoint;
    const isDrained = phase.kind === 'open' && phase.link.isDrained(now);
    // Only a handshake rejects for good: the next one may present newer credentials than this connection did.
    if (isDrained || (phase.kind === 'open' && isPermanentRejection(failure))) {
      endpoint.onClosed(now, this.#random);
    } else {
      endpoint.failed(failure, now, this.#random);
    }
    this.#rebuildOpenConnections();
    this.#hasConflictingLeaders &&= hasConflictingLeaders(this.#links);
    if (!this.#isSeedOrMember(endpoint)) this.#endpoints.delete(endpoint.address);
    if (phase.kind === 'open') this.#events.linkLost(phase.link, failure, now);
  }

  onWelcome(connection: ConnectionId, welcome: WelcomeMessage, now: Millis): void {
    const endpoint = this.#byConnection.get(connection);
    if (endpoint === undefined) return;
    if (endpoint.phase.kind === 'open') {
      return this.drop(connection, protocolViolation(endpoint.phase.link, 'sent a duplicate handshake'), now);
    }
    const relation = compareLineage(this.view, welcome);
    if (relation === 'replaced') return this.drop(connection, clusterReplacedError(), now);
    if (relation === 'recoveredCluster') {
      for (const link of this.#links) this.drop(link.connection, clusterReplacedError(), now);
      this.view.reset();
    } else if (relation === 'unrelated') {
      const message = `the node belongs to cluster ${welcome.clusterId}, not to ${this.view.clusterId}`;
      return this.drop(connection, new QuorateError('WRONG_CLUSTER', message), now);
    }
    if (this.#isConnectedTo(welcome.nodeId)) {
      return this.#dropDuplicate(endpoint, connection, welcome.nodeId, now);
    }
    this.view.clusterId = welcome.clusterId;
    this.view.originalClusters = welcome.originalClusters;
    this.view.limits = welcome.limits;
    if (this.#settlesAt === Infinity) this.#settlesAt = now + this.#seedsMs;
    if (this.#links.length === 0) this.#events.connected();
    const { nodeId, limits, topology } = welcome;
    const measured = { isBehind: this.#revisions.add(welcome.revision, now), tookMs: now - endpoint.helloAt };
    const link = new NodeConnection(connection, { nodeId, limits, view: topology, ...measured }, now);
    endpoint.onWelcome(link);
    this.#reachedAt.set(nodeId, endpoint.address);
    this.#rebuildOpenConnections();
    this.#applyTopology(topology, now);
  }

  /** Closes a duplicate connection: its node is already connected under another address. */
  #dropDuplicate(endpoint: EndpointState, connection: ConnectionId, nodeId: string, now: Millis): void {
    this.#unregister(connection);
    this.#closes.push(connection);
    endpoint.nodeId = nodeId;
    endpoint.onClosed(now, this.#random);
  }

  /**
   * Handles a node's rejection of the whole connection: closes it, and records the rejection as the reason.
   */
  rejected(connection: ConnectionId, failed: FailedMessage, now: Millis): void {
    const error = errorFromFailedMessage(failed);
    const hasLostData = error.code === 'NOT_BOOTSTRAPPED' && this.view.clusterId !== null;
    this.drop(connection, hasLostData ? emptyNodeError(error) : error, now);
  }

  onPong(link: NodeConnection, { nonce, revision }: PongMessage, now: Millis): void {
    link.onPong(nonce, now);
    link.isBehind = this.#revisions.add(revision, now);
  }

  topologyChanged(link: NodeConnection, topology: Topology, now: Millis): void {
    link.view = topology;
    this.#applyTopology(topology, now);
  }

  #applyTopology(topology: Topology, now: Millis): void {
    this.#hasConflictingLeaders = hasConflictingLeaders(this.#links);
    if (this.view.update(topology) && this.#options.discover) this.#addMemberEndpoints(topology, now);
    for (const endpoint of this.#endpoints.values()) {
      if (!this.#isSeedOrMember(endpoint)) this.#removeEndpoint(endpoint, now);
    }
  }

  #addMemberEndpoints(topology: Topology, now: Millis): void {
    const named = memberIdsByAddress(topology, this.#endpoints.values());
    for (const [address, nodeId] of named) {
      const known = this.#endpoints.get(address);
      if (known !== undefined) {
        known.expectNode(nodeId);
      } else if (this.#endpoints.size < MAX_ENDPOINTS) {
        const endpoint = new EndpointState(address, false, nodeId);
        endpoint.phase = { kind: 'idle', dialAt: now + DISCOVERY_DELAY_MS };
        this.#endpoints.set(address, endpoint);
      }
    }
    this.#memberIds = named;
  }

  #isSeedOrMember(endpoint: EndpointState): boolean {
    return endpoint.seed || this.#memberIds.has(endpoint.address);
  }

  /**
   * Removes an address that no longer belongs to a member. Requests in flight on its connection may still
   * finish.
   */
  #removeEndpoint(endpoint: EndpointState, now: Millis): void {
    const { phase } = endpoint;
    switch (phase.kind) {
      case 'idle':
        this.#endpoints.delete(endpoint.address);
        break;
      case 'dialing':
        this.drop(phase.connection, new QuorateError('UNAVAILABLE', 'the node is no longer a member'), now);
        break;
      case 'open':
        // This node is no longer a member. Stop using it only once the client is connected to another usable
        // node. Until then, this node may still be able to forward requests to the cluster.
        phase.link.leaving ||= [...this.#endpoints.values()].some(
          (other) => other.isUsable && this.#isSeedOrMember(other),
        );
        break;
    }
  }

  /**
   * Opens the connections whose reconnect delay is over, and closes those that are dead or no longer needed.
   * `isInGrace` is true shortly after this process was paused. Connections do not time out during that
   * period, because the nodes' responses may be waiting unread in the sockets.
   */
  advance(now: Millis, isInGrace: boolean): void {
    this.#leaveIfStranded(now);
    for (const endpoint of this.#endpoints.values()) {
      const { phase } = endpoint;
      switch (phase.kind) {
        case 'idle':
          break;
        case 'dialing':
          if (phase.deadline <= now && !isInGrace) {
            const message = `handshake timed out after ${endpoint.dialTimeoutMs} ms`;
            endpoint.dialTimeoutMs = Math.min(2 * endpoint.dialTimeoutMs, MAX_DIAL_TIMEOUT_MS);
            this.drop(phase.connection, new QuorateError('UNAVAILABLE', message), now);
          } else if (now - endpoint.dialedAt >= Math.max(STALE_CONNECTION_MS, endpoint.dialTimeoutMs)) {
            // The attempt has outlived a pause, in which the node may have closed the connection.
            const message = 'this process was paused during the handshake';
            this.drop(phase.connection, new QuorateError('UNAVAILABLE', message), now);
          }
          break;
        case 'open':
          this.#closeIfDeadOrDrained(phase.link, now, isInGrace);
          break;
      }
    }
    // Dial last, because a connection that was closed above may have made the others more urgent.
    if (this.#links.length < this.#endpoints.size) this.#dialDueEndpoints(now);
    if (this.#settlesAt === null || this.#settlesAt === Infinity) return;
    const isOver = now >= this.#settlesAt && !isInGrace;
    if (isOver || ![...this.#endpoints.values()].some(({ isPendingSeed }) => isPendingSeed)) {
      this.#settlesAt = null;
    }
  }

  /**
   * Gives up the only connection if its node has had no leader for a while, and was reached at another
   * address than its own. That address may be a load balancer, which can lead the next connection to the
   * other side of a partition.
   */
  #leaveIfStranded(now: Millis): void {
    const link = this.#links.length === 1 ? this.#links[0] : undefined;
    const isStranded =
      link?.view.leader === null &&
      !link.view.members.some(({ client }) => client === this.#reachedAt.get(link.nodeId));
    this.#strandedSince = isStranded ? (this.#strandedSince ?? now) : null;
    if (isStranded && now - (this.#strandedSince ?? now) >= LEADERLESS_REDIAL_DELAY_MS) link.leaving = true;
  }

  #dialDueEndpoints(now: Millis): void {
    const urgency = this.#redialUrgency(now);
    for (const endpoint of this.#endpoints.values()) {
      if (endpoint.dialAt(urgency) <= now && this.#shouldDial(endpoint)) this.#dial(endpoint, now);
    }
  }

  #closeIfDeadOrDrained(link: NodeConnection, now: Millis, isInGrace: boolean): void {
    if (link.isDead(now) && !isInGrace) return this.drop(link.connection, pingTimeoutError(link, now), now);
    if (link.isDrained(now)) {
      const reason = link.leaving
        ? new QuorateError('SHUTTING_DOWN', 'the node is stopping')
        : new QuorateError('UNAVAILABLE', 'this process was paused, or its clock has jumped');
      this.drop(link.connection, reason, now);
    }
  }

  /** Records a request of the application. For a while, the client then keeps better track of the nodes. */
  onRequest(payload: RequestPayload, now: Millis): void {
    if (payload.kind === 'repeat') return;
    this.#activeUntil = now + ACTIVE_AFTER_REQUEST_MS;
    if (payload.kind === 'read' && !needsLeader(payload)) this.#measuresUntil = this.#activeUntil;
  }

  /**
   * Sends the pings that are due. Call it after sending the queued requests: a connection with requests in
   * flight has a shorter ping interval, so sending a request can make a ping due. `seenRevision` is the
   * highest revision that the client has seen, with which later pongs are compared.
   */
  sendDuePings(seenRevision: Revision, now: Millis): void {
    this.#revisions.add(seenRevision, now);
    let isMeasuring = now < this.#measuresUntil;
    let hasLeader = false;
    let unansweredPingAt = -Infinity;
    for (const link of this.#links) {
      isMeasuring ||= link.watchesMoveAt !== null;
      hasLeader ||= link.isLeader;
      unansweredPingAt = Math.max(unansweredPingAt, link.unansweredPingAt(now) ?? unansweredPingAt);
    }
    for (const link of this.#links) {
      // The cause of one node's silence may affect the others too, so each of them must respond once.
      if (link.silentMs(now) > now - unansweredPingAt) link.maxSilentMs = 0;
      else if (isMeasuring) link.maxSilentMs = MEASURING_PING_INTERVAL_MS;
      else link.maxSilentMs = link.isLeader || !hasLeader ? QUIET_PING_INTERVAL_MS : Infinity;
      const nonce = link.ping(now);
      if (nonce !== null) this.#outbox.add(link.connection, { type: 'ping', nonce });
    }
  }

  #redialUrgency(now: Millis): RedialUrgency {
    const links = this.#links.filter((link) => !link.leaving && !link.isStale(now));
    if (links.length === 0) return 'high';
    const isServed = links.some((link) => link.view.leader !== null && !link.isSuspect(now));
    const hasMajority = 2 * links.length > this.view.members.length;
    return isServed && hasMajority && now >= this.#activeUntil ? 'low' : 'normal';
  }

  #dial(endpoint: EndpointState, now: Millis): void {
    const connection = this.#nextConnection++;
    endpoint.phase = { kind: 'dialing', connection, deadline: now + endpoint.dialTimeoutMs };
    endpoint.dialedAt = now;
    this.#byConnection.set(connection, endpoint);
    this.#dials.push({ connection, address: endpoint.address });
  }

  /** Whether to connect to this endpoint: false if its node is already connected under another address. */
  #shouldDial(endpoint: EndpointState): boolean {
    return endpoint.nodeId === null || !this.#isConnectedTo(endpoint.nodeId);
  }

  #isConnectedTo(nodeId: string): boolean {
    for (const link of this.#links) if (link.nodeId === nodeId && !link.leaving) return true;
    return false;
  }

  extendTimeouts(pausedMs: Millis): void {
    for (const endpoint of this.#endpoints.values()) endpoint.extendTimeouts(pausedMs);
  }

  /**
   * Returns an error if the cluster rejects this client for a permanent reason; otherwise null. That is so if
   * every address rejects it, or most of the members that it has reached before. A node that is down, or the
   * address of a former member, must not keep a call without a deadline waiting for ever.
   */
  rejection(): QuorateError | null {
    if (this.#links.length > 0) return null;
    if ([...this.#endpoints.values()].every(({ rejection }) => rejection !== null)) return this.unreachable();
    const reached = this.view.members.flatMap(({ id }) => this.#reachedAt.get(id) ?? []);
    const rejections = reached.flatMap((address) => this.#endpoints.get(address)?.rejection ?? []);
    const [cause] = rejections;
    if (cause === undefined || 2 * rejections.length <= reached.length) return null;
    return new QuorateError(cause.code, this.unreachable().message, { details: cause.details, cause });
  }

  /** Returns the error for requests that fail because no node is reachable. */
  unreachable(): QuorateError {
    return this.#replacement() ?? noNodeReachableError([...this.#endpoints.values()]);
  }

  closeAll(): void {
    this.#closes.push(...this.#byConnection.keys());
    this.#byConnection.clear();
    this.#endpoints.clear();
    this.#rebuildOpenConnections();
    this.#dials = [];
  }

  take(): { readonly dials: readonly DialRequest[]; readonly closes: readonly ConnectionId[] } {
    const taken = { dials: this.#dials, closes: this.#closes };
    this.#dials = [];
    this.#closes = [];
    return taken;
  }

  wakeAt(now: Millis): Millis {
    let wakeAt = this.#settlesAt ?? Infinity;
    for (const endpoint of this.#endpoints.values()) {
      const { phase } = endpoint;
      if (phase.kind === 'dialing') wakeAt = Math.min(wakeAt, phase.deadline);
      if (phase.kind === 'open') wakeAt = Math.min(wakeAt, phase.link.wakeAt(now));
      if (phase.kind === 'idle' && this.#shouldDial(endpoint)) {
        wakeAt = Math.min(wakeAt, endpoint.dialAt(this.#redialUrgency(now)));
      }
    }
    return wakeAt;
  }
}
