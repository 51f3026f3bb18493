/**
 * The invariants of a queue, checked against what its producer and its workers see. Times are the simulator's
 * true time.
 */

import type { Job } from '../../../../src/client/queues/job.ts';
import { ABANDONED_ERROR } from '../../../../src/ops/queue-records.ts';
import { InvariantViolation } from '../../invariants/model/invariant.ts';
import { maxSkewGainMs } from '../../model/time-of-day.ts';

export const MAX_ATTEMPTS = 3;
export const BACKOFF_MS = 150;

// Guarantees: QUEUE-9
const COUNTED = 'every attempt at a job is counted';
// Guarantees: QUEUE-7
const ONE_HOLDER = 'a job has one holder at a time';
// Guarantees: QUEUE-7
const ENDS_ONCE = 'a job ends once';
// Guarantees: QUEUE-3
const REMOVED = 'a removed job does not run';
// Guarantees: QUEUE-14
const ONE_JOB = 'no occurrence of a schedule gets two jobs';
// Guarantees: QUEUE-15
export const SCHEDULE_CONTINUES = 'a schedule continues while a worker runs';
// Guarantees: QUEUE-16
export const PAUSE_HOLDS = 'a paused queue starts no job';
/** The invariant that says which jobs may exist, by the way in which a job was pushed. */
const EXISTENCE = {
  alone: 'a queue has only the jobs that were pushed',
  // Guarantees: QUEUE-2
  repeated: 'a repeated push adds no job',
  // Guarantees: QUEUE-2
  transaction: 'a job exists exactly if its transaction committed',
} as const;

export type JobOrigin = keyof typeof EXISTENCE;
type Attempt = Pick<Job, 'id' | 'attempt' | 'lastError' | 'lost'>;

/**
 * How a worker tries to end an attempt. `stored` is a transaction that stores a result and completes the job.
 */
export type AttemptOutcome =
  | { readonly how: 'handled' | 'stored' | 'failed' | 'failedForGood' }
  | { readonly how: 'givenBack'; readonly delayMs: number };

/** What the store has of a job when the queue has become empty. */
export interface FinalJobState {
  /** Whether the other write of the transaction that pushed the job is there. */
  readonly hasReceipt: boolean;
  /** How often a worker has stored a result. */
  readonly results: number;
  /** The attempts of a dead job; undefined if it is not dead. */
  readonly deadAfter: number | undefined;
}

interface TrackedJob {
  readonly origin: JobOrigin;
  /** What the producer was told. */
  push: 'unknown' | 'acknowledged' | 'rejected';
  removal: 'none' | 'unknown' | 'acknowledged';
  id: string | undefined;
  earliestMs: number;
  /** The newest attempt that has begun, and its end. */
  last: { readonly held: Attempt; end?: AttemptOutcome['how'] } | undefined;
  /** Whether a worker has tried to finish the job without storing a result. */
  wasHandled: boolean;
}

