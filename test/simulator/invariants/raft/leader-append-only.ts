/**
 * Leader Append-Only: a leader never overwrites or deletes entries in its log; it only appends (Raft §5.3,
 * figure 3).
 *
 * The rule holds for the whole term, even after the leader has stepped down or restarted. The term has no
 * other leader, so no message can make the node truncate its log before the next term. Every entry that the
 * node appends must have the term that it led. In the example, an entry is shown as index@term.
 *
 *   n1 leads term 2, its log is 1@1 2@2 3@2
 *   n1 writes "truncate from 3"                  <- broken
 *   n1 writes "term 3; truncate from 3"          allowed: it now follows the leader of term 3
 */
import type { LogIndex, LogWrite, MemberId } from '../../../../src/raft/index.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import { PerNode } from '../model/per-node.ts';
import type { ShadowLogs } from '../model/shadow-logs.ts';

export class LeaderAppendOnly implements Invariant {
  readonly name = 'leader append-only';
  readonly eventTypes = ['turned', 'persist'] as const;
  readonly #shadows: ShadowLogs;
  readonly #longest = new PerNode(() => ({ term: 0, incarnation: 0, last: 0 }));

  constructor(shadows: ShadowLogs) {
    this.#shadows = shadows;
  }

  observe(observation: Observation, nowMs: number): void {
    if (observation.type === 'persist') {
      this.#checkWrite(observation.node, observation.write, nowMs);
    } else if (observation.type === 'turned' && observation.status.role === 'leader') {
      this.#checkLogLength(observation.node, observation.status.term, observation.status.last.index, nowMs);
    }
  }

  #checkWrite(node: MemberId, write: LogWrite, nowMs: number): void {
    const shadow = this.#shadows.of(node);
    const term = shadow.written.term;
    if (shadow.ledTerm === 0 || shadow.ledTerm !== term) return;
    if (write.truncateFrom !== null) {
      throw new InvariantViolation(
        this.name,
        node,
        nowMs,
        `it cuts its log from ${write.truncateFrom} on, in term ${term}, which it led itself`,
      );
    }
    const otherTermEntry = write.append.find((entry) => entry.term !== term);
    if (otherTermEntry !== undefined) {
      throw new InvariantViolation(
        this.name,
        node,
        nowMs,
        `it appends ${otherTermEntry.index}@${otherTermEntry.term} in term ${term}, which it led itself`,
      );
    }
  }

  #checkLogLength(node: MemberId, term: number, last: LogIndex, nowMs: number): void {
    const longest = this.#longest.of(node);
    const { incarnation } = this.#shadows.of(node);
    if (longest.term === term && longest.incarnation === incarnation && last < longest.last) {
      throw new InvariantViolation(
        this.name,
        node,
        nowMs,
        `its log ended at ${longest.last} and now at ${last}, both while leading term ${term}`,
      );
    }
    longest.term = term;
    longest.incarnation = incarnation;
    longest.last = last;
  }
}
