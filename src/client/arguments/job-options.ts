/** The options of jobs, and what a transaction needs to push or complete one. */
import { encoder } from '../../wire/bytes/text-coders.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import { type JobOccurrence, MAX_DELAY_MS, MAX_TEXT_LENGTHS } from '../../wire/keys/queue-keys.ts';
import type { Fence, Operation } from '../../wire/messages/client-protocol.ts';
import { checkInteger, describeValue } from './checked-options.ts';
import { toFenceField } from './fence.ts';
import { keyBytes } from './keys.ts';
import type { KeyspaceView } from './keyspace-view.ts';
import type { CallOptions, FenceOptions } from './options.ts';

/**
 * The retry policy of a job. Options that the producer passes to `push`, or else to `db.queue`, are stored
 * with the job. The remaining options come from the worker's `db.queue` call.
 */
export interface RetryOptions {
  /**
   * The number of failed attempts after which the job moves to the dead-letter queue; at least 1.
   *
   * @defaultValue `5`
   */
  readonly maxAttempts?: number | undefined;

  /**
   * The delay after the first failed attempt in milliseconds, from 0 to 2^39. It doubles after each further
   * failure.
   *
   * @defaultValue `1000`
   */
  readonly backoffMs?: number | undefined;

  /**
   * The maximum delay between two attempts in milliseconds, from 0 to 2^39.
   *
   * @defaultValue one hour, or `backoffMs` if that is longer
   */
  readonly maxBackoffMs?: number | undefined;
}

/** Options of a job, for `queue.push` and for a push in a transaction. */
export interface JobOptions extends RetryOptions {
  /**
   * A label of at most 100 characters, which the worker reads as `job.type`. Every worker receives jobs of
   * all types.
   */
  readonly type?: string | undefined;

  /**
   * Delays the job by this many milliseconds, from 0 to 2^39 (17 years). The cluster measures the delay, so
   * client clocks do not affect it.
   *
   * @defaultValue `0`
   */
  readonly delayMs?: number | undefined;

  /**
   * The earliest start time, as a `Date` or in milliseconds since the Unix epoch. The clocks of the nodes
   * decide when it is reached. Jobs with the same `runAt` start in push order. Cannot be combined with `delayMs`.
   *
   * @defaultValue now
   */
  readonly runAt?: Date | number | undefined;

  /**
   * A deduplication ID of 1 to 1,000 characters. Another push with the same ID adds no job while the first
   * job exists, even in the dead-letter queue, and for at least `dedupMs`. Only `purge`, and `remove` for a
   * waiting or delayed job, release the ID earlier.
   */
  readonly dedupId?: string | undefined;

  /**
   * How long `dedupId` stays reserved even if its job has completed, in milliseconds from the first push; 0
   * to 2^39. Requires `dedupId`.
   *
   * @defaultValue `3600000` (one hour)
   */
  readonly dedupMs?: number | undefined;
}

/** Options of `queue.push`. */
export interface PushOptions extends JobOptions, FenceOptions, CallOptions {}

export type PushOperation = Extract<Operation, { type: 'queuePush' }>;

/** What a push needs to know of its queue. */
export interface PushTarget<In> {
  readonly key: Uint8Array;
  readonly view: KeyspaceView<In, unknown>;
  /** What is stored with each job, unless the options of its push override it. */
  readonly settings: RetryOptions & JobOccurrence;
  readonly wallMs: () => number;
}

/** Not a symbol, for the same reason as `VIEW_PROPERTY`. */
export const PUSH_TARGET = '~pushTarget';

/** A queue returned by `db.queue`, as the target of a push in a transaction. */
export interface Pushable<In> {
  /** @internal */
  readonly [PUSH_TARGET]: PushTarget<In>;
}

/** The options that apply to each job of a schedule. */
export interface ScheduledJobOptions extends RetryOptions, Pick<JobOptions, 'type'> {}

/** What a transaction needs to complete a job. */
export interface CompletionTarget {
  /** Any view of the client that holds the job. */
  readonly view: KeyspaceView<never, unknown>;
  /** The key of the payload. */
  readonly key: Uint8Array;
  readonly fence: Fence;
  /** Names the job in error messages. */
  readonly title: string;
  /** Throws FENCED if the attempt already has an outcome. */
  readonly checkUnfinished: () => void;
  /** Called when a transaction is known to have completed the job. */
  readonly onCommit: () => void;
  /** Resolves when the worker has released its claim, or has lost it. */
  readonly released: Promise<unknown>;
}

/** Not a symbol, for the same reason as `VIEW_PROPERTY`. */
export const COMPLETION_TARGET = '~completionTarget';

/** A job from `queue.work` or `queue.take`, as the argument of `tx.complete`. */
export interface Completable {
  /** @internal */
  readonly [COMPLETION_TARGET]: CompletionTarget;
}

