/**
 * Invariant: after a restart, a node has everything that was durable and nothing that it never wrote (Raft
 * dissertation §3.8). Writes are ordered and atomic. So after a restart the disk must contain a prefix of the
 * writes, and that prefix must include all synced writes. In the example, #n is a write, and an entry is
 * shown as index@term.
 *
 *   n1 writes #1 (1@1), #2 (2@1), #3 (3@1), syncs through #2, and crashes
 *   n1 restarts with 1@1 2@1, or with 1@1 2@1 3@1    allowed
 *   n1 restarts with 1@1                             <- broken: an acknowledged write is lost
 *   n1 restarts with 1@1 2@1 3@2                     <- broken: 3@2 was never written
 */
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import type { ShadowLogs } from '../model/shadow-logs.ts';

export class Durability implements Invariant {
  // Guarantees: SAFETY-8
  readonly name = 'durability';
  readonly eventTypes = ['started', 'persist'] as const;
  readonly #shadows: ShadowLogs;

  constructor(shadows: ShadowLogs) {
    this.#shadows = shadows;
  }

  observe(observation: Observation, nowMs: number): void {
    const { orderError, lossError } = this.#shadows.of(observation.node);
    const broken = observation.type === 'started' ? (lossError ?? orderError) : orderError;
    if (broken !== null) throw new InvariantViolation(this.name, observation.node, nowMs, broken);
  }
}
