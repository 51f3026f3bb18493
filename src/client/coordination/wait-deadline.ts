/** The deadline and abort signal of a call that waits for other clients, such as `db.lock`. */
import { MAX_TIMER_MS } from '../../base/clock.ts';
import { QuorateError, timeoutWithoutEffect } from '../../wire/errors.ts';
import { describeWaitQueue, parseWaitQueue, type WaitQueueKind } from '../../wire/keys/wait-queue-keys.ts';
import { RESTARTS_ON_PROGRESS, type TimeoutAndSignal } from '../arguments/checked-options.ts';
import { keyText } from '../arguments/keys.ts';
import type { CallOptions } from '../arguments/options.ts';
import { type Range, toKeyRange } from '../arguments/ranges.ts';
import { isTransient, retryDelayMs } from '../engine/rules/retry-policy.ts';
import { WATCH_PROGRESS_INTERVAL_MS } from '../engine/rules/timeouts-and-limits.ts';
import type { Lease } from '../leases/lease.ts';
import { type RequestSender } from '../requests/request-sender.ts';
import { untraced } from '../requests/untraced.ts';

/** Options of calls that wait for other clients, such as `lock` and `campaign`. */
export interface WaitOptions extends CallOptions {
  /**
   * How long to wait, in milliseconds: above 0 and up to 2^31 - 1, or `Infinity`. The call then rejects with
   * `TIMEOUT`, or with the error that says why the cluster is not available. The `timeoutMs` of `connect`
   * does not apply.
   *
   * @defaultValue `Infinity`: the call also waits through failovers, outages and overload
   */
  readonly timeoutMs?: number | undefined;

  /**
   * Cancels the wait, so that the call rejects with `ABORTED`. It does not release a lock that was already
   * acquired.
   */
  readonly signal?: AbortSignal | undefined;
}

/** The deletions to wait for: those in `range` after `revision`. */
export interface AwaitedDeletions {
  readonly range: Range;
  readonly revision: number;
  /** Called with each deleted key. Returns whether the wait is over. */
  readonly until: (key: string) => boolean | Promise<boolean>;
}

const DELETIONS = {
  filter: 'deletes',
  previous: false,
  progressMs: WATCH_PROGRESS_INTERVAL_MS,
  prefersLeader: true,
  urgency: 'high',
} as const;

/** What has not happened when a wait times out. */
const NOT_IN_TIME: Readonly<Record<WaitQueueKind, string>> = {
  lock: 'was not acquired',
  election: 'was not won',
  semaphore: 'had no free permit',
  queue: 'had no job',
};

export class WaitDeadline {
  readonly #calls: RequestSender;
  readonly #waitQueue: string;
  readonly #limits: TimeoutAndSignal;
  readonly #leftMs: () => number;
  /** Number of transient failures since the last response. The backoff grows with it. */
  #failures = 0;
  /** Whether each request gets the client's whole timeout. Retries share what is left, so that they end. */
  #isPerRequest: boolean;

  /**
   * `waitQueue` is the key prefix of the lock or other resource to wait for. It is used only in error
   * messages.
   */
  constructor(calls: RequestSender, waitQueue: string, options: WaitOptions) {
    this.#calls = calls;
    this.#waitQueue = waitQueue;
    const { timeoutMs = Infinity, signal } = options;
    // Validates the signal.
    calls.limits({ signal });
    this.#limits = untraced(timeoutMs === Infinity ? { timeoutMs, signal } : calls.limits(options));
    this.#leftMs = calls.driver.countDown(this.#limits);
    this.#isPerRequest = RESTARTS_ON_PROGRESS in this.#limits;
  }

  /**
   * Runs a request, and retries it after each transient failure that has changed nothing. Without the
   * retries, a client that waits for a lock would lose its position among the waiting clients.
   */
  async retry<T>(send: (limits: TimeoutAndSignal) => Promise<T>): Promise<T> {
    return await this.#sendUntilResponse(send, ({ outcome }) => outcome === 'not-applied');
  }

