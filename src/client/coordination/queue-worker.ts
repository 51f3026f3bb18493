/** Implements `queue.work`: claims jobs while it has room for them, and calls the program's handler for each. */
import { QuorateError } from '../../wire/errors.ts';
import { checkInteger, checkOptionNames, MAX_TIMEOUT_MS } from '../arguments/checked-options.ts';
import { type LockOptions, TTL_MS } from './lock-handle.ts';
import type { Capacity, QueueClaimer } from './queue-claimer.ts';
import { type Claim, Job } from './queue-job.ts';
import type { QueueStore } from './queue-store.ts';

export type JobHandler<Out = Uint8Array> = (job: Job<Out>) => unknown;

export interface WorkOptions<Out = Uint8Array> extends Pick<LockOptions, 'ttlMs' | 'who'> {
  /**
   * The number of jobs that run at the same time.
   *
   * @default 1
   */
  readonly concurrency?: number | undefined;

  /**
   * Stops the worker. It claims no further jobs, and `work` resolves when the running ones have ended.
   *
   * @default none
   */
  readonly signal?: AbortSignal | undefined;

  /**
   * An attempt fails if its handler takes longer than this many milliseconds. `job.lost` then aborts, and the worker
   * goes on without waiting for the handler.
   *
   * @default no limit
   */
  readonly jobTimeoutMs?: number | undefined;

  /**
   * Called with each error that the worker survives: that of a handler, or that of a request. `job` is undefined if the
   * worker was looking for jobs. If this function throws, the worker stops and `work` rejects.
   *
   * @default none
   */
  readonly onError?: ((error: unknown, job: Job<Out> | undefined) => unknown) | undefined;
}

/** How long a worker waits before it looks again, after an error or while it makes room for a job that runs alone. */
const PAUSE_MS = 1_000;

export class QueueWorker<Out> {
  readonly #store: QueueStore<Out>;
  readonly #claimer: QueueClaimer<Out>;
  readonly #handler: JobHandler<Out>;
  readonly #options: WorkOptions<Out>;
  readonly #concurrency: number;
  readonly #running = new Set<Promise<void>>();
  readonly #stop = new AbortController();
  #failure: { readonly error: unknown } | null = null;
  /** The time until which the worker waits for its jobs to end, so that the next one can run alone. */
  #drainUntil: number | null = null;
  #onJobEnded: () => void = () => {};

  constructor(
    store: QueueStore<Out>,
    claimer: QueueClaimer<Out>,
    handler: JobHandler<Out>,
    options: WorkOptions<Out>,
  ) {
    checkOptionNames('work', options);
    const { concurrency = 1, jobTimeoutMs = 1, onError = handler, signal } = options;
    if (typeof handler !== 'function' || typeof onError !== 'function')
      throw new QuorateError('INVALID_ARGUMENT', 'the handler of work, and onError, must be functions');
    checkInteger('jobTimeoutMs', jobTimeoutMs, 1);
    store.context.calls.limits({ signal });
    this.#store = store;
    this.#claimer = claimer;
    this.#handler = handler;
    this.#options = options;
    this.#concurrency = checkInteger('concurrency', concurrency, 1);
  }

