/** The deadline and abort signal of a call that waits for other programs, such as `db.lock`. */
import type { WatchFilter } from '../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../wire/errors.ts';
import { type RequestSender, CLEANUP_LIMITS } from '../requests/request-sender.ts';
import { type TimeoutAndSignal, MAX_TIMEOUT_MS } from '../arguments/checked-options.ts';
import { OVERLOADED_RETRY_MS, WATCH_PROGRESS_MS } from '../engine/rules/timeouts-and-limits.ts';
import type { Key } from '../arguments/keys.ts';
import type { CallOptions } from '../arguments/options.ts';
import { type Range, keyOrRangeToWire } from '../arguments/ranges.ts';

export interface WaitOptions extends CallOptions {
  /**
   * How long to wait, in milliseconds: above 0 and up to 2^31 - 1. With `Infinity` the call waits without a limit, even
   * across failovers.
   *
   * @default the connection's `timeoutMs`
   */
  readonly timeoutMs?: number | undefined;

  /**
   * Aborts the wait. The call then leaves the wait queue and rejects with ABORTED.
   *
   * @default none
   */
  readonly signal?: AbortSignal | undefined;
}

/** Describes the change to wait for: in which keys, from which revision on, and of which type. */
export interface KeyChangeFilter {
  readonly in: Key | Range;
  readonly from: number;
  readonly filter: WatchFilter;
}

export class WaitDeadline {
  readonly #calls: RequestSender;
  readonly #waitQueue: string;
  readonly #timeoutMs: number;
  readonly #until: number;
  readonly #signal: AbortSignal | undefined;

  /** `waitQueue` is the key prefix of the lock or other resource to wait for. It is used only in error messages. */
  constructor(calls: RequestSender, waitQueue: string, { timeoutMs, signal }: WaitOptions) {
    this.#calls = calls;
    this.#waitQueue = waitQueue;
    const isEndless = timeoutMs === Infinity;
    const limits = calls.limits({ timeoutMs: isEndless ? undefined : timeoutMs, signal });
    this.#timeoutMs = isEndless ? timeoutMs : limits.timeoutMs;
    this.#until = calls.driver.now() + this.#timeoutMs;
    this.#signal = limits.signal;
  }

  /**
   * Runs a request, and retries it as long as it fails with OVERLOADED. Without the retries, a program that waits for a
   * lock would lose its position among the waiting programs.
   */
  async retryIfOverloaded<T>(send: (limits: TimeoutAndSignal) => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await send(this.limits());
      } catch (error) {
        if (!QuorateError.is(error) || error.code !== 'OVERLOADED') throw error;
        await this.#calls.pause(error.details.retryAfterMs ?? OVERLOADED_RETRY_MS, this.limits());
      }
    }
  }

  /** Returns the remaining timeout and the signal for the next request. Throws TIMEOUT after the deadline. */
  limits(): TimeoutAndSignal {
    const leftMs = this.#until - this.#calls.driver.now();
    if (leftMs > 0) return { timeoutMs: Math.min(leftMs, MAX_TIMEOUT_MS), signal: this.#signal };
    const message = `${this.#waitQueue} was not free within ${this.#timeoutMs} ms`;
    throw new QuorateError('TIMEOUT', message, { outcome: 'not-applied' });
  }

  /** Returns the timeout and signal for a cleanup request, which must run even after the deadline or an abort. */
  cleanupLimits(): TimeoutAndSignal {
    const isLate = this.#until - this.#calls.driver.now() < CLEANUP_LIMITS.timeoutMs;
    return isLate || this.#signal?.aborted === true ? CLEANUP_LIMITS : this.limits();
  }

  /**
   * Waits until one of the given keys changes. Also resolves without a change at the deadline, when the call is
   * aborted, or if revision `from` was compacted. The caller must therefore read the keys again afterwards. Throws if
   * `lost`, the signal that reports the loss of the caller's lease, aborts.
   */
  async waitForChange({ in: target, from, filter }: KeyChangeFilter, lost?: AbortSignal): Promise<void> {
    lost?.throwIfAborted();
    const { timeoutMs, signal } = this.limits();
    if (signal?.aborted === true) return;
    const { driver } = this.#calls;
    const terms = { range: keyOrRangeToWire(target, undefined), from, filter, previous: false };
    const undo: (() => void)[] = [];
    try {
      await new Promise<void>((resolve, reject) => {
        const wake = (): void => resolve();
        const stream = driver.watch({ ...terms, progressMs: WATCH_PROGRESS_MS }, timeoutMs, (news) => {
          if (news.type === 'ended' && news.error.code !== 'COMPACTED') reject(news.error);
          else if (news.type !== 'progress') wake();
        });
        undo.push(() => stream.close(), driver.schedule(timeoutMs, wake));
        undo.push(driver.onAbort(signal, wake), driver.onAbort(lost, wake));
      });
    } finally {
      for (const each of undo) each();
    }
    lost?.throwIfAborted();
  }
}