  /**
   * Like `retry`, for a request that is harmless to apply twice: it is also retried if its outcome is
   * unknown.
   */
  async repeat<T>(send: (limits: TimeoutAndSignal) => Promise<T>): Promise<T> {
    return await this.#sendUntilResponse(send, () => true);
  }

  async #sendUntilResponse<T>(
    send: (limits: TimeoutAndSignal) => Promise<T>,
    isSafe: (error: QuorateError) => boolean,
  ): Promise<T> {
    for (;;) {
      try {
        const response = await send(this.limits());
        this.#failures = 0;
        return response;
      } catch (error) {
        if (!isTransient(error) || !isSafe(error)) throw error;
        await this.backOff(error);
      }
    }
  }

  /**
   * Pauses after a transient failure. Throws `error` if the deadline passes, because it says why the call
   * failed.
   */
  async backOff(error: QuorateError): Promise<void> {
    const { driver } = this.#calls;
    const pauseMs = (error.details.retryAfterMs ?? 0) + retryDelayMs(this.#failures, () => driver.random());
    this.#failures += 1;
    this.#isPerRequest = false;
    const leftMs = this.#leftMs();
    if (leftMs > 0) await this.#calls.pause(pauseMs, { ...this.#limits, timeoutMs: leftMs });
    if (pauseMs >= leftMs || this.#leftMs() <= 0) throw error;
  }

  /**
   * Revokes a lease, even through an outage. Afterwards its keys are gone, unless the client may no longer
   * revoke it.
   */
  async revoke(lease: Lease): Promise<void> {
    this.#isPerRequest = false;
    try {
      await this.repeat((limits) => lease.revoke(limits));
    } catch (error) {
      if (!QuorateError.is(error) || !['LEASE_NOT_FOUND', 'PERMISSION_DENIED'].includes(error.code)) {
        throw error;
      }
    }
  }

  /** Returns the remaining timeout and the signal for the next request. Throws TIMEOUT after the deadline. */
  limits(): TimeoutAndSignal {
    if (this.#isPerRequest) return this.#limits;
    const leftMs = this.#leftMs();
    if (leftMs > 0) return { ...this.#limits, timeoutMs: Math.min(leftMs, MAX_TIMER_MS) };
    const missed = NOT_IN_TIME[parseWaitQueue(this.#waitQueue)?.kind ?? 'lock'];
    const message = `${describeWaitQueue(this.#waitQueue)} ${missed} within ${this.#limits.timeoutMs} ms`;
    throw timeoutWithoutEffect(message);
  }

  /**
   * Waits until enough keys are deleted. Also resolves without that at the deadline, when the call is
   * aborted, if the revision was compacted, or after a transient failure of the watch. The caller must then
   * read the keys again. Throws if `lost`, the signal that reports the loss of the caller's lease, aborts.
   */
  async waitForDeletions({ range, revision, until }: AwaitedDeletions, lost: AbortSignal): Promise<void> {
    lost.throwIfAborted();
    const { timeoutMs, signal } = this.limits();
    if (signal?.aborted === true) return;
    const { driver } = this.#calls;
    const terms = { ...DELETIONS, range: toKeyRange(range, undefined), from: revision + 1 };
    const undo: (() => void)[] = [];
    try {
      await new Promise<void>((resolve, reject) => {
        const wake = (): void => resolve();
        const onDeleted = async (key: string): Promise<void> => {
          if (await until(key)) wake();
        };
        const stream = driver.watch(terms, timeoutMs, (news) => {
          if (news.type === 'ended') return news.error.code === 'COMPACTED' ? wake() : reject(news.error);
          for (const event of news.type === 'changes' ? news.events : []) {
            if (event.type === 'delete') onDeleted(keyText(event.key)).catch(reject);
          }
        });
        undo.push(() => stream.close(), driver.schedule(timeoutMs, wake));
        undo.push(driver.onAbort(signal, wake), driver.onAbort(lost, wake));
      });
    } catch (error) {
      if (!isTransient(error)) throw error;
      await this.backOff(error);
    } finally {
      for (const each of undo) each();
    }
    lost.throwIfAborted();
  }
}
