/**
 * Runs reads that may take long: transactions, gets of many values on disk, and reads of earlier
 * revisions. A long read is spread over several event-loop turns. Only one runs at a time, and clients are
 * served round-robin. No entries are applied during a long read, so that it sees a single state. Linearizable
 * reads that need those entries wait too.
 *
 * After a long read, the waiting entries get as much time as that read took, before the next long read may
 * begin:
 *
 *   long reads         ▓▓▓▓ a ▓▓▓▓           ▓▓ b ▓▓
 *   applying entries              ▓▓▓▓▓▓▓▓▓▓▓       ▓▓▓▓▓▓▓
 *
 * If entries had to wait, the read's principal gets no long read for all of that time, even once they are
 * applied (`Scheduler.chargeBlocking`). Otherwise each write of a sequential writer would wait for a whole read.
 */
import type { Millis } from '../../../base/clock.ts';
import type { AnyQueryResult } from '../../../kv/contract/operation-and-query-types.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { Micros } from '../../scheduling/lane.ts';
import type { Scheduler } from '../../scheduling/scheduler.ts';
import type { ReadRequest } from '../requests/request-table.ts';
import { ReadQueues } from './read-queues.ts';

/**
 * No entries are applied while a long read runs. If more than this many bytes of committed entries pile up,
 * the read is aborted, and restarts after they have been applied.
 */
const MAX_ENTRIES_BYTES = 16 * 1024 * 1024;
/**
 * The longest time that a long read may keep entries from being applied. Writes time out after five seconds
 * by default.
 */
const MAX_APPLY_BLOCK_MS: Millis = 4_000;
/**
 * A read that finishes within this time is served immediately. Most read-only transactions are that short.
 */
const MAX_SHORT_READ_US: Micros = 128;

/** The entries that wait to be applied. */
export interface ApplyBacklog {
  /** True if committed entries wait to be applied, even if they have no payload and `waitingBytes` is 0. */
  readonly isBehind: boolean;
  readonly waitingBytes: number;
}

export interface LongRead {
  readonly request: ReadRequest;
  readonly work: Iterator<unknown, AnyQueryResult>;
  /** Sends the result to the client, and returns the cost of sending it. */
  readonly respond: (result: AnyQueryResult) => Micros;
}

export class LongReads {
  readonly #lanes: Pick<Scheduler, 'reads' | 'longReads' | 'chargeBlocking'>;
  readonly #machine: Pick<StateMachine, 'workUs'>;
  readonly #waiting: ReadQueues;
  #current: LongRead | null = null;
  #now: Millis = 0;
  #begunAt: Millis = 0;
  /**
   * Since when the current read has kept committed entries from being applied; null if no entries wait for
   * it.
   */
  #blocksApplySince: Millis | null = null;
  /** Until this time, applying committed entries has priority over beginning the next long read. */
  #yieldsUntil: Millis = 0;
  #isResubmitting = false;

  /**
   * To start a queued read, this object calls `resubmit`. That callback checks the read again, and passes it
   * to `submit` if it may still run.
   */
  constructor(
    machine: Pick<StateMachine, 'workUs'>,
    lanes: Pick<Scheduler, 'reads' | 'longReads' | 'chargeBlocking'>,
    resubmit: (request: ReadRequest) => void,
  ) {
    this.#machine = machine;
    this.#lanes = lanes;
    this.#waiting = new ReadQueues(lanes.longReads, (request) => {
      this.#begunAt = this.#now;
      this.#isResubmitting = true;
      resubmit(request);
      this.#isResubmitting = false;
      this.#continueCurrentRead();
    });
  }

  /**
   * True while a long read is in progress. No entry may be applied then, so that the read sees a single
   * state.
   */
  get blocksApply(): boolean {
    return this.#current !== null;
  }

  /**
   * True while `runWithinBudget` resubmits a read that it has removed from the queue. The read comes back
   * through `submit`, which must then start it instead of queueing it again.
   */
  get isResubmitting(): boolean {
    return this.#isResubmitting;
  }

  /**
   * Serves a short read immediately, even while a long read is in progress. Queues any other read. When
   * `runWithinBudget` later resubmits a queued read through this method, it becomes the current long read.
   */
  submit(read: LongRead): void {
    if (this.#isResubmitting) {
      this.#current = read;
      return;
    }
    const { reads, longReads } = this.#lanes;
    const spent = this.#runSlice(read, Math.min(MAX_SHORT_READ_US, longReads.maxUs));
    reads.charge(read.request.principal, spent.workUs);
    if (spent.responseUs === null) this.#waiting.push(read.request);
  }

  /** Runs long reads until the budget of their lane is used up. */
  runWithinBudget(now: Millis, entries: ApplyBacklog): void {
    if (this.#current === null && !this.#lanes.longReads.hasWork) return;
    this.#now = now;
    if (this.#current === null || !entries.isBehind) this.#blocksApplySince = null;
    else this.#blocksApplySince ??= now;
    const isTooLong = this.#blocksApplySince !== null && now - this.#blocksApplySince > MAX_APPLY_BLOCK_MS;
    if (this.#current !== null && (isTooLong || entries.waitingBytes > MAX_ENTRIES_BYTES)) {
      this.#waiting.push(this.#current.request);
      this.#endRead(this.#current);
    }
    this.#continueCurrentRead();
    const isYielding = now < this.#yieldsUntil && entries.isBehind;
    if (this.#current === null && !isYielding) this.#lanes.longReads.runTasks();
  }

  /**
   * Continues the current read. A read that does not finish uses up the lane's budget, so that no other one
   * begins.
   */
  #continueCurrentRead(): void {
    const read = this.#current;
    if (read === null) return;
    const { longReads } = this.#lanes;
    const { principal } = read.request;
    const spent = this.#runSlice(read, longReads.remainingUs(principal));
    if (spent.responseUs !== null) longReads.charge(principal, spent.workUs + spent.responseUs);
    else if (!read.request.settled) return longReads.charge(principal, longReads.maxUs);
    this.#endRead(read);
  }

  #endRead({ request }: LongRead): void {
    if (this.#blocksApplySince !== null) this.#lanes.chargeBlocking(request.principal, this.#begunAt);
    this.#current = null;
    this.#blocksApplySince = null;
    this.#yieldsUntil = this.#now + (this.#now - this.#begunAt);
  }

  /**
   * Runs a read for about `maxUs`, and serves it if it finishes. Returns the cost of both. `responseUs` is
   * null if the read is unfinished or its client no longer waits.
   */
  #runSlice(
    { request, work, respond }: LongRead,
    maxUs: Micros,
  ): { readonly workUs: Micros; readonly responseUs: Micros | null } {
    const beforeUs = this.#machine.workUs;
    let workUs = 0;
    while (workUs < maxUs && !request.settled) {
      const { done, value } = work.next();
      workUs = this.#machine.workUs - beforeUs;
      if (done === true) return { workUs, responseUs: respond(value) };
    }
    return { workUs, responseUs: null };
  }
}
