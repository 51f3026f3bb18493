import { hasCode, invalidArgumentError } from '../../wire/errors.ts';
import { JOB_STATUSES, type JobStatus } from '../../wire/keys/queue-keys.ts';
import {
  CALL_OPTIONS,
  checkFunction,
  JOB_OPTIONS,
  LOCK_OPTIONS,
  SCHEDULE_OPTIONS,
} from '../arguments/checked-options.ts';
import { type CronSpec, checkCronSpec } from '../arguments/cron.ts';
import { withFenceErrorContext } from '../arguments/fence.ts';
import { toStoredJobId } from '../arguments/job-ids.ts';
import {
  checkJobType,
  checkRetryOptions,
  PUSH_TARGET,
  type PushOptions,
  type PushTarget,
  type RetryOptions,
  toPush,
} from '../arguments/job-options.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';
import { defineMethods, NOT_IN_TRANSACT } from '../arguments/methods.ts';
import type { CallOptions } from '../arguments/options.ts';
import type { DecodedValue, Value } from '../arguments/values.ts';
import type { CoordinationContext, LockOptions } from '../coordination/lock-handle.ts';
import { namedCall, nameThrown } from '../coordination/named-errors.ts';
import { startWait } from '../coordination/waiter.ts';
import { alreadyAbortedError, clientClosedError } from '../engine/state/request-errors.ts';
import { SCHEDULE_TARGET, type ScheduleTarget } from '../keyspace/schedule-changes.ts';
import type { Call } from '../requests/call.ts';
import { type PushResult, toPushResult, unwrapWriteResponse } from '../requests/responses.ts';
import { waitAtMost } from '../requests/waits.ts';
import { type BatchChange, changeJobs, deleteJobs, type JobBatchOptions, retryJob } from './changes.ts';
import type { JobClaim } from './claim.ts';
import type { Job, JobInfo } from './job.ts';
import { checkScheduleName, type ScheduleInfo, type ScheduleOptions } from './schedule.ts';
import { QueueSchedules } from './schedules.ts';
import { type QueueCounts, QueueStore } from './store.ts';
import { type JobHandler, QueueWorker, type QueueWorkerDeps, type WorkOptions } from './worker.ts';

/** Options of `queue.list`. */
export interface ListJobsOptions extends CallOptions {
  /**
   * The status of the jobs to list.
   *
   * @defaultValue `'waiting'`
   */
  readonly status?: JobStatus | undefined;
  /**
   * Continues the list after the job with this ID.
   *
   * @defaultValue the list starts with the first job
   */
  readonly after?: string | undefined;
}

const REMOVABLE_STATUSES = ['waiting', 'delayed', 'dead'] as const;
const BATCH_OPTIONS = [...CALL_OPTIONS, 'onProgress'] as const;

/** Options of `queue.purge`. */
export interface PurgeOptions extends JobBatchOptions {
  /**
   * Deletes only the jobs with this status.
   *
   * @defaultValue waiting, delayed and dead-letter jobs
   */
  readonly status?: 'waiting' | 'delayed' | 'dead' | undefined;
}

/**
 * A work queue, returned by `db.queue`. A job is held by one worker at a time, and stays in the queue until
 * an attempt succeeds. A failed job is retried with exponential backoff, and moves to the dead-letter queue
 * after its last attempt.
 *
 * Delivery is at least once: if a worker crashes just before it completes a job, the job runs again.
 *
 * @typeParam In - The type of the values that writes accept.
 * @typeParam Out - The type of the values that reads return.
 */
export class Queue<In = Value, Out = DecodedValue<In>> {
  readonly #root: Call;
  readonly #store: QueueStore<Out>;
  readonly #schedules: QueueSchedules;
  readonly #target: PushTarget<In>;
  #lastTakeWasSuspect = false;

