/**
 * Handles client connections inside the node's event loop: admission, limits and responses. A connection is
 * only a numeric id here, and may stand for a WebSocket, an etcd client or a single HTTP request.
 */

import type { ClientUsage } from '../../../admin/activity.ts';
import { invariant } from '../../../base/assert.ts';
import type { Millis } from '../../../base/clock.ts';
import type { AccessState } from '../../../kv/access/access-state.ts';
import {
  requiredPermissionsForQuery,
  requiredPermissionsForWatch,
  SOME_WRITE,
} from '../../../kv/access/required-permissions.ts';
import type { AnyQueryResult, OperationResponse } from '../../../kv/contract/operation-and-query-types.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { TextRange } from '../../../kv/tables/key-text.ts';
import { responseBytes } from '../../../ops/response-size.ts';
import type { Term } from '../../../raft/contract/types.ts';
import type { ErrorCode, ErrorDetails } from '../../../wire/errors.ts';
import type {
  ClientMessage,
  ReadLevel,
  ReceivedMessage,
  ServerMessage,
} from '../../../wire/messages/client-protocol.ts';
import { isLinearizable } from '../../../wire/messages/read-level.ts';
import { nameOfOperation, peekOperationSpec, peekOperationType } from '../../../wire/operations/header.ts';
import { isRenewal, maxRenewalDelayMs } from '../../../wire/operations/write-priority.ts';
import {
  DENIAL_DETAILS,
  describeDenial,
  type RequestRejection,
} from '../../access/authorization/rejections.ts';
import { checkQuery, checkWriteRequest } from '../../access/authorization/request-checks.ts';
import type { NodeLimits } from '../../config/settings.ts';
import type { LeaderView } from '../../runtime/contract/leader-view.ts';
import type {
  ConnectionId,
  LoopDeps,
  LoopEvent,
  NodeIdentity,
  NodeLoopOptions,
} from '../../runtime/contract/loop-types.ts';
import type { LoopObserver } from '../../runtime/host/node-host.ts';
import type { NodeMetrics } from '../../runtime/metrics/node-metrics.ts';
import type { Micros } from '../../scheduling/lane.ts';
import { NEVER, type Timer, type TimerQueue } from '../../scheduling/timer-queue.ts';
import { checkImportForQuery } from '../reads/import-check.ts';
import type { ReadPath } from '../reads/read-path.ts';
import { internalErrorFailure, type RequestFailure, toFailedMessage } from '../requests/client-failure.ts';
import type {
  ClientRequest,
  ReadMessage,
  ReadRequest,
  RequestOrigin,
  WriteMessage,
  WriteRequest,
} from '../requests/request-table.ts';
import { RequestTable, toReadRequest, toWriteRequest } from '../requests/request-table.ts';
import { Watches } from '../watches/watches.ts';
import type { WritePath } from '../writes/write-path.ts';
import { AdmissionControl } from './admission.ts';
import { notMemberRejection, respondToHello } from './handshake.ts';
import type { MemberDirectory } from './member-directory.ts';
import { RejectedWrites } from './rejected-writes.ts';
import { RequestAuditor } from './request-auditor.ts';

/**
 * The SDK pings at least every `MAX_PING_INTERVAL_MS`. A client that sends nothing for this long is
 * disconnected.
 */
export const IDLE_TIMEOUT_MS = 30_000;

/**
 * A lease renewal that arrives this soon after the response to another one is treated as urgent. Its client
 * may be renewing several leases one after another, so the delays of batching would add up.
 */
const BACK_TO_BACK_MS = 1_000;

/** See `publishLeaderLoss`. */
const LEADER_LOSS_DELAY_PER_CLIENT_MS = 0.5;
const MAX_LEADER_LOSS_DELAY_MS = 1_000;

const PREDECESSOR_REJECTED = 'this node has rejected a predecessor of the write';
const AUDIT_BACKLOG_MESSAGE =
  "too many administrative actions are waiting for the audit log; try again, and check this node's disk if the problem persists";

interface ClientConnectionsOptions
  extends Pick<
    NodeLoopOptions,
    | 'identity'
    | 'limits'
    | 'meters'
    | 'minOpenLimit'
    | 'initialOpenLimit'
    | 'maxOpenRequestBytes'
    | 'auditedWrites'
    | 'auditedReads'
    | 'tap'
  > {
  readonly members: MemberDirectory;
}

