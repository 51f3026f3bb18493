/**
 * Decides when a read is served. A thousand reads of 1 MiB each would block the loop until a gigabyte was
 * read and sent. So responses are charged to the scheduler's lane `reads`, and the reads beyond its budget
 * wait here.
 *
 * - A client that consumes its responses gets a limited amount in each turn, round-robin with other clients.
 * - If a client does not consume its responses, its reads wait until it does, or until they time out.
 * - If the unconsumed responses of one principal use too much memory, the reads of all its connections
 *   wait (clients/client-memory.ts).
 *
 * Reads that need no leader are served as they arrive, between two turns, and count toward the same limits.
 *
 * Only requests are queued, never responses. A response is computed from the state once the limits allow
 * sending it.
 */
import type { Principal } from '../../../kv/contract/principal.ts';
import type { ResponseMemory } from '../../contract/loop-types.ts';
import type { Lane, Micros } from '../../scheduling/lane.ts';
import { RESPONSE_BYTES_PER_US } from '../../scheduling/scheduler.ts';
import type { ReadRequest, RequestOrigin } from '../requests/request-table.ts';
import { ReadQueues } from './read-queues.ts';

/**
 * Responses that cost less than this (1 KiB) are not charged. This is safe because each client has a limited
 * number of open requests, so its small responses total at most 1 MiB.
 */
const MIN_CHARGED_US: Micros = 4;

export class ResponseThrottle {
  readonly #lane: Lane;
  readonly #memory: ResponseMemory;
  readonly #waiting: ReadQueues;

  /** `respond` is called for each waiting read when it may be served. */
  constructor(lane: Lane, memory: ResponseMemory, respond: (request: ReadRequest) => void) {
    this.#lane = lane;
    this.#memory = memory;
    this.#waiting = new ReadQueues(lane, respond);
  }

  mayRespond({ connection, principal }: RequestOrigin): boolean {
    return !this.#waiting.isPaused(connection) && this.#lane.mayRun(principal);
  }

  enqueue(request: ReadRequest): void {
    this.#waiting.push(request);
  }

  /** Charges the work that the state machine has done for a read. */
  chargeWork(principal: Principal, workUs: Micros): void {
    if (workUs >= MIN_CHARGED_US) this.#lane.charge(principal, workUs);
  }

  /** Charges a response of this size. Returns its cost. */
  charge(principal: Principal, bytes: number): Micros {
    const costUs = bytes / RESPONSE_BYTES_PER_US;
    if (costUs < MIN_CHARGED_US) return costUs;
    this.#lane.charge(principal, costUs);
    this.#memory.reserve(bytes);
    return costUs;
  }

  /**
   * Whether this client's reads must wait: its connection has backpressure, or unread responses to the same
   * principal use too much memory.
   */
  isBlocked({ connection, principal }: RequestOrigin): boolean {
    return this.#waiting.isPaused(connection) || !this.#memory.hasBudgetFor(principal);
  }

  setSlow(client: RequestOrigin, isSlow: boolean): void {
    if (isSlow) this.#waiting.pause(client);
    else this.#waiting.resume(client.connection);
  }

  removeConnection({ connection }: RequestOrigin): void {
    this.#waiting.removeConnection(connection);
  }
}
