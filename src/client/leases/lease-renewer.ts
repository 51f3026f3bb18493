/** Keeps the leases that the SDK renews: those of `db.lease`, locks, workers and registrations. */

import { hasCode, QuorateError } from '../../wire/errors.ts';
import { checkDuration } from '../arguments/checked-options.ts';
import type { GrantOptions } from '../arguments/options.ts';
import { random62Bits } from '../engine/rules/random-bits.ts';
import { writePayload } from '../engine/rules/request-payload.ts';
import { isTransient } from '../engine/rules/retry-policy.ts';
import { CLEANUP_TIMEOUT_MS } from '../engine/rules/timeouts-and-limits.ts';
import { clientClosedError } from '../engine/state/request-errors.ts';
import type { Call } from '../requests/call.ts';
import type { EngineDriver } from '../requests/driver.ts';
import { parseWriteId, resolveWrite } from '../requests/resolve-write.ts';
import { checkNotAborted, unwrapWriteResponse } from '../requests/responses.ts';
import { pause, waitAtMost } from '../requests/waits.ts';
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
type FindLease = (call: Call) => Promise<Lease | undefined>;

/** The first write that uses a new lease, and what its caller does if the outcome of the grant is unknown. */
export interface FirstWrite<Result> {
  /** Submits one request that names the lease, before it returns. */
  readonly send: (lease: bigint, call: Call) => Promise<Result>;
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
  readonly write: (call: Call) => Promise<Result>;
}

/** A client has one renewer, which all its views share. */
export class LeaseRenewer {
  readonly #base: Call;
  readonly #background: Call;
  readonly #driver: EngineDriver;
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

