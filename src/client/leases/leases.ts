/** Implements `db.leases`, which grants, reads, renews and revokes leases by ID. */

import type { LeaseInfo, Operation } from '../../wire/messages/client-protocol.ts';
import { errorFromFailure } from '../../wire/messages/failure-to-error.ts';
import { encodeOperation } from '../../wire/operations/operation-codec.ts';
import { withBigintJson } from '../arguments/bigint-json.ts';
import {
  CALL_OPTIONS,
  checkDuration,
  checkInt64,
  checkInteger,
  checkLeaseId,
  GRANT_OPTIONS,
} from '../arguments/checked-options.ts';
import { keyText } from '../arguments/keys.ts';
import { defineMethods } from '../arguments/methods.ts';
import type { CallOptions, GrantOptions } from '../arguments/options.ts';
import type { Call } from '../requests/call.ts';
import { checkNotAborted, unwrapWriteResponse } from '../requests/responses.ts';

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

/** Manages leases by ID, as `db.leases`. Use it to inspect leases, or to renew them yourself. */
export class Leases {
  readonly #parent: Call;

  static {
    defineMethods(this, {
      grant: ['async', 1, GRANT_OPTIONS],
      renew: ['async', 2, CALL_OPTIONS],
      revoke: ['async', 2, CALL_OPTIONS],
      get: ['asyncRead', 2, CALL_OPTIONS],
      limit: ['asyncRead', 1, CALL_OPTIONS],
      setLimit: ['async', 2, CALL_OPTIONS],
      list: ['generator', 1, CALL_OPTIONS],
    });
  }

  /** Applications use `db.leases` instead. @internal */
  constructor(parent: Call) {
    this.#parent = parent;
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
    // In the operation, 0 means that the cluster chooses the id.
    const id = options.id === undefined ? 0n : checkLeaseId('id', options.id);
    const ttlMs = checkDuration('ttlMs', options.ttlMs, 1);
    const response = await this.#parent.with(options).execute({ type: 'leaseGrant', id, ttlMs });
    return withBigintJson({ id: response.lease, ttlMs });
  }

  /**
   * Renews a lease for its full TTL.
   *
   * @param lease - The lease ID.
   * @param options - The timeout and abort signal.
   * @returns The TTL in milliseconds.
   * @throws `LEASE_NOT_FOUND` if the lease has expired or was revoked.
   */
  async renew(lease: bigint, options: CallOptions = {}): Promise<number> {
    const operation: Operation = { type: 'leaseRenew', ids: [checkInt64('a lease', lease)] };
    const work = { kind: 'repeat', operation: encodeOperation(operation) } as const;
    const response = await this.#parent.with(options).send(work);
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
  async revoke(lease: bigint, options: CallOptions = {}): Promise<number> {
    const response = await this.#parent.with(options).execute({
      type: 'leaseRevoke',
      id: checkInt64('a lease', lease),
    });
    return response.deleted;
  }

  /**
   * Reads the state and the keys of a lease. Unless the client has permission to read all of the keys, `keys`
   * is empty and `keyCount` is 0.
   *
   * @param lease - The lease ID.
   * @param options - The timeout and abort signal.
   * @returns The lease, or `undefined` if it does not exist.
   */
  async get(lease: bigint, options: CallOptions = {}): Promise<LeaseDetails | undefined> {
    const query = { type: 'leaseInspect', id: checkInt64('a lease', lease), after: null } as const;
    const result = await this.#parent.with(options).query(query);
    return result.lease === null
      ? undefined
      : withBigintJson({ ...result.lease, keys: (result.keys ?? []).map(keyText) });
  }

  /**
   * Returns the cluster's lease limit and the current number of leases.
   *
   * @param options - The timeout and abort signal.
   */
  async limit(options: CallOptions = {}): Promise<LeaseLimit> {
    const { maxLeases, leaseCount } = await this.#parent.with(options).query({ type: 'leaseLimit' });
    return { maxLeases, leaseCount };
  }

  /**
   * Sets the cluster's lease limit, which is initially 100,000. Lowering the limit does not revoke existing
   * leases.
   *
   * @param maxLeases - The new limit, from 1 to 1,000,000.
   * @param options - The timeout and abort signal.
   */
  async setLimit(maxLeases: number, options: CallOptions = {}): Promise<void> {
    const operation: Operation = {
      type: 'leaseLimitSet',
      maxLeases: checkInteger('the limit', maxLeases, 1),
    };
    await this.#parent.with(options).execute(operation);
  }

  /**
   * Iterates over all leases in the order of their IDs.
   *
   * @param options - The timeout and abort signal.
   */
  async *list(options: CallOptions = {}): AsyncGenerator<LeaseState, void, undefined> {
    let after: bigint | null = null;
    for (;;) {
      const { leases, more }: { leases: readonly LeaseInfo[]; more: boolean } = await this.#parent
        .with(options)
        .query({ type: 'leaseList', after, limit: 0 });
      for (const lease of leases) {
        checkNotAborted(options.signal);
        yield withBigintJson(lease);
      }
      after = leases.at(-1)?.id ?? null;
      if (!more || after === null) return;
    }
  }
}
