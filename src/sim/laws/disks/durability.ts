/**
 * After a restart, everything that was durable is still there, and nothing that was never written (Raft dissertation
 * §3.8). Writes form one ordered stream and are stored as a whole or not at all. So after a restart a disk contains a
 * prefix of the writes, which includes all synced writes.
 *
 *   n1 persists #1 (1@1), #2 (2@1), #3 (3@1), is durable through #2, ends
 *   n1 opens with 1@1 2@1, or with 1@1 2@1 3@1       allowed
 *   n1 opens with 1@1                                <- broken: an acknowledged write is lost
 *   n1 opens with 1@1 2@1 3@2                        <- broken: this was never written
 */
import { type Law, LawBroken, type Observation } from '../model/law.ts';
import type { ShadowLogs } from '../model/shadow-logs.ts';

export class Durability implements Law {
  readonly name = 'durability';
  readonly hears = ['started', 'persist'] as const;
  readonly #shadows: ShadowLogs;

  constructor(shadows: ShadowLogs) {
    this.#shadows = shadows;
  }

  observe(observation: Observation, nowMs: number): void {
    const { disorder, loss } = this.#shadows.of(observation.node);
    const broken = observation.type === 'started' ? (loss ?? disorder) : disorder;
    if (broken !== null) throw new LawBroken(this.name, observation.node, nowMs, broken);
  }
}
