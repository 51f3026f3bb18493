/**
 * Finds and claims jobs. Workers do not take turns: each reads the oldest ready jobs, and sends one transaction that
 * claims the first of them that is still ready. So jobs start in order, and workers that read the same list get
 * different jobs. Workers also make due jobs ready and fail abandoned ones, because the nodes know nothing of queues.
 */
import { QuorateError } from '../../wire/errors.ts';
import { checkInteger, type TimeoutAndSignal } from '../arguments/checked-options.ts';
import type { Lease } from '../leases/lease.ts';
import { CLEANUP_LIMITS } from '../requests/request-sender.ts';
import { isLeaseGone, type LockOptions, TTL_MS } from './lock-handle.ts';
import { withNameInError } from './named-errors.ts';
import type { Claim } from './queue-job.ts';
import type { JobState, QueueHead, QueueStore, StoredJob } from './queue-store.ts';
import { WaitDeadline } from './wait-deadline.ts';
import { isTransient } from '../engine/rules/retry-policy.ts';

/** What a worker can take on now. */
export interface Capacity {
  /** The number of jobs that it can start; at least 1. */
  readonly free: number;
  /** Whether it may start a job that must run alone. */
  readonly isIdle: boolean;
}

interface ClaimTerms {
  readonly deadline: WaitDeadline;
  /** Whether the caller wants to hear of outages. Its requests then end after the client's `timeoutMs`. */
  readonly reportsErrors: boolean;
  readonly ttlMs: number;
  readonly who: string;
}

/**
 * Bounds of the number of jobs that one claim tries. The number follows how many of them other workers took first. Each
 * costs four of the 128 operations that a transaction has by default.
 */
const MIN_CANDIDATES = 2;
const MAX_CANDIDATES = 16;
/** The claims that a worker sends at once. */
const MAX_CLAIMS = 32;
/** A worker estimates cluster time from a reading for this long. That bounds the effect of a clock that stood still. */
const READING_VALID_MS = 60_000;
const MIN_TTL_MS = 100;

export class QueueClaimer<Out> {
  readonly #store: QueueStore<Out>;
  #candidates = MIN_CANDIDATES;
  /** The last reading of cluster time. It only decides when to read again, never whether a job is due. */
  #reading = { clusterMs: 0, atMs: -Infinity };

  constructor(store: QueueStore<Out>) {
    this.#store = store;
  }

  /**
   * Whether this attempt is the job's last, and the worker of the previous one died. Either this job killed that
   * process, or another job in it did. If the attempt runs alone, only the guilty job ends as dead.
   */
  mustRunAlone(attempt: number, state: JobState): boolean {
    return state.wasAbandoned === true && attempt >= this.#store.maxAttempts(state);
  }

