/**
 * Leader Completeness: if an entry is committed in a given term, it is present in the logs of the leaders of
 * all later terms (Raft §5.4, figure 3).
 *
 * The check runs when a node is first seen to lead a term. It looks only for the highest entry committed in
 * earlier terms, because Log Matching covers the entries before it. In the example, an entry is shown as
 * index@term.
 *
 *   n1, leader of term 2, reports 4@2 as committed
 *   n3 becomes leader of term 3, its log ends at 3@2       <- broken: 4@2 will be overwritten
 */
import type { MemberId, Term } from '../../../../src/raft/index.ts';
import type { CommitHistory } from '../model/commit-history.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import { PerNode } from '../model/per-node.ts';
import type { ShadowLogs } from '../model/shadow-logs.ts';

export class LeaderCompleteness implements Invariant {
  // Guarantees: SAFETY-2
  readonly name = 'leader completeness';
  readonly eventTypes = ['turned', 'sent'] as const;
  readonly #shadows: ShadowLogs;
  readonly #history: CommitHistory;
  readonly #checked = new PerNode(() => ({ term: 0 }));

  constructor(shadows: ShadowLogs, history: CommitHistory) {
    this.#shadows = shadows;
    this.#history = history;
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
    const checked = this.#checked.of(node);
    if (checked.term === term) return;
    checked.term = term;
    const index = this.#history.highestIndexBeforeTerm(term);
    if (index === 0) return;
    const { log } = this.#shadows.of(node).written;
    const own = log.termAt(index);
    const committed = this.#history.termAt(index);
    if (own === committed) return;
    const has =
      own === undefined ? `its log ends at ${log.last.index}@${log.last.term}` : `it has ${index}@${own}`;
    throw new InvariantViolation(
      this.name,
      node,
      nowMs,
      `it leads term ${term} without ${index}@${committed}, which was committed before: ${has}`,
    );
  }
}
