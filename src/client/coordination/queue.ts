import { encoder } from '../../wire/bytes/text-coders.ts';
import { QuorateError, invalidArgumentError } from '../../wire/errors.ts';
import { checkArgumentCount } from '../../wire/extra-arguments.ts';
import { JOB_STATUSES, type JobStatus } from '../../wire/keys/queue-keys.ts';
import { checkArguments, checkFunction } from '../arguments/checked-options.ts';
import { untraced } from '../requests/untraced.ts';
import { withFenceErrorContext } from '../arguments/fence.ts';
import { toStoredJobId } from '../arguments/job-ids.ts';
import {
  checkRetryOptions,
  PUSH_TARGET,
  type PushOptions,
  type PushTarget,
  type RetryOptions,
  toPush,
} from '../arguments/job-options.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';
import type { CallOptions } from '../arguments/options.ts';
import type { DecodedValue, Value } from '../arguments/values.ts';
import { alreadyAbortedError } from '../engine/state/request-errors.ts';
import { CLEANUP_LIMITS, type RequestSender } from '../requests/request-sender.ts';
import { type PushResult, toPushResult, unwrapWriteResponse } from '../requests/responses.ts';
import type { CoordinationContext, LockOptions } from './lock-handle.ts';
import { addErrorContext, namedCall } from './named-errors.ts';
import type { JobClaim } from './queue-claim.ts';
import type { Job, JobInfo } from './queue-job.ts';
import { type QueueCounts, QueueStore } from './queue-store.ts';
import { type JobHandler, QueueWorker, type WorkOptions } from './queue-worker.ts';
import { WaitDeadline } from './wait-deadline.ts';

export interface ListJobsOptions extends CallOptions {
  /** @default 'waiting' */
  readonly status?: JobStatus | undefined;
  /** @default none: the list begins with the first job, and not after the one with this id */
  readonly after?: string | undefined;
}

const PURGED_STATUSES = ['waiting', 'delayed', 'dead'] as const;

export interface PurgeOptions extends CallOptions {
  /** @default all three */
  readonly status?: 'waiting' | 'delayed' | 'dead' | undefined;
}

/**
 * A work queue. Each job has one worker at a time, and stays until an attempt succeeds. After a failed attempt it waits
 * for a growing delay, and after the last one it is kept as dead. `In` is the type of the payloads that `push` accepts,
 * and `Out` the type of `job.value`.
 */
export class Queue<In = Value, Out = DecodedValue<In>> {
  readonly #calls: RequestSender;
  readonly #store: QueueStore<Out>;
  readonly #target: PushTarget<In>;
  #lastTakeWasSuspect = false;

  /** Internal: applications call `db.queue` instead. */
  constructor(
    context: CoordinationContext,
    name: string,
    view: KeyspaceView<In, Out>,
    options: RetryOptions,
  ) {
    this.#calls = context.calls;
    this.#store = new QueueStore(context, name, view.codec);
    const wallMs = (): number => context.calls.driver.instant()[1];
    this.#target = { key: this.#store.prefixBytes, view, retry: checkRetryOptions(options), wallMs };
  }

  get [PUSH_TARGET](): PushTarget<In> {
    return this.#target;
  }