interface ClientConnectionsParts {
  readonly view: LeaderView;
  readonly machine: StateMachine;
  readonly deps: LoopDeps;
  readonly writes: WritePath;
  readonly reads: ReadPath;
  /** Returns the access rules if this node knows that there are no newer ones; otherwise null. */
  readonly newestAccess: () => AccessState | null;
  /** Called for each writer (see `writerCount`) that connects after it has lost all its connections. */
  readonly onReconnected: (now: Millis) => void;
  /** Returns the cluster time that this node has last heard. */
  readonly clusterTimeMs: () => number;
  readonly timers: TimerQueue;
  readonly options: ClientConnectionsOptions;
}

interface ConnectedClient extends RequestOrigin {
  lastReceivedAt: Millis;
  /**
   * When this node last responded to a lease renewal on this connection (`BACK_TO_BACK_MS`). It starts at the
   * time of opening, because a client may open a new connection for each renewal.
   */
  renewedAt: Millis;
  isHandshakeDone: boolean;
  name: string;
  reads: number;
  writes: number;
  readonly rejectedWrites: RejectedWrites;
  readonly address: string | undefined;
  /** True for a client in the same process. It sends no `hello`, and is never disconnected for being idle. */
  readonly isLocal: boolean;
}

export class ClientConnections {
  readonly watches: Watches;
  /** The members that clients are told about. Call `publishTopology` after changing them. */
  readonly members: MemberDirectory;
  readonly #view: LeaderView;
  readonly #machine: StateMachine;
  readonly #deps: LoopDeps;
  readonly #writes: WritePath;
  readonly #reads: ReadPath;
  readonly #identity: NodeIdentity;
  readonly #limits: NodeLimits;
  readonly #meters: NodeMetrics;
  readonly #tap: LoopObserver | undefined;
  readonly #requests: RequestTable;
  readonly #audit: RequestAuditor | null;
  readonly #admission: AdmissionControl;
  readonly #clients = new Map<ConnectionId, ConnectedClient>();
  readonly #writers = new Set<ConnectionId>();
  readonly #deadlineTimer: Timer;
  readonly #idleTimer: Timer;
  readonly #topologyTimer: Timer;
  #isDraining = false;
  readonly #newestAccess: () => AccessState | null;
  readonly #onReconnected: (now: Millis) => void;
  /** The access rules against which the open watches were last checked. */
  #watchAccess: AccessState;

