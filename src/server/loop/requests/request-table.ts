/**
 * Tracks all pending requests of this node's clients, with their deadlines and memory. Each request is
 * settled exactly once: it succeeds, fails or is abandoned. Queues elsewhere may still hold a settled
 * request, and drop it when they next see it.
 */
import { invariant } from '../../../base/assert.ts';
import type { Millis } from '../../../base/clock.ts';
import { IdleMapLimiter } from '../../../base/idle-map-limiter.ts';
import { SequenceMap } from '../../../base/sequence-map.ts';
import { sumBy } from '../../../base/sum.ts';
import type {
  AnyQuery,
  Bytes,
  Compare,
  KeyRange,
  ReadStep,
} from '../../../kv/contract/operation-and-query-types.ts';
import { type Principal, type PrincipalWeights, quotaWeightOf } from '../../../kv/contract/principal.ts';
import { isMetadata, variableBytesOf } from '../../../ops/queries.ts';
import type {
  ClientMessage,
  ReceivedWrite,
  RequestedReadLevel,
  RequestId,
} from '../../../wire/messages/client-protocol.ts';
import { isRenewal } from '../../../wire/operations/write-priority.ts';
import type { ConnectionId } from '../../contract/loop-types.ts';
import { MemoryBudget } from '../../scheduling/memory-budget.ts';

/** The principal of a request, and the connection on which its response is sent. */
export interface RequestOrigin {
  readonly connection: ConnectionId;
  readonly principal: Principal;
  /** See kv/access/credentials.ts. @default '': none */
  readonly credential?: string;
  /** True for an adapter in the same process. @default false */
  readonly isLocal?: boolean;
}

interface ClientRequestBase extends RequestOrigin {
  readonly credential: string;
  readonly id: RequestId;
  readonly receivedAt: Millis;
  readonly deadline: Millis;
  settled: boolean;
}

export interface WriteRequest extends ClientRequestBase {
  readonly kind: 'write';
  readonly session: bigint;
  readonly sequence: number;
  /** The operation as the client encoded it. It has already been validated. */
  readonly operation: Bytes;
  /**
   * True if the write may still take effect: it may have reached a leader's log, and no response has ruled
   * that out.
   */
  mayApply: boolean;
  /** How long the client can wait for the leader to batch this renewal; 0 for other writes. */
  readonly maxDelayMs: Millis;
}

export interface ReadRequest extends ClientRequestBase {
  readonly kind: 'read';
  readonly level: RequestedReadLevel;
  readonly minRevision: number;
  readonly query: AnyQuery;
  /** The estimated memory of the query, in bytes. */
  readonly bytes: number;
}

export type ClientRequest = WriteRequest | ReadRequest;

type LoadKind = ClientRequest['kind'] | 'renewal';

export type ReadMessage = Extract<ClientMessage, { type: 'read' }>;
export type WriteMessage = ReceivedWrite;

/** The upper limit for any request's timeout. */
const MAX_TIMEOUT_MS = 60_000;

export function toWriteRequest(
  { connection, principal, credential = '' }: RequestOrigin,
  message: WriteMessage,
  now: Millis,
  maxDelayMs: Millis = 0,
): WriteRequest {
  return {
    kind: 'write',
    connection,
    principal,
    credential,
    id: message.id,
    receivedAt: now,
    deadline: now + Math.min(message.timeoutMs, MAX_TIMEOUT_MS),
    settled: false,
    session: message.session,
    sequence: message.sequence,
    operation: message.operation,
    mayApply: false,
    maxDelayMs,
  };
}

export function toReadRequest(
  { connection, principal, credential = '' }: RequestOrigin,
  message: ReadMessage,
  now: Millis,
): ReadRequest {
  return {
    kind: 'read',
    connection,
    principal,
    credential,
    id: message.id,
    receivedAt: now,
    deadline: now + Math.min(message.timeoutMs, MAX_TIMEOUT_MS),
    settled: false,
    level: message.level,
    minRevision: message.minRevision,
    query: message.query,
    bytes: queryBytes(message.query),
  };
}

/**
 * The minimum interval between two scans for expired requests, because a scan examines all open requests. So
 * a request may time out this much after its deadline.
 */
const EXPIRY_SCAN_INTERVAL_MS = 5;

/** The estimated memory of a request in bytes, excluding its encoded write operation or its query. */
const REQUEST_OVERHEAD_BYTES = 256;

/**
 * A principal's requests may use this multiple of the request memory that is still free. So a single
 * principal can fill at most three quarters of the memory.
 */
const FREE_MEMORY_MULTIPLE = 3;

export class RequestTable {
  /** The current time, updated at each event and each event-loop turn. */
  now: Millis = 0;
  /** The memory of the open requests. Each connection with open requests holds its principal's account. */
  readonly memory: MemoryBudget;
  readonly #open = new Map<ConnectionId, SequenceMap<ClientRequest>>();
  readonly #emptied = new IdleMapLimiter();
  readonly #weights: PrincipalWeights | undefined;
  readonly #counts = { write: 0, read: 0, renewal: 0 };
  /** A lower bound for the earliest deadline of all open requests. */
  #nextDeadline: Millis = Number.POSITIVE_INFINITY;
  #scannedAt: Millis = Number.NEGATIVE_INFINITY;
  readonly #abandoned: (request: ClientRequest) => void;

  /** `abandoned` is called for each request whose client no longer waits for the response. */
  constructor(weights?: PrincipalWeights, abandoned: (request: ClientRequest) => void = () => {}) {
    this.#weights = weights;
    this.memory = new MemoryBudget(FREE_MEMORY_MULTIPLE, weights);
    this.#abandoned = abandoned;
  }

