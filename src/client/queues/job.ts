/** The jobs of a queue as applications see them. */
import { QuorateError } from '../../wire/errors.ts';
import type { JobState, JobStatus } from '../../wire/keys/queue-keys.ts';
import { withBigintJson } from '../arguments/bigint-json.ts';
import { CALL_OPTIONS, checkBoolean } from '../arguments/checked-options.ts';
import type { Entry } from '../arguments/entry.ts';
import { toFence } from '../arguments/fence.ts';
import { jobIdFromKey } from '../arguments/job-ids.ts';
import { COMPLETION_TARGET, type CompletionTarget, checkDelay } from '../arguments/job-options.ts';
import { keyBytes } from '../arguments/keys.ts';
import { defineMethods } from '../arguments/methods.ts';
import type { CallOptions } from '../arguments/options.ts';
import { defineCustomInspect } from '../arguments/print.ts';
import type { CoordinationContext } from '../coordination/lock-handle.ts';
import type { AttemptOutcome, JobClaim } from './claim.ts';

const DISPOSED = 'the job was disposed without calling done(); to record a reason, call job.fail(error)';

/** The run of a schedule that a job belongs to. */
export interface JobSchedule {
  /** The name that was given to `queue.schedule`. */
  readonly name: string;
  /**
   * The time that matched the pattern, or at which `runSchedule` was called. It is the same in all attempts,
   * however late they start.
   */
  readonly dueAt: Date;
}

/** The run of a schedule, as its handler sees it. */
export interface JobScheduleRun extends JobSchedule {
  /**
   * The number of occurrences that got no job between the start of the previous run and that of this one,
   * for example because all workers were busy or down. A retry sees the same number.
   */
  readonly skipped: number;
}

/** The worker that holds a running job. */
export interface JobHolder {
  /** The worker's `label` option, by default its host name and process ID; may be empty. */
  readonly label: string;
  /** The fencing token of the attempt. */
  readonly token: number;
  /** The ID of the worker's lease. Revoking it fails the attempts of all jobs that the worker holds. */
  readonly lease: bigint;
}

/** The keys of a job, as they were read. */
export interface FoundJob<Out> {
  readonly entry: Entry<Out>;
  readonly status: JobStatus;
  readonly stateEntry: Entry<unknown>;
}

interface DescribedJob<Out> extends FoundJob<Out> {
  readonly state: JobState;
  /** The label of the worker that holds the job, and the current cluster time. */
  readonly label?: string | undefined;
  readonly clusterTimeMs?: number | undefined;
}

abstract class JobData<Out> {
  /**
   * The job ID, which is unique in its queue. It is the revision of the push, such as `42`, with a suffix for
   * further jobs of the same transaction, such as `42-1`.
   */
  readonly id: string;
  /** The `type` that was given to `push` or `schedule`. */
  readonly type: string | undefined;
  /** The schedule that added the job; `undefined` for a job from `push`. */
  readonly schedule: JobSchedule | undefined;
  /** The entry that stores the payload. Without a codec, read it with `entry.text()` or `entry.json()`. */
  readonly entry: Entry<Out>;
  /**
   * The payload, decoded by the queue's codec; bytes without one. Throws `VALUE_INVALID` if decoding fails.
   */
  declare readonly value: Out;

  constructor(entry: Entry<Out>, state: JobState) {
    this.id = jobIdFromKey(entry.key);
    this.type = state.type;
    const { schedule: name, occurrenceMs = 0 } = state;
    this.schedule = name === undefined ? undefined : { name, dueAt: new Date(occurrenceMs) };
    this.entry = entry;
    // `{ ...job }` would skip a getter of the class.
    Object.defineProperty(this, 'value', { get: getPayload, enumerable: true });
  }

  /**
   * Returns the job for `JSON.stringify`. The payload appears only in `entry`, so that a job can be logged
   * even if its payload cannot be decoded.
   */
  toJSON(): object {
    const names = Object.keys(this).filter((name) => name !== 'value');
    return Object.fromEntries(names.map((name) => [name, Reflect.get(this, name)]));
  }
}

function getPayload(this: JobData<unknown>): unknown {
  return this.entry.value;
}

/**
 * The state of a job, as returned by `queue.get`, `queue.list` and `queue.deadLetters`.
 *
 * @typeParam Out - The type of the values that reads return.
 */
