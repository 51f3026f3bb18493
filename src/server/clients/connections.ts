/**
 * Handles client connections inside the node's event loop: admission, limits and answers. A connection is only a
 * numeric id here, and may stand for a WebSocket, an etcd client or a single HTTP request.
 */
import type { Caller } from '../../kv/contract/caller.ts';
import type { AnyQueryResult, Failure, Reply } from '../../kv/contract/operation.ts';
import type { TextRange } from '../../kv/tables/key-text.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { Millis, Term } from '../../raft/contract/types.ts';
import type {
  ClientMessage,
  ReadLevel,
  ReceivedMessage,
  ServerMessage,
} from '../../wire/messages/client-protocol.ts';
import type { ErrorCode, ErrorDetails } from '../../wire/errors.ts';
import { isLinearizable } from '../../wire/messages/read-level.ts';
import { nameOfOperation } from '../../wire/operations/header.ts';
import { AuditedRequests } from '../audit/audited-requests.ts';
import type { AccessRules } from '../authorization/access-rules.ts';
import { needsOfQuery, needsOfWatch } from '../authorization/needs.ts';
import type { Denial, Rights } from '../authorization/rights.ts';
import { Admission } from './admission.ts';
import { becauseOfBug, clientFailure, type Why } from '../contract/client-failure.ts';
import { answerHello, notAMember } from './greeting.ts';
import type { LeaderView } from '../contract/leader-view.ts';
import type { MemberDirectory } from './member-directory.ts';
import type {
  ClusterFacts,
  ConnectionId,
  LoopEvent,
  LoopPorts,
  NodeLoopOptions,
} from '../contract/loop-io.ts';
import { messageBytes } from '../contract/message-bytes.ts';
import type { Meters } from '../metrics/meters.ts';
import { checkQuery, checkRequest, type Refusal } from '../authorization/request-checks.ts';
import type { ReadPath } from '../reads/read-path.ts';
import { readRequest, RequestTable, writeRequest } from '../contract/requests.ts';
import type {
  ClientRequest,
  ReadMessage,
  ReadRequest,
  Sender,
  WriteMessage,
  WriteRequest,
} from '../contract/requests.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { Micros } from '../scheduling/lane.ts';
import { Watches } from '../watches/watches.ts';
import type { WritePath } from '../writes/write-path.ts';

/** Clients send something at least every few seconds. A client that sends nothing for this long is disconnected. */
const SILENCE_MS_MAX = 30_000;

interface ClientConnectionsOptions
  extends Pick<
    NodeLoopOptions,
    'facts' | 'limits' | 'meters' | 'openMin' | 'openAtFirst' | 'heldBytesMax' | 'rules' | 'auditedWrites'
  > {
  readonly members: MemberDirectory;
}

const TRAIL_IS_BEHIND =
  'too many administrative actions wait for the audit file of this node; try again, and check its disk if this lasts';

const NO_LEASE: AnyQueryResult = { type: 'leaseInspect', lease: null, keys: [] };

interface ConnectedClient extends Sender {
  heardAt: Millis;
  greeted: boolean;
  readonly address: string | undefined;
  /** True for a client in the same process. It sends no `hello`, and is never disconnected for being idle. */
  readonly isLocal: boolean;
}

interface ClientConnectionsParts {
  readonly view: LeaderView;
  readonly machine: StateMachine;
  readonly ports: LoopPorts;
  readonly writes: WritePath;
  readonly reads: ReadPath;
  readonly options: ClientConnectionsOptions;
}

export class ClientConnections {
  readonly watches: Watches;
  /** The members that clients are told about. Call `publishTopology` after changing them. */
  readonly members: MemberDirectory;
  readonly #view: LeaderView;
  readonly #machine: StateMachine;
  readonly #ports: LoopPorts;
  readonly #writes: WritePath;
  readonly #reads: ReadPath;
  readonly #facts: ClusterFacts;
  readonly #limits: NodeLimits;
  readonly #meters: Meters;
  readonly #requests: RequestTable;
  readonly #audit: AuditedRequests | null;
  readonly #admission: Admission;
  readonly #clients = new Map<ConnectionId, ConnectedClient>();
  #silenceCheckAt: Millis = 0;
  #leaving = false;
  #rules: AccessRules | null;
  #rulesSince: Millis = Number.NEGATIVE_INFINITY;

