/**
 * The limit on leases: a setting that is part of the replicated state, because it decides which grants are
 * rejected.
 */
import { DEFAULT_MAX_LEASES } from '../../ops/leases.ts';
import type { TableRows } from '../contract/state-row.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { hashLeaseLimit } from '../digest/state-hash.ts';
import type { PrincipalQuotas } from '../tables/principal-quotas.ts';

export class LeaseLimit {
  readonly #quotas: PrincipalQuotas;

  /** `quotas` are those of the lease table. */
  constructor(quotas: PrincipalQuotas) {
    this.#quotas = quotas;
  }

  set(maxLeases: number): void {
    this.#quotas.maxRows = maxLeases;
  }

  get digest(): SetDigest {
    const digest = new SetDigest();
    for (const { maxLeases } of this.rows()) digest.add(hashLeaseLimit(maxLeases));
    return digest;
  }

  rows(): readonly TableRows['leaseLimit'][] {
    const maxLeases = this.#quotas.maxRows;
    return maxLeases === DEFAULT_MAX_LEASES ? [] : [{ type: 'leaseLimit', maxLeases }];
  }
}