  static {
    defineMethods(
      this,
      {
        push: ['async', 2, [...CALL_OPTIONS, ...JOB_OPTIONS, 'fence'], 'tx.push(queue, value)'],
        schedule: [
          'async',
          4,
          [...CALL_OPTIONS, ...SCHEDULE_OPTIONS],
          'tx.schedule(queue, name, spec, value)',
        ],
        runSchedule: ['async', 2, CALL_OPTIONS, NOT_IN_TRANSACT],
        unschedule: ['async', 2, CALL_OPTIONS, 'tx.unschedule(queue, name)'],
        schedules: ['generator', 1, CALL_OPTIONS],
        work: ['async', 2, ['concurrency', 'signal', 'jobTimeoutMs', 'onError', 'ttlMs', 'label']],
        take: ['async', 1, LOCK_OPTIONS],
        counts: ['asyncRead', 1, CALL_OPTIONS],
        get: ['asyncRead', 2, CALL_OPTIONS],
        list: ['generator', 1, [...CALL_OPTIONS, 'status', 'after']],
        deadLetters: ['generator', 1, CALL_OPTIONS],
        retry: ['async', 2, CALL_OPTIONS, NOT_IN_TRANSACT],
        retryDeadLetters: ['async', 1, BATCH_OPTIONS, NOT_IN_TRANSACT],
        remove: ['async', 2, CALL_OPTIONS, NOT_IN_TRANSACT],
        removeDeadLetters: ['async', 1, BATCH_OPTIONS, NOT_IN_TRANSACT],
        purge: ['async', 1, [...BATCH_OPTIONS, 'status'], NOT_IN_TRANSACT],
        pause: ['async', 1, CALL_OPTIONS, NOT_IN_TRANSACT],
        resume: ['async', 1, CALL_OPTIONS, NOT_IN_TRANSACT],
        isPaused: ['asyncRead', 1, CALL_OPTIONS],
      },
      (queue, method, replacement) => queue.#root.checkOutsideTransact(`queue.${method}`, replacement),
    );
  }

  /** Applications call `db.queue` instead. @internal */
  constructor(
    context: CoordinationContext,
    name: string,
    view: KeyspaceView<In, Out>,
    options: RetryOptions,
  ) {
    this.#root = context.root;
    this.#store = new QueueStore(context, name, view.codec);
    this.#schedules = new QueueSchedules(this.#store);
    const wallMs = (): number => context.root.driver.instant()[1];
    this.#target = { key: this.#store.prefixBytes, view, settings: checkRetryOptions(options), wallMs };
  }

  /** @internal */
  get [PUSH_TARGET](): PushTarget<In> {
    return this.#target;
  }

  /** @internal */
  get [SCHEDULE_TARGET](): ScheduleTarget<In> {
    const { settings, view } = this.#target;
    return {
      view,
      upsert: (name, spec, value, options) => {
        const jobOptions = {
          ...checkRetryOptions({ ...settings, ...checkRetryOptions(options) }),
          type: checkJobType(options.type),
        };
        const definition = { ...checkCronSpec(spec), jobOptions };
        // The payload is copied, because the caller may change it before the commit.
        const payload = new Uint8Array(view.value(value));
        return this.#schedules.toUpsert(checkScheduleName(name), definition, payload);
      },
      remove: (name) => this.#schedules.toRemoval(checkScheduleName(name)),
    };
  }

