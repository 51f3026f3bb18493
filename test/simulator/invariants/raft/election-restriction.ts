/**
 * Invariant: a node votes only for a candidate whose log is at least as up to date as its own (Raft §5.4.1).
 * Leader Completeness depends on this rule. The check detects the wrong vote itself, even if no entry is lost
 * as a result.
 *
 * The check takes the end of the candidate's log from its vote request. For the voter, it uses only the
 * entries written before the vote. If the disk write that stores the vote also truncates the log, the
 * truncated entries are left out. In the example, an entry is shown as index@term.
 *
 *   n1 asks for votes in term 3, its log ends at 4@1
 *   n2 has written 1@1 2@2, and writes "term 3, vote for n1"
 *     <- broken: 2@2 may be committed, and n1 would overwrite it
 */
import type { HardState, LogWrite, MemberId, Term } from '../../../../src/raft/index.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import { PerNode } from '../model/per-node.ts';
import type { ShadowLogs } from '../model/shadow-logs.ts';

export class ElectionRestriction implements Invariant {
  readonly name = 'votes only for up-to-date logs';
  readonly eventTypes = ['started', 'sent', 'persist'] as const;
  readonly #shadows: ShadowLogs;
  readonly #voteRequests = new PerNode(() => ({ term: 0, lastIndex: 0, lastTerm: 0 }));
  readonly #hardStates = new Map<MemberId, HardState>();

  constructor(shadows: ShadowLogs) {
    this.#shadows = shadows;
  }

  observe(observation: Observation, nowMs: number): void {
    const { node } = observation;
    if (observation.type === 'sent' && observation.message.type === 'vote') {
      const { lastLog } = observation.message;
      const asked = this.#voteRequests.of(node);
      asked.term = observation.message.term;
      asked.lastIndex = lastLog.index;
      asked.lastTerm = lastLog.term;
    }
    if (observation.type === 'started') this.#hardStates.set(node, observation.recovered.hardState);
    if (observation.type !== 'persist') return;
    const { write } = observation;
    if (write.hardState === null) return;
    const { term, votedFor } = write.hardState;
    const previous = this.#hardStates.get(node);
    this.#hardStates.set(node, write.hardState);
    // A disk probe rewrites the unchanged hard state, which is not a new vote.
    if (votedFor === null || (previous?.term === term && previous.votedFor === votedFor)) return;
    this.#checkVote(node, votedFor, term, write, nowMs);
  }

  #checkVote(node: MemberId, candidate: MemberId, term: Term, write: LogWrite, nowMs: number): void {
    const theirs = this.#voteRequests.of(candidate);
    if (candidate === node || theirs.term !== term) return;
    const { log } = this.#shadows.of(node).written;
    const ownIndex = (write.append[0]?.index ?? write.truncateFrom ?? log.lastIndex + 1) - 1;
    const ownTerm = log.termAt(ownIndex) ?? 0;
    if (theirs.lastTerm > ownTerm || (theirs.lastTerm === ownTerm && theirs.lastIndex >= ownIndex)) return;
    throw new InvariantViolation(
      this.name,
      node,
      nowMs,
      `it votes in term ${term} for ${candidate}, whose log ends at ${theirs.lastIndex}@${theirs.lastTerm}, ` +
        `with ${ownIndex}@${ownTerm} in its own`,
    );
  }
}
