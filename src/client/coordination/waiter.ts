/** The retries and watches of a call that waits for other clients, such as `db.lock`. */
import { QuorateError } from '../../wire/errors.ts';
import { describeWaitQueue, parseWaitQueue, type WaitQueueKind } from '../../wire/keys/wait-queue-keys.ts';
import { keyText } from '../arguments/keys.ts';
import type { CallOptions } from '../arguments/options.ts';
import { type Range, toKeyRange } from '../arguments/ranges.ts';
import { isTransient, retryDelayMs } from '../engine/rules/retry-policy.ts';
import { WATCH_PROGRESS_INTERVAL_MS } from '../engine/rules/timeouts-and-limits.ts';
import type { Lease } from '../leases/lease.ts';
import type { Call } from '../requests/call.ts';
import { pause } from '../requests/waits.ts';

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

/** Starts the timeout of a wait. `waitQueue` is the key prefix of the resource, which the error names. */
export function startWait(call: Call, waitQueue: string): Call {
  return call.start(
    () => `${describeWaitQueue(waitQueue)} ${NOT_IN_TIME[parseWaitQueue(waitQueue)?.kind ?? 'lock']}`,
  );
}

export class Waiter {
  /**
   * The call for the next request. If it has the client's timeout, each request gets all of that until the
   * first failure. Retries share what is left, so that they end.
   */
  call: Call;
  readonly #started: Call;
  /** Number of transient failures since the last response. The backoff grows with it. */
  #failures = 0;

  constructor(call: Call, waitQueue: string) {
    this.#started = startWait(call, waitQueue);
    this.call = call.restartsOnProgress ? call : this.#started;
  }

  /**
   * Runs a request, and retries it after each transient failure that has changed nothing. Without the
   * retries, a client that waits for a lock would lose its position among the waiting clients.
   */
  async retry<T>(send: (call: Call) => Promise<T>): Promise<T> {
    return await this.#sendUntilResponse(send, ({ outcome }) => outcome === 'not-applied');
  }

  /**
   * Like `retry`, for a request that is harmless to apply twice: it is also retried if its outcome is
   * unknown.
   */
  async repeat<T>(send: (call: Call) => Promise<T>): Promise<T> {
    return await this.#sendUntilResponse(send, () => true);
  }

  async #sendUntilResponse<T>(
    send: (call: Call) => Promise<T>,
    isSafe: (error: QuorateError) => boolean,
  ): Promise<T> {
    for (;;) {
      try {
        // `send` may only collect a response that has arrived, which must not count after the deadline.
        this.call.nextTimeoutMs();
        const response = await send(this.call);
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
    const { driver, signal, leftMs } = this.#started;
    const pauseMs = (error.details.retryAfterMs ?? 0) + retryDelayMs(this.#failures, () => driver.random());
    this.#failures += 1;
    this.call = this.#started;
    if (leftMs > 0) await pause(driver, Math.min(pauseMs, leftMs), signal);
    if (pauseMs >= leftMs || this.#started.leftMs <= 0) throw error;
  }

  /**
   * Revokes a lease, even through an outage. Afterwards its keys are gone, unless the client may no longer
   * revoke it.
   */
  async revoke(lease: Lease): Promise<void> {
    this.call = this.#started;
    try {
      await this.repeat((call) => lease.revokeIn(call));
    } catch (error) {
      if (!QuorateError.is(error) || !['LEASE_NOT_FOUND', 'PERMISSION_DENIED'].includes(error.code)) {
        throw error;
      }
    }
  }

  /**
   * Waits until enough keys are deleted. Also resolves without that at the deadline, when the call is
   * aborted, if the revision was compacted, or after a transient failure of the watch. The caller must then
   * read the keys again. Throws if `lost`, the signal that reports the loss of the caller's lease, aborts.
   */
  async waitForDeletions({ range, revision, until }: AwaitedDeletions, lost: AbortSignal): Promise<void> {
    lost.throwIfAborted();
    const timeoutMs = this.call.nextTimeoutMs();
    const { driver, signal } = this.call;
    if (signal?.aborted === true) return;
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
