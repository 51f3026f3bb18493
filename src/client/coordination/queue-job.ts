/** The jobs of a queue as applications see them. */
import { QuorateError } from '../../wire/errors.ts';
import { checkNoOptions } from '../../wire/extra-arguments.ts';
import type { JobState, JobStatus } from '../../wire/keys/queue-keys.ts';
import { checkArguments, checkBoolean } from '../arguments/checked-options.ts';
import type { Entry } from '../arguments/entry.ts';
import { jobIdFromKey } from '../arguments/job-ids.ts';
import { checkDelay } from '../arguments/job-options.ts';
import type { CallOptions } from '../arguments/options.ts';
import { defineCustomInspect } from '../arguments/print.ts';
import type { RequestSender } from '../requests/request-sender.ts';
import type { AttemptOutcome, JobClaim } from './queue-claim.ts';

const RELEASED = 'the job was released without calling done(); to record a reason, call job.fail(error)';

abstract class JobData<Out> {
  /** Identifies the job in its queue: the revision of its push, such as `42`, or `42-1` for a further push in it. */
  readonly id: string;
  /** The `type` that was given to `push`. */
  readonly type: string | undefined;
  /** The record of the payload, with `text()` and `json()`. */
  readonly entry: Entry<Out>;
  /** The payload, decoded by the queue's codec; bytes without one. Throws VALUE_INVALID if decoding fails. */
  declare readonly value: Out;

  constructor(entry: Entry<Out>, state: JobState) {
    this.id = jobIdFromKey(entry.key);
    this.type = state.type;
    this.entry = entry;
    // `{ ...job }` would skip a getter of the class.
    Object.defineProperty(this, 'value', { get: getPayload, enumerable: true });
  }

  /** Has the payload only in `entry`, so that a job whose payload cannot be decoded can still be logged. */
  toJSON(): object {
    const names = Object.keys(this).filter((name) => name !== 'value');
    return Object.fromEntries(names.map((name) => [name, Reflect.get(this, name)]));
  }
}

function getPayload(this: JobData<unknown>): unknown {
  return this.entry.value;
}

/** A job as `queue.get` or `queue.list` has read it. */
export class JobInfo<Out = Uint8Array> extends JobData<Out> {
  readonly status: JobStatus;
  /** The number of attempts that have failed. */
  readonly attempts: number;
  /** The time until a delayed job may start. */
  readonly startsInMs: number | undefined;
  /** The message of the last failure, the messages of its causes, and its stack. Long ones are truncated. */
  readonly error: string | undefined;
  readonly cause: string | undefined;
  readonly stack: string | undefined;
  /** The time of the last failure, by the clock of its worker. */
  readonly failedAt: Date | undefined;

  static {
    defineCustomInspect(this, (job) => job.toJSON());
  }

  constructor(entry: Entry<Out>, state: JobState, status: JobStatus, { remainingMs }: Entry<unknown>) {
    super(entry, state);
    this.status = status;
    this.attempts = state.attempts;
    this.startsInMs = remainingMs;
    this.error = state.error;
    this.cause = state.cause;
    this.stack = state.stack;
    this.failedAt = state.failedAtMs === undefined ? undefined : new Date(state.failedAtMs);
  }
}

/**
 * One attempt at a job. Pass it as the `fence` option to make a write conditional on still holding the job.
 *
 * The first call of `done`, `fail` or `giveBack` decides how it ends; their `timeoutMs` and `signal` end only the wait
 * for the cluster's response. They reject with FENCED if this worker no longer holds the job.
 */
export class Job<Out = Uint8Array> extends JobData<Out> implements AsyncDisposable {
  /** The number of this attempt; the first is 1. */
  readonly attempt: number;
  /** The job is dead if the attempt with this number fails. */
  readonly maxAttempts: number;
  /** Why the previous attempt failed. */
  readonly lastError: string | undefined;
  /** Identifies the claim. Another process can pass `{ waitQueue, token }` as the `fence` option. */
  readonly waitQueue: string;
  /** The fencing token: a revision that is higher than the tokens of all earlier attempts. */
  readonly token: number;
  readonly #calls: RequestSender;
  readonly #claim: JobClaim<Out>;

  static {
    defineCustomInspect(this, ({ id, type, attempt, maxAttempts, lastError, entry }) => {
      return { id, type, attempt, maxAttempts, lastError, entry };
    });
  }

  /** Internal: applications call `work` or `take` instead. */
  constructor(calls: RequestSender, claim: JobClaim<Out>) {
    const { entry, state, maxAttempts, waitQueue, token } = claim.job;
    super(entry, state);
    this.attempt = state.attempts + 1;
    this.maxAttempts = maxAttempts;
    this.lastError = state.error;
    this.waitQueue = waitQueue;
    this.token = token;
    this.#calls = calls;
    this.#claim = claim;
  }

  /** Aborts, with a QuorateError as its reason, when another worker may get the job before this attempt has finished. */
  get lost(): AbortSignal {
    return this.#claim.lost;
  }

  /** The time until `lost` aborts if no further renewal succeeds, in milliseconds. 0 once the attempt has finished. */
  get remainingMs(): number {
    return this.#claim.remainingMs;
  }

  /**
   * Removes the job from the queue. To store a result and finish the job atomically, use a transaction:
   * `db.txn({ do: [{ put, value, fence: job }, { delete: job.entry.key, fence: job }] })`.
   */
  async done(options: CallOptions = {}): Promise<void> {
    checkArguments('call', arguments, 1);
    await this.#end({ outcome: 'done' }, options);
  }

  /** Stores `error`. The job is tried again after a delay, or is dead after its last attempt or with `retry: false`. */
  async fail(error: unknown, options: CallOptions & { readonly retry?: boolean } = {}): Promise<void> {
    checkArguments('fail', arguments, 2);
    const outcome = checkBoolean('retry', options.retry, true) ? 'failed' : 'dead';
    await this.#end({ outcome, error }, options);
  }

  /** Returns the job to its queue without using an attempt. It may start again after `delayMs`, or else immediately. */
  async giveBack(options: CallOptions & { readonly delayMs?: number } = {}): Promise<void> {
    checkArguments('giveBack', arguments, 1);
    await this.#end({ outcome: 'givenBack', delayMs: checkDelay('delayMs', options.delayMs ?? 0) }, options);
  }

  /** Marks the attempt as failed, unless it has finished already. Never rejects. */
  async release(): Promise<void> {
    checkNoOptions(arguments[0]);
    if (this.#claim.outcome === undefined) await Promise.allSettled([this.fail(RELEASED)]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  async #end(end: AttemptOutcome, options: CallOptions): Promise<void> {
    const [claim, limits] = [this.#claim, this.#calls.limits(options)];
    if ((claim.outcome ?? end.outcome) !== end.outcome)
      throw new QuorateError('FENCED', `attempt ${this.attempt} of ${claim.title} has already finished`);
    claim.end(end);
    const leftMs = this.#calls.driver.countDown(limits);
    while (!claim.isSettled) {
      const code = limits.signal?.aborted === true ? 'ABORTED' : leftMs() > 0 ? null : 'TIMEOUT';
      if (code !== null)
        throw new QuorateError(code, `the outcome of ${claim.title} is not confirmed yet`, {
          outcome: 'unknown',
        });
      await this.#calls.waitAtMost(claim.settled, { ...limits, timeoutMs: Math.max(1, leftMs()) });
    }
    const error = await claim.settled;
    if (error !== null) throw error;
  }
}