  constructor({ view, machine, ports, writes, reads, options }: ClientConnectionsParts) {
    this.#view = view;
    this.#machine = machine;
    this.#ports = ports;
    this.#writes = writes;
    this.#reads = reads;
    this.#facts = options.facts;
    this.#limits = options.limits;
    this.#meters = options.meters;
    this.#requests = new RequestTable(options.limits.callerWeights, (request) =>
      this.#audit?.abandoned(request),
    );
    this.#admission = new Admission(this.#requests, options.limits.inFlightPerConnectionMax, options);
    this.#rules = options.rules ?? null;
    const { audit } = ports;
    this.#audit =
      audit === undefined ? null : new AuditedRequests(audit, machine, options.auditedWrites ?? null);
    this.watches = new Watches({
      view,
      machine,
      ports,
      limits: options.limits,
      denialOf: (...watch) => this.#denialOf(...watch),
    });
    this.members = options.members;
  }

  get openRequests(): number {
    return this.#requests.count;
  }

  get connectionCount(): number {
    return this.#clients.size;
  }

  get wakeAt(): Millis {
    return Math.min(
      this.#requests.lookAt,
      this.watches.wakeAt,
      this.#clients.size > 0 ? this.#silenceCheckAt : Number.POSITIVE_INFINITY,
    );
  }

  opened(
    { connection, caller, address, isLocal = false }: Extract<LoopEvent, { type: 'clientOpened' }>,
    now: Millis,
  ): void {
    this.#clients.set(connection, { connection, caller, address, isLocal, heardAt: now, greeted: false });
    this.#requests.openConnection(connection);
    if (this.#clients.size === 1) this.#silenceCheckAt = now + SILENCE_MS_MAX;
    if (isLocal && !this.members.hasSelf) this.#hangUp(connection, ...notAMember(this.#facts.self));
  }

  /**
   * Replaces the access rules for all further requests. Open watches that the new rules forbid are closed within the
   * next few event-loop turns.
   */
  setRules(rules: AccessRules | null, now: Millis): void {
    this.#rules = rules;
    this.#rulesSince = now;
    this.watches.recheck();
  }

  /** Returns the rights of a caller, or null if the caller may do everything. */
  #rightsOf(caller: Caller): Rights | null {
    return this.#rules?.rightsOf(caller) ?? null;
  }

  /** Returns why the caller of a connection may not watch these keys, or null if it may. */
  #denialOf(connection: ConnectionId, keys: TextRange): Refusal | null {
    const client = this.#clients.get(connection);
    if (client === undefined) return null;
    const denial = this.#checked(() => this.#rightsOf(client.caller)?.refusalOf(needsOfWatch(keys)) ?? null);
    if (denial !== null) this.#audit?.refused(client, 'watch', denial);
    return denial;
  }

  closed(connection: ConnectionId): void {
    const client = this.#clients.get(connection);
    if (client !== undefined) this.#reads.room.forget(client);
    this.#clients.delete(connection);
    this.#requests.closeConnection(connection);
    this.watches.closeConnection(connection);
  }

  allClosed(): void {
    for (const connection of this.#clients.keys()) this.closed(connection);
  }

  /**
   * Called when a client falls behind in reading its answers, and when it has caught up. The node does not read from a
   * slow client, so the idle timeout is suspended. The client port disconnects the client if necessary.
   */
  isSlow(connection: ConnectionId, isSlow: boolean, now: Millis): void {
    const client = this.#clients.get(connection);
    if (client === undefined) return;
    client.heardAt = isSlow ? Number.POSITIVE_INFINITY : now;
    this.watches.isSlow(connection, isSlow);
    this.#reads.room.isSlow(client, isSlow);
  }

  receive(
    connection: ConnectionId,
    messages: readonly ReceivedMessage[],
    leaderless: string | null,
    now: Millis,
  ): void {
    const client = this.#clients.get(connection);
    if (client === undefined) return;
    this.#requests.now = now;
    // Never lower `heardAt`. While a slow client is paused, `heardAt` is Infinity in order to suspend the idle timeout.
    // A message that was received before the pause can still arrive here, and must not restart the timeout.
    client.heardAt = Math.max(client.heardAt, now);
    for (const message of messages) {
      if (!client.greeted && !client.isLocal && message.type !== 'hello') {
        return this.#hangUp(connection, 'FRAME_INVALID', 'the first message must be hello');
      }
      switch (message.type) {
        case 'hello':
          if (!this.#greet(connection, message)) return;
          client.greeted = true;
          break;
        case 'write':
          this.#write(client, message, leaderless, now);
          break;
        case 'read':
          this.#read(client, message, leaderless, now);
          break;
        case 'invalid':
          if (!this.#isFree(connection, message.id)) return;
          this.#send(connection, message.id, message.code, message.message, 'not-applied');
          break;
        case 'cancel':
          if (!this.watches.cancel(connection, message.id)) this.#requests.cancel(connection, message.id);
          break;
        case 'watch':
          if (!this.#isFree(connection, message.id)) return;
          this.watches.open(client, message, leaderless, now);
          break;
        case 'credit':
          this.watches.credit(connection, message.id, message.bytes);
          break;
        case 'askProgress':
          this.watches.askProgress(connection, message.id);
          break;
        case 'ping':
          this.#ports.toClient(connection, { type: 'pong', nonce: message.nonce });
          break;
      }
    }
  }

  #greet(connection: ConnectionId, hello: Extract<ClientMessage, { type: 'hello' }>): boolean {
    const answer = answerHello(hello, this.members, this.#facts, this.#limits);
    if (!('type' in answer)) {
      this.#hangUp(connection, ...answer);
      return false;
    }
    this.#ports.toClient(connection, answer);
    if (this.#leaving) this.#ports.toClient(connection, { type: 'goodbye' });
    return true;
  }

  #hangUp(connection: ConnectionId, code: ErrorCode, message: string, more?: ErrorDetails): void {
    this.#send(connection, 0, code, message, 'not-applied', more);
    this.#ports.closeClient(connection);
  }

  #write(sender: ConnectedClient, message: WriteMessage, leaderless: string | null, now: Millis): void {
    const { connection } = sender;
    if (!this.#isFree(connection, message.id)) return;
    const full = this.#admission.refusalOfWrite(sender, message.operation);
    if (full !== null) return this.#send(connection, message.id, 'OVERLOADED', full, 'not-applied');
    const rights = this.#rightsOf(sender.caller);
    const refusal = this.#checked(() =>
      checkRequest(message, this.#limits, this.#ports.featureLevel(), rights),
    );
    if (refusal !== null)
      return this.#refuse(sender, message.id, nameOfOperation(message.operation), refusal);
    if (leaderless !== null)
      return this.#send(connection, message.id, 'NO_QUORUM', leaderless, 'not-applied');
    const request = writeRequest(
      { connection, caller: sender.caller, isConfined: rights !== null },
      message,
      now,
    );
    if (this.#audit?.begins(request, sender) === false)
      return this.#send(connection, message.id, 'OVERLOADED', TRAIL_IS_BEHIND, 'not-applied');
    this.#requests.add(request);
    this.#writes.route(request);
  }

  #read(sender: ConnectedClient, message: ReadMessage, leaderless: string | null, now: Millis): void {
    const { connection } = sender;
    if (!this.#isFree(connection, message.id)) return;
    const request = readRequest(sender, message, now);
    const full = this.#admission.refusalOfRead(sender, request.bytes);
    if (full !== null) return this.#send(connection, message.id, 'OVERLOADED', full, 'not-applied');
    const refusal = this.#checked(() =>
      checkQuery(message.query, this.#limits, this.#rightsOf(sender.caller)),
    );
    if (refusal !== null) return this.#refuse(sender, message.id, message.query.type, refusal);
    if (leaderless !== null && isLinearizable(message.level)) {
      return this.#send(connection, message.id, 'NO_QUORUM', leaderless, 'not-applied');
    }
    this.#requests.add(request);
    this.#reads.admit(request, now);
  }

  /** Runs a check, which must change nothing. If the check throws, the request is refused. */
  #checked(check: () => Refusal | null): Refusal | null {
    try {
      return check();
    } catch (error) {
      this.#ports.requestBug?.(error);
      const [code, message] = becauseOfBug(error);
      return { code, message };
    }
  }

  /** Fails a read whose query has thrown an exception. */
  readThrew(request: ReadRequest, error: unknown): void {
    this.#ports.requestBug?.(error);
    this.failed(request, ...becauseOfBug(error));
  }

  #refuse(sender: ConnectedClient, id: number, operation: string, refusal: Refusal): void {
    const { code, message, details } = refusal;
    this.#audit?.refused(sender, operation, refusal);
    this.#send(sender.connection, id, code, message, 'not-applied', details);
  }

  #isFree(connection: ConnectionId, id: number): boolean {
    if (!this.#requests.has(connection, id) && !this.watches.has(connection, id)) return true;
    this.#hangUp(connection, 'FRAME_INVALID', `request ${id} is already open`);
    return false;
  }

  /** Sends the result of a read to its client. Returns the cost of the answer, or 0 if it was not sent. */
  answerRead(request: ReadRequest, level: ReadLevel, ageMs: Millis, found: AnyQueryResult): Micros {
    const denial = this.#denialSince(request);
    if (denial !== null) {
      const sender = this.#clients.get(request.connection);
      if (sender !== undefined) this.#audit?.refused(sender, request.query.type, denial);
      this.failed(request, denial.code, denial.message, 'not-applied', denial.details);
      return 0;
    }
    if (!this.#settle(request)) return 0;
    const result = this.#mayShow(request.caller, found) ? found : NO_LEASE;
    if (result.type === 'failure') this.#meters.failed(result.failure);
    this.#admission.ended(request);
    const { connection, id } = request;
    const { term } = this.#view;
    const { revision } = this.#machine;
    const answer = { type: 'answer', id, term, revision, level, ageMs, result } as const;
    this.#ports.toClient(connection, answer);
    return this.#reads.room.sent(request.caller, messageBytes(answer), recordCount(result));
  }

  /**
   * Checks the caller's rights again if the access rules changed while the read was waiting. Returns null if allowed.
   */
  #denialSince(request: ReadRequest): Denial | null {
    if (request.takenAt > this.#rulesSince) return null;
    return this.#rightsOf(request.caller)?.refusalOf(needsOfQuery(request.query)) ?? null;
  }

  /**
   * Returns false if the result describes a lease that the caller may not see. Only the lease's owner and callers with
   * all rights may see a lease, because the result lists its keys. The check runs after the read, because only the read
   * reveals the owner.
   */
  #mayShow(caller: Caller, found: AnyQueryResult): boolean {
    if (found.type !== 'leaseInspect' || found.lease === null) return true;
    return caller === found.lease.caller || this.#rightsOf(caller) === null;
  }

  written(request: WriteRequest, term: Term, reply: Reply): void {
    if (!this.#settle(request)) return;
    this.#admission.ended(request);
    const isAudited = this.#audit?.answered(request, reply) ?? false;
    if (reply.type === 'failure') this.#failedWith(reply.failure, request, isAudited);
    this.#ports.toClient(request.connection, { type: 'written', id: request.id, term, reply });
  }

  #failedWith(failure: Failure, { connection, operation }: WriteRequest, isAudited: boolean): void {
    this.#meters.failed(failure);
    const client = this.#clients.get(connection);
    if (client !== undefined && !isAudited) this.#audit?.refused(client, nameOfOperation(operation), failure);
  }

  failed(request: ClientRequest, ...why: Why): void {
    if (!this.#settle(request)) return;
    const [code, , outcome] = why;
    this.#audit?.failed(request, code, outcome);
    this.#send(request.connection, request.id, ...why);
  }

  /** Closes a request and records its latency. Returns false if it was closed already and must not be answered. */
  #settle(request: ClientRequest): boolean {
    if (!this.#requests.settle(request)) return false;
    this.#meters.answered(request.kind, this.#requests.now - request.takenAt);
    return true;
  }

  #send(connection: ConnectionId, id: number, ...why: Why): void {
    this.#meters.refused(why[0]);
    this.#ports.toClient(connection, clientFailure(this.#view, id, ...why));
  }

  /** Answers requests whose deadline has passed, and disconnects clients that have sent nothing for too long. */
  expire(now: Millis): void {
    this.#requests.now = now;
    this.#admission.turn(now);
    for (const request of this.#requests.expired(now)) {
      const unknown = request.kind === 'write' && request.mayApply;
      const code = this.#view.leader === null ? 'NO_QUORUM' : 'TIMEOUT';
      const isOwnFault = request.kind === 'read' && this.#reads.isOwnFault(request);
      if (code === 'TIMEOUT' && !isOwnFault) this.#admission.ended(request);
      const message = unknown
        ? 'the deadline passed before the write was known to be committed'
        : 'the deadline passed before the request could be served';
      this.failed(request, code, message, unknown ? 'unknown' : 'not-applied');
    }
    if (this.#clients.size === 0 || now < this.#silenceCheckAt) return;
    this.#silenceCheckAt = now + SILENCE_MS_MAX / 2;
    for (const [connection, { heardAt, isLocal }] of this.#clients) {
      if (!isLocal && now - heardAt >= SILENCE_MS_MAX) this.#ports.closeClient(connection);
    }
  }

  /**
   * Writes the audit records of audited writes that are still unanswered. Called when the node's event loop has stopped
   * permanently.
   */
  halted(): void {
    this.#audit?.halted();
  }

  publishTopology(): void {
    this.#broadcast({ type: 'topology', topology: this.members.topology() });
  }

  sayGoodbye(): void {
    this.#leaving = true;
    this.#broadcast({ type: 'goodbye' });
  }

  #broadcast(message: ServerMessage): void {
    for (const [connection, client] of this.#clients) {
      if (client.greeted) this.#ports.toClient(connection, message);
    }
  }
}

/**
 * Returns the number of records in the result of a get or scan, and 0 for other reads. The cost of other reads is
 * measured by the work that the state machine does for them.
 */
function recordCount(result: AnyQueryResult): number {
  return result.type === 'get' || result.type === 'scan' ? result.records.length : 0;
}
