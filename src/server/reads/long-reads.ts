/**
 * Runs reads that may take long: transactions, which compare any number of keys, and reads of earlier revisions. A long
 * read is spread over several event-loop turns. Only one runs at a time, and clients are served round-robin. No entries
 * are applied during a long read, so that it sees a single state. Linearizable reads that need those entries wait too.
 *
 * After a long read, the waiting entries get as much time as that read took, before the next long read may begin:
 *
 *   long reads         ▓▓▓▓ a ▓▓▓▓           ▓▓ b ▓▓
 *   applying entries              ▓▓▓▓▓▓▓▓▓▓▓       ▓▓▓▓▓▓▓
 */
import type { CallerWeights } from '../../kv/contract/caller.ts';
import type { AnyQueryResult } from '../../kv/contract/operation.ts';
import type { Millis } from '../../raft/contract/types.ts';
import { ReadQueues } from './read-queues.ts';
import type { ReadRequest } from '../contract/requests.ts';

/**
 * No entries are applied while a long read runs. If more than this many bytes of committed entries pile up, the read is
 * aborted, and restarts after they have been applied.
 */
const ENTRIES_BYTES_MAX = 16 * 1024 * 1024;
/**
 * The longest time that a long read may keep entries from being applied. Comparing a million keys takes about two
 * seconds, and writes time out after five by default.
 */
const HELD_MS_MAX: Millis = 4_000;
/**
 * A read that finishes within this many steps of work (about 2 µs each) is answered at once, without queueing. Most
 * read-only transactions are that short.
 */
const FEW_STEPS = 64;
/**
 * The cost, in steps of about 2 µs, of trying to answer a read at once and then having to queue it. The cost is high
 * because the attempt may have loaded a whole page of keys.
 */
const VAIN_STEPS = 256;
/** Converts the size of an answer into steps of work: encoding and sending this many bytes takes about 2 µs. */
const BYTES_PER_STEP = 512;

/** The entries that wait to be applied. */
export interface EntriesWaiting {
  /** True if committed entries wait to be applied, even if they have no payload and `waitingBytes` is 0. */
  readonly isBehind: boolean;
  readonly waitingBytes: number;
}

export interface LongRead {
  readonly request: ReadRequest;
  readonly work: Iterator<unknown, AnyQueryResult>;
  /** Sends the result to the client, and returns the size of the answer in bytes. */
  readonly answer: (result: AnyQueryResult) => number;
}

export class LongReads {
  readonly #stepsPerTurn: number;
  readonly #waiting: ReadQueues;
  #current: LongRead | null = null;
  #begunAt: Millis = 0;
  /** Since when the current read has kept committed entries from being applied; null if no entries wait for it. */
  #holdsUpSince: Millis | null = null;
  /** Until this time, applying committed entries has priority over beginning the next long read. */
  #restsUntil: Millis = 0;
  #isOpen = false;
  /**
   * The work budget that is left in this event-loop turn for trying new reads without queueing them, in steps of about
   * 2 µs.
   */
  #aheadSteps: number;

  /** `stepsPerTurn` is the work that long reads may do in one event-loop turn, in steps of about 2 µs. */
  constructor(stepsPerTurn: number, weights?: CallerWeights) {
    this.#waiting = new ReadQueues(weights);
    this.#stepsPerTurn = stepsPerTurn;
    this.#aheadSteps = stepsPerTurn;
  }

  /** True while a long read is in progress. No entry may be applied then, so that the read sees a single state. */
  get holdsState(): boolean {
    return this.#current !== null;
  }

  /** Whether a long read is running or queued, so that the event loop should run again at once. */
  get isWanted(): boolean {
    return this.#current !== null || !this.#waiting.isEmpty;
  }

  /**
   * True while `turn` resubmits a read that it has removed from the queue. The read comes back through `take`, which
   * must then start it instead of queueing it again.
   */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /**
   * Answers a short read at once, even while a long read is in progress. Queues any other read. When `turn` later
   * resubmits a queued read through this method, that read becomes the current long read.
   */
  take(read: LongRead): void {
    if (this.#isOpen) {
      this.#current = read;
      return;
    }
    const steps = advance(read, Math.min(FEW_STEPS, this.#aheadSteps));
    this.#aheadSteps -= steps ?? VAIN_STEPS;
    if (steps === null) this.#waiting.push(read.request);
  }

  /**
   * Runs long reads until the work budget of one event-loop turn is used up. To start a queued read, this method calls
   * `ask`. That callback checks the read again, and passes it to `take` if it may still run.
   */
  turn(now: Millis, entries: EntriesWaiting, ask: (request: ReadRequest) => void): void {
    if (this.#current === null || !entries.isBehind) this.#holdsUpSince = null;
    else this.#holdsUpSince ??= now;
    const isTooLong = this.#holdsUpSince !== null && now - this.#holdsUpSince > HELD_MS_MAX;
    if (this.#current !== null && (isTooLong || entries.waitingBytes > ENTRIES_BYTES_MAX)) {
      this.#waiting.push(this.#current.request);
      this.#end(now);
    }
    this.#aheadSteps = this.#stepsPerTurn;
    let stepsLeft = this.#stepsPerTurn;
    while (stepsLeft > 0) {
      if (this.#current === null && now < this.#restsUntil && entries.isBehind) return;
      const read = this.#current ?? this.#next(now, ask);
      if (read === null) return;
      const steps = advance(read, stepsLeft);
      if (steps !== null || read.request.settled) this.#end(now);
      stepsLeft -= steps ?? stepsLeft;
    }
  }

  #takeFirst(): ReadRequest | undefined {
    for (let { first } = this.#waiting; first !== null; { first } = this.#waiting) {
      const queue = this.#waiting.take(first);
      const request = queue?.takeFirst();
      if (queue !== undefined && queue.length > 0) this.#waiting.add(first, queue);
      if (request !== undefined) return request;
    }
    return undefined;
  }

  #next(now: Millis, ask: (request: ReadRequest) => void): LongRead | null {
    this.#begunAt = now;
    while (this.#current === null) {
      const request = this.#takeFirst();
      if (request === undefined) return null;
      this.#isOpen = true;
      ask(request);
      this.#isOpen = false;
    }
    return this.#current;
  }

  #end(now: Millis): void {
    this.#current = null;
    this.#holdsUpSince = null;
    this.#restsUntil = now + (now - this.#begunAt);
  }
}

/**
 * Runs a read for at most `stepsMax` steps, and answers it if it finishes. Returns the steps used, including those for
 * the answer, or null if the read is unfinished or its client no longer waits.
 */
function advance({ request, work, answer }: LongRead, stepsMax: number): number | null {
  for (let steps = 1; steps <= stepsMax && !request.settled; steps += 1) {
    const { done, value } = work.next();
    if (done === true) return steps + answer(value) / BYTES_PER_STEP;
  }
  return null;
}
