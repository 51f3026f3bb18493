/** Keeps the leases that the SDK renews: those of `db.lease`, locks, workers and registrations. */

import { QuorateError } from '../../wire/errors.ts';
import type { CallOptions, GrantOptions } from '../arguments/options.ts';
import { isTransient } from '../engine/rules/retry-policy.ts';
import { CLEANUP_LIMITS, type RequestSender } from '../requests/request-sender.ts';
import { parseWriteId, resolveWrite } from '../requests/resolve-write.ts';
import { untraced } from '../requests/untraced.ts';
import { Lease } from './lease.ts';
import { Leases } from './leases.ts';

/**
 * How often each lease checks the clocks. Timers stop while the machine sleeps, so the renewal timer alone
 * would notice a loss too late. With this check, `lost` aborts at most this long after the machine wakes.
 */
const CHECK_INTERVAL_MS = 250;
/** Replaces that interval while the client has only registrations, which promise no mutual exclusion. */
const REGISTRATION_CHECK_INTERVAL_MS = 2_000;
const REVOKE_RETRY_DELAY_MS = 250;

/** A client has one renewer, which all its views share. */
export class LeaseRenewer {
  readonly #calls: RequestSender;
  readonly #leases: Leases;
  readonly #renewing = new Set<Lease>();
  #cancelCheck: (() => void) | undefined;
  #checkIntervalMs = CHECK_INTERVAL_MS;
  /**
   * Set when the client starts to close, and resolves when its leases are revoked. While set, `grant`
   * throws CLOSED.
   */
  #ended: Promise<void> | null = null;
  /**
   * The lease grants and revocations in progress. A closing client waits for them, so that it can also revoke
   * a lease that is granted at the last moment.
   */
  readonly #pending = new Set<Promise<unknown>>();

  constructor(calls: RequestSender) {
    this.#calls = calls;
    this.#leases = new Leases(calls);
    calls.driver.onLeasesLost = (failure) => {
      for (const lease of this.#renewing) lease.abandon(failure);
    };
  }

  /** Whether the client has begun to close. */
  get isClosing(): boolean {
    return this.#ended !== null;
  }

  /** Grants a lease and renews it until it is revoked. */
  async grant(options: GrantOptions): Promise<Lease> {
    if (this.#ended !== null) throw closedError();
    return await this.#trackPending(this.#grantRetryingIfExpired(options));
  }

  /** Awaits `work` and tracks it meanwhile, so that a closing client (`revokeAll`) waits for it. */
  async #trackPending<T>(work: Promise<T>): Promise<T> {
    this.#pending.add(work);
    try {
      return await work;
    } finally {
      this.#pending.delete(work);
    }
  }

  /**
   * Grants a lease that the SDK renews. If the request takes longer than the lease's TTL, for example during
   * an election, the new lease may already have expired. This method then revokes it and requests another.
   */
  async #grantRetryingIfExpired(options: GrantOptions): Promise<Lease> {
    const limits = this.#calls.deadline(options);
    let retryLimits: typeof limits | undefined;
    for (;;) {
      const lease = await this.#grantOnce({ ...options, ...limits() });
      if (this.#ended !== null) {
        await revokeOnClose(lease);
        throw closedError();
      }
      if (!lease.lost.aborted) return lease;
      // Retries have a deadline, because they would never end if the TTL is shorter than every response time.
      retryLimits ??= this.#calls.deadline({ timeoutMs: limits().timeoutMs });
      await lease.end(retryLimits().timeoutMs);
    }
  }