  /**
   * Adds a job, and resolves when it is committed. To add a job atomically with other writes, use `tx.push`
   * or a `push` step instead.
   *
   * @param value - The payload: text or bytes, or a value that the codec accepts.
   * @param options - The delay, deduplication ID and retry policy of the job.
   * @throws
   * - `FENCED` if the `fence` token is stale.
   * - `INVALID_ARGUMENT` if it is called inside `transact`, because the job would not be part of the
   *   transaction. Browsers cannot detect this mistake.
   */
  async push(value: In, options: PushOptions = {}): Promise<PushResult> {
    const push = toPush(this.#target, value, options);
    const send = async (call: Call) => unwrapWriteResponse('queuePush', await call.write(push));
    return toPushResult(
      await this.#named('push', options, (call) => withFenceErrorContext(push.fence, send(call))),
    );
  }

  /**
   * Creates or updates a schedule, which adds a job at the times that match a cron pattern. Every
   * instance of an application can call this at startup. An identical call only restores a missing job. Any
   * other call also replaces the next job, unless a worker has claimed it. A job that is due stays due, and
   * a new pattern or time zone applies after it.
   *
   * The workers of the queue keep the schedule going. A run can overlap with the previous one. While no
   * worker has a free slot, one job waits, and later occurrences are skipped. The worker then prints a
   * warning. The handler finds the name, the time and the number of skipped occurrences in `job.schedule`.
   *
   * @param name - The name of the schedule in this queue; 1 to 100 characters.
   * @param spec - The cron pattern and its time zone.
   * @param value - The payload of each job.
   * @param options - The type and retry policy of each job.
   * @throws `INVALID_ARGUMENT` if the pattern or the time zone is invalid, if the pattern never matches, or
   *   if it is called inside `transact`. Also if they are misleading, such as a pattern from AWS or the time
   *   zone `BST`, unless the schedule already has them.
   * @example
   * ```ts
   * await mails.schedule('digest', { cron: '0 7 * * *', timezone: 'Europe/Berlin' }, 'daily digest');
   * ```
   */
  async schedule(name: string, spec: CronSpec, value: In, options: ScheduleOptions = {}): Promise<void> {
    const change = this[SCHEDULE_TARGET].upsert(name, spec, value, options);
    await this.#named('schedule', options, (call) => this.#schedules.commit(change, call.begin()));
  }

  /**
   * Adds a job of a schedule that is due immediately, with the schedule's payload and options. Its handler
   * finds the schedule in `job.schedule`. The next occurrence is not affected.
   *
   * @param name - The name of the schedule.
   * @param options - The timeout and abort signal.
   * @throws `NOT_FOUND` if the queue has no such schedule.
   */
  async runSchedule(name: string, options: CallOptions = {}): Promise<PushResult> {
    return await this.#named('runSchedule', options, (call) =>
      this.#schedules.run(checkScheduleName(name), call.begin()),
    );
  }

