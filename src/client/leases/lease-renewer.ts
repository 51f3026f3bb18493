/** Keeps the leases that the SDK renews: those of `db.lease`, locks, workers and registrations. */

import { QuorateError } from '../../wire/errors.ts';
import { checkDuration } from '../arguments/checked-options.ts';
import type { CallOptions, GrantOptions } from '../arguments/options.ts';
import { random62Bits } from '../engine/rules/random-bits.ts';
import { writePayload } from '../engine/rules/request-payload.ts';
import { isTransient } from '../engine/rules/retry-policy.ts';
import { CLEANUP_LIMITS, type RequestSender } from '../requests/request-sender.ts';
import { parseWriteId, resolveWrite } from '../requests/resolve-write.ts';
import { checkNotAborted, unwrapWriteResponse } from '../requests/responses.ts';
import { untraced } from '../requests/untraced.ts';
import { isLeaseGone, Lease, type LeaseGrantInfo } from './lease.ts';
import { Leases } from './leases.ts';

/**
 * How often each lease checks the clocks. Timers stop while the machine sleeps, so the renewal timer alone
 * would notice a loss too late. With this check, `lost` aborts at most this long after the machine wakes.
 */
const CHECK_INTERVAL_MS = 250;
/** Replaces that interval while the client has only registrations, which promise no mutual exclusion. */
const REGISTRATION_CHECK_INTERVAL_MS = 2_000;
const REVOKE_RETRY_DELAY_MS = 250;
/** The SDK's lease IDs have this bit and 62 random ones. The cluster counts its own up from 0. */
const RANDOM_ID_BIT = 1n << 62n;

/** The errors with which `resolve` says that the cluster no longer knows an outcome. */
const OUTCOME_DISCARDED: ReadonlySet<string> = new Set([
  'SESSION_EXPIRED',
  'SESSION_NOT_OWNED',
  'SEQUENCE_ACKNOWLEDGED',
]);

interface GrantTerms extends Omit<LeaseGrantInfo, 'id'> {
  /**
   * Whether the application has chosen the ID. It may grant that ID again, so a late revocation could delete
   * the new lease.
   */
  readonly isIdReusable: boolean;
}

/** Returns the lease of a grant whose outcome was unknown; `undefined` if it has none, or nobody can tell. */
type FindLease = (options: CallOptions) => Promise<Lease | undefined>;

/** The first write that uses a new lease, and what its caller does if the outcome of the grant is unknown. */
export interface FirstWrite<Result> {
  /** Submits one request that names the lease, before it returns. */
  readonly send: (lease: bigint, options: CallOptions) => Promise<Result>;
  /**
   * Called if the grant has failed with `error`, but it and the write may have been applied. Returns the
   * result of `find` to continue with the lease, or `undefined` to let it expire. If it throws, the lease is
   * revoked.
   */
  readonly recover: (find: FindLease, error: QuorateError) => Promise<Lease | undefined>;
}

export interface LeaseWithWrite<Result> {
  /** It is already lost if its grant took longer than its TTL. */
  readonly lease: Lease;
  /** Returns the result of the write. Each further call sends the write again. */
  readonly write: (options: CallOptions) => Promise<Result>;
}

/** A client has one renewer, which all its views share. */
export class LeaseRenewer {
  readonly #calls: RequestSender;
  readonly #leases: Leases;
  readonly #renewing = new Set<Lease>();
  #cancelCheck: (() => void) | undefined;
  #checkIntervalMs = CHECK_INTERVAL_MS;
  #lastGrantMs = 0;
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

  /** How long the latest grant took. It is infinite while the outcome of a `grantWith` is unknown. */
  get lastGrantMs(): number {
    return this.#lastGrantMs;
  }

  /** Grants a lease and renews it until it is revoked. */
  async grant(options: GrantOptions): Promise<Lease> {
    if (this.#ended !== null) throw closedError();
    return await this.#trackPending(this.#grantRetryingIfExpired(options));
  }

  /**
   * Like `grant`, but sends the first write that uses the lease behind the grant, so that both share a
   * commit. For that, the SDK chooses the lease's ID. The write is not sent if the grant fails first
   * (pending-grants.ts), and a write of the session that is already in flight is not executed if the ID is
   * taken (kv/sessions/session-operations.ts).
   */
  async grantWith<Result>(
    options: Omit<GrantOptions, 'id'>,
    first: FirstWrite<Result>,
  ): Promise<LeaseWithWrite<Result>> {
    for (;;) {
      if (this.#ended !== null) throw closedError();
      try {
        return await this.#trackPending(this.#grantOnceWith(options, first));
      } catch (error) {
        if (!QuorateError.is(error) || error.code !== 'LEASE_EXISTS') throw error;
      }
    }
  }

  async #grantOnceWith<Result>(
    options: Omit<GrantOptions, 'id'>,
    { send, recover }: FirstWrite<Result>,
  ): Promise<LeaseWithWrite<Result>> {
    const { driver } = this.#calls;
    const ttlMs = checkDuration('ttlMs', options.ttlMs, 1);
    const limits = this.#calls.limits(options);
    checkNotAborted(limits.signal);
    const id = RANDOM_ID_BIT | random62Bits(() => driver.random());
    const terms = { ttlMs, sentAt: driver.instant(), isIdReusable: false };
    const payload = { ...writePayload({ type: 'leaseGrant', id, ttlMs }), grantsLease: id };
    const granted = driver.call(payload, limits);
    let early: Promise<Result> | undefined = Promise.try(send, id, limits);
    // Nobody asks for this result if the grant fails.
    early.catch(() => {});
    let lease: Lease;
    try {
      lease = this.#startRenewing({ ...terms, id: unwrapWriteResponse('leaseGrant', await granted).lease });
    } catch (error) {
      lease = await this.#recover(error, terms, recover);
    }
    await this.#throwIfClosing(lease);
    const write = async (again: CallOptions): Promise<Result> => {
      const sent = early;
      early = undefined;
      try {
        if (sent !== undefined) return await sent;
      } catch (error) {
        // A worker's request is not part of the session, so it can overtake a grant that is retried.
        if (!isLeaseGone(error)) throw error;
      }
      return await send(id, again);
    };
    return { lease, write };
  }

  /** Returns the lease of a grant that has failed with `error`, if `recover` finds it. Otherwise throws. */
  async #recover(error: unknown, terms: GrantTerms, recover: FirstWrite<unknown>['recover']): Promise<Lease> {
    if (!mayBeResolved(error)) throw error;
    this.#lastGrantMs = Infinity;
    let lease: Lease | undefined;
    try {
      lease = await recover((options) => this.#find(error, terms, options), error);
    } catch {
      // The write may have taken a lock, which must be free when the caller learns of the failure.
      await this.#calls.waitAtMost(this.#revokeIfGranted(error, terms), CLEANUP_LIMITS);
    }
    if (lease === undefined) throw error;
    return lease;
  }

  async #throwIfClosing(lease: Lease): Promise<void> {
    if (this.#ended === null) return;
    await revokeOnClose(lease);
    throw closedError();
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
      await this.#throwIfClosing(lease);
      if (!lease.lost.aborted) return lease;
      // Retries have a deadline, because they would never end if the TTL is shorter than every response time.
      retryLimits ??= this.#calls.deadline({ timeoutMs: limits().timeoutMs });
      await lease.end(retryLimits().timeoutMs);
    }
  }

