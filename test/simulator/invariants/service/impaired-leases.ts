/**
 * Invariant: slow disks neither expire a lease that is being renewed, nor keep one whose holder is dead.
 *
 * - The key of a registration (`keepRegistered`) is never deleted. Its TTL is at least `RENEWED_TTL_MS`, and
 *   its holder can reach every running node. Any number of disks may take up to 5 s for a write, or hang for
 *   any time. A minority of the nodes may be down, paused or isolated. There are no other faults.
 * - A hang of a majority of the disks costs any lease at most a third of `RENEWED_TTL_MS` plus two election
 *   timeouts.
 * - An abandoned lease expires within `abandonedLeaseBoundMs` in which a bounded majority
 *   (impaired-availability.ts) keeps the same leader.
 *
 *   all disks hang for 14 s, and a lease of 10 s expires as the cluster recovers                    <- broken
 *   syncs take 2 s, clients write all the time, and cluster time never advances                      <- broken
 */
import { RENEWALS_PER_TTL } from '../../../../src/client/engine/rules/timeouts-and-limits.ts';
import { InvariantViolation } from '../model/invariant.ts';
import { MAX_LATENESS_MS } from './lease-expiry.ts';

// Guarantees: LEASE-2
const RENEWED = 'a renewed lease survives slow disks';
// Guarantees: LEASE-2
const PAUSED = 'cluster time pauses while disks hang';
// Guarantees: LEASE-3
const ABANDONED = 'an abandoned lease expires on slow disks';

/** The default TTL of locks and registrations. */
export const RENEWED_TTL_MS = 10_000;
export const ABANDONED_TTL_MS = 2_000;

/** A leader within a bounded majority. */
export interface SteadyLeader {
  /** Since when neither the leader nor the majority has changed. */
  readonly sinceMs: number;
  /** The longest time that a disk write can take in the majority. */
  readonly writeMs: number;
  readonly maxElectionTimeoutMs: number;
}

/**
 * Returns the time within which an abandoned lease must expire. Cluster time advances by at most an election
 * timeout while the leader waits for a write (server/loop/leader/outage-tracker.ts), so slower disks slow it
 * down in proportion. In addition the leader's no-op and the expiry must be committed, and each may have to
 * wait for the write before it.
 */
function abandonedLeaseBoundMs({ writeMs, maxElectionTimeoutMs }: SteadyLeader, graceMs: number): number {
  const clusterMs = ABANDONED_TTL_MS + MAX_LATENESS_MS + graceMs;
  return clusterMs * Math.max(1, writeMs / maxElectionTimeoutMs) + 4 * writeMs;
}

/**
 * Checks that the key of a renewed lease was never deleted. `first` is the revision that first created the
 * key, and `current` the one that created it as it is now, or null if it does not exist. @throws
 * InvariantViolation
 */
export function checkRegisteredKey(first: number, current: number | null, nowMs: number): void {
  if (current === first) return;
  const detail = `a key on a lease of ${RENEWED_TTL_MS} ms was deleted, although its holder is alive and connected`;
  throw new InvariantViolation(RENEWED, null, nowMs, detail);
}

/**
 * Adds up the time in which a majority of the disks hung, and checks that cluster time has not counted it.
 *
 * LEASE-2 pauses cluster time while no write completes, so a hang lasts only as long as the same disks are
 * stuck. Disks that stall out of step each sync an entry in their own gap, and so still commit it:
 *
 *   n1  ██████ ██████ ██████     Two disks are stuck at every moment,
 *   n2  ██ ██████ ██████ ███     but no two of them for longer than one stall.
 *   n3  ████ ██████ ██████ █
 */
export class DiskHangs {
  /** The number of stuck disks that leaves no quorum. */
  readonly #blockingCount: number;
  /**
   * How much of each hang may count. An idle leader notices a hang only with the next renewal, and then
   * counts an election timeout. So may a leader that was elected just before the hang.
   */
  readonly #countedMs: number;
  /** The current hang, with the nodes whose disks have been stuck throughout it; null if there is none. */
  #hang: { readonly sinceMs: number; readonly nodeIds: readonly string[] } | null = null;
  #excludedMs = 0;

  constructor(diskCount: number, maxElectionTimeoutMs: number) {
    this.#blockingCount = Math.ceil(diskCount / 2);
    this.#countedMs = RENEWED_TTL_MS / RENEWALS_PER_TTL + 2 * maxElectionTimeoutMs;
  }

  /**
   * Reports the nodes whose disks are stuck from now on. Returns the length of the hang that this ends, or 0.
   */
  setStuck(nodeIds: readonly string[], nowMs: number): number {
    const hang = this.#hang;
    const stillStuck = hang?.nodeIds.filter((id) => nodeIds.includes(id)) ?? [];
    if (hang !== null && stillStuck.length >= this.#blockingCount) {
      this.#hang = { sinceMs: hang.sinceMs, nodeIds: stillStuck };
      return 0;
    }
    this.#hang = nodeIds.length >= this.#blockingCount ? { sinceMs: nowMs, nodeIds } : null;
    const lastedMs = nowMs - (hang?.sinceMs ?? nowMs);
    this.#excludedMs += Math.max(0, lastedMs - this.#countedMs);
    return lastedMs;
  }

  /**
   * Checks the time of an applied entry. Cluster time and the simulator's both begin at 0.
   * @throws InvariantViolation
   */
  check(clusterTimeMs: number, nowMs: number): void {
    if (clusterTimeMs <= nowMs - this.#excludedMs) return;
    const detail = `cluster time is ${clusterTimeMs} ms, although ${this.#excludedMs.toFixed(0)} ms of hanging disks must not count`;
    throw new InvariantViolation(PAUSED, null, nowMs, detail);
  }
}

export interface AbandonedLease {
  readonly id: bigint;
  /** When the grant was acknowledged. The lease is never renewed. */
  readonly grantedAtMs: number;
}

/**
 * Checks that an abandoned lease that still exists is not overdue. `graceMs` is the delay that a grace period
 * may add, in cluster time. @throws InvariantViolation
 */
export function checkAbandonedLease(
  lease: AbandonedLease,
  leader: SteadyLeader,
  nowMs: number,
  graceMs = 0,
): void {
  const ledMs = nowMs - Math.max(lease.grantedAtMs, leader.sinceMs);
  if (ledMs <= abandonedLeaseBoundMs(leader, graceMs)) return;
  const detail = `lease ${lease.id} of ${ABANDONED_TTL_MS} ms still exists after ${ledMs.toFixed(0)} ms with one leader and disk writes within ${leader.writeMs} ms`;
  throw new InvariantViolation(ABANDONED, null, nowMs, detail);
}