  constructor(base: Call) {
    this.#base = base;
    this.#background = base.untraced();
    this.#driver = base.driver;
    base.driver.onLeasesLost = (failure) => {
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
  async grant(call: Call, options: GrantOptions): Promise<Lease> {
    if (this.#ended !== null) throw clientClosedError();
    return await this.#trackPending(this.#grantRetryingIfExpired(call, options));
  }

  /**
   * Like `grant`, but sends the first write that uses the lease behind the grant, so that both share a
   * commit. For that, the SDK chooses the lease's ID. The write is not sent if the grant fails first
   * (pending-grants.ts), and a write of the session that is already in flight is not executed if the ID is
   * taken (kv/sessions/session-operations.ts).
   */
  async grantWith<Result>(
    call: Call,
    ttlMs: number,
    first: FirstWrite<Result>,
  ): Promise<LeaseWithWrite<Result>> {
    for (;;) {
      if (this.#ended !== null) throw clientClosedError();
      try {
        return await this.#trackPending(this.#grantOnceWith(call, checkDuration('ttlMs', ttlMs, 1), first));
      } catch (error) {
        if (!hasCode(error, 'LEASE_EXISTS')) throw error;
      }
    }
  }

  async #grantOnceWith<Result>(
    call: Call,
    ttlMs: number,
    { send, recover }: FirstWrite<Result>,
  ): Promise<LeaseWithWrite<Result>> {
    const { driver } = call;
    checkNotAborted(call.signal);
    const id = RANDOM_ID_BIT | random62Bits(() => driver.random());
    const terms = { ttlMs, sentAt: driver.instant(), isIdReusable: false };
    const payload = { ...writePayload({ type: 'leaseGrant', id, ttlMs }), grantsLease: id };
    const granted = call.send(payload);
    let early: Promise<Result> | undefined = Promise.try(send, id, call);
    // Nobody asks for this result if the grant fails.
    early.catch(() => {});
    let lease: Lease;
    try {
      lease = this.#startRenewing({ ...terms, id: unwrapWriteResponse('leaseGrant', await granted).lease });
    } catch (error) {
      lease = await this.#recover(error, terms, recover);
    }
    await this.#throwIfClosing(lease);
    const write = async (again: Call): Promise<Result> => {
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
      lease = await recover((call) => this.#find(call, error, terms), error);
    } catch {
      // The write may have taken a lock, which must be free when the caller learns of the failure.
      await waitAtMost(this.#driver, this.#revokeIfGranted(error, terms));
    }
    if (lease === undefined) throw error;
    return lease;
  }

  async #throwIfClosing(lease: Lease): Promise<void> {
    if (this.#ended === null) return;
    await revokeOnClose(lease);
    throw clientClosedError();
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
  async #grantRetryingIfExpired(call: Call, options: GrantOptions): Promise<Lease> {
    let retries: Call | undefined;
    for (;;) {
      const lease = await this.#grantOnce(call, options);
      await this.#throwIfClosing(lease);
      if (!lease.lost.aborted) return lease;
      // Retries have a deadline, because they would never end if the TTL is shorter than every response time.
      retries ??= call.begin({ timeoutMs: call.nextTimeoutMs() });
      await lease.end(retries.nextTimeoutMs());
    }
  }

  async #grantOnce(call: Call, { ttlMs, id }: GrantOptions): Promise<Lease> {
    const sentAt = this.#driver.instant();
    const isIdReusable = id !== undefined;
    const granted = await new Leases(call).grant({ ttlMs, id }).catch((error: unknown) => {
      if (mayBeResolved(error)) {
        void this.#revokeIfGranted(error, { ttlMs, sentAt, isIdReusable });
      }
      throw error;
    });
    return this.#startRenewing({ ...granted, sentAt, isIdReusable });
  }

  /** The cluster must have confirmed the grant. */
  #startRenewing({ isIdReusable, ...granted }: GrantTerms & LeaseGrantInfo): Lease {
    this.#lastGrantMs = this.#driver.instant()[0] - granted.sentAt[0];
    const lease: Lease = new Lease(granted, {
      now: () => this.#driver.instant(),
      schedule: (delayMs, run) => this.#driver.schedule(delayMs, run),
      notify: (run) => this.#base.outsideTransact(run),
      base: this.#base,
      renew: (id, options) => new Leases(this.#background).renew(id, options),
      revoke: (call) => this.#trackPending(revokeLease(call, lease)),
      revokeLater: () => {
        if (!isIdReusable) void this.#retryInBackground(() => revokeLease(this.#background, lease));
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

  /**
   * Retries a step of a revocation that has failed during an outage. Cluster time pauses during the outage,
   * so the lease survives it. Without the retry, a released lock would block other clients for up to a TTL
   * afterwards.
   */
  async #retryInBackground(step: () => Promise<unknown>): Promise<void> {
    const driver = this.#driver;
    const { clusterId } = driver.status();
    let shouldRetry = true;
    while (shouldRetry) {
      await pause(driver, REVOKE_RETRY_DELAY_MS);
      if (this.isClosing || driver.status().clusterId !== clusterId) return;
      shouldRetry = await step().then(() => false, isTransient);
    }
  }

  /** Schedules the next check of the clocks (`CHECK_INTERVAL_MS`). One timer serves all leases. */
  #scheduleClockCheck(intervalMs: number): void {
    this.#cancelCheck?.();
    this.#checkIntervalMs = intervalMs;
    this.#cancelCheck = this.#driver.schedule(intervalMs, () => {
      const leases = [...this.#renewing];
      const areRegistrations = leases.every(({ onOverdue }) => onOverdue !== undefined);
      this.#scheduleClockCheck(areRegistrations ? REGISTRATION_CHECK_INTERVAL_MS : CHECK_INTERVAL_MS);
      for (const lease of leases) lease.catchUp();
    });
  }

  /** Looks up whether a grant that has failed with `error` was applied after all. */
  async #find(call: Call, error: QuorateError, terms: GrantTerms): Promise<Lease | undefined> {
    try {
      const write = await resolveWrite(call, parseWriteId(error));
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
    const revoke = async (): Promise<void> => await (await this.#find(this.#background, error, terms))?.end();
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
    await waitAtMost(this.#driver, Promise.allSettled([...revocations, this.#waitForPending()]));
  }

  /**
   * Waits until no grant or revocation is in progress. It loops because a failed grant starts a new
   * revocation.
   */
  async #waitForPending(): Promise<void> {
    while (this.#pending.size > 0) await Promise.allSettled(this.#pending);
  }
}

async function revokeLease(call: Call, lease: Lease): Promise<number> {
  const deletedCount = await new Leases(call).revoke(lease.id);
  await lease.afterRevoke?.(deletedCount);
  return deletedCount;
}

/** Whether a write has an unknown outcome that its session can look up. */
function mayBeResolved(error: unknown): error is QuorateError {
  return QuorateError.is(error) && error.details.operation !== undefined;
}

async function revokeOnClose(lease: Lease): Promise<void> {
  await lease.end(CLEANUP_TIMEOUT_MS, clientClosedError());
}