  constructor({
    view,
    machine,
    deps,
    writes,
    reads,
    newestAccess,
    onReconnected,
    clusterTimeMs,
    timers,
    options,
  }: ClientConnectionsParts) {
    this.#deadlineTimer = timers.add((now) => this.#failExpired(now));
    this.#idleTimer = timers.add((now) => this.#closeIdle(now));
    this.#topologyTimer = timers.add(() => this.publishTopology());
    this.#view = view;
    this.#machine = machine;
    this.#deps = deps;
    this.#writes = writes;
    this.#reads = reads;
    this.#identity = options.identity;
    this.#limits = options.limits;
    this.#meters = options.meters;
    this.#tap = options.tap;
    this.#requests = new RequestTable(options.limits.principalWeights, (request) =>
      this.#audit?.recordAbandoned(request),
    );
    this.#admission = new AdmissionControl(this.#requests, options.limits.maxInFlightPerConnection, options);
    this.#newestAccess = newestAccess;
    this.#onReconnected = onReconnected;
    this.#watchAccess = machine.access;
    const { audit } = deps;
    this.#audit =
      audit === undefined
        ? null
        : new RequestAuditor(audit, machine, options.auditedWrites ?? null, options.auditedReads ?? null);
    this.watches = new Watches({
      view,
      machine,
      deps,
      timers,
      limits: options.limits,
      clusterTimeMs,
      authorizeWatch: (...watch) => this.#authorizeWatch(...watch),
    });
    this.members = options.members;
  }

  get openRequests(): number {
    return this.#requests.count;
  }

  /** The number of open renewals that the leader may delay for batching. */
  get openRenewals(): number {
    return this.#requests.countOf('renewal');
  }

  /** The number of clients that had permission to write some key, and so to use leases, when they connected. */
  get writerCount(): number {
    return this.#writers.size;
  }

  get connectionCount(): number {
    return this.#clients.size;
  }

  /** Returns what each open connection uses. */
  usage(): readonly ClientUsage[] {
    return Array.from(
      this.#clients.values(),
      ({ connection, principal, address = '', name, reads, writes }) => {
        const watches = this.watches.countOf(connection);
        const openRequests = this.#requests.inFlight(connection);
        return { principal, address, name, connections: 1, watches, openRequests, reads, writes };
      },
    );
  }

  /** Records `now` as the completion time of the requests that finish in this turn, for their latency. */
  beginTurn(now: Millis): void {
    this.#requests.now = now;
  }

  onOpened(
    {
      connection,
      principal,
      credential = '',
      address,
      isLocal = false,
    }: Extract<LoopEvent, { type: 'clientOpened' }>,
    now: Millis,
  ): void {
    this.#clients.set(connection, {
      connection,
      principal,
      credential,
      address,
      isLocal,
      lastReceivedAt: now,
      renewedAt: now,
      isHandshakeDone: false,
      name: '',
      reads: 0,
      writes: 0,
      rejectedWrites: new RejectedWrites(),
    });
    const denial = this.#machine.access.permissionsOf({ principal, credential })?.check(SOME_WRITE);
    if (!denial) this.#writers.add(connection);
    this.#requests.openConnection(connection);
    this.#idleTimer.runBy(now + IDLE_TIMEOUT_MS);
    if (isLocal && !this.members.hasSelf) {
      this.#closeWithError(connection, ...notMemberRejection(this.#identity.self));
    }
  }

  /** Called after entries were applied. Cancels the watches that new access rules forbid. */
  onApplied(): void {
    invariant(!this.#machine.isUnfinished, 'watches must not see a partly applied entry');
    const { access } = this.#machine;
    if (access !== this.#watchAccess) this.watches.recheckPermissions();
    this.#watchAccess = access;
    this.watches.onApplied();
  }

  /** Returns why the principal of a connection may not watch these keys, or null if it may. */
  #authorizeWatch(connection: ConnectionId, keys: TextRange): RequestRejection | null {
    const client = this.#clients.get(connection);
    if (client === undefined) return null;
    const denial = this.#runCheckCatchingBugs(() =>
      describeDenial(
        client,
        this.#machine.access.permissionsOf(client)?.check(requiredPermissionsForWatch(keys)) ?? null,
      ),
    );
    if (denial !== null) this.#audit?.recordRejection(client, 'watch', denial);
    return denial;
  }

  onClosed(connection: ConnectionId): void {
    const client = this.#clients.get(connection);
    if (client !== undefined) this.#reads.throttle.removeConnection(client);
    this.#tap?.disconnected(connection);
    this.#clients.delete(connection);
    this.#writers.delete(connection);
    this.#requests.closeConnection(connection);
    this.watches.closeConnection(connection);
  }

  onAllClosed(): void {
    for (const connection of this.#clients.keys()) this.onClosed(connection);
  }

  /**
   * Called when a client falls behind in reading its responses, and when it has caught up. The node does not
   * read from a slow client, so the idle timeout is suspended. The client port disconnects the client if
   * necessary.
   */
  setSlow(connection: ConnectionId, isSlow: boolean, now: Millis): void {
    const client = this.#clients.get(connection);
    if (client === undefined) return;
    client.lastReceivedAt = isSlow ? Number.POSITIVE_INFINITY : now;
    this.watches.setSlow(connection, isSlow);
    this.#reads.throttle.setSlow(client, isSlow);
  }

  /**
   * Handles a client's messages in order. `leaderless` is null while requests may wait for a leader. After
   * too long without one, it is the error message for the requests that need a leader (no-leader-timeout.ts).
   */
  receive(
    connection: ConnectionId,
    messages: readonly ReceivedMessage[],
    leaderless: string | null,
    now: Millis,
  ): void {
    const client = this.#clients.get(connection);
    if (client === undefined) return;
    this.#requests.now = now;
    this.#admission.adapt(now);
    // Never lower `lastReceivedAt`. While a slow client is paused, `lastReceivedAt` is Infinity in order to
    // suspend the idle timeout. A message that was received before the pause can still arrive here, and must
    // not restart the timeout.
    client.lastReceivedAt = Math.max(client.lastReceivedAt, now);
    for (const message of messages) {
      if (!client.isHandshakeDone && !client.isLocal && message.type !== 'hello') {
        return this.#closeWithError(connection, 'FRAME_INVALID', 'the first message must be hello');
      }
      this.#tap?.requested(connection, message);
      if (isRequest(message) && this.#isInFlight(connection, message.id)) {
        return this.#closeWithError(
          connection,
          'FRAME_INVALID',
          `request ${message.id} is already in flight`,
        );
      }
      switch (message.type) {
        case 'hello': {
          const response = respondToHello(message, this.members, this.#identity, this.#limits);
          if (!('type' in response)) return this.#closeWithError(connection, ...response);
          this.#deps.clients.send(connection, { ...response, revision: this.#machine.revision });
          this.#completeHandshake(client, message, now);
          break;
        }
        case 'write': {
          client.writes += 1;
          this.#handleWrite(client, message, leaderless, now);
          const isAdmitted = this.#isInFlight(connection, message.id);
          client.rejectedWrites.record(message.sequence, isAdmitted ? 'admitted' : 'rejected');
          break;
        }
        case 'read':
          client.reads += 1;
          this.#handleRead(client, message, leaderless, now);
          break;
        case 'invalid':
          this.#sendFailure(connection, message.id, message.code, message.message, 'not-applied');
          break;
        case 'cancel': {
          const wasWatch = this.watches.cancel(connection, message.id);
          if (!wasWatch) this.#requests.cancel(connection, message.id);
          break;
        }
        case 'watch':
          this.watches.open(client, message, leaderless, now);
          if (this.watches.has(connection, message.id)) this.#audit?.recordWatch(client, message.range);
          break;
        case 'credit':
          this.watches.credit(connection, message.id, message.bytes);
          break;
        case 'requestProgress':
          this.watches.requestProgress(connection, message.id);
          break;
        case 'ping':
          this.#deps.clients.send(connection, {
            type: 'pong',
            nonce: message.nonce,
            revision: this.#machine.revision,
          });
          break;
      }
    }
  }

  #completeHandshake(
    client: ConnectedClient,
    hello: Extract<ClientMessage, { type: 'hello' }>,
    now: Millis,
  ): void {
    if (this.#isDraining) this.#deps.clients.send(client.connection, { type: 'goodbye' });
    client.isHandshakeDone = true;
    client.name = hello.client;
    if (hello.isReconnecting === true && this.#writers.has(client.connection)) this.#onReconnected(now);
  }

  #closeWithError(connection: ConnectionId, code: ErrorCode, message: string, more?: ErrorDetails): void {
    this.#sendFailure(connection, 0, code, message, 'not-applied', more);
    this.#deps.clients.close(connection);
  }

  #handleWrite(sender: ConnectedClient, message: WriteMessage, leaderless: string | null, now: Millis): void {
    const { connection } = sender;
    const overload = this.#admission.checkWrite(sender, message.operation);
    if (overload !== null) {
      return this.#sendFailure(connection, message.id, 'OVERLOADED', overload, 'not-applied');
    }
    // Outdated access rules could deny a permission that was just granted. So unless this node knows that its
    // rules are the newest, it leaves the check to the leader and the state machine. It uses its own rules
    // anyway if there is no leader, or for an administrative write, which takes room in its audit log.
    const isCheckedLocally =
      leaderless !== null || peekOperationSpec(message.operation)?.permission === 'admin';
    const access = isCheckedLocally ? this.#machine.access : this.#newestAccess();
    const rejection = this.#runCheckCatchingBugs(() =>
      checkWriteRequest(message, this.#limits, this.#deps.peers.featureLevel(), access && { access, sender }),
    );
    if (rejection !== null) {
      return this.#reject(sender, message.id, nameOfOperation(message.operation), rejection);
    }
    if (leaderless !== null) {
      this.#meters.recordWriteFailure('NO_QUORUM');
      return this.#sendFailure(connection, message.id, 'NO_QUORUM', leaderless, 'not-applied');
    }
    if (sender.rejectedWrites.includesPredecessorOf(message.sequence, message.operation)) {
      return this.#sendFailure(connection, message.id, 'OUT_OF_ORDER', PREDECESSOR_REJECTED, 'not-applied');
    }
    const request = toWriteRequest(sender, message, now, allowedDelayMs(sender, message, now));
    const hasAuditRoom = this.#audit?.trackWrite(request, sender) ?? true;
    if (!hasAuditRoom) {
      return this.#sendFailure(connection, message.id, 'OVERLOADED', AUDIT_BACKLOG_MESSAGE, 'not-applied');
    }
    this.#addOpenRequest(request);
    this.#writes.route(request);
  }

  #handleRead(sender: ConnectedClient, message: ReadMessage, leaderless: string | null, now: Millis): void {
    const { connection } = sender;
    const request = toReadRequest(sender, message, now);
    const overload = this.#admission.checkRead(sender, request.bytes);
    if (overload !== null) {
      return this.#sendFailure(connection, message.id, 'OVERLOADED', overload, 'not-applied');
    }
    const rejection = this.#runCheckCatchingBugs(() => checkQuery(message.query, this.#limits));
    if (rejection !== null) return this.#reject(sender, message.id, message.query.type, rejection);
    if (leaderless !== null && isLinearizable(message.level)) {
      return this.#sendFailure(connection, message.id, 'NO_QUORUM', leaderless, 'not-applied');
    }
    this.#addOpenRequest(request);
    this.#reads.admit(request, now);
  }

  #addOpenRequest(request: ClientRequest): void {
    this.#requests.add(request);
    this.#deadlineTimer.runBy(this.#requests.nextScanAt);
  }

  /** Runs a check, which must change nothing. If the check throws, the request is rejected. */
  #runCheckCatchingBugs(check: () => RequestRejection | null): RequestRejection | null {
    try {
      return check();
    } catch (error) {
      this.#deps.logRequestBug?.(error);
      const [code, message] = internalErrorFailure(error);
      return { code, message };
    }
  }

  /** Fails a read whose query has thrown an exception. */
  failReadWithBug(request: ReadRequest, error: unknown): void {
    this.#deps.logRequestBug?.(error);
    this.fail(request, ...internalErrorFailure(error));
  }

  #reject(sender: ConnectedClient, id: number, operation: string, rejection: RequestRejection): void {
    const { code, message, details } = rejection;
    this.#audit?.recordRejection(sender, operation, rejection);
    this.#sendFailure(sender.connection, id, code, message, 'not-applied', details);
  }

  /** Whether an open request or watch of the connection has this id. */
  #isInFlight(connection: ConnectionId, id: number): boolean {
    return this.#requests.has(connection, id) || this.watches.has(connection, id);
  }

  /** Sends the result of a read to its client. Returns the cost of the response, or 0 if it was not sent. */
  respondToRead(request: ReadRequest, level: ReadLevel, ageMs: Millis, result: AnyQueryResult): Micros {
    if (request.settled) return 0;
    this.#settle(request);
    if (result.type === 'failure') this.#meters.recordFailure(result.failure);
    this.#admission.recordLatency(request);
    const { connection, id } = request;
    const { term } = this.#view;
    const { revision } = this.#machine;
    const response = { type: 'readResponse', id, term, revision, level, ageMs, result } as const;
    this.#deps.clients.send(connection, response);
    return this.#reads.throttle.charge(request.principal, responseBytes(result));
  }

  /**
   * Fails a read that the access rules or an unfinished import forbid, and records the read for the audit
   * log. Called right before the query runs, so that the rules come from the same state as the result.
   */
  failReadIfForbidden(request: ReadRequest): void {
    const importing = checkImportForQuery(request.query, this.#machine.lastImport);
    const permissions = this.#machine.access.permissionsOf(request);
    if (importing === null && permissions === null && this.#audit?.recordsReads !== true) return;
    const rejection = this.#runCheckCatchingBugs(
      () =>
        describeDenial(request, permissions?.check(requiredPermissionsForQuery(request.query)) ?? null) ??
        importing,
    );
    const sender = this.#clients.get(request.connection) ?? request;
    if (rejection === null) return this.#audit?.recordRead(sender, request.query);
    this.#audit?.recordRejection(sender, request.query.type, rejection);
    this.fail(request, rejection.code, rejection.message, 'not-applied', rejection.details);
  }

  respondToWrite(request: WriteRequest, term: Term, response: OperationResponse): void {
    if (request.settled) return;
    this.#settle(request);
    this.#admission.recordLatency(request);
    const client = this.#clients.get(request.connection);
    if (response.type === 'leaseRenew' && client !== undefined) client.renewedAt = this.#requests.now;
    this.#audit?.recordResponse(request, client ?? request, response);
    if (response.type === 'failure') this.#meters.recordFailure(response.failure);
    this.#deps.clients.send(request.connection, { type: 'writeResponse', id: request.id, term, response });
  }

  fail(request: ClientRequest, ...failure: RequestFailure): void {
    if (request.settled) return;
    this.#settle(request);
    // The leader sends no details with its rejection of a forwarded write.
    const [code, message, outcome, details = code === 'PERMISSION_DENIED' ? DENIAL_DETAILS : undefined] =
      failure;
    if (request.kind === 'write') {
      this.#meters.recordWriteFailure(code);
      this.#audit?.recordFailure(request, this.#clients.get(request.connection) ?? request, code, outcome);
    }
    this.#sendFailure(request.connection, request.id, code, message, outcome, details);
  }

  /** Closes an open request and records its latency. The caller must then send the response. */
  #settle(request: ClientRequest): void {
    this.#requests.settle(request);
    // The deliberate delay of a renewal must not look like a slow write.
    if (request.kind === 'read' || request.maxDelayMs === 0) {
      this.#meters.recordResponse(request.kind, this.#requests.now - request.receivedAt);
    }
  }

  #sendFailure(connection: ConnectionId, id: number, ...failure: RequestFailure): void {
    this.#meters.recordRejection(failure[0]);
    this.#deps.clients.send(connection, toFailedMessage(this.#view, id, ...failure));
  }

  /** Fails the requests whose deadline has passed. */
  #failExpired(now: Millis): void {
    for (const request of this.#requests.expired(now)) {
      const unknown = request.kind === 'write' && request.mayApply;
      const code = this.#view.leader === null ? 'NO_QUORUM' : 'TIMEOUT';
      const isDelayedByClient = request.kind === 'read' && this.#reads.isDelayedByClient(request);
      if (code === 'TIMEOUT' && !isDelayedByClient) this.#admission.recordLatency(request);
      const message = unknown
        ? 'deadline exceeded before the write was confirmed as committed'
        : 'deadline exceeded before the request could be served';
      this.fail(request, code, message, unknown ? 'unknown' : 'not-applied');
    }
    this.#deadlineTimer.runBy(this.#requests.nextScanAt);
  }

  /** Disconnects the clients that have sent nothing for too long. */
  #closeIdle(now: Millis): void {
    if (this.#clients.size > 0) this.#idleTimer.runBy(now + IDLE_TIMEOUT_MS / 2);
    for (const [connection, { lastReceivedAt, isLocal }] of this.#clients) {
      if (!isLocal && now - lastReceivedAt >= IDLE_TIMEOUT_MS) this.#deps.clients.close(connection);
    }
  }

  /**
   * Writes the audit records of audited writes that are still pending. Called when the node's event loop has
   * stopped permanently.
   */
  onHalted(): void {
    this.#audit?.recordUnresponsive();
  }

  /**
   * Tells clients that the leader is gone, after a delay that grows with their number. Sending thousands of
   * messages at once would slow down the election. If a new leader is known by then, clients hear only of
   * that.
   */
  publishLeaderLoss(now: Millis): void {
    const delayMs = Math.min(
      Math.floor(this.#clients.size * LEADER_LOSS_DELAY_PER_CLIENT_MS),
      MAX_LEADER_LOSS_DELAY_MS,
    );
    if (delayMs === 0) this.publishTopology();
    else this.#topologyTimer.runBy(now + delayMs);
  }

  publishTopology(): void {
    this.#topologyTimer.at = NEVER;
    this.#broadcast({ type: 'topology', topology: this.members.topology() });
  }

  sayGoodbye(): void {
    this.#isDraining = true;
    this.#broadcast({ type: 'goodbye' });
  }

  #broadcast(message: ServerMessage): void {
    for (const [connection, client] of this.#clients) {
      if (client.isHandshakeDone) this.#deps.clients.send(connection, message);
    }
  }
}

/** Returns how long this client can wait for the leader to batch a write (writes/renewal-batcher.ts). */
function allowedDelayMs(
  client: ConnectedClient,
  { operation, timeoutMs, isUrgent }: WriteMessage,
  now: Millis,
): Millis {
  if (isUrgent === true || !isRenewal(operation)) return 0;
  const isBackToBack =
    now - client.renewedAt < BACK_TO_BACK_MS && peekOperationType(operation) === 'leaseRenew';
  return isBackToBack ? 0 : maxRenewalDelayMs(timeoutMs);
}

/** Whether the message needs an id of its own. The other messages with an id refer to an earlier request. */
function isRequest(
  message: ReceivedMessage,
): message is Extract<ReceivedMessage, { type: 'write' | 'read' | 'watch' | 'invalid' }> {
  const { type } = message;
  return type === 'write' || type === 'read' || type === 'watch' || type === 'invalid';
}