  async #grantOnce(options: GrantOptions): Promise<Lease> {
    const sentAt = this.#calls.driver.instant();
    const { id, ttlMs } = await this.#leases.grant(options).catch((error: unknown) => {
      // The grant may have been applied despite the error, so revoke the lease in the background. If the
      // revocation fails too, the lease expires by itself.
      void this.#trackPending(Promise.allSettled([this.#revokeIfGranted(error)]));
      throw error;
    });
    const lease: Lease = new Lease(
      { id, ttlMs, sentAt },
      {
        now: () => this.#calls.driver.instant(),
        schedule: (delayMs, run) => this.#calls.driver.schedule(delayMs, run),
        notify: (run) => this.#calls.outsideTransact(run),
        renew: (...call) => this.#leases.renew(...call),
        revoke: (_, limits) => this.#trackPending(this.#revoke(lease, limits)),
        // Do not revoke later if the application chose the ID. It may grant that ID again, and the late
        // revocation would then delete the new lease.
        revokeLater: options.id === undefined ? () => void this.#revokeEventually(lease) : () => {},
        ended: (ended) => {
          this.#renewing.delete(ended);
          if (this.#renewing.size === 0) this.#cancelCheck?.();
        },
      },
    );
    this.#renewing.add(lease);
    if (this.#renewing.size === 1 || this.#checkIntervalMs !== CHECK_INTERVAL_MS) {
      this.#scheduleClockCheck(CHECK_INTERVAL_MS);
    }
    return lease;
  }

  async #revoke(lease: Lease, options: CallOptions): Promise<number> {
    const deletedCount = await this.#leases.revoke(lease.id, options);
    await lease.afterRevoke?.(deletedCount);
    return deletedCount;
  }

  /**
   * Retries a revocation that has failed during an outage. Cluster time pauses during the outage, so the
   * lease survives it. Without the retry, a released lock would block other clients for up to a TTL
   * afterwards.
   */
  async #revokeEventually(lease: Lease): Promise<void> {
    const { driver } = this.#calls;
    const { clusterId } = driver.status();
    let shouldRetry = true;
    while (shouldRetry) {
      await this.#calls.pause(REVOKE_RETRY_DELAY_MS, { timeoutMs: REVOKE_RETRY_DELAY_MS, signal: undefined });
      if (this.isClosing || driver.status().clusterId !== clusterId) return;
      shouldRetry = await this.#revoke(lease, untraced({})).then(() => false, isTransient);
    }
  }

  /** Schedules the next check of the clocks (`CHECK_INTERVAL_MS`). One timer serves all leases. */
  #scheduleClockCheck(intervalMs: number): void {
    this.#cancelCheck?.();
    this.#checkIntervalMs = intervalMs;
    this.#cancelCheck = this.#calls.driver.schedule(intervalMs, () => {
      const leases = [...this.#renewing];
      const areRegistrations = leases.every(({ onOverdue }) => onOverdue !== undefined);
      this.#scheduleClockCheck(areRegistrations ? REGISTRATION_CHECK_INTERVAL_MS : CHECK_INTERVAL_MS);
      for (const lease of leases) lease.catchUp();
    });
  }

  /** Looks up whether a grant that failed with `error` was applied after all, and if so revokes its lease. */
  async #revokeIfGranted(error: unknown): Promise<void> {
    const limits = this.#calls.limits(untraced({}));
    const write = await resolveWrite(this.#calls.driver, parseWriteId(error), limits);
    const result = write.outcome === 'applied' ? write.result : undefined;
    if (result !== undefined && 'lease' in result) await this.#leases.revoke(result.lease, limits);
  }

  /**
   * Revokes all leases that this client renews. Called when the client closes. The leases' `lost` signals
   * abort, and their keys are deleted immediately if the cluster is reachable.
   */
  async revokeAll(): Promise<void> {
    // Run `#revokeAll` in a microtask, so that `#ended` is set first. `#revokeAll` aborts the leases' `lost`
    // signals, and a listener may react by asking for a new lease, which must be rejected.
    this.#ended ??= Promise.resolve().then(() => this.#revokeAll());
    await this.#ended;
  }

  async #revokeAll(): Promise<void> {
    const revocations = [...this.#renewing].map(revokeOnClose);
    await this.#calls.waitAtMost(
      Promise.allSettled([...revocations, this.#waitForPending()]),
      CLEANUP_LIMITS,
    );
  }

  /**
   * Waits until no grant or revocation is in progress. It loops because a failed grant starts a new
   * revocation.
   */
  async #waitForPending(): Promise<void> {
    while (this.#pending.size > 0) await Promise.allSettled(this.#pending);
  }
}

async function revokeOnClose(lease: Lease): Promise<void> {
  await lease.end(CLEANUP_LIMITS.timeoutMs, closedError());
}

function closedError(): QuorateError {
  return new QuorateError('CLOSED', 'the client was closed');
}