const DEDUP_WINDOW_MS = 3_600_000;
const MAX_DEDUP_ID_LENGTH = 1_000;
const MAX_TYPE_LENGTH = MAX_TEXT_LENGTHS.type;

/** Throws unless `queue` is a queue of the client that `view` belongs to. */
export function pushTargetOf<In>(queue: Pushable<In>, view: KeyspaceView<never, unknown>): PushTarget<In> {
  const target = queue?.[PUSH_TARGET];
  if (view.hasSameClient(target?.view)) return target;
  throw invalidArgumentError('push requires a queue from the same client, such as db.queue("mails")');
}

/** Throws unless `job` is held by the client that `view` belongs to. */
export function completionTargetOf(job: Completable, view: KeyspaceView<never, unknown>): CompletionTarget {
  const target = job?.[COMPLETION_TARGET];
  if (view.hasSameClient(target?.view)) return target;
  throw invalidArgumentError('complete requires a job from queue.work or queue.take of the same client');
}

export function toPush<In>(
  { key, view, settings: defaults, wallMs }: PushTarget<In>,
  value: In,
  options: JobOptions & FenceOptions,
): PushOperation {
  const settings = { ...defaults, ...checkRetryOptions(options), type: checkJobType(options.type) };
  // The cluster uses the delay for a `runAt` only at feature level 0.3, or if it does not know the time of day.
  const delayMs = delayOf(options, wallMs());
  const runAtMs = options.runAt === undefined ? undefined : Math.ceil(options.runAt.valueOf());
  return {
    type: 'queuePush',
    key,
    value: view.value(value),
    settings: encoder.encode(JSON.stringify({ ...settings, runAtMs })),
    delayMs,
    ...toDedupFields(options),
    ...toFenceField(options, view),
  };
}

function toDedupFields({ dedupId, dedupMs }: JobOptions): Pick<PushOperation, 'dedupId' | 'dedupMs'> {
  if (dedupId === undefined && dedupMs === undefined) return { dedupId: new Uint8Array(0), dedupMs: 0 };
  if (typeof dedupId !== 'string' || dedupId === '' || dedupId.length > MAX_DEDUP_ID_LENGTH) {
    throw invalidArgumentError(
      `dedupId must be a string of 1 to ${MAX_DEDUP_ID_LENGTH} characters, not ${describeValue(dedupId)}`,
    );
  }
  return {
    dedupId: keyBytes(dedupId),
    dedupMs: checkDelay('dedupMs', dedupMs ?? DEDUP_WINDOW_MS),
  };
}

/** Returns the retry options that are set, so that the result can be spread over other ones. */
export function checkRetryOptions({ maxAttempts, backoffMs, maxBackoffMs }: RetryOptions): RetryOptions {
  return {
    ...(maxAttempts !== undefined && { maxAttempts: checkInteger('maxAttempts', maxAttempts, 1) }),
    ...(backoffMs !== undefined && { backoffMs: checkDelay('backoffMs', backoffMs) }),
    ...(maxBackoffMs !== undefined && { maxBackoffMs: checkDelay('maxBackoffMs', maxBackoffMs) }),
  };
}

/**
 * A time in 1973. An earlier one was meant as seconds or as a delay, and its job must not run immediately.
 */
const MIN_RUN_AT_MS = 1e11;

/** Returns the delay that `delayMs` or `runAt` asks for. `wallMs` is the time of day. */
function delayOf({ delayMs, runAt }: JobOptions, wallMs: number): number {
  if (runAt === undefined) return checkDelay('delayMs', delayMs ?? 0);
  if (delayMs !== undefined) throw invalidArgumentError('delayMs and runAt are mutually exclusive');
  const atMs: unknown = runAt?.valueOf();
  if (typeof atMs === 'number' && (atMs === 0 || atMs >= MIN_RUN_AT_MS) && atMs - wallMs <= MAX_DELAY_MS) {
    return Math.max(0, Math.ceil(atMs - wallMs));
  }
  throw invalidArgumentError(
    `runAt must be a valid Date or milliseconds (not seconds) since 1970, at most 17 years ahead, not ${describeValue(atMs ?? runAt)}`,
  );
}

export function checkJobType(type: string | undefined): string | undefined {
  if (type === undefined || (typeof type === 'string' && type.length <= MAX_TYPE_LENGTH)) return type;
  throw invalidArgumentError(`job type must be a string of at most ${MAX_TYPE_LENGTH} characters`);
}

export function checkDelay(name: string, ms: number): number {
  if (typeof ms === 'number' && ms >= 0 && ms <= MAX_DELAY_MS) return Math.ceil(ms);
  throw invalidArgumentError(`${name} must be a number from 0 to ${MAX_DELAY_MS}, not ${describeValue(ms)}`);
}
