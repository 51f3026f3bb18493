/**
 * Implements `queue.work`: claims jobs while it has room for them, and calls the application's handler for
 * each.
 */
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import { MAX_CLAIMS, MAX_TEXT_LENGTHS } from '../../wire/keys/queue-keys.ts';
import { checkDuration, checkFunction, checkInteger, checkSignal } from '../arguments/checked-options.ts';
import type { RetryOptions } from '../arguments/job-options.ts';
import { DEFAULT_LOCK_TTL_MS, type LockOptions } from '../coordination/lock-handle.ts';
import { addErrorContext, nameThrown } from '../coordination/named-errors.ts';
import { Waiter } from '../coordination/waiter.ts';
import { isTransient } from '../engine/rules/retry-policy.ts';
import { CLEANUP_TIMEOUT_MS } from '../engine/rules/timeouts-and-limits.ts';
import type { ResponseMessage } from '../engine/state/request.ts';
import type { LeaseWithWrite } from '../leases/lease-renewer.ts';
import type { Call } from '../requests/call.ts';
import type { EngineDriver } from '../requests/driver.ts';
import { throwIfRejected } from '../requests/responses.ts';
import { pause, waitAtMost } from '../requests/waits.ts';
import type { JobClaim } from './claim.ts';
import { CLAIM_RETRY_DELAY_MS, QueueClaims, type QueueClaimsDeps, sendTake } from './claims.ts';
import { Job } from './job.ts';
import { toJobWarning } from './reason.ts';
import type { QueueSchedules } from './schedules.ts';
import { toSkipWarning } from './skips.ts';
import type { QueueStore } from './store.ts';

/**
 * A function that processes a job, and may be asynchronous. Returning completes the job, and throwing fails
 * the attempt. It must await its writes or use `tx.complete`, because the outcome overtakes queued requests.
 */
export type JobHandler<Out = Uint8Array> = (job: Job<Out>) => unknown;

/**
 * Options of `queue.work`.
 *
 * `ttlMs` is how long a crashed worker keeps its jobs. A handler may run for longer, but should block the
 * event loop for less than half of that time. Use a lower `concurrency` for CPU-intensive handlers.
 */
export interface WorkOptions<Out = Uint8Array> extends Pick<LockOptions, 'ttlMs' | 'label'> {
  /**
   * The maximum number of jobs that run at a time; at least 1. Values above 10,000 are reduced to 10,000.
   *
   * @defaultValue `1`
   */
  readonly concurrency?: number | undefined;

  /** Stops the worker. It claims no further jobs, and `work` resolves when the running ones have finished. */
  readonly signal?: AbortSignal | undefined;

  /**
   * Fails an attempt whose handler takes longer than this many milliseconds; at least 1. `job.lost` then
   * aborts, and the worker continues without waiting. A handler that ignores `job.lost` can overlap with the
   * next attempt, and can still be running after `work` has resolved.
   *
   * @defaultValue no limit
   */
  readonly jobTimeoutMs?: number | undefined;

  /**
   * Called with each handler or request error that does not stop the worker. `job` is `undefined` if the
   * worker was fetching jobs, or adding the next job of a schedule. If this function throws, the worker stops
   * and `work` rejects.
   *
   * @defaultValue a rate-limited process warning, or a console warning in browsers
   */
  readonly onError?: ((error: unknown, job: Job<Out> | undefined) => unknown) | undefined;
}

/** The parts of a queue that its workers use. */
export interface QueueWorkerDeps<Out> {
  readonly store: QueueStore<Out>;
  readonly schedules: QueueSchedules;
  readonly retry: RetryOptions;
}

/** A new lease, and the request for `wanted` jobs that was sent with its grant. */
type FirstTake = LeaseWithWrite<ResponseMessage> & { readonly wanted: number };

type ClaimHandler<Out> = (job: Job<Out>, claim: JobClaim<Out>) => unknown;

const MIN_TTL_MS = 100;
/** After starting handlers for this long, the worker lets their results and the renewal of its lease out. */
const SLICE_MS = 20;
/**
 * How long and how often `#probe` follows a handler, and the gap in the event loop that counts as computing.
 */
const PROBE_MS = 50;
const PROBE_INTERVAL_MS = 5_000;
const BLOCKED_MS = 100;
/**
 * In an outage, a stopping worker waits until both have passed. With `db.close`, that fits into
 * `docker stop`.
 */
const AFTER_STOP_MS = 5_000;
const AFTER_LAST_ACTIVITY_MS = 2_000;
/** How often a worker checks that each schedule has its next job, unless its `ttlMs` is shorter. */
const REPAIR_INTERVAL_MS = 10_000;