export class JobInfo<Out = Uint8Array> extends JobData<Out> {
  /** The status of the job when it was read. */
  readonly status: JobStatus;
  /** The number of attempts that have failed. */
  readonly attempts: number;
  /** The time until a delayed job may start, in milliseconds. */
  readonly startsInMs: number | undefined;
  /** The worker that holds a running job. */
  readonly holder: JobHolder | undefined;
  /**
   * The time since a running job was claimed, in milliseconds. The cluster measures it, and leaves out its own
   * outages. It is `undefined` for an attempt that began at feature level 0.3.
   */
  readonly runningMs: number | undefined;
  /** The error message of the last failure, truncated to 500 bytes. */
  readonly error: string | undefined;
  /** The messages of the causes of the last failure, truncated to 500 bytes. */
  readonly cause: string | undefined;
  /** The stack trace of the last failure, truncated to 2,000 bytes. */
  readonly stack: string | undefined;
  /** The time of the last failure, by the clock of its worker. */
  readonly failedAt: Date | undefined;

  static {
    defineCustomInspect(this, (job) => job.toJSON());
  }

  /** @internal */
  constructor({ entry, state, status, stateEntry, label = '', clusterTimeMs }: DescribedJob<Out>) {
    super(entry, state);
    this.status = status;
    this.attempts = state.attempts;
    this.startsInMs = stateEntry.remainingMs;
    const { createRevision: token, lease } = stateEntry;
    this.holder = status === 'running' ? withBigintJson({ label, token, lease }) : undefined;
    const isTimed = status === 'running' && clusterTimeMs !== undefined && state.startedAtMs !== undefined;
    this.runningMs = isTimed ? Math.max(0, clusterTimeMs - state.startedAtMs) : undefined;
    this.error = state.error;
    this.cause = state.cause;
    this.stack = state.stack;
    this.failedAt = state.failedAtMs === undefined ? undefined : new Date(state.failedAtMs);
  }
}

/**
 * One attempt at a job, from `queue.work` or `queue.take`. Pass it as the `fence` option to apply a write
 * only while this worker holds the job.
 *
 * The first call to `done`, `fail` or `giveBack`, or the commit of `tx.complete`, determines the outcome of
 * the attempt. The `timeoutMs` and `signal` options of these methods limit only the wait for the cluster's
 * confirmation: the worker keeps resending the outcome while it holds the job. For these methods, the
 * client's `timeoutMs` is a deadline too.
 *
 * The outcome is sent ahead of the client's queued requests. Await the job's writes before you finish it, or
 * use `tx.complete`.
 *
 * @typeParam Out - The type of the values that reads return.
 */
export class Job<Out = Uint8Array> extends JobData<Out> implements AsyncDisposable {
  /** The schedule that added the job; `undefined` for a job from `push`. */
  declare readonly schedule: JobScheduleRun | undefined;
  /** The number of this attempt; the first is 1. */
  readonly attempt: number;
  /** The number of failed attempts after which the job moves to the dead-letter queue. */
  readonly maxAttempts: number;
  /** The error message of the last failed attempt, if any. */
  readonly lastError: string | undefined;
  /** Identifies the claim. Another process can pass `{ waitQueue, token }` as the `fence` option. */
  readonly waitQueue: string;
  /** The fencing token: a revision that is higher than the tokens of all earlier attempts. */
  readonly token: number;
  readonly #claim: JobClaim<Out>;
  readonly #context: CoordinationContext;
  #completion: CompletionTarget | undefined;

  static {
    defineMethods<Job<unknown>, 'toJSON'>(
      this,
      {
        done: ['async', 1, CALL_OPTIONS, 'tx.complete(job)'],
        fail: ['async', 2, [...CALL_OPTIONS, 'retry']],
        giveBack: ['async', 1, [...CALL_OPTIONS, 'delayMs']],
      },
      (job, method, replacement) => job.#context.root.checkOutsideTransact(`job.${method}`, replacement),
    );
    defineCustomInspect(this, ({ id, type, schedule, attempt, maxAttempts, lastError, entry }) => {
      return { id, type, schedule, attempt, maxAttempts, lastError, entry };
    });
  }

