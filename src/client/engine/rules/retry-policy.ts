/**
 * Which errors are transient, the backoff for retries and reconnects, and the budget that limits the number
 * of retries.
 */

import { exponentialBackoffMs, withEqualJitter } from '../../../base/backoff.ts';
import type { Millis } from '../../../base/clock.ts';
import { type ErrorCode, QuorateError } from '../../../wire/errors.ts';
import {
  REDIAL_BASE_MS,
  REDIAL_CAP_MS,
  RETRY_BASE_MS,
  RETRY_BUDGET_CAP,
  RETRY_BUDGET_PER_REQUEST,
  RETRY_BUDGET_PER_SECOND,
  RETRY_CAP_MS,
} from './timeouts-and-limits.ts';

/** Narrower than `QuorateError`, so that an error that is not transient keeps its type. */
type TransientError = QuorateError & { readonly code: Exclude<ErrorCode, 'TOO_MANY_LEASES'> };

/**
 * Whether the error comes from a failover, an outage, overload or a new login. Watches, caches, renewals,
 * workers and all calls that wait outlast these errors. The limit on leases is not among them, because it
 * lasts until an operator acts.
 */
export function isTransient(error: unknown): error is TransientError {
  if (!QuorateError.is(error)) return false;
  const { code, retryable } = error;
  return (
    code === 'SESSION_EXPIRED' || code === 'SESSION_NOT_OWNED' || (retryable && code !== 'TOO_MANY_LEASES')
  );
}

/** Returns a uniformly distributed number in [0, 1). */
export type RandomFunction = () => number;

/**
 * Returns the delay before a retry: exponential backoff with full jitter. The jitter keeps clients that
 * failed at the same time from retrying at the same time.
 */
export function retryDelayMs(attempt: number, random: RandomFunction): Millis {
  return random() * exponentialBackoffMs(RETRY_BASE_MS, attempt, RETRY_CAP_MS);
}

/**
 * Returns the delay before reconnecting: 50 to 100 % of the exponential backoff. It is never 0, so that an
 * endpoint that refuses connections is not dialed in a tight loop.
 */
export function redialDelayMs(failures: number, random: RandomFunction): Millis {
  return withEqualJitter(exponentialBackoffMs(REDIAL_BASE_MS, failures, REDIAL_CAP_MS), random());
}

/**
 * A token bucket that limits retries. Each retry takes one token. The bucket refills with time and with each
 * new request. A successful retry returns its token, so that a burst of rejected requests can be retried
 * quickly once the cluster has capacity again.
 */
export class RetryBudget {
  #tokens = RETRY_BUDGET_CAP;
  #filledAt: Millis = 0;

  firstAttempt(): void {
    this.#tokens = Math.min(RETRY_BUDGET_CAP, this.#tokens + RETRY_BUDGET_PER_REQUEST);
  }

  refund(): void {
    this.#tokens = Math.min(RETRY_BUDGET_CAP, this.#tokens + 1);
  }

  /** Takes a token, unless fewer than `reserve` would be left. */
  take(now: Millis, reserve = 0): boolean {
    this.#refill(now);
    if (this.#tokens < 1 + reserve) return false;
    this.#tokens -= 1;
    return true;
  }

  /** Returns when `take` can next succeed, at least a millisecond from now. */
  availableAt(now: Millis, reserve = 0): Millis {
    return now + Math.max(1, ((1 + reserve - this.#tokens) / RETRY_BUDGET_PER_SECOND) * 1_000);
  }

  #refill(now: Millis): void {
    const seconds = Math.max(0, now - this.#filledAt) / 1_000;
    this.#filledAt = now;
    this.#tokens = Math.min(RETRY_BUDGET_CAP, this.#tokens + seconds * RETRY_BUDGET_PER_SECOND);
  }
}
