import { MAX_TIMER_MS } from '../../base/clock.ts';
import { DEFAULT_TIMEOUT_MS } from '../../wire/defaults.ts';
import { hasCode, QuorateError } from '../../wire/errors.ts';
import { CALL_OPTIONS } from '../arguments/checked-options.ts';
import { defineMethods } from '../arguments/methods.ts';
import type { CallOptions } from '../arguments/options.ts';
import { defineCustomInspect } from '../arguments/print.ts';
import { isTransient } from '../engine/rules/retry-policy.ts';
import { RENEWALS_PER_TTL } from '../engine/rules/timeouts-and-limits.ts';
import type { Call } from '../requests/call.ts';
import type { ClockReading } from '../requests/platform.ts';

/** The client functions that a `Lease` needs. */
export interface LeaseContext {
  now(): ClockReading;
  schedule(delayMs: number, run: () => void): () => void;
  /** The root of the client. */
  readonly base: Call;
  renew(lease: bigint, options: { readonly timeoutMs: number }): Promise<unknown>;
  revoke(call: Call): Promise<number>;
  /** Keeps trying to revoke the lease in the background. */
  revokeLater(lease: bigint): void;
  /** Called when the client has stopped renewing the lease. */
  ended(lease: Lease): void;
  /**
   * Runs the listeners of `lost` outside any `transact`. If a transaction's function notices the loss, the
   * listeners would otherwise count as part of it, and their calls would be rejected.
   */
  notify(run: () => void): void;
}

export interface LeaseGrantInfo {
  readonly id: bigint;
  readonly ttlMs: number;
  /** When the grant request was sent. */
  readonly sentAt: ClockReading;
}

/** A failed renewal is retried after the TTL divided by this number. */
const RETRIES_PER_TTL = 10;
/** The delay between renewals of an overdue lease. It is short, because the lease may be about to expire. */
const OVERDUE_RENEWAL_DELAY_MS = 250;

/**
 * A lease that the SDK renews three times per TTL, returned by `db.lease`. Pass it as the `lease` option of a
 * put.
 *
 * The cluster keeps the lease for at least `ttlMs` after the last successful renewal was sent. When that time
 * has passed on the local monotonic clock or wall clock, the `lost` signal aborts. The SDK does not grant a
 * lost lease again.
 */
export class Lease implements AsyncDisposable {
  /** The lease ID. */
  readonly id: bigint;
  /** The TTL in milliseconds. */
  readonly ttlMs: number;
  readonly #context: LeaseContext;
  readonly #lost = new AbortController();
  /** When the last successful grant or renewal was sent. */
  #sentAt: ClockReading;
  #cancelTimer: () => void = () => {};
  /** The error of the last renewal, if it failed. */
  #failure: QuorateError | null = null;
  #isRenewing = false;
  #ended = false;
  #overdue: QuorateError | null = null;
  /** Converts the reason of `lost`, so that it names the lock that this lease keeps. @internal */
  explainLoss: (reason: QuorateError) => QuorateError = (reason) => reason;
  /** Reports the loss of the lease, unless `lost` has been read since this was set. @internal */
  onUnobservedLoss: ((reason: QuorateError) => void) | undefined;
  /**
   * If set, this is called when the TTL has passed without a renewal. `lost` then does not abort, and
   * renewals continue: the lease may still exist, because cluster time pauses during an outage. Never set it
   * for a lock.
   *
   * @internal
   */
  onOverdue: (() => void) | undefined;
  /** Called with the number of keys that a revocation has deleted. A closing client waits for it. @internal */
  afterRevoke: ((deletedCount: number) => Promise<void>) | undefined;

  static {
    defineMethods(this, {
      revoke: ['async', 1, CALL_OPTIONS],
      revokeIn: null,
      toJSON: null,
      explainLoss: null,
      checkLost: null,
      catchUp: null,
      end: null,
      abandon: null,
    });
    defineCustomInspect(this, ({ id, ttlMs, remainingMs }) => ({
      id,
      ttlMs,
      remainingMs: Math.round(remainingMs),
    }));
  }

  /** Applications call `db.lease` instead. @internal */
  constructor({ id, ttlMs, sentAt }: LeaseGrantInfo, context: LeaseContext) {
    this.id = id;
    this.ttlMs = ttlMs;
    this.#context = context;
    this.#sentAt = sentAt;
    if (this.remainingMs === 0) {
      this.#failure = new QuorateError('TIMEOUT', 'its grant took longer than its TTL');
    }
    this.#scheduleRenewal(this.#untilRenewalMs);
  }