  /** Applications call `work` or `take` instead. @internal */
  constructor(context: CoordinationContext, claim: JobClaim<Out>) {
    const { entry, state, maxAttempts, waitQueue, token } = claim.job;
    super(entry, state);
    this.schedule &&= { ...this.schedule, skipped: claim.skipped };
    this.attempt = state.attempts + 1;
    this.maxAttempts = maxAttempts;
    this.lastError = state.error;
    this.waitQueue = waitQueue;
    this.token = token;
    this.#claim = claim;
    this.#context = context;
  }

  /**
   * Always the same object, so that a transaction recognizes a job that it has already been given. @internal
   */
  get [COMPLETION_TARGET](): CompletionTarget {
    const claim = this.#claim;
    const { view } = this.#context;
    this.#completion ??= {
      view,
      key: keyBytes(this.entry.key),
      fence: toFence(this, view),
      title: claim.title,
      checkUnfinished: () => {
        if (claim.outcome !== undefined) throw this.#finishedError();
      },
      onCommit: () => claim.onCommit(),
      released: claim.settled,
    };
    return this.#completion;
  }

  /**
   * A signal that aborts when another worker may receive the job before this attempt has finished. Its reason
   * is a `QuorateError`. If a handler reads this property and returns after the signal has aborted, the
   * attempt counts as failed.
   */
  get lost(): AbortSignal {
    return this.#claim.lost;
  }

  /**
   * The time until `lost` aborts if no further renewal succeeds, in milliseconds. 0 once the attempt has
   * finished.
   */
  get remainingMs(): number {
    return this.#claim.remainingMs;
  }

  /**
   * Completes the job and removes it from the queue. `work` does this when the handler returns.
   *
   * To store a result exactly once, call `tx.complete(job)` in the transaction that writes it instead.
   *
   * @param options - The timeout and abort signal.
   * @throws
   * - `FENCED` if this worker no longer holds the job, or the attempt already has a different outcome.
   * - `INVALID_ARGUMENT` if it is called inside `transact`, because the transaction could still fail.
   */
  async done(options: CallOptions = {}): Promise<void> {
    await this.#end({ outcome: 'done' }, options);
  }

  /**
   * Fails the attempt. The job is retried after its backoff, or moves to the dead-letter queue if this was
   * its last attempt.
   *
   * @param error - The reason. Its message, causes and stack trace are stored with the job.
   * @param options - Set `retry: false` to move the job to the dead-letter queue immediately.
   * @throws `FENCED` if this worker no longer holds the job, or the attempt already has a different outcome.
   */
  async fail(error: unknown, options: CallOptions & { readonly retry?: boolean } = {}): Promise<void> {
    const outcome = checkBoolean('retry', options.retry, true) ? 'failed' : 'dead';
    await this.#end({ outcome, error }, options);
  }

  /**
   * Returns the job to the queue without counting the attempt.
   *
   * @param options - Set `delayMs` to postpone the job by up to 2^39 milliseconds. The default is 0.
   * @throws `FENCED` if this worker no longer holds the job, or the attempt already has a different outcome.
   */
  async giveBack(options: CallOptions & { readonly delayMs?: number } = {}): Promise<void> {
    await this.#end({ outcome: 'givenBack', delayMs: checkDelay('delayMs', options.delayMs ?? 0) }, options);
  }

  /**
   * Fails the attempt at the end of an `await using` block, unless it has finished already. Never rejects.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#claim.outcome === undefined) await Promise.allSettled([this.fail(DISPOSED)]);
  }

  #finishedError(): QuorateError {
    return new QuorateError('FENCED', `attempt ${this.attempt} of ${this.#claim.title} has already finished`);
  }

  async #end(end: AttemptOutcome, options: CallOptions): Promise<void> {
    const claim = this.#claim;
    const call = this.#context.root.base.with(options);
    if ((claim.outcome ?? end.outcome) !== end.outcome) throw this.#finishedError();
    claim.end(end);
    await call.waitFor(claim.settled);
    if (!claim.isSettled) {
      const code = call.signal?.aborted === true ? 'ABORTED' : 'TIMEOUT';
      throw new QuorateError(code, `the outcome of ${claim.title} is not confirmed yet`, {
        outcome: 'unknown',
        cause: call.signal?.reason,
      });
    }
    const error = await claim.settled;
    if (error !== null) throw error;
  }
}