export class QueueInvariants {
  readonly counts = new Map<string, number>();
  readonly #jobs = new Map<string, TrackedJob>();
  /** The last job of each `dedupId` in the queue without workers. */
  readonly #reservations = new Map<string, { readonly id: string; isReleased: boolean }>();
  /** The ID of the job that has started for each occurrence of the schedule. */
  readonly #occurrences = new Map<string | undefined, string>();
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  get names(): readonly string[] {
    return [...this.#jobs.keys()];
  }

  get occurrenceCount(): number {
    return this.#occurrences.size;
  }

  count(situation: string): void {
    this.counts.set(situation, (this.counts.get(situation) ?? 0) + 1);
  }

  onPush(name: string, origin: JobOrigin, delayMs: number): void {
    const earliestMs = this.#now() + delayMs - maxSkewGainMs(delayMs);
    this.#jobs.set(name, {
      origin,
      push: 'unknown',
      removal: 'none',
      id: undefined,
      earliestMs,
      last: undefined,
      wasHandled: false,
    });
  }

  onPushOutcome(name: string, outcome: TrackedJob['push']): void {
    this.#job(name).push = outcome;
  }

  /** Called whenever a program learns the id of a job. */
  onId(name: string, id: string): void {
    const job = this.#job(name);
    job.id ??= id;
    if (job.id !== id) this.violated(EXISTENCE[job.origin], `${name} has the ids ${job.id} and ${id}`);
  }

  /** Called for a push to the queue without workers, whose jobs exist until they are removed or purged. */
  onReservedPush(dedupId: string, id: string): void {
    const last = this.#reservations.get(dedupId);
    if (last?.isReleased === false && last.id !== id) {
      this.violated(EXISTENCE.repeated, `${dedupId} has the jobs ${last.id} and ${id}`);
    }
    if (last?.isReleased === true && last.id === id) {
      // Guarantees: QUEUE-2
      this.violated('remove and purge release a dedupId', `${dedupId} still belongs to job ${id}`);
    }
    this.#reservations.set(dedupId, { id, isReleased: false });
  }

  onRelease(dedupId: string): void {
    const last = this.#reservations.get(dedupId);
    if (last !== undefined) last.isReleased = true;
  }

  onRemoval(name: string, outcome: TrackedJob['removal']): void {
    const job = this.#job(name);
    job.removal = outcome;
    if (outcome === 'acknowledged' && isHeld(job)) this.violated(REMOVED, `${name} is running`);
  }

  onStart(name: string, held: Attempt): void {
    this.onId(name, held.id);
    const job = this.#job(name);
    const what = `attempt ${held.attempt} at ${name}`;
    if (job.removal === 'acknowledged') this.violated(REMOVED, `${what} began`);
    if (held.lost.aborted) this.violated(ONE_HOLDER, `${what} began after its claim was lost`);
    if (isHeld(job)) this.violated(ONE_HOLDER, `${what} began before the last holder was told`);
    // Only the end of a lease can use up an attempt that no handler has seen, or overrule the end that one
    // asked for.
    const wasAbandoned = held.lastError === ABANDONED_ERROR;
    const expected = (job.last?.held.attempt ?? 0) + (job.last?.end === 'givenBack' ? 0 : 1);
    if (
      held.attempt < expected ||
      held.attempt > Math.min(MAX_ATTEMPTS, wasAbandoned ? Infinity : expected)
    ) {
      this.violated(COUNTED, `${what} began instead of attempt ${expected} of ${MAX_ATTEMPTS}`);
    }
    if (!wasAbandoned && (job.last?.end === 'handled' || job.last?.end === 'failedForGood')) {
      this.violated(ENDS_ONCE, `${what} began after the end ${job.last.end}`);
    }
    if (this.#now() < job.earliestMs) {
      // Guarantees: QUEUE-8
      this.violated('a job never starts early', `${what} began ${job.earliestMs - this.#now()} ms early`);
    }
    if (wasAbandoned) this.count('jobs taken over from a lost worker');
    job.last = { held };
    job.earliestMs = this.#now() + backoffMs(held);
  }

  onScheduledStart({ id, schedule }: Job): void {
    const occurrence = schedule?.dueAt.toJSON();
    const first = this.#occurrences.get(occurrence) ?? id;
    this.#occurrences.set(occurrence, first);
    if (first !== id) this.violated(ONE_JOB, `${occurrence} has the jobs ${first} and ${id}`);
  }

  /**
   * Called just before the worker ends the attempt. The cluster may accept that even if `lost` has aborted.
   */
  onEnd(name: string, held: Attempt, end: AttemptOutcome): void {
    const job = this.#job(name);
    if (job.last?.held !== held) return;
    const isLost = held.lost.aborted;
    job.wasHandled ||= end.how === 'handled';
    // `work` fails the attempt of a handler that returns after it has seen the loss.
    job.last.end = isLost && end.how === 'handled' ? 'failed' : end.how;
    if (!isLost) job.earliestMs = this.#now() + backoffMs(held);
    if (end.how !== 'givenBack') return;
    job.earliestMs = Math.min(job.earliestMs, this.#now() + end.delayMs);
    this.count('jobs given back');
  }

  checkEnd(name: string, { hasReceipt, results, deadAfter }: FinalJobState): void {
    const { origin, push, removal, last, wasHandled } = this.#job(name);
    const isDead = deadAfter !== undefined;
    const hasExisted = last !== undefined || isDead || removal !== 'none';
    const facts = `${name}: its push is ${push}, and it has ${hasExisted ? '' : 'not '}appeared in the queue`;
    if (hasExisted && push === 'rejected') this.violated(EXISTENCE[origin], facts);
    if (origin === 'transaction') {
      if (hasExisted !== hasReceipt || (push === 'acknowledged' && !hasReceipt)) {
        this.violated(
          EXISTENCE.transaction,
          `${facts}; the other write is ${hasReceipt ? 'there' : 'missing'}`,
        );
      }
      this.count(hasReceipt ? 'jobs of committed transactions' : 'pushes of failed transactions');
    }
    if (!hasExisted && push !== 'acknowledged') return;
    const ends = results + Number(isDead) + Number(removal === 'acknowledged');
    if (ends > 1) {
      this.violated(ENDS_ONCE, `${name} has ${results} results; dead: ${isDead}; removal: ${removal}`);
    }
    if (ends === 0 && !wasHandled && removal === 'none') {
      // Guarantees: QUEUE-1
      this.violated('each job is finished, removed or dead', `${name} is lost`);
    }
    if (isDead && last?.end === 'failedForGood' && deadAfter === last.held.attempt) {
      this.count('jobs failed for good');
    } else if (isDead && deadAfter !== MAX_ATTEMPTS) {
      this.violated(COUNTED, `${name} is dead after ${deadAfter} attempts`);
    }
    this.count(isDead ? 'dead jobs' : removal === 'acknowledged' ? 'removed jobs' : 'finished jobs');
  }

  violated(invariant: string, detail: string): never {
    throw new InvariantViolation(invariant, null, this.#now(), detail);
  }

  #job(name: string): TrackedJob {
    return this.#jobs.get(name) ?? this.violated(EXISTENCE.alone, `it has "${name}"`);
  }
}

function isHeld({ last }: TrackedJob): boolean {
  return last !== undefined && last.end === undefined && !last.held.lost.aborted;
}

function backoffMs({ attempt }: Attempt): number {
  return BACKOFF_MS * 2 ** (attempt - 1);
}
