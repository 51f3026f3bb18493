/** Checks in the simulator's true time when the deadlines of keys, delayed jobs and leases are reached. */
import type { StateMachine } from '../../../../src/kv/index.ts';
import { InvariantViolation } from '../../invariants/model/invariant.ts';
import { MAX_LATENESS_MS } from '../../invariants/service/lease-expiry.ts';
import { ONE_PAGE } from '../../invariants/service/records.ts';
import { MAX_SKEW_MS, maxSkewGainMs } from '../../model/time-of-day.ts';
import { getQuery } from '../../workload/requests/keys.ts';

// Guarantees: TTL-2, TTL-8
const KEY_NOT_EARLY = 'a key never expires early';
// Guarantees: QUEUE-8
const JOB_NOT_EARLY = 'a job never starts early';
// Guarantees: LEASE-2
const OUTAGE_DOES_NOT_COUNT = 'an outage does not count for leases, dedupIds and wake-ups';
// Guarantees: TTL-3, TTL-7
const OUTAGE_COUNTS = 'an outage counts for TTLs and job delays';

/** The invariant that an early end violates, for each kind of deadline. */
const NOT_EARLY = {
  ttl: KEY_NOT_EARLY,
  delay: JOB_NOT_EARLY,
  runAt: JOB_NOT_EARLY,
  lease: OUTAGE_DOES_NOT_COUNT,
  dedupId: OUTAGE_DOES_NOT_COUNT,
  'wake-up': OUTAGE_DOES_NOT_COUNT,
} as const;

/** Nodes read their clocks in whole milliseconds, at both ends of an interval. */
const ROUNDING_MS = 2;
/** A frame that a node has sent before it failed still reaches the leader within this time. */
const LAST_FRAME_MS = 50;

export interface Deadline {
  readonly kind: keyof typeof NOT_EARLY;
  /** The key that is deleted at the deadline, or loses its TTL. */
  readonly key: string;
  /** When the write was sent. */
  readonly sentAtMs: number;
  /** The time from then until the deadline. */
  readonly forMs: number;
}

interface PendingDeadline extends Deadline {
  earliestMs: number;
  /** The deadline if it is counted from the acknowledgement. */
  readonly dueMs: number;
}

export class Deadlines {
  readonly #now: () => number;
  readonly #pending = new Set<PendingDeadline>();

  constructor(now: () => number) {
    this.#now = now;
  }

  get pendingCount(): number {
    return this.#pending.size;
  }

  /** Call it when the write is acknowledged. */
  add(deadline: Deadline): void {
    const { kind, sentAtMs, forMs } = deadline;
    const skewMs = kind === 'runAt' ? MAX_SKEW_MS : countsOutages(deadline) ? maxSkewGainMs(forMs) : 0;
    const earliestMs = sentAtMs + forMs - skewMs - ROUNDING_MS;
    this.#pending.add({ ...deadline, earliestMs, dueMs: this.#now() + forMs });
  }

  /** Reports an outage of `forMs`, in which cluster time stops after at most `noticedAfterMs` (LEASE-2). */
  onOutage(forMs: number, noticedAfterMs: number): void {
    for (const deadline of this.#pending) {
      if (countsOutages(deadline) || deadline.earliestMs <= this.#now() + noticedAfterMs + LAST_FRAME_MS) {
        continue;
      }
      deadline.earliestMs += Math.max(0, forMs - noticedAfterMs - LAST_FRAME_MS);
    }
  }

  /** Reports that a faulty monotonic clock may add this much to cluster time. */
  allowGain(ms: number): void {
    for (const deadline of this.#pending) deadline.earliestMs -= ms;
  }

  /** Takes the newest state of the cluster. @throws InvariantViolation */
  checkNotEarly(machine: StateMachine): void {
    for (const deadline of this.#pending) {
      const found = machine.query(getQuery(deadline.key), ONE_PAGE);
      const record = found.type === 'get' ? found.records[0] : null;
      if (record && (deadline.kind === 'lease' || record.deadlineMs !== undefined)) continue;
      this.#pending.delete(deadline);
      const earlyMs = deadline.earliestMs - this.#now();
      if (earlyMs > 0) this.#fail(NOT_EARLY[deadline.kind], deadline, `ended ${earlyMs.toFixed(1)} ms early`);
    }
  }

  /** Call it only if the cluster has served since `servedAtMs`, and must have subtracted the outage before. */
  checkNotLate(servedAtMs: number): void {
    for (const deadline of this.#pending) {
      const lateMs = this.#now() - Math.max(deadline.dueMs, servedAtMs);
      if (countsOutages(deadline) && lateMs > MAX_LATENESS_MS) {
        this.#fail(OUTAGE_COUNTS, deadline, `is ${lateMs.toFixed(1)} ms late`);
      }
    }
  }

  #fail(invariant: string, { kind, key, forMs }: Deadline, what: string): never {
    throw new InvariantViolation(invariant, null, this.#now(), `the ${kind} of ${key} (${forMs} ms) ${what}`);
  }
}

function countsOutages({ kind }: Deadline): boolean {
  return NOT_EARLY[kind] !== OUTAGE_DOES_NOT_COUNT;
}
