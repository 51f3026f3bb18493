/**
 * Takes the reads and writes of clients from their arrival to their response. It rejects what is invalid,
 * forbidden or too much, enforces the deadlines, and responds to each request once.
 */
import type { Millis } from '../../../base/clock.ts';
import type { AccessState } from '../../../kv/access/access-state.ts';
import {
  requiredPermissionsForQuery,
  requiredPermissionsForWatch,
} from '../../../kv/access/required-permissions.ts';
import type { AnyQueryResult, OperationResponse } from '../../../kv/contract/operation-and-query-types.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { TextRange } from '../../../kv/tables/key-text.ts';
import { responseBytes } from '../../../ops/response-size.ts';
import type { Term } from '../../../raft/contract/types.ts';
import type { ReadLevel } from '../../../wire/messages/client-protocol.ts';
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
import type { LeaderView } from '../../contract/leader-view.ts';
import type { ConnectionId, LoopDeps, NodeLoopOptions } from '../../contract/loop-types.ts';
import type { NodeMetrics } from '../../metrics/node-metrics.ts';
import type { Micros } from '../../scheduling/lane.ts';
import type { Timer, TimerQueue } from '../../scheduling/timer-queue.ts';
import { checkImportForQuery } from '../reads/import-check.ts';
import type { ReadPath } from '../reads/read-path.ts';
import { internalErrorFailure, type RequestFailure, toFailedMessage } from '../requests/client-failure.ts';
import type {
  ClientRequest,
  ReadMessage,
  ReadRequest,
  RequestTable,
  WriteMessage,
  WriteRequest,
} from '../requests/request-table.ts';
import { toReadRequest, toWriteRequest } from '../requests/request-table.ts';
import type { WritePath } from '../writes/write-path.ts';
import { AdmissionControl } from './admission.ts';
import type { ConnectedClient } from './connected-client.ts';
import type { RequestAuditor } from './request-auditor.ts';

/**
 * A lease renewal that arrives this soon after the response to another one is treated as urgent. Its client
 * may be renewing several leases one after another, so the delays of batching would add up.
 */
const BACK_TO_BACK_MS = 1_000;

const PREDECESSOR_REJECTED = 'this node has rejected a predecessor of the write';
const AUDIT_BACKLOG_MESSAGE =
  "too many administrative actions are waiting for the audit log; try again, and check this node's disk if the problem persists";

export interface ClientRequestsParts {
  readonly view: LeaderView;
  readonly machine: StateMachine;
  readonly deps: LoopDeps;
  readonly writes: WritePath;
  readonly reads: ReadPath;
  /** Returns the access rules if this node knows that there are no newer ones; otherwise null. */
  readonly newestAccess: () => AccessState | null;
  readonly timers: TimerQueue;
  readonly options: Pick<
    NodeLoopOptions,
    'limits' | 'meters' | 'minOpenLimit' | 'initialOpenLimit' | 'maxOpenRequestBytes'
  >;
}

/** The state that the requests share with the connections on which they arrive. */
interface SharedState {
  readonly clients: ReadonlyMap<ConnectionId, ConnectedClient>;
  readonly table: RequestTable;
  readonly audit: RequestAuditor | null;
}

export class ClientRequests {
  readonly #view: LeaderView;
  readonly #machine: StateMachine;
  readonly #deps: LoopDeps;
  readonly #writes: WritePath;
  readonly #reads: ReadPath;
  readonly #newestAccess: () => AccessState | null;
  readonly #limits: NodeLimits;
  readonly #meters: NodeMetrics;
  readonly #clients: ReadonlyMap<ConnectionId, ConnectedClient>;
  readonly #table: RequestTable;
  readonly #audit: RequestAuditor | null;
  readonly #admission: AdmissionControl;
  readonly #deadlineTimer: Timer;

  constructor(
    { view, machine, deps, writes, reads, newestAccess, timers, options }: ClientRequestsParts,
    { clients, table, audit }: SharedState,
  ) {
    this.#view = view;
    this.#machine = machine;
    this.#deps = deps;
    this.#writes = writes;
    this.#reads = reads;
    this.#newestAccess = newestAccess;
    this.#limits = options.limits;
    this.#meters = options.meters;
    this.#clients = clients;
    this.#table = table;
    this.#audit = audit;
    this.#admission = new AdmissionControl(table, options.limits.maxInFlightPerConnection, options);
    this.#deadlineTimer = timers.add((now) => this.#failExpired(now));
  }

  /** Updates the time and the admission limit. Called before each batch of a client's messages. */
  beginBatch(now: Millis): void {
    this.#table.now = now;
    this.#admission.adapt(now);
  }