export class QueueWorker<Out> {
  /** The error of the last request, if it has failed. */
  outage: QuorateError | undefined;
  readonly #store: QueueStore<Out>;
  readonly #schedules: QueueSchedules;
  readonly #driver: EngineDriver;
  /** The parent of the worker's requests, which have the client's own timeout. */
  readonly #background: Call;
  readonly #handler: ClaimHandler<Out>;
  readonly #options: WorkOptions<Out>;
  readonly #concurrency: number;
  readonly #ttlMs: number;
  readonly #owner: QueueClaimsDeps;
  readonly #stop = new AbortController();
  readonly #giveUp = new AbortController();
  /** The claims whose handlers run, and the attempts that have not been reported on. */
  readonly #handling = new Set<JobClaim<Out>>();
  readonly #attempts = new Set<Promise<void>>();
  #nextProbe = { at: 0, forMs: PROBE_MS };
  #regularUntil = -Infinity;
  #isFirstGrant = true;
  #stoppedAt = Infinity;
  #cancelGiveUp: (() => void) | undefined;
  #failure: { readonly error: unknown } | null = null;
  #wake: () => void = () => {};

  constructor(
    { store, schedules, retry }: QueueWorkerDeps<Out>,
    handler: ClaimHandler<Out>,
    options: WorkOptions<Out>,
  ) {
    const background = store.context.root.base.untraced();
    const { concurrency = 1, ttlMs = DEFAULT_LOCK_TTL_MS, label = store.context.label } = options;
    if (typeof label !== 'string') throw invalidArgumentError('"label" must be a string');
    checkFunction('onError', options.onError ?? handler);
    checkDuration('jobTimeoutMs', options.jobTimeoutMs ?? 1, 1);
    checkSignal(options.signal);
    this.#store = store;
    this.#schedules = schedules;
    this.#driver = background.driver;
    this.#background = background;
    this.#handler = handler;
    this.#options = options;
    this.#concurrency = Math.min(checkInteger('concurrency', concurrency, 1), MAX_CLAIMS);
    this.#ttlMs = checkDuration('ttlMs', ttlMs, MIN_TTL_MS);
    const { signal } = this.#giveUp;
    const call = background.with({ signal });
    this.#owner = {
      settings: { ...retry, who: label.slice(0, MAX_TEXT_LENGTHS.who) },
      onChange: () => this.#wake(),
      send: async (lease, operation) => {
        const response = await call.send({ kind: 'repeat', operation, lease });
        throwIfRejected(response);
        return response;
      },
      repeat: (send) => this.#repeat(signal, send),
    };
  }

  get isStopping(): boolean {
    return this.#stop.signal.aborted;
  }

  stop(): void {
    if (this.isStopping) return;
    this.#stoppedAt = this.#driver.now();
    this.#stop.abort();
    this.#onActivity();
  }

  /** With `prefersRegular`, regular jobs have priority until the worker has run a suspect. */
  run({ prefersRegular = false } = {}): Promise<void> {
    if (prefersRegular) this.#regularUntil = Infinity;
    return this.#background.outsideTransact(() => this.#run());
  }

  async #run(): Promise<void> {
    const driver = this.#driver;
    const { signal } = this.#stop;
    const wasClosed = driver.isClosed;
    if (this.#options.signal?.aborted === true) this.stop();
    const forget = driver.onAbort(this.#options.signal, () => this.stop());
    void this.#repairSchedules();
    while (!signal.aborted) {
      try {
        await this.#useLease(await this.#repeat(signal, () => this.#grantAndTake()));
      } catch (error) {
        const named = QuorateError.is(error) ? addErrorContext(this.#store.prefix, error) : undefined;
        const code = named?.code ?? 'INTERNAL';
        if (code === 'ABORTED' || (code === 'CLOSED' && !wasClosed)) {
          this.stop();
        } else if (isTransient(error) || ['LEASE_NOT_FOUND', 'FENCED', 'TOO_MANY_LEASES'].includes(code)) {
          this.#report(named);
        } else {
          this.#stopWith(named ?? error);
        }
        if (code === 'TOO_MANY_LEASES') await pause(driver, CLAIM_RETRY_DELAY_MS, signal);
      }
    }
    forget();
    await Promise.all(this.#attempts);
    this.#cancelGiveUp?.();
    if (this.#failure !== null) throw this.#failure.error;
  }

  /**
   * Runs until the worker stops, and never rejects. A repair that has begun may outlast the worker, because
   * the worker of a `take` can be gone in less time than a repair needs.
   */
  async #repairSchedules(): Promise<void> {
    const { signal } = this.#stop;
    const intervalMs = Math.min(this.#ttlMs, REPAIR_INTERVAL_MS);
    while (!signal.aborted) {
      await this.#schedules.repairIfDue(intervalMs, (error) => this.#reportRepair(error));
      await pause(this.#driver, intervalMs, signal);
    }
  }

  /**
   * Adds the next jobs of the schedules whose jobs the worker has claimed. The handlers wait for that,
   * because they may block or exit the process, but only briefly, because the periodic repair would also add
   * them.
   */
  async #advanceSchedules(claims: readonly JobClaim<Out>[]): Promise<void> {
    const names = new Set(claims.flatMap(({ job }) => job.state.schedule ?? []));
    if (names.size === 0) return;
    const repairs = Array.from(names, (name) => {
      const runs = claims.filter(({ job }) => job.state.schedule === name);
      return this.#schedules.repair(name, runs).catch((error: unknown) => this.#reportRepair(error));
    });
    await waitAtMost(this.#driver, Promise.all(repairs), CLAIM_RETRY_DELAY_MS);
  }

  #reportRepair(error: unknown): void {
    if (this.isStopping || this.#driver.isClosed) return;
    this.#report(nameThrown(this.#store.prefix, error));
  }

  /** Sends a request until it has a response, and reports the errors that it outlasts. */
  #repeat<T>(signal: AbortSignal, send: () => Promise<T>): Promise<T> {
    return new Waiter(this.#background.waiting({ signal }), this.#store.prefix).repeat(async () => {
      try {
        const response = await send();
        this.outage = undefined;
        return response;
      } catch (error) {
        if (isTransient(error)) this.#report((this.outage = addErrorContext(this.#store.prefix, error)));
        throw error;
      }
    });
  }

  /**
   * Grants a lease, and sends the first request with the grant. If the lease expires before its response, the
   * jobs of that request lose an attempt without running. So it asks for none after a lease or a grant has
   * failed, or while grants are that slow.
   */
  async #grantAndTake(): Promise<FirstTake> {
    const { renewer } = this.#store.context;
    const mayClaim = this.#isFirstGrant && renewer.lastGrantMs < this.#ttlMs;
    this.#isFirstGrant = false;
    const demand = {
      maxJobs: mayClaim ? this.#concurrency : 0,
      mayRunAlone: this.#handling.size === 0,
      prefersRegular: this.#driver.now() <= this.#regularUntil,
    };
    const call = this.#background.with({ signal: this.#stop.signal });
    const { signal } = this.#giveUp;
    const granted = await renewer.grantWith(call, this.#ttlMs, {
      send: (lease) => sendTake(this.#store, this.#owner, { ...demand, lease, number: 1, ends: [] }),
      // Even a stopping worker needs the lease, to give its jobs back. A revocation would fail their
      // attempts.
      recover: (find) => this.#repeat(signal, () => find(this.#background.with({ signal }))),
    });
    return { ...granted, wanted: demand.maxJobs };
  }

  async #useLease({ lease, write, wanted }: FirstTake): Promise<void> {
    const { signal } = this.#giveUp;
    const claims = new QueueClaims(this.#store, lease, this.#owner);
    const unstarted: JobClaim<Out>[] = [];
    try {
      await this.#serve(
        claims,
        unstarted,
        claims.receive(() => write(this.#background), wanted),
      );
    } catch (error) {
      const reason = QuorateError.is(error) ? error : new QuorateError('INTERNAL', String(error));
      claims.lease.abandon(signal.aborted ? signal.reason : reason);
      if (claims.held.size > 1) this.#nextProbe = { at: 0, forMs: CLAIM_RETRY_DELAY_MS };
      // This starts no handler now, and reports the loss of each job.
      while (unstarted.length > 0) await this.#startHandlers(claims, unstarted);
      throw error;
    } finally {
      await waitAtMost(this.#driver, claims.close(), CLEANUP_TIMEOUT_MS, signal);
    }
  }

  /** Returns when the worker has stopped and holds no job. Throws when the lease is lost. */
  async #serve(
    claims: QueueClaims<Out>,
    unstarted: JobClaim<Out>[],
    first: Promise<JobClaim<Out>[]>,
  ): Promise<void> {
    const driver = this.#driver;
    // Both waits around a job that runs alone are bounded, or one handler that hangs would stop the whole
    // worker.
    let drainUntil = Infinity;
    let aloneUntil = 0;
    let hasBacklog: (() => boolean) | undefined;
    const accept = async (response: Promise<JobClaim<Out>[]>): Promise<void> => {
      const askedAt = driver.now();
      const taken = await response;
      this.#onActivity();
      await this.#advanceSchedules(taken);
      unstarted.push(...taken);
      drainUntil = claims.last.isBlocked ? Math.min(drainUntil, askedAt + this.#ttlMs) : Infinity;
      if (taken[0]?.job.state.runsAlone) aloneUntil = driver.now() + this.#ttlMs;
    };
    await accept(first);
    for (;;) {
      await this.#startHandlers(claims, unstarted);
      const now = driver.now();
      const isLost = claims.lease.lost.aborted;
      const isFree = this.#handling.size === 0;
      if (aloneUntil > 0 && (isFree || now >= aloneUntil)) {
        // Regular jobs now have priority for as long as this job ran alone.
        const aloneSince = aloneUntil - this.#ttlMs;
        aloneUntil = 0;
        this.#regularUntil = now + (now - aloneSince);
      }
      const takesJobs = !isLost && !this.isStopping && unstarted.length === 0;
      const room = takesJobs ? this.#concurrency - this.#handling.size : 0;
      let askAt = room > 0 ? Math.max(claims.restUntil, aloneUntil) : Infinity;
      // The worker's requests overtake the client's queue, where a claim would hold up the next outcome. New
      // jobs would only add to that queue, so the worker claims none until the earlier requests have been sent.
      if (askAt <= now || (room > 0 && claims.ends.length > 0)) hasBacklog ??= driver.trackBacklog();
      if (hasBacklog?.()) askAt = Math.max(askAt, now + SLICE_MS);
      else hasBacklog = undefined;
      // A stopping worker releases its `idle/` or `alone/` key with a request for no jobs, so that others
      // take over.
      const mayBeRegistered = claims.last.isIdle || (claims.last.wanted > 0 && this.#concurrency > 1);
      // Job outcomes are sent even if the lease counts as lost here, because the cluster may still have it.
      if (claims.ends.length > 0 || askAt <= now || (this.isStopping && !isLost && mayBeRegistered)) {
        const prefersRegular = now <= this.#regularUntil;
        const maxJobs = now < aloneUntil || hasBacklog ? 0 : room;
        await accept(claims.exchange({ maxJobs, mayRunAlone: isFree || now >= drainUntil, prefersRegular }));
      } else if (unstarted.length === 0) {
        if (isLost) throw claims.lease.lost.reason;
        if (this.isStopping && claims.held.size === 0) return;
        await this.#nextChange(askAt - now);
        // Attempts that end in the same turn share a write.
        await driver.endOfTurn();
      }
    }
  }

  /** Starts one handler in each turn, for about `SLICE_MS`. Gives the jobs back that must not start. */
  async #startHandlers(claims: QueueClaims<Out>, unstarted: JobClaim<Out>[]): Promise<void> {
    const driver = this.#driver;
    const beganAt = driver.now();
    for (let claim = unstarted.shift(); claim !== undefined; claim = unstarted.shift()) {
      if (this.isStopping || claims.lease.lost.aborted) claim.end({ outcome: 'givenBack', delayMs: 0 });
      const attempt = this.#traceAttempt(claim).finally(() => this.#attempts.delete(attempt));
      this.#attempts.add(attempt);
      await driver.endOfTurn();
      const isProbeDue = beganAt >= this.#nextProbe.at && driver.now() - beganAt < BLOCKED_MS;
      if (isProbeDue && unstarted.length > 0) await this.#probe(claim);
      const busyMs = driver.now() - beganAt;
      if (busyMs < SLICE_MS) continue;
      while (claims.isRenewalDue && !claims.lease.lost.aborted && driver.now() < beganAt + 2 * busyMs) {
        await pause(driver, 1);
      }
      return;
    }
  }

  /**
   * Lets a handler run ahead of the others, to see whether it computes after an `await`. If so, the next one
   * runs ahead too. Started together, such handlers would resume from the same response, and block the
   * renewal for the sum of their times.
   */
  async #probe(claim: JobClaim<Out>): Promise<void> {
    if (!this.#handling.has(claim)) return;
    const driver = this.#driver;
    const until = driver.now() + this.#nextProbe.forMs;
    for (let now = driver.now(); now < until && this.#handling.has(claim); now = driver.now()) {
      await this.#nextChange(SLICE_MS);
      const gapMs = Math.min(driver.now() - now, CLAIM_RETRY_DELAY_MS);
      if (gapMs < BLOCKED_MS) continue;
      // The next handler gets as long as this one has computed, so that one slow response does not release
      // all others.
      this.#nextProbe.forMs = Math.max(this.#nextProbe.forMs, gapMs);
      return;
    }
    this.#nextProbe = { at: driver.now() + PROBE_INTERVAL_MS, forMs: PROBE_MS };
  }

  async #nextChange(atMostMs: number): Promise<void> {
    const cancel = atMostMs === Infinity ? undefined : this.#driver.schedule(atMostMs, () => this.#wake());
    await new Promise<void>((resolve) => (this.#wake = resolve));
    cancel?.();
  }

  /** Traces an attempt until its outcome is recorded, unless its handler will not start. Never rejects. */
  async #traceAttempt(claim: JobClaim<Out>): Promise<void> {
    const job = new Job(this.#store.context, claim);
    claim.hasStarted = true;
    if (claim.outcome !== undefined) return await this.#attempt(job, claim);
    if (job.schedule !== undefined && job.schedule.skipped > 0 && job.attempt === 1) {
      this.#driver.warn(toSkipWarning(claim.title, job.schedule.name, job.schedule.skipped));
    }
    const run = async (): Promise<void> => {
      await this.#attempt(job, claim);
      const loss = await claim.settled;
      if (claim.failure !== undefined) throw claim.failure.error;
      if (loss !== null) throw loss;
    };
    const { id, type, attempt } = job;
    // The rejection is only for the trace: `#attempt` has reported the error.
    await this.#driver.trace('queue.job', job.waitQueue, run, { id, type, attempt }).catch(() => {});
  }

  /** Runs the handler unless the attempt has finished, and reports its errors. Never rejects. */
  async #attempt(job: Job<Out>, claim: JobClaim<Out>): Promise<void> {
    const errors = new Set<unknown>();
    this.#handling.add(claim);
    try {
      if (claim.outcome === undefined) await this.#callHandler(job, claim);
      // A handler that watches `job.lost` may have returned without finishing its work.
      claim.end(claim.seenLoss ? { outcome: 'failed', error: claim.seenLoss } : { outcome: 'done' });
    } catch (error) {
      errors.add(error);
      claim.end({ outcome: 'failed', error });
    }
    this.#handling.delete(claim);
    this.#onActivity();
    const loss = (await claim.settled) ?? (claim.outcome === 'failed' ? claim.seenLoss : undefined);
    for (const error of loss === undefined ? errors : errors.add(loss)) {
      if (this.#options.onError !== undefined) this.#report(error, job);
      else this.#driver.warn(loss && error === loss ? loss : toJobWarning(claim.title, job, error));
    }
  }

  async #callHandler(job: Job<Out>, claim: JobClaim<Out>): Promise<unknown> {
    const { jobTimeoutMs } = this.#options;
    if (jobTimeoutMs === undefined) return await this.#handler(job, claim);
    let hasReturned = false;
    const handled = Promise.resolve(this.#handler(job, claim)).then(() => (hasReturned = true));
    await waitAtMost(this.#driver, handled, jobTimeoutMs);
    if (hasReturned) return undefined;
    const error = new QuorateError('TIMEOUT', `${claim.title} did not finish within ${jobTimeoutMs} ms`);
    claim.lose(error);
    throw error;
  }

  /** Called at the stop, and after each handler and response. Sets the time at which a stop gives up. */
  #onActivity(): void {
    this.#wake();
    this.#cancelGiveUp?.();
    if (!this.isStopping || this.#handling.size > 0) return;
    const driver = this.#driver;
    // A response of a busy cluster can take seconds, so only a known outage shortens the wait.
    const timeoutMs = driver.hasService
      ? AFTER_STOP_MS
      : Math.max(AFTER_LAST_ACTIVITY_MS, this.#stoppedAt + AFTER_STOP_MS - driver.now());
    this.#cancelGiveUp = driver.schedule(timeoutMs, () =>
      this.#giveUp.abort(new QuorateError('TIMEOUT', 'the worker stopped before the cluster responded')),
    );
  }

  /** Does not wait for `onError`, so that a slow one holds up no job. */
  #report(survived: unknown, job?: Job<Out>): void {
    const { onError } = this.#options;
    const driver = this.#driver;
    // The client itself warns of an outage.
    if (onError === undefined && driver.hasService && QuorateError.is(survived)) driver.warn(survived);
    (async () => await onError?.(survived, job))().catch((thrown: unknown) => this.#stopWith(thrown));
  }

  #stopWith(error: unknown): void {
    this.#failure ??= { error };
    this.stop();
  }
}
