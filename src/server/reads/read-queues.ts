/** Queues waiting reads. The queue of each connection is one task in a lane of the scheduler. */
import type { ConnectionId } from '../contract/loop-io.ts';
import type { ReadRequest, Sender } from '../contract/requests.ts';
import { WaitingList } from '../contract/waiting-list.ts';
import type { Lane, Task } from '../scheduling/lane.ts';

interface Queue extends Task {
  readonly requests: WaitingList<ReadRequest>;
  isPaused: boolean;
}

export class ReadQueues {
  readonly #lane: Lane;
  readonly #serve: (request: ReadRequest) => void;
  readonly #queues = new Map<ConnectionId, Queue>();

  /** `serve` is called for each read when the lane has time for it. */
  constructor(lane: Lane, serve: (request: ReadRequest) => void) {
    this.#lane = lane;
    this.#serve = serve;
  }

  /** A connection that has not been served since it began to wait goes ahead of its principal's other connections. */
  push(request: ReadRequest): void {
    const queue = this.#queueOf(request);
    queue.requests.push(request);
    if (!queue.isPaused) this.#lane.add(queue, 'urgent');
  }

  isPaused(connection: ConnectionId): boolean {
    return this.#queues.get(connection)?.isPaused ?? false;
  }

  /** Keeps the reads of a connection waiting until `resume` is called. */
  pause(sender: Sender): void {
    const queue = this.#queueOf(sender);
    queue.isPaused = true;
    this.#lane.delete(queue);
  }

  resume(connection: ConnectionId): void {
    const queue = this.#queues.get(connection);
    if (queue === undefined) return;
    queue.isPaused = false;
    if (queue.requests.length > 0) this.#lane.add(queue);
    else this.forget(connection);
  }

  forget(connection: ConnectionId): void {
    const queue = this.#queues.get(connection);
    if (queue !== undefined) this.#lane.delete(queue);
    this.#queues.delete(connection);
  }

  #queueOf({ connection, caller }: Sender): Queue {
    const known = this.#queues.get(connection);
    if (known !== undefined) return known;
    const requests = new WaitingList<ReadRequest>();
    const run = (): 'done' | 'more' => {
      const request = requests.takeFirst();
      if (request !== undefined) this.#serve(request);
      if (requests.length > 0) return 'more';
      if (!queue.isPaused) this.#queues.delete(connection);
      return 'done';
    };
    const queue: Queue = { principal: caller, requests, isPaused: false, run };
    this.#queues.set(connection, queue);
    return queue;
  }
}