  /** Rejects a write, or passes it to the write path. `leaderless` is as in `ClientConnections.receive`. */
  handleWrite(sender: ConnectedClient, message: WriteMessage, leaderless: string | null, now: Millis): void {
    const { connection } = sender;
    const overload = this.#admission.checkWrite(sender, message.operation);
    if (overload !== null) {
      return this.sendFailure(connection, message.id, 'OVERLOADED', overload, 'not-applied');
    }
    // Outdated access rules could deny a permission that was just granted. So unless this node knows that its
    // rules are the newest, it leaves the check to the leader and the state machine. It uses its own rules
    // anyway if there is no leader, or for an administrative write, which takes room in its audit log.
    const isCheckedLocally =
      leaderless !== null || peekOperationSpec(message.operation)?.permission === 'admin';
    const access = isCheckedLocally ? this.#machine.access : this.#newestAccess();
    const rejection = this.#runCheckCatchingBugs(() =>
      checkWriteRequest(message, this.#limits, this.#deps.peers.members.level, access && { access, sender }),
    );
    if (rejection !== null) {
      return this.#reject(sender, message.id, nameOfOperation(message.operation), rejection);
    }
    if (leaderless !== null) {
      this.#meters.recordWriteFailure('NO_QUORUM');
      return this.sendFailure(connection, message.id, 'NO_QUORUM', leaderless, 'not-applied');
    }
    if (sender.rejectedWrites.includesPredecessorOf(message.sequence, message.operation)) {
      return this.sendFailure(connection, message.id, 'OUT_OF_ORDER', PREDECESSOR_REJECTED, 'not-applied');
    }
    const request = toWriteRequest(sender, message, now, allowedDelayMs(sender, message, now));
    const hasAuditRoom = this.#audit?.trackWrite(request, sender) ?? true;
    if (!hasAuditRoom) {
      return this.sendFailure(connection, message.id, 'OVERLOADED', AUDIT_BACKLOG_MESSAGE, 'not-applied');
    }
    this.#addOpenRequest(request);
    this.#writes.route(request);
  }

  /** Rejects a read, or passes it to the read path. `leaderless` is as in `ClientConnections.receive`. */
  handleRead(sender: ConnectedClient, message: ReadMessage, leaderless: string | null, now: Millis): void {
    const { connection } = sender;
    const request = toReadRequest(sender, message, now);
    const overload = this.#admission.checkRead(sender, request.bytes);
    if (overload !== null) {
      return this.sendFailure(connection, message.id, 'OVERLOADED', overload, 'not-applied');
    }
    const rejection = this.#runCheckCatchingBugs(() => checkQuery(message.query, this.#limits));
    if (rejection !== null) return this.#reject(sender, message.id, message.query.type, rejection);
    if (leaderless !== null && isLinearizable(message.level)) {
      return this.sendFailure(connection, message.id, 'NO_QUORUM', leaderless, 'not-applied');
    }
    this.#addOpenRequest(request);
    this.#reads.admit(request, now);
  }

  /** Returns why the principal of a connection may not watch these keys, or null if it may. */
  authorizeWatch(connection: ConnectionId, keys: TextRange): RequestRejection | null {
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

  #addOpenRequest(request: ClientRequest): void {
    this.#table.add(request);
    this.#deadlineTimer.runBy(this.#table.nextScanAt);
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
    this.sendFailure(sender.connection, id, code, message, 'not-applied', details);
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
    if (response.type === 'leaseRenew' && client !== undefined) client.renewedAt = this.#table.now;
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
    this.sendFailure(request.connection, request.id, code, message, outcome, details);
  }

  /** Closes an open request and records its latency. The caller must then send the response. */
  #settle(request: ClientRequest): void {
    this.#table.settle(request);
    // The deliberate delay of a renewal must not look like a slow write.
    if (request.kind === 'read' || request.maxDelayMs === 0) {
      this.#meters.recordResponse(request.kind, this.#table.now - request.receivedAt);
    }
  }

  /** Sends an error without settling a request. For an open request, use `fail`. */
  sendFailure(connection: ConnectionId, id: number, ...failure: RequestFailure): void {
    this.#meters.recordRejection(failure[0]);
    this.#deps.clients.send(connection, toFailedMessage(this.#view, id, ...failure));
  }

  /** Fails the requests whose deadline has passed. */
  #failExpired(now: Millis): void {
    for (const request of this.#table.expired(now)) {
      const unknown = request.kind === 'write' && request.mayApply;
      const code = this.#view.leader === null ? 'NO_QUORUM' : 'TIMEOUT';
      const isDelayedByClient = request.kind === 'read' && this.#reads.isDelayedByClient(request);
      if (code === 'TIMEOUT' && !isDelayedByClient) this.#admission.recordLatency(request);
      const message = unknown
        ? 'deadline exceeded before the write was confirmed as committed'
        : 'deadline exceeded before the request could be served';
      this.fail(request, code, message, unknown ? 'unknown' : 'not-applied');
    }
    this.#deadlineTimer.runBy(this.#table.nextScanAt);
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
