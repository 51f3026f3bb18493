/**
 * Invariants of a cluster that is restored from a backup. The old cluster, or an earlier restore of the same
 * file, may have given out revisions, leases and locks that the backup does not contain.
 *
 *   the old cluster                the restored cluster must
 *   issued revision 90             begin above 90
 *   granted lease 7                never grant lease 7
 *   gave the lock to token 57      reject token 42, although its sequential key is first in the backup
 *   renewed a lease of 3 s         keep that lease for 3 s, because its holder counts on it
 *   gave a key 3 s, of which 1 s   keep that key for 2 s, and move its deadline only by later outages
 *   had passed at the backup
 */

import type { KvRecord, Revision } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { maxSkewGainMs } from '../../model/time-of-day.ts';
import { InvariantViolation } from '../model/invariant.ts';

// Guarantees: DATA-2, RESTORE-1
export const REVISIONS_INCREASE_AFTER_RESTORE = 'a restored cluster begins above all earlier revisions';
// Guarantees: DATA-2, RESTORE-1
export const NEW_LEASE_IDS = 'a restored cluster repeats no lease id';
// Guarantees: RESTORE-2, RECOVERY-7
export const NO_PRE_RESTORE_TOKEN = 'a restored cluster accepts no earlier token';
// Guarantees: RESTORE-2
export const NO_EARLY_EXPIRY = 'a restored cluster expires no lease early';

// Guarantees: TTL-5
export const KEY_TTLS_PRESERVED = 'a restored cluster gives each key the time that it had left';

export class RestoreInvariants {
  readonly #now: () => number;
  readonly #leases = new Map<bigint, string>();
  readonly #revoked = new Set<bigint>();
  #revision: Revision = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Records that some cluster has reached this revision. */
  onRevision(revision: Revision): void {
    this.#revision = Math.max(this.#revision, revision);
  }

  onRestore(firstRevision: Revision): void {
    if (firstRevision <= this.#revision) {
      this.#fail(
        REVISIONS_INCREASE_AFTER_RESTORE,
        `it begins at ${firstRevision}, and ${this.#revision} was issued before`,
      );
    }
    this.onRevision(firstRevision);
  }

  onLeaseGranted(lease: bigint, cluster: string): void {
    const first = this.#leases.get(lease) ?? cluster;
    if (first !== cluster) {
      this.#fail(NEW_LEASE_IDS, `cluster ${cluster} grants lease ${lease}, as ${first} did`);
    }
    this.#leases.set(lease, cluster);
  }

  /** Reports that a client, which has followed a recovered cluster, has ended its lease itself. */
  onLeaseRevoked(lease: bigint): void {
    this.#revoked.add(lease);
  }

  failOnAcceptedOldToken(token: Revision, what: string): void {
    this.#fail(NO_PRE_RESTORE_TOKEN, `${what} succeeds with token ${token} from the backup`);
  }

  /** Reports that a lease from the backup has ended. `dueMs` is the earliest time at which it may end. */
  onLeaseEnded(lease: bigint, dueMs: number): void {
    const earlyMs = dueMs - this.#now();
    if (earlyMs > 0 && !this.#revoked.has(lease)) {
      this.#fail(NO_EARLY_EXPIRY, `lease ${lease} expired ${earlyMs.toFixed(1)} ms early`);
    }
  }

  /**
   * Compares a key from the backup with what the restored cluster has now. `sinceMs` is when its time began
   * to run.
   */
  onExpiringKeyRead(saved: KvRecord, found: KvRecord | null, sinceMs: number): void {
    const key = Buffer.from(saved.key).toString();
    const passedMs = this.#now() - sinceMs + maxSkewGainMs(this.#now() - sinceMs);
    const earlyMs = (saved.remainingMs ?? 0) - passedMs;
    if (found === null && earlyMs > 0) {
      this.#fail(KEY_TTLS_PRESERVED, `${key} expired ${earlyMs.toFixed(1)} ms early`);
    }
    const subtractedMs = (saved.deadlineMs ?? 0) - (found?.deadlineMs ?? Infinity);
    if (found !== null && (subtractedMs < 0 || subtractedMs > passedMs)) {
      this.#fail(KEY_TTLS_PRESERVED, `${key} has the deadline ${found.deadlineMs}, not ${saved.deadlineMs}`);
    }
  }

  #fail(invariant: string, detail: string): never {
    throw new InvariantViolation(invariant, null, this.#now(), detail);
  }
}
