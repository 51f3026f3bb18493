/** Implements `db.leases`, which grants, reads, renews and revokes leases by id, and `db.lease`. */

import { QuorateError } from '../../wire/errors.ts';
import { checkArgumentCount } from '../../wire/extra-arguments.ts';
import { errorFromFailure } from '../../wire/failure-to-error.ts';
import type { LeaseInfo, Operation } from '../../wire/messages/client-protocol.ts';
import { encodeOperation } from '../../wire/operations/operation-codec.ts';
import { withBigintJson } from '../arguments/bigint-json.ts';
import {
  checkArguments,
  checkDuration,
  checkInt64,
  checkInteger,
  checkLeaseId,
  checkOptionNames,
  optionsOfRead,
} from '../arguments/checked-options.ts';
import { keyText } from '../arguments/keys.ts';
import type { CallOptions, GrantOptions } from '../arguments/options.ts';
import { isTransient } from '../engine/rules/retry-policy.ts';
import { CLEANUP_LIMITS, type RequestSender } from '../requests/request-sender.ts';
import { parseWriteId, resolveWrite } from '../requests/resolve-write.ts';
import { checkNotAborted, unwrapReadResponse, unwrapWriteResponse } from '../requests/responses.ts';
import { untraced } from '../requests/untraced.ts';
import { Lease } from './lease.ts';

/** A lease that the SDK does not renew. It can be passed as the `lease` option of a put. */
export interface GrantedLease {
  /** The lease ID. */
  readonly id: bigint;
  /** The TTL in milliseconds. */
  readonly ttlMs: number;
}

/** The state of a lease when the cluster responded. */
export interface LeaseState {
  /** The lease ID. */
  readonly id: bigint;
  /** The identity of the client that the lease was granted to, such as `user:ci`. */
  readonly principal: string;
  /** The TTL in milliseconds. */
  readonly ttlMs: number;
  /**
   * The time until the lease expires, in milliseconds. At 0 it is due to expire, unless a renewal arrives
   * first.
   */
  readonly remainingMs: number;
  /** Number of keys that are attached to the lease. */
  readonly keyCount: number;
}

/** A lease with its keys, as returned by `leases.get`. */
export interface LeaseDetails extends LeaseState {
  /** The first thousand keys of the lease, in key order; fewer if they are very long. See `keyCount`. */
  readonly keys: readonly string[];
}

/** The cluster's lease limit and its current usage. */
export interface LeaseLimit {
  /** The maximum number of leases in the cluster. */
  readonly maxLeases: number;
  /** The current number of leases. */
  readonly leaseCount: number;
}

const NO_OPTIONS = {};
/**
 * How often each lease checks the clocks. Timers stop while the machine sleeps, so the renewal timer alone
 * would notice a loss too late. With this check, `lost` aborts at most this long after the machine wakes.
 */
const CHECK_INTERVAL_MS = 250;
/** Replaces that interval while the client has only registrations, which promise no mutual exclusion. */
const REGISTRATION_CHECK_INTERVAL_MS = 2_000;
const REVOKE_RETRY_DELAY_MS = 250;

/** Manages leases by ID, as `db.leases`. Use it to inspect leases, or to renew them yourself. */
export class Leases {
  readonly #calls: RequestSender;
  readonly #renewing = new Set<Lease>();
  #cancelCheck: (() => void) | undefined;
  #checkIntervalMs = CHECK_INTERVAL_MS;
  /**
   * Set when the client starts to close, and resolves when its leases are revoked. While set, `grantRenewed`
   * throws CLOSED.
   */
  #ended: Promise<void> | null = null;
  /**
   * The lease grants and revocations in progress. A closing client waits for them, so that it can also revoke
   * a lease that is granted at the last moment.
   */
  readonly #pending = new Set<Promise<unknown>>();