  /**
   * The time until `lost` aborts if no further renewal succeeds, in milliseconds. 0 once the lease is lost or
   * revoked.
   */
  get remainingMs(): number {
    const [monotonicMs, wallMs] = this.#context.now();
    const passedMs = Math.max(monotonicMs - this.#sentAt[0], wallMs - this.#sentAt[1]);
    return this.#ended ? 0 : Math.max(0, this.ttlMs - passedMs);
  }

  /**
   * A signal that aborts when the lease may have expired or been revoked by another client. Its reason is a
   * `QuorateError`. Calling `revoke` on this handle does not abort it. If the application never reads this
   * property, the SDK reports a loss as a warning.
   */
  get lost(): AbortSignal {
    this.onUnobservedLoss = undefined;
    this.checkLost();
    return this.#lost.signal;
  }

  /** Returns whether the lease is lost, without counting as a read of `lost`. @internal */
  checkLost(): boolean {
    // Check for expiry now instead of relying on the timer. After a pause of the process, the application may
    // read this signal before the overdue timer fires.
    if (this.remainingMs === 0 && !this.#ended && this.#overdue === null) {
      const reason = notRenewedError(this.id, this.#failure);
      if (this.onOverdue === undefined) {
        this.abandon(reason);
      } else {
        this.#overdue = reason;
        this.onOverdue();
      }
    }
    return this.#lost.signal.aborted;
  }

  /** Why `onOverdue` was last called; null if a renewal has succeeded in time since. @internal */
  get overdue(): QuorateError | null {
    return this.#overdue;
  }

  /** Aborts `lost` or renews if either is overdue, because timers stop while the machine sleeps. @internal */
  catchUp(): void {
    if (this.checkLost() || this.#ended || this.#isRenewing || this.#failure !== null) return;
    if (this.#untilRenewalMs > 0) return;
    this.#cancelTimer();
    void this.#renew();
  }

  /**
   * Stops renewing the lease and revokes it, which deletes its keys.
   *
   * @param options - The timeout and abort signal.
   * @returns The number of deleted keys.
   * @throws `LEASE_NOT_FOUND` if the lease has expired or was revoked.
   */
  async revoke(options: CallOptions = {}): Promise<number> {
    return await this.revokeIn(this.#context.base.with(options));
  }

  /** Revokes the lease as a step of another call. @internal */
  async revokeIn(call: Call): Promise<number> {
    this.#stopRenewing();
    return await this.#context.revoke(call);
  }

  /**
   * Revokes the lease at the end of an `await using` block. If that fails, the lease expires after its TTL.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#ended) await this.end();
  }

  /**
   * Revokes the lease, and continues in the background if the cluster is unavailable. This also works for a
   * lease that the client considers lost, which may still exist in the cluster. If `reason` is given, the
   * `lost` signal aborts with it.
   *
   * @internal
   */
  async end(timeoutMs?: number, reason?: QuorateError): Promise<void> {
    if (reason !== undefined) this.abandon(reason);
    await this.revokeIn(this.#context.base.untraced().with({ timeoutMs })).catch((error: unknown) => {
      if (!QuorateError.is(error)) throw error;
      if (isTransient(error)) this.#context.revokeLater(this.id);
    });
  }

  /** Stops renewing the lease, without revoking it, and aborts the `lost` signal with `reason`. @internal */
  abandon(reason: QuorateError): void {
    if (this.#ended) return;
    this.#stopRenewing();
    this.#context.notify(() => this.#lost.abort(this.explainLoss(reason)));
    if (reason.code !== 'CLOSED') this.onUnobservedLoss?.(this.#lost.signal.reason);
  }

  /** Returns the lease for `JSON.stringify`, with the ID as a decimal string because JSON has no bigints. */
  toJSON(): { readonly id: string; readonly ttlMs: number } {
    return { id: String(this.id), ttlMs: this.ttlMs };
  }

  #stopRenewing(): void {
    this.#ended = true;
    this.#cancelTimer();
    this.#context.ended(this);
  }

  /**
   * The time until the next renewal is due. The interval starts when the previous grant or renewal request
   * was sent, so that a slow response does not postpone the renewal.
   */
  get #untilRenewalMs(): number {
    return this.remainingMs - this.ttlMs + this.ttlMs / RENEWALS_PER_TTL;
  }

  #scheduleRenewal(delayMs: number): void {
    this.#isRenewing = false;
    this.#cancelTimer = this.#context.schedule(
      this.#overdue !== null ? OVERDUE_RENEWAL_DELAY_MS : Math.max(1, Math.min(delayMs, this.remainingMs)),
      () => void this.#renew(),
    );
  }

  async #renew(): Promise<void> {
    this.#isRenewing = true;
    const sentAt = this.#context.now();
    const remainingMs = Math.min(this.remainingMs, MAX_TIMER_MS);
    if (this.checkLost()) return;
    const timeoutMs = this.#overdue === null ? remainingMs : DEFAULT_TIMEOUT_MS;
    try {
      await this.#context.renew(this.id, { timeoutMs });
      this.#sentAt = sentAt;
      this.#failure = null;
      if (this.remainingMs > 0) this.#overdue = null;
      if (!this.#ended) this.#scheduleRenewal(this.#untilRenewalMs);
    } catch (error) {
      this.#onRenewalFailed(error);
    }
  }

  #onRenewalFailed(error: unknown): void {
    if (this.#ended) return;
    const failure = QuorateError.is(error)
      ? error
      : new QuorateError('INTERNAL', String(error), { cause: error });
    if (failure.code === 'LEASE_NOT_FOUND') return this.abandon(failure);
    if (!isTransient(failure)) return this.abandon(notRenewedError(this.id, failure));
    this.#failure = failure;
    if (!this.checkLost()) this.#scheduleRenewal(this.ttlMs / RETRIES_PER_TTL);
  }
}

export function isLeaseGone(error: unknown): boolean {
  return hasCode(error, 'LEASE_NOT_FOUND');
}

function notRenewedError(id: bigint, cause: QuorateError | null): QuorateError {
  const why = cause === null ? 'this process was paused' : cause.message;
  const message = `lease ${id} could not be renewed in time: ${why}`;
  return new QuorateError(cause?.code ?? 'TIMEOUT', message, { cause: cause ?? undefined });
}
