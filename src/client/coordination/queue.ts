import { QuorateError } from '../../wire/errors.ts';
import { checkInteger, checkOptionNames } from '../arguments/checked-options.ts';
import type { Codec } from '../arguments/codec.ts';
import { type KeyspaceView, WHOLE_STORE } from '../arguments/keyspace-view.ts';
import type { CallOptions } from '../arguments/options.ts';
import type { Decoded, Value } from '../arguments/values.ts';
import type { RequestSender } from '../requests/request-sender.ts';
import type { CoordinationContext, LockOptions } from './lock-handle.ts';
import { namedError, withNameInError } from './named-errors.ts';
import { type Capacity, QueueClaimer } from './queue-claimer.ts';
import { DeadJob, Job } from './queue-job.ts';
import {
  checkJobType,
  checkRetryOptions,
  delayOf,
  type PushOptions,
  type RetryOptions,
} from './queue-options.ts';
import { type QueueCounts, QueueStore } from './queue-store.ts';
import { type JobHandler, QueueWorker, type WorkOptions } from './queue-worker.ts';

const ONE_JOB: Capacity = { free: 1, isIdle: true };

/**
 * A work queue. Each job has one worker at a time, and stays until an attempt succeeds. After a failed attempt it waits
 * for a growing delay, and after the last one it is kept as dead. `In` is the type of the payloads that `push` accepts,
 * and `Out` the type of `job.value`.
 */
export class Queue<In = Value, Out = Decoded<In>> {
  readonly #calls: RequestSender;
  readonly #payloads: KeyspaceView<In, Out>;
  readonly #store: QueueStore<Out>;
  readonly #claimer: QueueClaimer<Out>;

  /** Internal: programs call `db.queue` instead. */
  constructor(context: CoordinationContext, name: string, codec: Codec<In, Out>, options: RetryOptions) {
    checkOptionNames('queue', options);
    this.#calls = context.calls;
    this.#payloads = WHOLE_STORE.withCodec(codec);
    this.#store = new QueueStore(context, name, codec, checkRetryOptions(options));
    this.#claimer = new QueueClaimer(this.#store);
  }

  /** Adds a job. Resolves when it is stored. */
  async push(value: In, options: PushOptions = {}): Promise<{ readonly id: number }> {
    checkOptionNames('push', options);
    const state = { ...checkRetryOptions(options), type: checkJobType(options.type), attempts: 0 };
    const delayMs = delayOf(options, this.#calls.driver.instant()[1]);
    // Copy the bytes: a delayed job is sent only after a first request, and the caller may change them meanwhile.
    const payload = new Uint8Array(this.#payloads.value(value));
    return {
      id: await withNameInError(
        this.#store.prefix,
        this.#store.add(payload, state, delayMs, this.#calls.deadline(options)),
      ),
    };
  }

  /**
   * Calls `handler` for one job after another. The job is done if the handler returns, and the attempt has failed if it
   * throws. Resolves when `signal` has aborted or the client is closed, and the running handlers have ended. Outlasts
   * outages, and rejects only with an error that trying again cannot mend, such as PERMISSION_DENIED.
   */
  async work(handler: JobHandler<Out>, options: WorkOptions<Out> = {}): Promise<void> {
    await new QueueWorker(this.#store, this.#claimer, handler, options).run();
  }

  /** Claims the oldest job that may start. Waits until there is one, `signal` aborts, or a given `timeoutMs` ends. */
  async take(options: LockOptions = {}): Promise<Job<Out>> {
    checkOptionNames('hold', options);
    for (;;) {
      const [claim] = await this.#claimer.claim(options, () => ONE_JOB);
      if (claim !== undefined) return new Job(this.#store, claim);
    }
  }

  /** Returns the number of jobs in each state, all at one revision. */
  async counts(options: CallOptions = {}): Promise<QueueCounts> {
    checkOptionNames('call', options);
    return await withNameInError(this.#store.prefix, this.#store.counts(this.#calls.limits(options)));
  }

  /** Iterates over the jobs that have no attempts left, in the order of their ids. `timeoutMs` is for each request. */
  async *deadJobs(options: CallOptions = {}): AsyncGenerator<DeadJob<Out>, void, undefined> {
    checkOptionNames('call', options);
    try {
      for await (const [job, entry] of this.#store.dead(this.#calls.limits(options)))
        yield new DeadJob(job, entry);
    } catch (error) {
      throw QuorateError.is(error) ? namedError(this.#store.prefix, error) : error;
    }
  }

  /** Gives a dead job all its attempts again. Returns false if no dead job has this id. */
  async retry(id: number, options: CallOptions = {}): Promise<boolean> {
    checkOptionNames('call', options);
    return await withNameInError(
      this.#store.prefix,
      this.#store.revive(checkInteger('the id of a job', id, 1), this.#calls.deadline(options)),
    );
  }

  /** Deletes a dead job. Returns false if no dead job has this id. */
  async remove(id: number, options: CallOptions = {}): Promise<boolean> {
    checkOptionNames('call', options);
    return await withNameInError(
      this.#store.prefix,
      this.#store.removeDead(checkInteger('the id of a job', id, 1), this.#calls.limits(options)),
    );
  }
}
