/**
 * Queues waiting reads, with one queue for each connection. Callers (client identities) are served round-robin, and so
 * are the connections of each caller.
 */
import type { Caller, CallerWeights } from '../../kv/contract/caller.ts';
import { CallerTurns } from '../contract/caller-turns.ts';
import type { ConnectionId } from '../contract/loop-io.ts';
import type { ReadRequest, Sender } from '../contract/requests.ts';
import { WaitingList } from '../contract/waiting-list.ts';

type Queue = WaitingList<ReadRequest>;

export class ReadQueues {
  readonly #turns: CallerTurns<ConnectionId, Queue>;

  constructor(weights: CallerWeights | undefined) {
    this.#turns = new CallerTurns(weights);
  }

  get isEmpty(): boolean {
    return this.#turns.isEmpty;
  }

  /** The connection to serve next; null if no reads wait. */
  get first(): Sender | null {
    return this.firstOf(() => true);
  }

  /** Returns the next connection to serve among the callers that `mayBeAnswered` accepts, or null. */
  firstOf(mayBeAnswered: (caller: Caller) => boolean): Sender | null {
    const first = this.#turns.firstOf(mayBeAnswered);
    return first === null ? null : { caller: first.caller, connection: first.key };
  }

  queueOf({ caller, connection }: Sender): Queue | undefined {
    return this.#turns.find(caller, connection);
  }

  /**
   * Removes and returns the queue of a connection. In the round-robin, this counts as serving the connection's caller
   * once.
   */
  take({ caller, connection }: Sender): Queue | undefined {
    return this.#turns.take(caller, connection);
  }

  /** Adds the queue of a connection behind the other connections of the same caller. */
  add({ caller, connection }: Sender, queue: Queue): void {
    this.#turns.add(caller, connection, queue);
  }

  push(request: ReadRequest): void {
    const queue = this.queueOf(request);
    if (queue === undefined) this.add(request, queueOf([request]));
    else queue.push(request);
  }
}

export function queueOf(requests: readonly ReadRequest[]): Queue {
  const queue = new WaitingList<ReadRequest>();
  for (const request of requests) queue.push(request);
  return queue;
}
