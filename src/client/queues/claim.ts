import { encoder } from '../../wire/bytes/text-coders.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { JobCompletion, JobState } from '../../wire/keys/queue-keys.ts';
import { describeWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import type { Entry } from '../arguments/entry.ts';
import { jobIdFromKey, storedJobIdFromKey } from '../arguments/job-ids.ts';
import { isTransient } from '../engine/rules/retry-policy.ts';
import type { Lease } from '../leases/lease.ts';
import { toJobFailure } from './reason.ts';

export type AttemptOutcome =
  | { readonly outcome: 'done' }
  | { readonly outcome: 'failed' | 'dead'; readonly error: unknown }
  | { readonly outcome: 'givenBack'; readonly delayMs: number };

interface ClaimedJob<Out> {
  readonly entry: Entry<Out>;
  readonly state: JobState;
  readonly maxAttempts: number;
  /** The key of the claim, and the revision that created it. */
  readonly waitQueue: string;
  readonly token: number;
}

const NO_FAILURE = new Uint8Array(0);

/**
 * A worker's hold on one job, until the cluster has confirmed the end of the attempt, or the hold is lost.
 */
export class JobClaim<Out> {
  readonly job: ClaimedJob<Out>;
  /** Resolves with null if the cluster has recorded the end, and else with the error. */
  settled: Promise<QuorateError | null>;
  /** The end that was asked for first, unless a transaction has completed the job. */
  outcome: JobCompletion['outcome'] | undefined;
  /** The error that was given with that end. */
  failure: { readonly error: unknown } | undefined;
  /** For the job of a schedule, the number of occurrences that were skipped since the previous run. */
  skipped = 0;
  /** Whether the `Job` for the handler exists. It does not see later changes of `skipped`. */
  hasStarted = false;
  readonly #lease: Lease;
  readonly #send: (end: JobCompletion) => void;
  /** Null once the claim has settled. */
  #resolve: ((error: QuorateError | null) => void) | null = null;
  #loss: QuorateError | undefined;
  /**
   * Whether a transaction has completed the job. It cannot run again, so losing the claim is no longer an
   * error.
   */
  #isCommitted = false;
  /** Exists only if the application has asked for the signal. */
  #lost: AbortController | undefined;

  constructor(job: ClaimedJob<Out>, lease: Lease, send: (end: JobCompletion) => void) {
    this.job = job;
    this.#lease = lease;
    this.#send = send;
    this.settled = new Promise((resolve) => (this.#resolve = resolve));
  }

  get isSettled(): boolean {
    return this.#resolve === null;
  }

  get title(): string {
    return `job ${jobIdFromKey(this.job.entry.key)} of ${describeWaitQueue(this.job.entry.key)}`;
  }

  get lost(): AbortSignal {
    this.#lost ??= new AbortController();
    if (this.#lease.lost.aborted) this.lose(this.#lease.lost.reason);
    if (this.#loss !== undefined) this.#lost.abort(this.#loss);
    return this.#lost.signal;
  }

  /** The reason of `lost`, if the application may have seen it. */
  get seenLoss(): QuorateError | undefined {
    return this.#lost && this.#loss;
  }

  get remainingMs(): number {
    return this.isSettled || this.#isCommitted || this.#loss !== undefined ? 0 : this.#lease.remainingMs;
  }

  lose(reason: QuorateError): void {
    if (this.isSettled || this.#isCommitted) return;
    this.#loss ??= reason;
    this.#lost?.abort(this.#loss);
  }

  /** Queues the end of the attempt, unless it has one. */
  end(end: AttemptOutcome): void {
    if (this.outcome !== undefined || this.isSettled) return;
    this.outcome = end.outcome;
    if ('error' in end) this.failure = end;
    this.#send({
      job: encoder.encode(storedJobIdFromKey(this.job.entry.key)),
      outcome: end.outcome,
      delayMs: 'delayMs' in end ? end.delayMs : 0,
      failure: 'error' in end ? encoder.encode(JSON.stringify(toJobFailure(end.error))) : NO_FAILURE,
    });
  }

  /** Records that a transaction has completed the job, and queues the end that releases the claim. */
  onCommit(): void {
    this.#isCommitted = true;
    this.end({ outcome: 'done' });
    // A timeout or a lost lease may have ended the attempt while the response to the commit was on its way.
    this.outcome = 'done';
    if (this.isSettled) this.settled = Promise.resolve(null);
  }

  /** Pass the reason why the end cannot be confirmed, or null if it is. */
  settle(cause: QuorateError | null): void {
    if (cause !== null) this.lose(cause);
    this.#resolve?.(cause === null || this.#isCommitted ? null : this.#lossError(cause));
    this.#resolve = null;
  }

  #lossError(cause: QuorateError): QuorateError {
    const code = cause.code === 'LEASE_NOT_FOUND' || isTransient(cause) ? 'FENCED' : cause.code;
    const message = `this worker no longer holds ${this.title}, so it may run again: ${cause.message}`;
    return new QuorateError(code, message, { outcome: this.outcome ? 'unknown' : 'not-applied', cause });
  }
}
