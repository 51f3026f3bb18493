/** The options of queues, their defaults and their checks. */
import { QuorateError } from '../../wire/errors.ts';
import { checkInteger, describeValue } from '../arguments/checked-options.ts';
import type { CallOptions } from '../arguments/options.ts';

/**
 * How often a job is tried, and how long it waits between attempts. What the producer has set, in `push` or else in
 * `db.queue`, is stored with the job. The worker's `db.queue` supplies the rest.
 */
export interface RetryOptions {
  /**
   * The job is dead after this many failed attempts.
   *
   * @default 5
   */
  readonly maxAttempts?: number | undefined;

  /**
   * The delay after the first failed attempt, in milliseconds. It doubles with each further one.
   *
   * @default 1_000
   */
  readonly backoffMs?: number | undefined;

  /**
   * The longest delay between two attempts, in milliseconds.
   *
   * @default an hour, or `backoffMs` if that is longer
   */
  readonly maxBackoffMs?: number | undefined;
}

export interface PushOptions extends RetryOptions, CallOptions {
  /**
   * The kind of the job, which the worker reads as `job.type`; at most 100 characters.
   *
   * @default none
   */
  readonly type?: string | undefined;

  /**
   * The job starts no sooner than this many milliseconds after the call. The delay runs on cluster time.
   *
   * @default 0
   */
  readonly delayMs?: number | undefined;

  /**
   * The earliest start, as a Date or in milliseconds since 1970. `push` turns it into a delay with this machine's clock.
   *
   * @default now
   */
  readonly runAt?: Date | number | undefined;
}

const MAX_ATTEMPTS = 5;
const BACKOFF_MS = 1_000;
const MAX_BACKOFF_MS = 3_600_000;
/** About 17 years: half the time to live of the key of a scheduled job. */
const MAX_DELAY_MS = 2 ** 39;
const MAX_TYPE_LENGTH = 100;

/** Returns the retry options that are set, so that the result can be spread over other ones. */
export function checkRetryOptions({ maxAttempts, backoffMs, maxBackoffMs }: RetryOptions): RetryOptions {
  return {
    ...(maxAttempts !== undefined && { maxAttempts: checkInteger('maxAttempts', maxAttempts, 1) }),
    ...(backoffMs !== undefined && { backoffMs: checkDelay('backoffMs', backoffMs) }),
    ...(maxBackoffMs !== undefined && { maxBackoffMs: checkDelay('maxBackoffMs', maxBackoffMs) }),
  };
}

export function maxAttemptsOf({ maxAttempts = MAX_ATTEMPTS }: RetryOptions): number {
  return maxAttempts;
}

/** Returns the delay after the failed attempt with this number. The first attempt has the number 1. */
export function backoffAfter(
  attempt: number,
  { backoffMs = BACKOFF_MS, maxBackoffMs }: RetryOptions,
): number {
  const factor = Math.min(2 ** (attempt - 1), MAX_DELAY_MS);
  return Math.min(backoffMs * factor, maxBackoffMs ?? Math.max(backoffMs, MAX_BACKOFF_MS));
}

/** Returns the delay that `delayMs` or `runAt` asks for. `wallMs` is the time of day. */
export function delayOf({ delayMs, runAt }: PushOptions, wallMs: number): number {
  if (runAt === undefined) return checkDelay('delayMs', delayMs ?? 0);
  if (delayMs !== undefined) throw invalidArgument('a job takes either delayMs or runAt');
  const atMs: unknown = runAt?.valueOf();
  if (typeof atMs === 'number' && atMs - wallMs <= MAX_DELAY_MS) return Math.max(0, Math.ceil(atMs - wallMs));
  throw invalidArgument(
    `runAt is a valid Date or milliseconds since 1970, at most 17 years ahead, not ${describeValue(atMs ?? runAt)}`,
  );
}

export function checkJobType(type: string | undefined): string | undefined {
  if (type === undefined || (typeof type === 'string' && type.length <= MAX_TYPE_LENGTH)) return type;
  throw invalidArgument(`the type of a job is a string of at most ${MAX_TYPE_LENGTH} characters`);
}

function checkDelay(name: string, ms: number): number {
  if (typeof ms === 'number' && ms >= 0 && ms <= MAX_DELAY_MS) return Math.ceil(ms);
  throw invalidArgument(`${name} is a number from 0 to ${MAX_DELAY_MS}, not ${describeValue(ms)}`);
}

function invalidArgument(message: string): QuorateError {
  return new QuorateError('INVALID_ARGUMENT', message);
}
