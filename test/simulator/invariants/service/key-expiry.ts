/**
 * Invariant: a key with a time to live expires on time. No entry of the log may find a key that has been due
 * for more than a second without faults. The check measures in cluster time; lease-expiry.ts compares that
 * with the real time. workload/expiring-key-writer.ts checks that no key expires early.
 */
import { createStateMachine, type StateLimits } from '../../../../src/kv/index.ts';
import { InvariantViolation } from '../model/invariant.ts';
import { MAX_LATENESS_MS, type ProposedEntry } from './lease-expiry.ts';

// Guarantees: TTL-3
export const KEY_EXPIRES_ON_TIME = 'a key expires on time';

/**
 * `log` has all committed entries. `faultFreeMs` returns how much of an interval was free of faults. @throws
 * InvariantViolation
 */
export function checkKeyExpiry(
  log: readonly ProposedEntry[],
  stateLimits: StateLimits,
  faultFreeMs: (fromMs: number, toMs: number) => number,
): void {
  const machine = createStateMachine(stateLimits);
  let dueFromMs = 0;
  for (const entry of log) {
    const { index, clusterTimeMs, proposedAtMs } = entry;
    // A key that an outage has made due cannot be deleted before the entry that subtracted the outage.
    const dueForMs = clusterTimeMs - Math.max(machine.earliestKeyDeadlineMs, dueFromMs);
    const lateMs = dueForMs > 0 ? faultFreeMs(proposedAtMs - dueForMs, proposedAtMs) : 0;
    if (lateMs > MAX_LATENESS_MS) {
      const detail = `at entry ${index}, a key has been due for ${lateMs.toFixed(1)} ms without faults`;
      throw new InvariantViolation(KEY_EXPIRES_ON_TIME, null, proposedAtMs, detail);
    }
    const { outageMs } = machine.clocks;
    const wasDue = machine.earliestKeyDeadlineMs <= clusterTimeMs;
    machine.applyBatch(entry, entry);
    if (machine.clocks.outageMs > outageMs) dueFromMs = clusterTimeMs - (wasDue ? dueForMs : 0);
    machine.advance(Number.POSITIVE_INFINITY);
  }
}
