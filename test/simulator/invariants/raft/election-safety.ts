/**
 * Election Safety: at most one leader can be elected in a given term (Raft §5.2, figure 3).
 *
 * A restarted node counts as a different leader. It must not lead the same term again, because it may have
 * forgotten entries that it sent before the restart.
 *
 *   n1 reports itself as leader of term 2
 *   n3 sends an append of term 2       <- broken: n2's vote was counted twice
 */
import type { MemberId, Term } from '../../../../src/raft/index.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import type { ShadowLogs } from '../model/shadow-logs.ts';

interface TermLeader {
  readonly node: MemberId;
  readonly incarnation: number;
}

export class ElectionSafety implements Invariant {
  // Guarantees: SAFETY-4
  readonly name = 'election safety';
  readonly eventTypes = ['turned', 'sent'] as const;
  readonly #shadows: ShadowLogs;
  readonly #leaders = new Map<Term, TermLeader>();

  constructor(shadows: ShadowLogs) {
    this.#shadows = shadows;
  }

  observe(observation: Observation, nowMs: number): void {
    if (observation.type === 'turned') {
      const { role, term } = observation.status;
      if (role === 'leader') this.#checkLeader(observation.node, term, nowMs);
    } else if (observation.type === 'sent' && observation.message.type === 'append') {
      this.#checkLeader(observation.node, observation.message.term, nowMs);
    }
  }

  #checkLeader(node: MemberId, term: Term, nowMs: number): void {
    const { incarnation } = this.#shadows.of(node);
    const known = this.#leaders.get(term);
    if (known === undefined) {
      this.#leaders.set(term, { node, incarnation });
    } else if (known.node !== node) {
      throw new InvariantViolation(
        this.name,
        node,
        nowMs,
        `it leads term ${term}, which ${known.node} led already`,
      );
    } else if (known.incarnation !== incarnation) {
      throw new InvariantViolation(
        this.name,
        node,
        nowMs,
        `it leads term ${term}, which it led before it restarted`,
      );
    }
  }
}
