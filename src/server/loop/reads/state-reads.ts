/**
 * Serves reads from the current state machine, once the scheduler and memory allow it (response-throttle.ts).
 * A short read is served immediately, and a long read is computed in steps (long-reads.ts).
 */
import type { Millis } from '../../../base/clock.ts';
import type { AnyQueryResult } from '../../../kv/contract/operation-and-query-types.ts';
import type { Resumable } from '../../../kv/entry/partially-applied-entry.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { ReadLevel } from '../../../wire/messages/client-protocol.ts';
import type { LoopDeps } from '../../contract/loop-types.ts';
import type { Micros } from '../../scheduling/lane.ts';
import { RequestQueue } from '../requests/request-queue.ts';
import type { ReadRequest } from '../requests/request-table.ts';
import { LongReads } from './long-reads.ts';
import { ResponseThrottle } from './response-throttle.ts';

export type ReadableStateMachine = Pick<
  StateMachine,
  'revision' | 'appliedIndex' | 'isUnfinished' | 'workUs'
>;

/**
 * Computes and sends the responses to reads. `ageMs` is the maximum age of the state; -1 if it is unknown.
 */
export interface ReadResponses {
  /**
   * Returns the result of the read. For a long read, returns an iterator that computes the result in steps;
   * the result reflects the state at the first step.
   */
  execute(request: ReadRequest, level: ReadLevel, ageMs: Millis): Resumable<AnyQueryResult>;
  /** Sends the result to the client, and returns the cost of sending it. */
  respond(request: ReadRequest, level: ReadLevel, ageMs: Millis, result: AnyQueryResult): Micros;
  rejectTooStale(request: ReadRequest, ageMs: Millis | null): void;
}

interface StateReadsParts {
  readonly machine: ReadableStateMachine;
  readonly responses: ReadResponses;
  readonly deps: Pick<LoopDeps, 'clients' | 'scheduler'>;
  readonly resubmitRead: (request: ReadRequest, now: Millis) => void;
}

export class StateReads {
  readonly throttle: ResponseThrottle;
  readonly long: LongReads;
  readonly #machine: ReadableStateMachine;
  readonly #responses: ReadResponses;
  /**
   * Resubmits a read that had to wait. The state has aged meanwhile, so a read's staleness limit must be
   * checked again.
   */
  readonly #resubmitRead: (request: ReadRequest, now: Millis) => void;
  /** Reads of a revision that is not applied yet. */
  readonly #behind = new RequestQueue<ReadRequest>();

  constructor({ machine, responses, deps: { clients, scheduler }, resubmitRead }: StateReadsParts) {
    this.#machine = machine;
    this.#responses = responses;
    const resubmit = (request: ReadRequest): void => resubmitRead(request, scheduler.now);
    this.throttle = new ResponseThrottle(scheduler.reads, clients.memory, resubmit);
    this.long = new LongReads(machine, scheduler, resubmit);
    this.#resubmitRead = resubmitRead;
  }

  respond(request: ReadRequest, level: ReadLevel, ageMs: Millis): void {
    if (request.settled) return;
    if (this.#machine.revision < request.minRevision) return this.#behind.push(request);
    if (this.#machine.isUnfinished || !this.#mayRespond(request)) return this.throttle.enqueue(request);
    const { workUs } = this.#machine;
    const work = this.#responses.execute(request, level, ageMs);
    this.throttle.chargeWork(request.principal, this.#machine.workUs - workUs);
    const respond = (result: AnyQueryResult): Micros =>
      this.#responses.respond(request, level, ageMs, result);
    if ('next' in work) this.long.submit({ request, work, respond });
    else respond(work);
  }

  /**
   * Whether the read may be served now. A long read (one computed over several event-loop turns) that leaves
   * its queue is exempt from the budget of the lane `reads`: it runs in the lane `longReads`.
   */
  #mayRespond(request: ReadRequest): boolean {
    return this.long.isResubmitting ? !this.throttle.isBlocked(request) : this.throttle.mayRespond(request);
  }

  /** Resubmits the reads whose `minRevision` has been reached. Called after entries were applied. */
  onApplied(now: Millis): void {
    if (this.#behind.length === 0) return;
    const { revision } = this.#machine;
    for (const request of this.#behind.takeAll()) {
      if (request.minRevision > revision) this.#behind.push(request);
      else this.#resubmitRead(request, now);
    }
  }
}