  /**
   * Waits for jobs and claims them. Returns none only if the next job must run alone and the worker is not idle.
   * `onTransient` is called with each error that the wait outlasts.
   */
  async claim(
    options: LockOptions,
    capacity: () => Capacity,
    onTransient?: (error: QuorateError) => void,
  ): Promise<readonly Claim<Out>[]> {
    const { context, prefix } = this.#store;
    const { ttlMs = TTL_MS, who = context.who } = options;
    if (typeof who !== 'string') throw new QuorateError('INVALID_ARGUMENT', '"who" must be a string');
    const deadline = new WaitDeadline(context.calls, prefix, options);
    const terms = {
      deadline,
      who,
      reportsErrors: onTransient !== undefined,
      ttlMs: checkInteger('ttlMs', ttlMs, MIN_TTL_MS),
    };
    const look = (): Promise<readonly Claim<Out>[] | null> =>
      this.#look(terms, capacity).catch((error: unknown) => {
        if (!isTransient(error)) throw error;
        // If the deadline has cut a request short, this throws the error that speaks of the whole wait.
        if (error.code === 'TIMEOUT') deadline.limits();
        onTransient?.(error);
        throw error;
      });
    for (;;) {
      const claims = await withNameInError(prefix, deadline.repeat(look));
      if (claims !== null) return claims;
    }
  }

  /** Reads the head of the queue and acts on it. Returns null if the caller must look again. */
  async #look(terms: ClaimTerms, capacity: () => Capacity): Promise<readonly Claim<Out>[] | null> {
    const { deadline } = terms;
    const wanted = Math.min(capacity().free, MAX_CLAIMS);
    const read = (): Promise<QueueHead> => this.#store.head(wanted * this.#candidates, this.#limits(terms));
    let head = await read();
    if (head.hasAbandoned) await this.#store.failAbandoned(() => this.#limits(terms));
    if ((await this.#startDue(head, terms)) || head.hasAbandoned) head = await read();
    if (head.ready.length === 0) {
      if (head.hasAbandoned) return null;
      const change = { in: this.#store.watched, from: head.revision + 1, filter: 'all' } as const;
      await deadline.waitForChange({
        ...change,
        atMostMs: this.#untilDueMs(head),
        endsOnSilence: terms.reportsErrors,
      });
      return null;
    }
    const { free, isIdle } = capacity();
    const alone = head.ready.findIndex(({ state }) => this.mustRunAlone(state.attempts + 1, state));
    if (alone === 0 && !isIdle) return [];
    const ready = alone === -1 ? head.ready : head.ready.slice(0, Math.max(1, alone));
    const claims = await this.#claimSome(ready, Math.min(free, MAX_CLAIMS, ready.length), terms);
    return claims.length > 0 ? claims : null;
  }

  #limits({ deadline, reportsErrors }: ClaimTerms, atLeastMs = 0): TimeoutAndSignal {
    const { timeoutMs, signal } = deadline.limits();
    const requestMs = reportsErrors ? Math.max(this.#store.context.calls.timeoutMs, atLeastMs) : Infinity;
    return { timeoutMs: Math.min(timeoutMs, requestMs), signal };
  }

  /** Returns the time after which the worker must read cluster time to see whether a scheduled job is due. */
  #untilDueMs({ nextStartMs }: QueueHead): number {
    if (nextStartMs === Infinity) return Infinity;
    const { clusterMs, atMs } = this.#reading;
    const ageMs = this.#store.context.calls.driver.now() - atMs;
    return Math.max(0, Math.min(nextStartMs - clusterMs, READING_VALID_MS) - ageMs);
  }

  /** Makes scheduled jobs ready if they are due. Returns whether any were. */
  async #startDue(head: QueueHead, terms: ClaimTerms): Promise<boolean> {
    if (this.#untilDueMs(head) > 0) return false;
    const clusterMs = await this.#store.clusterTime(this.#limits(terms));
    this.#reading = { clusterMs, atMs: this.#store.context.calls.driver.now() };
    if (clusterMs < head.nextStartMs) return false;
    await this.#store.startDue(clusterMs, () => this.#limits(terms));
    return true;
  }

  /** Sends `count` claims, among which the jobs are dealt out. Rejects only if it has claimed nothing. */
  async #claimSome(ready: readonly StoredJob[], count: number, terms: ClaimTerms): Promise<Claim<Out>[]> {
    const hands = Array.from({ length: count }, (_, hand) =>
      ready.filter((_job, at) => at % count === hand).slice(0, this.#candidates),
    );
    this.#candidates = Math.max(MIN_CANDIDATES, this.#candidates - 1);
    const results = await Promise.allSettled(hands.map((candidates) => this.#claimOne(candidates, terms)));
    const claims = results.flatMap((result) => (result.status === 'fulfilled' ? (result.value ?? []) : []));
    const failed = results.find((result) => result.status === 'rejected');
    if (claims.length === 0 && failed !== undefined) throw failed.reason;
    return claims;
  }

  async #claimOne(candidates: readonly StoredJob[], terms: ClaimTerms): Promise<Claim<Out> | null> {
    const { ttlMs, who } = terms;
    const { leases, calls } = this.#store.context;
    const lease = await leases.grantRenewed({ ttlMs, ...this.#limits(terms) });
    try {
      // Giving up on a claim may cost its job an attempt, so it gets at least as long as its lease lasts.
      const job = await this.#store.claim(candidates, { lease, who }, this.#limits(terms, ttlMs));
      const tried = job === null ? candidates.length : candidates.findIndex(({ id }) => id === job.id) + 1;
      this.#candidates = Math.min(MAX_CANDIDATES, Math.max(this.#candidates, 2 * tried));
      if (job?.entry !== undefined && !lease.lost.aborted) return { job, entry: job.entry, lease };
      // A claim without a payload is left to end with its lease, which removes what remains of the job.
      if (job?.entry === undefined) void lease.end();
      else await calls.waitAtMost(this.#unclaim(candidates, lease), CLEANUP_LIMITS);
      return null;
    } catch (error) {
      await calls.waitAtMost(this.#unclaim(candidates, lease), CLEANUP_LIMITS);
      if (isLeaseGone(error)) return null;
      throw error;
    }
  }

  /** Gives back a job that may have been claimed. If that fails, the job is abandoned and loses an attempt. */
  async #unclaim(candidates: readonly StoredJob[], lease: Lease): Promise<void> {
    await Promise.allSettled([this.#store.unclaim(candidates, lease)]);
    await lease.end();
  }
}