  /** Adds a job. Resolves when it is stored. In a transaction, use the step `push` or `tx.push` instead. */
  async push(value: In, options: PushOptions = {}): Promise<PushResult> {
    checkArguments('push', arguments, 2);
    if (options.dedupId === undefined && this.#calls.driver.transactScope?.isInside() === true) {
      const message =
        'queue.push inside transact would duplicate the job on retry; use tx.push(queue, value), or a dedupId';
      throw invalidArgumentError(message);
    }
    const push = toPush(this.#target, value, options);
    const written = this.#calls
      .write(untraced(options), push)
      .then((message) => unwrapWriteResponse('queuePush', message));
    return toPushResult(await this.#named('push', withFenceErrorContext(push.fence, written)));
  }

  /**
   * Calls `handler` for one job after another. The job is done if the handler returns, and the attempt has failed if it
   * throws. Resolves when `signal` has aborted or the client is closed, and the running handlers have finished. Outlasts
   * outages, and rejects only with an error that a retry cannot fix, such as PERMISSION_DENIED.
   */
  async work(handler: JobHandler<Out>, options: WorkOptions<Out> = {}): Promise<void> {
    checkArgumentCount(arguments, 2);
    checkFunction('the job handler', handler);
    await new QueueWorker(this.#store, this.#target.retry, (job) => handler(job), options).run();
  }

  /** Claims the oldest job that may start. Waits until there is one, `signal` aborts, or a given `timeoutMs` expires. */
  async take(options: LockOptions = {}): Promise<Job<Out>> {
    checkArguments('hold', arguments, 1);
    return await this.#named('take', this.#take(options));
  }

  async #take(options: LockOptions): Promise<Job<Out>> {
    const { ttlMs, who, signal } = options;
    const deadline = new WaitDeadline(this.#calls, this.#store.prefix, options);
    let job: Job<Out> | undefined;
    let onTaken: () => void;
    const taken = new Promise<void>((resolve) => (onTaken = resolve));
    // This worker stops at its first job, and lives until that has finished.
    const handle = (first: Job<Out>, claim: JobClaim<Out>): Promise<unknown> => {
      job = first;
      this.#lastTakeWasSuspect = claim.job.state.runsAlone === true;
      worker.stop();
      onTaken();
      return claim.settled;
    };
    const worker: QueueWorker<Out> = new QueueWorker(this.#store, this.#target.retry, handle, {
      ttlMs,
      who,
      signal,
      onError: throwLeaseLimit,
    });
    const running = worker.run({ prefersRegular: this.#lastTakeWasSuspect });
    const outcome = Promise.race([taken, Promise.allSettled([running])]);
    try {
      while (!worker.isStopping) await this.#calls.waitAtMost(outcome, deadline.limits());
      if (job !== undefined) return job;
      if (signal?.aborted === true) throw alreadyAbortedError(signal);
      await running;
      throw new QuorateError('CLOSED', 'the client was closed');
    } catch (error) {
      worker.stop();
      await this.#calls.waitAtMost(outcome, CLEANUP_LIMITS);
      throw QuorateError.is(error) && error.code === 'TIMEOUT' ? (worker.outage ?? error) : error;
    }
  }

  /** Returns the number of jobs in each state, all at one revision. */
  async counts(options: CallOptions = {}): Promise<QueueCounts> {
    checkArguments('call', arguments, 1);
    return await this.#named('counts', this.#store.counts(this.#calls.limits(untraced(options))));
  }

  /** Returns the job with this id; undefined if it is done, canceled or removed. */
  async get(id: string, options: CallOptions = {}): Promise<JobInfo<Out> | undefined> {
    checkArguments('call', arguments, 2);
    const limits = this.#calls.limits(untraced(options));
    return await this.#named('get', this.#store.get(toStoredJobId(id), limits));
  }

  /** Iterates over the jobs of one status, in the order of their pushes. `timeoutMs` is for each request. */
  async *list(options: ListJobsOptions = {}): AsyncGenerator<JobInfo<Out>, void, undefined> {
    checkArguments('listJobs', arguments, 1);
    const { status = 'waiting', after = '0' } = options;
    if (!JOB_STATUSES.includes(status))
      throw invalidArgumentError(`job status must be one of ${JOB_STATUSES.join(', ')}`);
    try {
      yield* this.#store.list(status, toStoredJobId(after), this.#calls.limits(options));
    } catch (error) {
      throw QuorateError.is(error) ? addErrorContext(this.#store.prefix, error) : error;
    }
  }

  /** Iterates over the jobs that have no attempts left. */
  async *deadLetters(options: CallOptions = {}): AsyncGenerator<JobInfo<Out>, void, undefined> {
    checkArguments('call', arguments, 1);
    yield* this.list({ ...options, status: 'dead' });
  }

  /** Deletes a waiting or delayed job, and releases its `dedupId`. Returns false for any other job, such as a running one. */
  async cancel(id: string, options: CallOptions = {}): Promise<boolean> {
    checkArguments('call', arguments, 2);
    const limits = this.#calls.limits(untraced(options));
    return await this.#named(
      'cancel',
      this.#store.delete(toStoredJobId(id), ['waiting', 'delayed'], 'now', limits),
    );
  }

  /** Requeues a dead-letter job and resets its attempt count. Returns false if no dead-letter job has this id. */
  async retry(id: string, options: CallOptions = {}): Promise<boolean> {
    checkArguments('call', arguments, 2);
    const job = encoder.encode(toStoredJobId(id));
    const sent = this.#calls.write(untraced(options), { type: 'queueRetry', key: this.#target.key, job });
    const wasDead = sent.then((message) => unwrapWriteResponse('queueRetry', message).wasDead);
    return await this.#named('retry', wasDead);
  }

  /** Deletes a dead-letter job. Returns false if no dead-letter job has this id. */
  async remove(id: string, options: CallOptions = {}): Promise<boolean> {
    checkArguments('call', arguments, 2);
    const limits = this.#calls.limits(untraced(options));
    return await this.#named(
      'remove',
      this.#store.delete(toStoredJobId(id), ['dead'], 'afterDedupMs', limits),
    );
  }

  /**
   * Deletes the waiting, delayed and dead-letter jobs, releases their `dedupId`s, and returns their number. Running jobs
   * and later pushes stay. It works in batches and is not atomic: `timeoutMs` is for each request, and after an error
   * some jobs may be deleted.
   */
  async purge(options: PurgeOptions = {}): Promise<number> {
    checkArguments('purge', arguments, 1);
    const statuses = PURGED_STATUSES.filter(
      (each) => options.status === undefined || each === options.status,
    );
    if (statuses.length === 0)
      throw invalidArgumentError(`job status must be one of ${PURGED_STATUSES.join(', ')}`);
    return await this.#named('purge', this.#store.purge(statuses, this.#calls.limits(untraced(options))));
  }

  #named<T>(method: string, work: Promise<T>): Promise<T> {
    return namedCall(this.#calls, `queue.${method}`, this.#store.prefix, work);
  }
}

/** Like the other calls that wait, `take` does not outlast the limit on leases. */
function throwLeaseLimit(error: unknown): void {
  if (QuorateError.is(error) && error.code === 'TOO_MANY_LEASES') throw error;
}
