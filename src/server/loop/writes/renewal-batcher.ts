/**
 * Batches renewals of leases and sessions on the leader. Every renewal is a write to the log, and batching
 * lets thousands of otherwise idle clients share about two entries per second.
 *
 * Each renewal allows a delay, which is shorter the less time its lease has left. The batch is proposed when
 * the shortest of these delays has passed, counted from the previous batch:
 *
 *   renewal                                                   allowed delay
 *   of a 10 s lease, after a third of its TTL                 500 ms
 *   of a lease with 4 s left                                  250 ms
 *   of a lease with 2 s left or less                          50 ms
 *   of a lease that was renewed 400 ms ago                    100 ms
 *   the first of its lease after a stall or a leader change   50 ms
 *   of a lease with a TTL of 100 ms                           12 ms
 *
 * The node that received the renewal limits the delay further (client-requests.ts). A renewal is proposed
 * immediately if the previous batch is old enough, so a single client does not wait.
 */
import type { Millis } from '../../../base/clock.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import { NO_SIZE_LIMITS } from '../../../wire/log/envelope.ts';
import { decodePrefixedOperation } from '../../../wire/operations/session-prefix.ts';
import { maxRenewalDelayMs } from '../../../wire/operations/write-priority.ts';
import { NEVER, type Timer, type TimerQueue } from '../../scheduling/timer-queue.ts';
import type { ClusterClock } from '../leader/cluster-clock.ts';
import type { Proposal } from './proposal.ts';

/** The delay of an urgent renewal. It is not 0, so that many urgent renewals still share one entry. */
const URGENT_INTERVAL_MS = 50;
/**
 * Shortens that interval for a TTL under 400 ms. A holder counts its TTL from when it sent the previous
 * renewal, so two waits and two commits must fit into the TTL.
 */
const MAX_FRACTION_OF_TTL = 1 / 8;
/**
 * A batch of this size is urgent, because responding to more clients in one turn would delay other requests.
 */
const FULL_BATCH_SIZE = 512;
/** A larger request renews many leases. It is not decoded, and counts as urgent. */
const MAX_INSPECTED_BYTES = 128;
/**
 * A renewal waits for at most this fraction of the time since its lease was last renewed. Otherwise a client
 * that renews in a tight loop would wait for the full delay each time.
 */
const MAX_FRACTION_OF_AGE = 1 / 4;

interface RenewalBatcherParts {
  readonly machine: Pick<StateMachine, 'lifetimeOf'>;
  readonly clock: ClusterClock;
  readonly timers: TimerQueue;
  readonly propose: (renewals: readonly Proposal[]) => void;
}

export class RenewalBatcher {
  readonly #parts: RenewalBatcherParts;
  readonly #timer: Timer;
  #batch: Proposal[] = [];
  #previousBatchAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(parts: RenewalBatcherParts) {
    this.#parts = parts;
    this.#timer = parts.timers.add((now) => {
      this.#previousBatchAt = now;
      this.release();
    });
  }

  get size(): number {
    return this.#batch.length;
  }

  /** Adds a renewal to the batch. It waits there for at most `maxDelayMs` or 50 ms, whichever is longer. */
  add(proposal: Proposal, maxDelayMs: Millis): void {
    const { operation } = proposal.encoded;
    this.#batch.push(proposal);
    const isFull = this.#batch.length >= FULL_BATCH_SIZE;
    this.#timer.runBy(this.#previousBatchAt + this.#allowedDelayMs(operation, isFull ? 0 : maxDelayMs));
  }

  /**
   * Returns how long a renewal may wait. A holder measures its TTL in real time, even while cluster time is
   * paused. So if the real time since the last renewal is unknown, the renewal counts as urgent.
   */
  #allowedDelayMs(encoded: Uint8Array, maxDelayMs: Millis): Millis {
    const decoded =
      encoded.length > MAX_INSPECTED_BYTES ? null : decodePrefixedOperation(encoded, NO_SIZE_LIMITS);
    const operation = decoded?.ok === true ? decoded.value.operation : null;
    if (operation?.type !== 'leaseRenew' && operation?.type !== 'sessionRenew') return URGENT_INTERVAL_MS;
    const { machine, clock } = this.#parts;
    let urgentMs = URGENT_INTERVAL_MS;
    let delayMs = maxDelayMs;
    for (const id of operation.ids) {
      const lifetime = machine.lifetimeOf(operation.type === 'leaseRenew' ? 'leases' : 'sessions', id);
      if (lifetime === null) return urgentMs;
      const { deadlineMs, ttlMs } = lifetime;
      const ageMs = clock.realTimeSince(deadlineMs - ttlMs) ?? 0;
      urgentMs = Math.min(urgentMs, Math.floor(ttlMs * MAX_FRACTION_OF_TTL));
      delayMs = Math.min(delayMs, maxRenewalDelayMs(ttlMs - ageMs), Math.floor(ageMs * MAX_FRACTION_OF_AGE));
    }
    return Math.max(urgentMs, delayMs);
  }

  /**
   * Proposes all renewals, due or not. They must be proposed before an entry that expires leases, so that
   * renewals that arrived in time count.
   */
  release(): void {
    const batch = this.#batch;
    this.#batch = [];
    this.#timer.at = NEVER;
    this.#parts.propose(batch);
  }
}