  get count(): number {
    return this.#counts.write + this.#counts.read + this.#counts.renewal;
  }

  /**
   * Returns the number of open requests of one kind. Renewals that the leader may delay for batching are not
   * counted as writes, because they stay open for long without causing load.
   */
  countOf(kind: LoadKind): number {
    return this.#counts[kind];
  }

  /** When to check for expired requests. */
  get nextScanAt(): Millis {
    return Math.max(this.#nextDeadline, this.#scannedAt + EXPIRY_SCAN_INTERVAL_MS);
  }

  openConnection(connection: ConnectionId): void {
    this.#open.set(connection, new SequenceMap(this.#emptied));
  }

  inFlight(connection: ConnectionId): number {
    return this.#open.get(connection)?.size ?? 0;
  }

  /**
   * Returns the total size of a connection's pending lease and session renewals. Scans all requests of the
   * connection.
   */
  openRenewalBytes(connection: ConnectionId): number {
    let bytes = 0;
    for (const request of this.#open.get(connection)?.values() ?? []) {
      if (request.kind === 'write' && isRenewal(request.operation)) bytes += request.operation.length;
    }
    return bytes;
  }

  /**
   * Returns how many open requests a connection may have as its fair share of the node's limit (the parameter
   * `of`). The limit is divided among the active principals by weight. Each principal's part is then divided
   * equally among that principal's active connections.
   */
  fairShare({ connection, principal }: RequestOrigin, of: number): number {
    const busy = this.memory.accountOf(principal)?.holders ?? 0;
    const weight = quotaWeightOf(this.#weights, principal);
    const all = this.memory.openWeight + (busy === 0 ? weight : 0);
    return (of * weight) / all / (busy + (this.inFlight(connection) === 0 ? 1 : 0));
  }

  has(connection: ConnectionId, id: RequestId): boolean {
    return this.#open.get(connection)?.has(id) ?? false;
  }

  /** Adds a request of an open connection. The caller must have rejected an id that is already in use. */
  add(request: ClientRequest): void {
    const requests = this.#open.get(request.connection);
    invariant(requests !== undefined, 'the connection of a new request must be open');
    invariant(!requests.has(request.id), 'the id of a new request must be unused');
    const account = requests.size === 0 ? undefined : this.memory.accountOf(request.principal);
    this.memory.reserve(account ?? this.memory.open(request.principal), requestMemoryBytes(request));
    requests.set(request.id, request);
    this.#counts[loadKindOf(request)] += 1;
    this.#nextDeadline = Math.min(this.#nextDeadline, request.deadline);
  }

  /** Closes a request, which must be open, and releases its memory. */
  settle(request: ClientRequest): void {
    invariant(!request.settled, 'a request must be settled only once');
    request.settled = true;
    const requests = this.#open.get(request.connection);
    requests?.delete(request.id);
    this.#counts[loadKindOf(request)] -= 1;
    const account = this.memory.accountOf(request.principal);
    if (account === undefined) return;
    this.memory.reserve(account, -requestMemoryBytes(request));
    if (requests?.size === 0) this.memory.close(account);
  }

  /** Closes a request without a response, because its client has cancelled it. */
  cancel(connection: ConnectionId, id: RequestId): void {
    const request = this.#open.get(connection)?.get(id);
    if (request !== undefined) this.#abandon(request);
  }

  #abandon(request: ClientRequest): void {
    if (request.settled) return;
    this.settle(request);
    this.#abandoned(request);
  }

  /** Abandons all open requests of a closed connection, without responding to them. */
  closeConnection(connection: ConnectionId): void {
    for (const request of this.#open.get(connection)?.values() ?? []) this.#abandon(request);
    this.#open.delete(connection);
  }

  /** Returns the open requests whose deadline has passed. */
  expired(now: Millis): ClientRequest[] {
    if (now < this.nextScanAt) return [];
    const expired: ClientRequest[] = [];
    this.#scannedAt = now;
    this.#nextDeadline = Number.POSITIVE_INFINITY;
    for (const request of this.all()) {
      if (request.deadline <= now) expired.push(request);
      else this.#nextDeadline = Math.min(this.#nextDeadline, request.deadline);
    }
    return expired;
  }

  *all(): Generator<ClientRequest> {
    for (const requests of this.#open.values()) if (requests.size > 0) yield* requests.values();
  }
}

function loadKindOf(request: ClientRequest): LoadKind {
  return request.kind === 'write' && request.maxDelayMs > 0 ? 'renewal' : request.kind;
}

function requestMemoryBytes(request: ClientRequest): number {
  return REQUEST_OVERHEAD_BYTES + (request.kind === 'write' ? request.operation.length : request.bytes);
}

/**
 * The estimated memory overhead of one key, condition or transaction step in a query, excluding its key and
 * value bytes.
 */
const ITEM_BYTES = 128;

/** Estimates the memory of a waiting query. */
function queryBytes(query: AnyQuery): number {
  return isMetadata(query) ? ITEM_BYTES + variableBytesOf(query) : stepBytes(query);
}

function stepBytes(step: ReadStep): number {
  if (step.type === 'historical') return stepBytes(step.read);
  if (step.type === 'scan') return ITEM_BYTES + rangeBytes(step.range);
  if (step.type === 'get') return sumBy(step.keys, ({ length }) => ITEM_BYTES + length);
  return ITEM_BYTES + sumBy(step.when, compareBytes) + sumBy([...step.do, ...step.otherwise], stepBytes);
}

function compareBytes({ target, operand }: Compare): number {
  return ITEM_BYTES + rangeBytes(target) + (operand.type === 'value' ? ITEM_BYTES + operand.value.length : 0);
}

function rangeBytes({ start, end }: KeyRange): number {
  return start.length + (end?.length ?? 0);
}
