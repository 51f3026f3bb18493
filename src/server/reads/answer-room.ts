/**
 * Decides when a read is answered. A thousand reads of 1 MiB each would block the loop until a gigabyte was read and
 * sent. So answers are charged to the scheduler's lane `reads`, and the reads beyond its budget wait here.
 *
 * - A client that consumes its answers gets a limited amount in each turn, round-robin with other clients.
 * - If a client does not consume its answers, its reads wait until it does, or until they time out.
 * - If the unconsumed answers of one caller (client identity) use too much memory, the reads of all its connections
 *   wait (clients/client-memory.ts).
 *
 * Reads that need no leader are answered as they arrive, between two turns, and count towards the same limits.
 *
 * Only requests are queued, never answers. An answer is computed from the state once the limits allow sending it.
 */
import type { Caller } from '../../kv/contract/caller.ts';
import type { AnswerMemory } from '../contract/loop-io.ts';
import type { ReadRequest, Sender } from '../contract/requests.ts';
import type { Lane, Micros } from '../scheduling/lane.ts';
import { RESPONSE_BYTES_PER_US } from '../scheduling/scheduler.ts';
import { ReadQueues } from './read-queues.ts';

/** The cost of finding and sending a record, however small it is. */
const RECORD_US: Micros = 3;
/**
 * Answers that cost less than this (1 KiB) are not charged. This is safe because each client has a limited number of
 * open requests, so its small answers total at most 1 MiB.
 */
const MIN_CHARGED_US: Micros = 4;

export class AnswerRoom {
  readonly #lane: Lane;
  readonly #memory: AnswerMemory;
  readonly #waiting: ReadQueues;

  /** `answer` is called for each waiting read when it may be answered. */
  constructor(lane: Lane, memory: AnswerMemory, answer: (request: ReadRequest) => void) {
    this.#lane = lane;
    this.#memory = memory;
    this.#waiting = new ReadQueues(lane, answer);
  }

  has({ connection, caller }: Sender): boolean {
    return !this.#waiting.isPaused(connection) && this.#lane.mayRun(caller);
  }

  wait(request: ReadRequest): void {
    this.#waiting.push(request);
  }

  /** Charges an answer with this size and this number of records. Returns its cost. */
  sent(principal: Caller, bytes: number, records: number): Micros {
    const costUs = Math.max(bytes / RESPONSE_BYTES_PER_US, records * RECORD_US);
    if (costUs < MIN_CHARGED_US) return costUs;
    this.#lane.charge(principal, costUs);
    this.#memory.willSend(bytes);
    return costUs;
  }

  /**
   * Whether this client's reads must wait: its connection has backpressure, or unread answers to the same caller
   * (client identity) use too much memory.
   */
  waitsFor({ connection, caller }: Sender): boolean {
    return this.#waiting.isPaused(connection) || !this.#memory.hasRoomFor(caller);
  }

  isSlow(client: Sender, isSlow: boolean): void {
    if (isSlow) this.#waiting.pause(client);
    else this.#waiting.resume(client.connection);
  }

  forget({ connection }: Sender): void {
    this.#waiting.forget(connection);
  }
}
