/**
 * Limits the bytes of read answers in each event-loop turn. A thousand reads of 1 MiB each would block the loop until a
 * gigabyte was read and sent. So each turn answers only some of the reads, and the others wait here.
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
import type { Caller, CallerWeights } from '../../kv/contract/caller.ts';
import type { AnswerMemory, ConnectionId } from '../contract/loop-io.ts';
import { queueOf, ReadQueues } from './read-queues.ts';
import type { ReadRequest, Sender } from '../contract/requests.ts';
import { TurnBytes } from './turn-bytes.ts';
import type { WaitingList } from '../contract/waiting-list.ts';

const MIB = 1024 * 1024;
/**
 * Answers below this size are exempt from the limits on bytes sent to clients. This is safe because each client has a
 * limited number of open requests, so its small answers total at most 1 MiB.
 */
const COUNTED_BYTES = 1024;

export class AnswerRoom {
  readonly #turn = new TurnBytes({ all: 8 * MIB, each: MIB });
  /**
   * Queued reads of clients that have not been served since they began to wait. `turn` alternates between these clients
   * and those that have been served (`#others`).
   */
  readonly #newcomers: ReadQueues;
  /** Queued reads of clients that have got some of their answers, and wait for the rest. */
  readonly #others: ReadQueues;
  /** Queued reads of slow clients: clients that have not yet consumed the answers already sent (backpressure). */
  readonly #slow = new Map<ConnectionId, WaitingList<ReadRequest>>();
  readonly #memory: AnswerMemory;
  /**
   * True if all waiting reads are blocked, because answers that clients have not read yet use too much memory.
   * `lookAgain` resets this flag.
   */
  #isHeldBack = false;

  constructor(memory: AnswerMemory, weights?: CallerWeights) {
    this.#newcomers = new ReadQueues(weights);
    this.#others = new ReadQueues(weights);
    this.#memory = memory;
  }

  /** Whether a waiting read could be answered, so that the event loop should run again at once. */
  get isWanted(): boolean {
    return !this.#isHeldBack && this.#isWaitedFor;
  }

  get #isWaitedFor(): boolean {
    return !this.#newcomers.isEmpty || !this.#others.isEmpty;
  }

  has(client: Sender): boolean {
    return this.#turn.allows(client.connection) && !this.waitsFor(client);
  }

  /** Called when clients have read buffered answers, so that reads blocked by the memory limit are tried again. */
  lookAgain(): void {
    this.#isHeldBack = false;
  }

  wait(request: ReadRequest): void {
    this.#isHeldBack = false;
    const queue = this.#slow.get(request.connection) ?? this.#others.queueOf(request);
    if (queue === undefined) this.#newcomers.push(request);
    else queue.push(request);
  }

  /**
   * Resets the byte limits for a new event-loop turn, and calls `answer` for the waiting reads that fit within them.
   */
  turn(answer: (request: ReadRequest) => void): void {
    this.#turn.begin();
    if (!this.#isWaitedFor) return;
    const serves = (queues: ReadQueues): boolean => this.#serveFirst(queues, answer);
    // Alternate between new and already served clients, so that neither group can starve the other.
    while ([this.#newcomers, this.#others].filter(serves).length > 0);
    this.#isHeldBack = [this.#newcomers, this.#others].every((queues) => this.#firstOf(queues) === null);
  }

  #firstOf(queues: ReadQueues): Sender | null {
    return queues.firstOf((caller: Caller) => this.#memory.hasRoomFor(caller));
  }

  /**
   * Answers the reads of the first client in the wait queue `queues`. If some of its reads are left over, the client
   * moves to the back of `#others`. Returns false if no client can be served or the byte limit of this event-loop turn
   * is reached.
   */
  #serveFirst(queues: ReadQueues, answer: (request: ReadRequest) => void): boolean {
    const first = this.#firstOf(queues);
    if (first === null || !this.has(first)) return false;
    const requests = queues.take(first)?.takeAll() ?? [];
    const left = requests.filter((request) => {
      const hasRoom = this.has(first);
      if (hasRoom) answer(request);
      return !hasRoom;
    });
    if (left.length > 0) this.#others.add(first, queueOf(left));
    return true;
  }

  sent(connection: ConnectionId, bytes: number): void {
    if (bytes < COUNTED_BYTES) return;
    this.#turn.sent(connection, bytes);
    this.#memory.willSend(bytes);
  }

  /**
   * Whether this client's reads must wait: its connection has backpressure, or unread answers to the same caller
   * (client identity) use too much memory.
   */
  waitsFor({ connection, caller }: Sender): boolean {
    return this.#slow.has(connection) || !this.#memory.hasRoomFor(caller);
  }

  isSlow(client: Sender, isSlow: boolean): void {
    const queue = this.forget(client) ?? queueOf([]);
    if (isSlow) this.#slow.set(client.connection, queue);
    else if (queue.length > 0) this.#others.add(client, queue);
  }

  /** Removes the client from all queues, and returns its waiting reads. */
  forget(client: Sender): WaitingList<ReadRequest> | undefined {
    const slow = this.#slow.get(client.connection);
    this.#slow.delete(client.connection);
    return slow ?? this.#others.take(client) ?? this.#newcomers.take(client);
  }
}
