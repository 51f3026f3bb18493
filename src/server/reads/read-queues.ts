/**
 * Queues waiting reads, with one queue for each connection. Callers (client identities) are served round-robin, and so
 * are the connections of each caller.
 */
import type { Caller, CallerWeights } from '../../kv/contract/caller.ts';
import { CallerTurns } from '../contract/caller-turns.ts';
import type { ConnectionId } from '../contract/loop-io.ts';
import type { ReadRequest, Sender } from '../contract/requests.ts';
import { WaitingList } from '../contract/waiting-list.ts';

type Line = WaitingList<ReadRequest>;

export class ReadLines {
  readonly #turns: CallerTurns<ConnectionId, Line>;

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

  lineOf({ caller, connection }: Sender): Line | undefined {
    return this.#turns.find(caller, connection);
  }

  /**
   * Removes and returns the queue of a connection. In the round-robin, this counts as serving the connection's caller
   * once.
   */
  take({ caller, connection }: Sender): Line | undefined {
    return this.#turns.take(caller, connection);
  }

  /** Adds the queue of a connection behind the other connections of the same caller. */
  add({ caller, connection }: Sender, line: Line): void {
    this.#turns.add(caller, connection, line);
  }

  push(request: ReadRequest): void {
    const line = this.lineOf(request);
    if (line === undefined) this.add(request, lineOf([request]));
    else line.push(request);
  }
}

export function lineOf(requests: readonly ReadRequest[]): Line {
  const line = new WaitingList<ReadRequest>();
  for (const request of requests) line.push(request);
  return line;
}
