/**
 * Invariant: a read of the log returns the entries that were written. A leader relies on this when it reads
 * entries from disk for a lagging follower. The check compares only index and term (shown as index@term),
 * which identify an entry because of Log Matching.
 *
 *   n1 has 1@1 2@1 3@1 on its disk, truncates from 3, appends 3@2
 *   n1 reads from 2: 2@1 3@2                         allowed
 *   n1 reads from 2: 2@1 3@1                         <- broken: that entry was removed
 */
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import type { ShadowLogs } from '../model/shadow-logs.ts';

// Guarantees: SAFETY-8
export const LOG_READS_MATCH_WRITES = 'a log reads back as it was written';

export class LogReadsMatchWrites implements Invariant {
  readonly name = LOG_READS_MATCH_WRITES;
  readonly eventTypes = ['read'] as const;
  readonly #shadows: ShadowLogs;

  constructor(shadows: ShadowLogs) {
    this.#shadows = shadows;
  }

  observe(observation: Observation, nowMs: number): void {
    if (observation.type !== 'read') return;
    const { node, from, entries } = observation;
    const { log } = this.#shadows.of(node).disk;
    for (const [position, { index, term }] of entries.entries()) {
      const written = log.termAt(from + position);
      if (index === from + position && term === written) continue;
      const wanted = `${from + position}@${written ?? 'nothing'}`;
      throw new InvariantViolation(
        this.name,
        node,
        nowMs,
        `it reads ${index}@${term}, where ${wanted} was written`,
      );
    }
  }
}