  async #grantOnce(options: GrantOptions): Promise<Lease> {
    const sentAt = this.#calls.driver.instant();
    const isIdReusable = options.id !== undefined;
    const granted = await this.#leases.grant(options).catch((error: unknown) => {
      if (mayBeResolved(error)) {
        void this.#revokeIfGranted(error, { ttlMs: options.ttlMs, sentAt, isIdReusable });
      }
      throw error;
    });
    return this.#startRenewing({ ...granted, sentAt, isIdReusable });
  }

  /** The cluster must have confirmed the grant. */
  #startRenewing({ isIdReusable, ...granted }: GrantTerms & LeaseGrantInfo): Lease {
    this.#lastGrantMs = this.#calls.driver.instant()[0] - granted.sentAt[0];
    const lease: Lease = new Lease(granted, {
      now: () => this.#calls.driver.instant(),
      schedule: (delayMs, run) => this.#calls.driver.schedule(delayMs, run),
      notify: (run) => this.#calls.outsideTransact(run),
      renew: (...call) => this.#leases.renew(...call),
      revoke: (_, limits) => this.#trackPending(this.#revoke(lease, limits)),
      revokeLater: () => {
        if (!isIdReusable) void this.#retryInBackground(() => this.#revoke(lease, untraced({})));
      },
      ended: (ended) => {
        this.#renewing.delete(ended);
        if (this.#renewing.size === 0) this.#cancelCheck?.();
      },
    });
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
   * Retries a step of a revocation that has failed during an outage. Cluster time pauses during the outage,
   * so the lease survives it. Without the retry, a released lock would block other clients for up to a TTL
   * afterwards.
   */
  async #retryInBackground(step: () => Promise<unknown>): Promise<void> {
    const { driver } = this.#calls;
    const { clusterId } = driver.status();
    let shouldRetry = true;
    while (shouldRetry) {
      await this.#calls.pause(REVOKE_RETRY_DELAY_MS, { timeoutMs: REVOKE_RETRY_DELAY_MS, signal: undefined });
      if (this.isClosing || driver.status().clusterId !== clusterId) return;
      shouldRetry = await step().then(() => false, isTransient);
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

  /** Looks up whether a grant that has failed with `error` was applied after all. */
  async #find(error: QuorateError, terms: GrantTerms, options: CallOptions): Promise<Lease | undefined> {
    try {
      const write = await resolveWrite(this.#calls.driver, parseWriteId(error), this.#calls.limits(options));
      const result = write.outcome === 'applied' ? write.result : undefined;
      return result !== undefined && 'lease' in result
        ? this.#startRenewing({ ...terms, id: result.lease })
        : undefined;
    } catch (failure) {
      if (QuorateError.is(failure) && OUTCOME_DISCARDED.has(failure.code)) return undefined;
      throw failure;
    }
  }

  /**
   * Revokes the lease of a grant that has failed with `error`, and continues in the background in an outage.
   * It asks for the outcome first, because the ID may be that of another client's lease. Never rejects.
   */
  async #revokeIfGranted(error: QuorateError, terms: GrantTerms): Promise<void> {
    const revoke = async (): Promise<void> => await (await this.#find(error, terms, untraced({})))?.end();
    try {
      await this.#trackPending(revoke());
    } catch (failure) {
      if (isTransient(failure) && !terms.isIdReusable) void this.#retryInBackground(revoke);
    }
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

/** Whether a write has an unknown outcome that its session can look up. */
function mayBeResolved(error: unknown): error is QuorateError {
  return QuorateError.is(error) && error.details.operation !== undefined;
}

async function revokeOnClose(lease: Lease): Promise<void> {
  await lease.end(CLEANUP_LIMITS.timeoutMs, closedError());
}

function closedError(): QuorateError {
  return new QuorateError('CLOSED', 'the client was closed');
}