  /** Applications use `db.leases` instead. @internal */
  constructor(calls: RequestSender) {
    this.#calls = calls;
    calls.driver.onLeasesLost = (failure) => {
      for (const lease of this.#renewing) lease.abandon(failure);
    };
  }

  /** Whether the client has begun to close. @internal */
  get isClosing(): boolean {
    return this.#ended !== null;
  }

  /** Grants a lease and renews it until it is revoked. `db.lease` calls this. @internal */
  async grantRenewed(options: GrantOptions): Promise<Lease> {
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
    checkOptionNames('grant', options);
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
    const { id, ttlMs } = await this.grant(options).catch((error: unknown) => {
      // The grant may have been applied despite the error, so revoke the lease in the background. If the
      // revocation fails too, the lease expires by itself.
      void this.#trackPending(Promise.allSettled([this.#revokeIfGranted(error)]));
      throw error;
    });
    const lease = new Lease(
      { id, ttlMs, sentAt },
      {
        now: () => this.#calls.driver.instant(),
        schedule: (delayMs, run) => this.#calls.driver.schedule(delayMs, run),
        notify: (run) => this.#calls.outsideTransact(run),
        renew: (...call) => this.renew(...call),
        revoke: (...call) => this.#trackPending(this.revoke(...call)),
        // Do not revoke later if the application chose the ID. It may grant that ID again, and the late
        // revocation would then delete the new lease.
        revokeLater: options.id === undefined ? (ended) => void this.#revokeEventually(ended) : () => {},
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

  /**
   * Retries a revocation that has failed during an outage. Cluster time pauses during the outage, so the
   * lease survives it. Without the retry, a released lock would block other clients for up to a TTL
   * afterwards.
   */
  async #revokeEventually(lease: bigint): Promise<void> {
    const { driver } = this.#calls;
    const { clusterId } = driver.status();
    let shouldRetry = true;
    while (shouldRetry) {
      await this.#calls.pause(REVOKE_RETRY_DELAY_MS, { timeoutMs: REVOKE_RETRY_DELAY_MS, signal: undefined });
      if (this.isClosing || driver.status().clusterId !== clusterId) return;
      shouldRetry = await this.revoke(lease, untraced(NO_OPTIONS)).then(() => false, isTransient);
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
    const limits = this.#calls.limits(untraced(NO_OPTIONS));
    const write = await resolveWrite(this.#calls.driver, parseWriteId(error), limits);
    const result = write.outcome === 'applied' ? write.result : undefined;
    if (result !== undefined && 'lease' in result) await this.revoke(result.lease, limits);
  }

  /**
   * Revokes all leases that this client renews. Called when the client closes. The leases' `lost` signals
   * abort, and their keys are deleted immediately if the cluster is reachable.
   *
   * @internal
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

  /**
   * Grants a lease that the SDK does not renew. Use `db.lease` for a lease that is renewed automatically.
   *
   * @param options - The TTL, and optionally the lease ID.
   * @throws
   * - `LEASE_EXISTS` if a lease with the requested `id` exists.
   * - `TOO_MANY_LEASES` if the client's principal has reached its lease quota.
   */
  async grant(options: GrantOptions): Promise<GrantedLease> {
    checkArgumentCount(arguments, 1);
    checkOptionNames('grant', options);
    // In the operation, 0 means that the cluster chooses the id.
    const id = options.id === undefined ? 0n : checkLeaseId('id', options.id);
    const ttlMs = checkDuration('ttlMs', options.ttlMs, 1);
    const response = await this.#calls.write(options, { type: 'leaseGrant', id, ttlMs });
    return withBigintJson({ id: unwrapWriteResponse('leaseGrant', response).lease, ttlMs });
  }

  /**
   * Renews a lease for its full TTL.
   *
   * @param lease - The lease ID.
   * @param options - The timeout and abort signal.
   * @returns The TTL in milliseconds.
   * @throws `LEASE_NOT_FOUND` if the lease has expired or was revoked.
   */
  async renew(lease: bigint, options: CallOptions = NO_OPTIONS): Promise<number> {
    checkArguments('call', arguments, 2);
    const operation: Operation = { type: 'leaseRenew', ids: [checkInt64('a lease', lease)] };
    const work = { kind: 'repeat', operation: encodeOperation(operation) } as const;
    const response = await this.#calls.driver.call(work, this.#calls.limits(options));
    const ttlMs = unwrapWriteResponse('leaseRenew', response).ttlsMs[0] ?? 0;
    if (ttlMs === 0) throw errorFromFailure({ code: 'LEASE_NOT_FOUND', lease });
    return ttlMs;
  }

  /**
   * Revokes a lease and deletes its keys in one revision.
   *
   * @param lease - The lease ID.
   * @param options - The timeout and abort signal.
   * @returns The number of deleted keys.
   * @throws `LEASE_NOT_FOUND` if the lease has expired or was revoked.
   */
  async revoke(lease: bigint, options: CallOptions = NO_OPTIONS): Promise<number> {
    checkArguments('call', arguments, 2);
    const response = await this.#calls.write(options, {
      type: 'leaseRevoke',
      id: checkInt64('a lease', lease),
    });
    return unwrapWriteResponse('leaseRevoke', response).deleted;
  }

  /**
   * Reads the state and the keys of a lease. Unless the client has permission to read all of the keys, `keys`
   * is empty and `keyCount` is 0.
   *
   * @param lease - The lease ID.
   * @param options - The timeout and abort signal.
   * @returns The lease, or `undefined` if it does not exist.
   */
  async get(lease: bigint, options: CallOptions = NO_OPTIONS): Promise<LeaseDetails | undefined> {
    const given = optionsOfRead('call', options);
    const query = { type: 'leaseInspect', id: checkInt64('a lease', lease), after: null } as const;
    const { result } = unwrapReadResponse('leaseInspect', await this.#calls.read(given, () => query));
    return result.lease === null
      ? undefined
      : withBigintJson({ ...result.lease, keys: (result.keys ?? []).map(keyText) });
  }

  /**
   * Returns the cluster's lease limit and the current number of leases.
   *
   * @param options - The timeout and abort signal.
   */
  async limit(options: CallOptions = NO_OPTIONS): Promise<LeaseLimit> {
    checkOptionNames('call', options);
    const response = await this.#calls.read(options, () => ({ type: 'leaseLimit' }));
    const { maxLeases, leaseCount } = unwrapReadResponse('leaseLimit', response).result;
    return { maxLeases, leaseCount };
  }

  /**
   * Sets the cluster's lease limit, which is initially 100,000. Lowering the limit does not revoke existing
   * leases.
   *
   * @param maxLeases - The new limit, from 1 to 1,000,000.
   * @param options - The timeout and abort signal.
   */
  async setLimit(maxLeases: number, options: CallOptions = NO_OPTIONS): Promise<void> {
    checkArguments('call', arguments, 2);
    const operation: Operation = {
      type: 'leaseLimitSet',
      maxLeases: checkInteger('the limit', maxLeases, 1),
    };
    unwrapWriteResponse('leaseLimitSet', await this.#calls.write(options, operation));
  }

  /**
   * Iterates over all leases in the order of their IDs.
   *
   * @param options - The timeout and abort signal.
   */
  async *list(options: CallOptions = NO_OPTIONS): AsyncGenerator<LeaseState, void, undefined> {
    checkOptionNames('call', options);
    let after: bigint | null = null;
    for (;;) {
      const response = await this.#calls.read(options, () => ({ type: 'leaseList', after, limit: 0 }));
      const { leases, more }: { leases: readonly LeaseInfo[]; more: boolean } = unwrapReadResponse(
        'leaseList',
        response,
      ).result;
      for (const lease of leases) {
        checkNotAborted(options.signal);
        yield withBigintJson(lease);
      }
      after = leases.at(-1)?.id ?? null;
      if (!more || after === null) return;
    }
  }
}

async function revokeOnClose(lease: Lease): Promise<void> {
  await lease.end(CLEANUP_LIMITS.timeoutMs, closedError());
}

function closedError(): QuorateError {
  return new QuorateError('CLOSED', 'the client was closed');
}
