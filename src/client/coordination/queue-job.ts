/** The jobs of a queue as programs see them. */
import { QuorateError } from '../../wire/errors.ts';
import { checkOptionNames, type TimeoutAndSignal } from '../arguments/checked-options.ts';
import type { Entry } from '../arguments/entry.ts';
import type { CallOptions } from '../arguments/options.ts';
import { printAs } from '../arguments/print.ts';
import type { Lease } from '../leases/lease.ts';
import { namedError, withNameInError } from './named-errors.ts';
import { reasonOf } from './queue-reason.ts';
import type { QueueStore, StoredJob } from './queue-store.ts';
import { WaitDeadline } from './wait-deadline.ts';

const RELEASED = 'the worker left the job without calling done(); to record a reason, call job.fail(error)';

type WriteEnd = (limits: () => TimeoutAndSignal) => Promise<void>;

/** What running and dead jobs have in common. */
abstract class JobData<Out> {
  /** Identifies the job in its queue. A later push has a higher id. */
  readonly id: number;
  /** The `type` that was given to `push`. */
  readonly type: string | undefined;
  /** The record of the payload, with `text()` and `json()`. */
  readonly entry: Entry<Out>;

  constructor({ id, state }: StoredJob, entry: Entry<Out>) {
    this.id = id;
    this.type = state.type;
    this.entry = entry;
  }

  /** The payload, decoded by the queue's codec; bytes without one. Throws VALUE_INVALID if decoding fails. */
  get value(): Out {
    return this.entry.value;
  }
}

/** A job that has no attempts left. */
export class DeadJob<Out = Uint8Array> extends JobData<Out> {
  readonly attempts: number;
  /** Why the last attempt failed: the first 500 bytes of the error's message. */
  readonly error: string;

  /** Internal: programs call `queue.deadJobs` instead. */
  constructor(job: StoredJob, entry: Entry<Out>) {
    super(job, entry);
    this.attempts = job.state.attempts;
    this.error = job.state.error ?? '';
  }
}

/** A job that a worker has claimed, and the lease of the claim. */
export interface Claim<Out> {
  readonly job: StoredJob;
  readonly entry: Entry<Out>;
  readonly lease: Lease;
}

/**
 * One attempt at a job. It ends with `done`, `fail` or `release`, or when its lease ends. Pass it as the `fence` option
 * to make a write conditional on still holding the job.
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
  readonly #store: QueueStore<Out>;
  readonly #job: StoredJob;
  readonly #lease: Lease;
  readonly #stopMonitoring: () => void;
  #phase: 'held' | 'done' | 'failed' = 'held';
  #requestedEnd: Promise<'done' | 'failed'> | undefined;

  static {
    printAs(this, ({ id, type, attempt, maxAttempts, lastError, entry }) => ({
      id,
      type,
      attempt,
      maxAttempts,
      lastError,
      entry,
    }));
  }

  /** Internal: programs call `work` or `take` instead. */
  constructor(store: QueueStore<Out>, { job, entry, lease }: Claim<Out>) {
    super(job, entry);
    this.attempt = job.state.attempts;
    this.maxAttempts = store.maxAttempts(job.state);
    this.lastError = job.state.error;
    this.waitQueue = store.key('taken', job.id);
    this.token = job.revision;
    this.#store = store;
    this.#job = job;
    this.#lease = lease;
    lease.explainLoss = (reason) => namedError(store.prefix, reason, ` has lost job ${job.id}`);
    this.#stopMonitoring = store.context.monitor.monitor(
      { key: this.waitQueue, revision: this.token },
      lease,
    );
  }

  /**
   * A signal that aborts, with a QuorateError as its reason, when another worker may get the job. It does not abort
   * after the worker has ended the attempt itself.
   */
  get lost(): AbortSignal {
    return this.#lease.lost;
  }

  /** The time until `lost` aborts if no further renewal succeeds, in milliseconds. 0 once the attempt has ended. */
  get remainingMs(): number {
    return this.#lease.remainingMs;
  }

  /**
   * Removes the job from the queue. Rejects with FENCED if this worker no longer holds it. To store a result and finish
   * the job atomically, use a transaction:
   * `db.txn({ do: [{ put, value, fence: job }, { delete: job.entry.key, fence: job }] })`.
   */
  async done(options: CallOptions = {}): Promise<void> {
    await this.#end('done', options, (limits) => this.#store.complete(this.#job, limits()));
  }

  /**
   * Ends the attempt as failed, and stores the message of `error`. The job is tried again after a delay, or is dead if
   * this was its last attempt. Rejects with FENCED if this worker no longer holds it.
   */
  async fail(error: unknown, options: CallOptions = {}): Promise<void> {
    await this.#end('failed', options, (limits) => this.#store.fail(this.#job, reasonOf(error), limits));
  }

  /**
   * Ends the attempt as failed, unless it has ended already. Never rejects: if the cluster is unreachable, the attempt
   * fails when its lease expires.
   */
  async release(): Promise<void> {
    if (this.#phase !== 'held') return;
    try {
      if (!this.lost.aborted) await this.fail(RELEASED);
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
    } finally {
      this.#leave('failed');
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  /** Internal: resolves when the last call that ends the attempt has settled, with the end that it asked for. */
  get requestedEnd(): Promise<'done' | 'failed'> | undefined {
    return this.#requestedEnd;
  }

  async #end(phase: 'done' | 'failed', options: CallOptions, write: WriteEnd): Promise<void> {
    const ending = this.#writeEnd(phase, options, write);
    this.#requestedEnd = Promise.allSettled([ending]).then(() => phase);
    await ending;
  }

  async #writeEnd(phase: 'done' | 'failed', options: CallOptions, write: WriteEnd): Promise<void> {
    checkOptionNames('call', options);
    if (this.#phase === phase) return;
    const { context, prefix, title } = this.#store;
    const deadline = new WaitDeadline(context.calls, prefix, context.calls.limits(options));
    // The write deletes the claim, which the monitor would report as a loss.
    this.#stopMonitoring();
    try {
      const written = deadline.retry(() => write(() => deadline.limits()));
      await withNameInError(prefix, written);
    } catch (cause) {
      if (!QuorateError.is(cause) || cause.code !== 'FENCED') throw cause;
      const message = `attempt ${this.attempt} at job ${this.id} of ${title} has already ended, so this worker no longer holds the job`;
      const error = new QuorateError('FENCED', message, { outcome: cause.outcome, details: cause.details });
      this.#lease.abandon(error);
      throw error;
    }
    this.#leave(phase);
  }

  #leave(phase: 'done' | 'failed'): void {
    if (this.#phase !== 'held') return;
    this.#phase = phase;
    this.#stopMonitoring();
    // The worker does not wait for the revocation. A closing client does.
    void this.#lease.end();
  }
}