  /**
   * Deletes a schedule and its next job. A job that has started still finishes, with its usual retries.
   *
   * @param name - The name of the schedule.
   * @param options - The timeout and abort signal.
   * @returns `false` if the queue has no such schedule.
   */
  async unschedule(name: string, options: CallOptions = {}): Promise<boolean> {
    return await this.#named('unschedule', options, (call) =>
      this.#schedules.commit(this[SCHEDULE_TARGET].remove(name), call.begin()),
    );
  }

  /**
   * Iterates over the schedules of the queue by name, with the next and the last run of each.
   *
   * @param options - `timeoutMs` applies to each page.
   */
  async *schedules(options: CallOptions = {}): AsyncGenerator<ScheduleInfo, void, undefined> {
    try {
      yield* this.#schedules.list(this.#root.with(options));
    } catch (error) {
      throw nameThrown(this.#store.prefix, error);
    }
  }

  /**
   * Runs a worker that calls a handler for each job, and that continues through outages. The job is completed
   * when the handler returns. The attempt fails if the handler throws, or if the worker crashes or is
   * disconnected for `ttlMs`.
   *
   * To shut down, abort `signal`, await this call, and then close the client. Closing the client first fails
   * the running attempts. After its last handler, the worker waits up to 5 seconds for each response. In a
   * known outage, it gives up 5 seconds after the abort or 2 seconds after its last handler, whichever is
   * later. Jobs whose results it could not record may run again.
   *
   * @param handler - Processes one job.
   * @param options - The concurrency, the job timeout, and the signal that stops the worker.
   * @returns A promise that resolves when the worker has stopped and its handlers have finished.
   * @throws `PERMISSION_DENIED`, or another error that a retry cannot fix.
   * @example
   * ```ts
   * await mails.work((job) => sendMail(job.value), { concurrency: 8, signal });
   * ```
   */
  async work(handler: JobHandler<Out>, options: WorkOptions<Out> = {}): Promise<void> {
    checkFunction('the job handler', handler);
    await new QueueWorker(this.#workerDeps, (job) => handler(job), options).run();
  }

  /**
   * Waits for the oldest job that is ready to run, and claims it. Finish the attempt with `job.done`,
   * `job.fail`, `job.giveBack` or `tx.complete`. Like `work`, it keeps the queue's schedules going. Most
   * applications use `work` instead.
   *
   * @param options - The TTL, the name of the holder, and how long to wait.
   * @throws
   * - `TIMEOUT` if no job became available within `timeoutMs`.
   * - `TOO_MANY_LEASES` if the client's principal has reached its lease quota.
   */
  async take(options: LockOptions = {}): Promise<Job<Out>> {
    return await namedCall(this.#root, 'queue.take', this.#store.prefix, (call) => this.#take(call, options));
  }

  async #take(parent: Call, options: LockOptions): Promise<Job<Out>> {
    const { ttlMs, label, signal } = options;
    const call = startWait(parent.waiting(options), this.#store.prefix);
    let job: Job<Out> | undefined;
    const taken = Promise.withResolvers<void>();
    // This worker stops at its first job, and lives until that has finished.
    const handle = (first: Job<Out>, claim: JobClaim<Out>): Promise<unknown> => {
      job = first;
      this.#lastTakeWasSuspect = claim.job.state.runsAlone === true;
      worker.stop();
      taken.resolve();
      return claim.settled;
    };
    const worker: QueueWorker<Out> = new QueueWorker(this.#workerDeps, handle, {
      ttlMs,
      label,
      signal,
      onError: throwLeaseLimit,
    });
    const running = worker.run({ prefersRegular: this.#lastTakeWasSuspect });
    const outcome = Promise.race([taken.promise, Promise.allSettled([running])]);
    try {
      while (!worker.isStopping) await call.waitFor(outcome);
      if (job !== undefined) return job;
      if (signal?.aborted === true) throw alreadyAbortedError(signal);
      await running;
      throw clientClosedError();
    } catch (error) {
      worker.stop();
      await waitAtMost(call.driver, outcome);
      throw hasCode(error, 'TIMEOUT') ? (worker.outage ?? error) : error;
    }
  }

  /**
   * Returns the number of jobs in each state, all at one revision.
   *
   * @param options - The timeout and abort signal.
   */
  async counts(options: CallOptions = {}): Promise<QueueCounts> {
    return (await this.#named('counts', options, (call) => this.#store.overview(call))).counts;
  }

  /**
   * Returns the job with this ID; `undefined` if it is done or removed.
   *
   * @param id - The job ID that `push` returned.
   * @param options - The timeout and abort signal.
   */
  async get(id: string, options: CallOptions = {}): Promise<JobInfo<Out> | undefined> {
    return await this.#named('get', options, (call) => this.#store.get(toStoredJobId(id), call));
  }

  /**
   * Iterates over the jobs with one status, in the order in which they were pushed.
   *
   * @param options - The status, and where to start. `timeoutMs` applies to each page.
   */
  async *list(options: ListJobsOptions = {}): AsyncGenerator<JobInfo<Out>, void, undefined> {
    const { status = 'waiting', after = '0' } = options;
    if (!JOB_STATUSES.includes(status)) {
      throw invalidArgumentError(`job status must be one of ${JOB_STATUSES.join(', ')}`);
    }
    try {
      yield* this.#store.list(status, toStoredJobId(after), this.#root.with(options));
    } catch (error) {
      throw nameThrown(this.#store.prefix, error);
    }
  }

  /**
   * Iterates over the dead-letter queue, in the order in which the jobs were pushed.
   *
   * @param options - The timeout and abort signal.
   */
  async *deadLetters(options: CallOptions = {}): AsyncGenerator<JobInfo<Out>, void, undefined> {
    yield* this.list({ ...options, status: 'dead' });
  }

  /**
   * Requeues a dead-letter job and resets its attempt count.
   *
   * @param id - The job ID that `push` returned.
   * @param options - The timeout and abort signal.
   * @returns `false` if no dead-letter job has this ID.
   */
  async retry(id: string, options: CallOptions = {}): Promise<boolean> {
    return await this.#named('retry', options, (call) => retryJob(this.#store, toStoredJobId(id), call));
  }

  /**
   * Requeues each dead-letter job once, as `retry` does. The call works in batches and is not atomic, so
   * repeat it after an error.
   *
   * @param options - The progress callback. `timeoutMs` applies to each batch.
   * @returns The number of requeued jobs.
   */
  async retryDeadLetters(options: JobBatchOptions = {}): Promise<number> {
    return await this.#changeJobs('retryDeadLetters', options, {
      title: 'the retry',
      statuses: ['dead'],
    });
  }

  /**
   * Deletes a job that is not running. Removing a waiting or delayed job releases its `dedupId`. The
   * `dedupId` of a dead-letter job stays reserved until `dedupMs` after the push, like that of a completed
   * job. The next job of a schedule comes back, so use `unschedule` to stop it.
   *
   * @param id - The job ID that `push` returned.
   * @param options - The timeout and abort signal.
   * @returns `false` if the job is running or does not exist; `get` tells which.
   */
  async remove(id: string, options: CallOptions = {}): Promise<boolean> {
    const deleted = this.#named('remove', options, (call) =>
      deleteJobs(this.#store, REMOVABLE_STATUSES, 'unlessDead', call, toStoredJobId(id)),
    );
    return (await deleted) > 0;
  }

  /**
   * Deletes the dead-letter jobs as `remove` does, so unlike with `purge`, their deduplication IDs stay
   * reserved. The call works in batches and is not atomic, so repeat it after an error.
   *
   * @param options - The progress callback. `timeoutMs` applies to each batch.
   * @returns The number of deleted jobs.
   */
  async removeDeadLetters(options: JobBatchOptions = {}): Promise<number> {
    return await this.#changeJobs('removeDeadLetters', options, {
      title: 'the removal',
      statuses: ['dead'],
      release: 'unlessDead',
    });
  }

  /**
   * Deletes the waiting, delayed and dead-letter jobs, and releases their deduplication IDs. Running jobs and
   * jobs that are pushed later are not affected. The call deletes in batches and is not atomic, so repeat it
   * after an error. Schedules remain, and get their next jobs back.
   *
   * @param options - The status to delete, and the progress callback. `timeoutMs` applies to each batch.
   * @returns The number of deleted jobs.
   */
  async purge(options: PurgeOptions = {}): Promise<number> {
    const { status } = options;
    const statuses = REMOVABLE_STATUSES.filter((each) => status === undefined || each === status);
    if (statuses.length === 0) {
      throw invalidArgumentError(`job status must be one of ${REMOVABLE_STATUSES.join(', ')}`);
    }
    return await this.#changeJobs('purge', options, {
      title: 'the purge',
      statuses,
      release: 'always',
    });
  }

  /**
   * Pauses the queue: the nodes give no job to any worker until `resume` is called. Running jobs finish, pushes
   * succeed, and waiting jobs use up no attempts. A pause has no time limit.
   *
   * @param options - The timeout and abort signal.
   * @returns `false` if the queue was already paused.
   * @throws `PROTOCOL_MISMATCH` if the cluster is at feature level 0.3.
   */
  async pause(options: CallOptions = {}): Promise<boolean> {
    return await this.#setPaused('pause', options);
  }

  /**
   * Ends a pause, and wakes the workers for the waiting jobs.
   *
   * @param options - The timeout and abort signal.
   * @returns `false` if the queue was not paused.
   * @throws `PROTOCOL_MISMATCH` if the cluster is at feature level 0.3.
   */
  async resume(options: CallOptions = {}): Promise<boolean> {
    return await this.#setPaused('resume', options);
  }

  /**
   * Returns whether the queue is paused.
   *
   * @param options - The timeout and abort signal.
   */
  async isPaused(options: CallOptions = {}): Promise<boolean> {
    return (await this.#named('isPaused', options, (call) => this.#store.overview(call))).isPaused;
  }

  /** Returns whether the call has changed the queue. */
  async #setPaused(method: 'pause' | 'resume', options: CallOptions): Promise<boolean> {
    const isPaused = method === 'pause';
    const operation = { type: 'queuePause', key: this.#target.key, isPaused } as const;
    return await this.#named(
      method,
      options,
      async (call) => (await call.execute(operation)).wasPaused !== isPaused,
    );
  }

  #changeJobs(method: string, options: JobBatchOptions, change: BatchChange): Promise<number> {
    return this.#named(method, options, (call) => changeJobs(this.#store, change, options, call));
  }

  get #workerDeps(): QueueWorkerDeps<Out> {
    return { store: this.#store, schedules: this.#schedules, retry: this.#target.settings };
  }

  #named<T>(method: string, options: CallOptions, work: (call: Call) => Promise<T>): Promise<T> {
    return namedCall(this.#root.with(options), `queue.${method}`, this.#store.prefix, work);
  }
}

/** Like the other calls that wait, `take` does not outlast the limit on leases. */
function throwLeaseLimit(error: unknown): void {
  if (hasCode(error, 'TOO_MANY_LEASES')) throw error;
}
