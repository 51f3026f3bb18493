/** The invariants of a queue, judged by what its producer and its workers see. Times are the simulator's true time. */
import { InvariantViolation } from '../../invariants/model/invariant.ts';

export const MAX_ATTEMPTS = 3;
export const BACKOFF_MS = 150;

/** What the invariants need to know of a job that a worker holds. */
export interface Attempt {
  readonly attempt: number;
  readonly lost: AbortSignal;
}

/** What the store has of a job when the queue has become empty. */
export interface JobEnd {
  /** How often a worker has finished the job with a fenced transaction that stores a result. */
  readonly results: number;
  /** The attempts of a dead job; undefined if it is not dead. */
  readonly deadAfter: number | undefined;
}

interface TrackedJob {
  isAcknowledged: boolean;
  earliestMs: number;
  attempts: number;
  /** Whether a worker has tried to finish the job without storing a result. */
  wasHandled: boolean;
  readonly holders: Set<Attempt>;
}

export class QueueInvariants {
  readonly counts = new Map<string, number>();
  readonly #jobs = new Map<string, TrackedJob>();
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  get names(): readonly string[] {
    return [...this.#jobs.keys()];
  }

  count(situation: string): void {
    this.counts.set(situation, (this.counts.get(situation) ?? 0) + 1);
  }

  onPush(name: string, delayMs: number): void {
    const earliestMs = this.#now() + delayMs;
    this.#jobs.set(name, {
      isAcknowledged: false,
      earliestMs,
      attempts: 0,
      wasHandled: false,
      holders: new Set(),
    });
  }

  onAcknowledged(name: string): void {
    this.#job(name).isAcknowledged = true;
  }

  onStart(name: string, held: Attempt): void {
    const job = this.#job(name);
    const what = `attempt ${held.attempt} at ${name}`;
    if (this.#now() < job.earliestMs)
      this.#violated('a job never starts early', `${what} began ${job.earliestMs - this.#now()} ms early`);
    if ([...job.holders].some(({ lost }) => !lost.aborted))
      this.#violated('a job has one holder at a time', `${what} began before the last holder was told`);
    if (held.attempt <= job.attempts || held.attempt > MAX_ATTEMPTS)
      this.#violated('every attempt at a job is counted', `${what} followed attempt ${job.attempts}`);
    if (job.holders.size > 0) this.count('jobs taken over from a lost worker');
    job.attempts = held.attempt;
    job.holders.add(held);
    job.earliestMs = this.#now() + backoffMs(held);
  }

  /** Called just before the worker ends the attempt. */
  onEnd(name: string, held: Attempt, how: 'handled' | 'stored' | 'failed'): void {
    const job = this.#job(name);
    job.holders.delete(held);
    job.wasHandled ||= how === 'handled';
    if (!held.lost.aborted) job.earliestMs = this.#now() + backoffMs(held);
  }

  checkEnd(name: string, { results, deadAfter }: JobEnd): void {
    const { isAcknowledged, wasHandled } = this.#job(name);
    const ends = results + (deadAfter === undefined ? 0 : 1);
    if (ends > 1)
      this.#violated('a job ends once', `${name} has ${results} results, and dead is ${deadAfter}`);
    if (ends === 0 && isAcknowledged && !wasHandled)
      this.#violated('each job is finished or dead', `${name} is lost`);
    if (deadAfter !== undefined && deadAfter !== MAX_ATTEMPTS)
      this.#violated('every attempt at a job is counted', `${name} is dead after ${deadAfter} attempts`);
    this.count(deadAfter === undefined ? 'finished jobs' : 'dead jobs');
  }

  checkNothingLeft(keys: number): void {
    if (keys > 0) this.#violated('an empty queue leaves no keys', `${keys} are left`);
  }

  #job(name: string): TrackedJob {
    return this.#jobs.get(name) ?? this.#violated('a queue has only the jobs that were pushed', name);
  }

  #violated(invariant: string, detail: string): never {
    throw new InvariantViolation(invariant, null, this.#now(), detail);
  }
}

function backoffMs({ attempt }: Attempt): number {
  return BACKOFF_MS * 2 ** (attempt - 1);
}