  async run(): Promise<void> {
    const { driver } = this.#store.context.calls;
    const { signal } = this.#options;
    if (signal?.aborted === true) return;
    const wasClosed = driver.isClosed;
    const forget = driver.onAbort(signal, () => this.#stop.abort());
    try {
      while (!this.#stop.signal.aborted) await this.#startJobs();
    } catch (error) {
      const isClosing = !wasClosed && QuorateError.is(error) && error.code === 'CLOSED';
      if (!isClosing) this.#stopWith(error);
    }
    forget();
    await Promise.all(this.#running);
    if (this.#failure !== null) throw this.#failure.error;
  }

  /** Starts at least one job, or waits for a reason to try again. */
  async #startJobs(): Promise<void> {
    if (this.#running.size >= this.#concurrency) return await this.#nextJobEnd();
    const { calls } = this.#store.context;
    const { signal } = this.#stop;
    const { ttlMs, who } = this.#options;
    let claims: readonly Claim<Out>[] = [];
    try {
      const capacity = (): Capacity => ({
        free: this.#concurrency - this.#running.size,
        isIdle: this.#running.size === 0 || calls.driver.now() >= (this.#drainUntil ?? Infinity),
      });
      claims = await this.#claimer.claim({ ttlMs, who, signal }, capacity, (error) => this.#report(error));
    } catch (error) {
      if (signal.aborted) return;
      // A scan fails with COMPACTED if a recovery comes between two of its pages.
      if (!QuorateError.is(error) || !(error.retryable || error.code === 'COMPACTED')) throw error;
      this.#report(error);
      return await calls.pause(PAUSE_MS, { timeoutMs: PAUSE_MS, signal });
    }
    for (const claim of claims) this.#start(claim);
    // Both waits around a job that runs alone are bounded, or one handler that hangs would stop the whole worker.
    const aloneMs = Math.min(ttlMs ?? TTL_MS, MAX_TIMEOUT_MS);
    this.#drainUntil = claims.length === 0 ? (this.#drainUntil ?? calls.driver.now() + aloneMs) : null;
    if (claims.some(({ job: { state } }) => this.#claimer.mustRunAlone(state.attempts, state)))
      await calls.waitAtMost(Promise.all(this.#running), { timeoutMs: aloneMs, signal });
    else if (claims.length === 0 && this.#running.size > 0)
      await calls.waitAtMost(this.#nextJobEnd(), { timeoutMs: Math.min(PAUSE_MS, aloneMs), signal });
  }

  /** Does not wait for `onError`, so that a slow one holds up no job. */
  #report(survived: unknown, job?: Job<Out>): void {
    const { onError } = this.#options;
    (async () => await onError?.(survived, job))().catch((thrown: unknown) => this.#stopWith(thrown));
  }

  #stopWith(error: unknown): void {
    this.#failure ??= { error };
    this.#stop.abort();
  }

  #nextJobEnd(): Promise<void> {
    return new Promise((resolve) => {
      this.#onJobEnded = resolve;
    });
  }

  #start(claim: Claim<Out>): void {
    const running = this.#attempt(claim)
      .catch((error: unknown) => this.#stopWith(error))
      .finally(() => {
        this.#running.delete(running);
        this.#onJobEnded();
      });
    this.#running.add(running);
  }

  /** Runs the handler and ends the attempt. */
  async #attempt(claim: Claim<Out>): Promise<void> {
    const job = new Job(this.#store, claim);
    // The outcome is worth waiting for through a failover, because the job runs again without it.
    const timeoutMs = Math.min(
      Math.max(claim.lease.ttlMs, this.#store.context.calls.timeoutMs),
      MAX_TIMEOUT_MS,
    );
    const errors: unknown[] = [];
    await this.#callHandler(job, claim).catch((error: unknown) => errors.push(error));
    // The handler may have called `fail` without awaiting it, or in vain. `done` would then delete a job that has failed.
    const requestedEnd = await job.requestedEnd;
    if (!hasEnded(job)) {
      try {
        if (errors.length > 0) await job.fail(errors[0], { timeoutMs });
        else if (requestedEnd !== 'failed') await job.done({ timeoutMs });
      } catch (error) {
        errors.push(error);
      }
      await job.release();
    }
    for (const error of errors) this.#report(error, job);
  }

  async #callHandler(job: Job<Out>, { lease }: Claim<Out>): Promise<void> {
    const { jobTimeoutMs } = this.#options;
    let hasReturned = false;
    const handled = (async () => {
      await this.#handler.call(undefined, job);
      hasReturned = true;
    })();
    if (jobTimeoutMs === undefined) return await handled;
    await this.#store.context.calls.waitAtMost(handled, { timeoutMs: jobTimeoutMs, signal: undefined });
    if (hasReturned) return;
    const message = `job ${job.id} of ${this.#store.title} did not finish within ${jobTimeoutMs} ms`;
    const error = new QuorateError('TIMEOUT', message);
    lease.abandon(error);
    throw error;
  }
}

/** Whether the handler has ended the attempt itself, which revokes the lease without losing it. */
function hasEnded(job: Job<unknown>): boolean {
  return job.remainingMs === 0 && !job.lost.aborted;
}
