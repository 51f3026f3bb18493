/** Queues waiting reads. The queue of each connection is one task in a lane of the scheduler. */
import type { ConnectionId } from '../../contract/loop-types.ts';
import type { Lane, LaneTask } from '../../scheduling/lane.ts';
import { RequestQueue } from '../requests/request-queue.ts';
import type { ReadRequest, RequestOrigin } from '../requests/request-table.ts';

interface ConnectionReads extends LaneTask {
  readonly requests: RequestQueue<ReadRequest>;
  isPaused: boolean;
}

export class ReadQueues {
  readonly #lane: Lane;
  readonly #serve: (request: ReadRequest) => void;
  readonly #queues = new Map<ConnectionId, ConnectionReads>();

  /** `serve` is called for each read when the lane has time for it. */
  constructor(lane: Lane, serve: (request: ReadRequest) => void) {
    this.#lane = lane;
    this.#serve = serve;
  }

  /**
   * Queues a read. A connection that has just begun to wait is served before its principal's other
   * connections.
   */
  push(request: ReadRequest): void {
    const queue = this.#queueOf(request);
    queue.requests.push(request);
    if (!queue.isPaused) this.#lane.add(queue, 'urgent');
  }

  isPaused(connection: ConnectionId): boolean {
    return this.#queues.get(connection)?.isPaused ?? false;
  }

  /** Keeps the reads of a connection waiting until `resume` is called. */
  pause(sender: RequestOrigin): void {
    const queue = this.#queueOf(sender);
    queue.isPaused = true;
    this.#lane.delete(queue);
  }

  resume(connection: ConnectionId): void {
    const queue = this.#queues.get(connection);
    if (queue === undefined) return;
    queue.isPaused = false;
    if (queue.requests.length > 0) this.#lane.add(queue);
    else this.removeConnection(connection);
  }

  removeConnection(connection: ConnectionId): void {
    const queue = this.#queues.get(connection);
    if (queue !== undefined) this.#lane.delete(queue);
    this.#queues.delete(connection);
  }

  #queueOf({ connection, principal }: RequestOrigin): ConnectionReads {
    const existing = this.#queues.get(connection);
    if (existing !== undefined) return existing;
    const requests = new RequestQueue<ReadRequest>();
    const run = (): 'done' | 'more' => {
      const request = requests.takeFirst();
      if (request !== undefined) this.#serve(request);
      if (requests.length > 0) return 'more';
      if (!queue.isPaused) this.#queues.delete(connection);
      return 'done';
    };
    const queue: ConnectionReads = { principal, requests, isPaused: false, run };
    this.#queues.set(connection, queue);
    return queue;
  }
}
