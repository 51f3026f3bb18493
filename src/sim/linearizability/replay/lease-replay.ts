/** The replay checker's own minimal implementation of leases. It tracks their deadlines, but not their keys. */
import type { LeaseOperation } from '../../../kv/contract/operation.ts';
import type { CommittedEntry } from '../history/history.ts';

export type Place = Pick<CommittedEntry, 'index' | 'term'> & { readonly ordinal: number };

interface Lease {
  readonly ttlMs: number;
  deadlineMs: number;
}

/**
 * Returns the id of a granted lease. This is the id that the client chose or, if `chosen` is 0, an id derived from the
 * entry's log index and the request's position within the entry.
 */
export function grantedId(chosen: bigint, { index, ordinal }: Pick<Place, 'index' | 'ordinal'>): bigint {
  return chosen === 0n ? (BigInt(index) << 20n) + BigInt(ordinal) : chosen;
}

export class LeaseReplay {
  readonly #leases = new Map<bigint, Lease>();
  #timeMs = 0;

  entryBegins(clusterTimeMs: number): void {
    this.#timeMs = Math.max(this.#timeMs, clusterTimeMs);
  }

  has(id: bigint): boolean {
    return this.#leases.has(id);
  }

  /** Returns the lease's time to live, or 0 if there is no such lease. */
  ttlMs(id: bigint): number {
    return this.#leases.get(id)?.ttlMs ?? 0;
  }

  /** Applies a lease operation and returns the ids of the leases that it revokes or expires. */
  apply(operation: LeaseOperation, { index, term, ordinal }: Place): readonly bigint[] {
    switch (operation.type) {
      case 'leaseGrant': {
        const { ttlMs } = operation;
        const id = grantedId(operation.id, { index, ordinal });
        if (!this.#leases.has(id)) this.#leases.set(id, { ttlMs, deadlineMs: this.#timeMs + ttlMs });
        return [];
      }
      case 'leaseRenew':
        for (const id of operation.ids) {
          const lease = this.#leases.get(id);
          if (lease !== undefined) lease.deadlineMs = this.#timeMs + lease.ttlMs;
        }
        return [];
      case 'leaseRevoke':
        return this.#leases.delete(operation.id) ? [operation.id] : [];
      case 'leaseExpire': {
        const named = operation.term === term ? operation.ids : [];
        return named.filter((id) => {
          const due = (this.#leases.get(id)?.deadlineMs ?? Infinity) <= this.#timeMs;
          return due && this.#leases.delete(id);
        });
      }
    }
  }
}
