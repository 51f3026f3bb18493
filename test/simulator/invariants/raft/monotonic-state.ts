/**
 * Invariant: a node's term, commit index and applied index never decrease, and its vote never changes within
 * a term (Raft §5.1, §5.3; LogCabin's RaftConsensusInvariants: "the vote is set at most once per term").
 *
 *   value      within a process        after a restart
 *   term       never decreases         at least what was durable
 *   vote       set once a term         kept, if the term is still the durable one
 *   commit     never decreases         may decrease to the stored value
 *   applied    never decreases         starts at 0 again
 *
 *   n2 reports term 3 with a vote for n1
 *   n2 reports term 3 with a vote for n3      <- broken: it has voted twice
 */
import type { HardState, MemberId, RaftStatus } from '../../../../src/raft/index.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import { PerNode } from '../model/per-node.ts';
import type { ShadowLogs } from '../model/shadow-logs.ts';

interface HighWaterMarks {
  term: number;
  votedFor: MemberId | null;
  committed: number;
  applied: number;
}

export class MonotonicState implements Invariant {
  readonly name = 'terms, votes and indexes never go back';
  readonly eventTypes = ['started', 'turned'] as const;
  readonly #shadows: ShadowLogs;
  readonly #reached = new PerNode<HighWaterMarks>(() => ({
    term: 0,
    votedFor: null,
    committed: 0,
    applied: 0,
  }));

  constructor(shadows: ShadowLogs) {
    this.#shadows = shadows;
  }

  observe(observation: Observation, nowMs: number): void {
    const { node } = observation;
    if (observation.type === 'turned') {
      this.#onTurn(node, observation.status, nowMs);
    } else if (observation.type === 'started') {
      const { hardState, commitHint } = observation.recovered;
      const broken = hardStateRegression(this.#shadows.of(node).durableBefore, hardState);
      if (broken !== null) {
        throw new InvariantViolation(this.name, node, nowMs, `across its restart, ${broken}`);
      }
      const reached = this.#reached.of(node);
      reached.term = hardState.term;
      reached.votedFor = hardState.votedFor;
      reached.committed = commitHint;
      reached.applied = 0;
    }
  }

  #onTurn(node: MemberId, status: RaftStatus, nowMs: number): void {
    const reached = this.#reached.of(node);
    const broken =
      hardStateRegression(reached, status) ??
      describeRegression('its commit index', reached.committed, status.commitIndex) ??
      describeRegression('its applied index', reached.applied, status.lastApplied);
    if (broken !== null) throw new InvariantViolation(this.name, node, nowMs, broken);
    reached.term = status.term;
    reached.votedFor = status.votedFor;
    reached.committed = status.commitIndex;
    reached.applied = status.lastApplied;
  }
}

function hardStateRegression(before: HardState, after: HardState): string | null {
  if (after.term < before.term) return describeRegression('its term', before.term, after.term);
  if (after.term > before.term || before.votedFor === null || after.votedFor === before.votedFor) return null;
  return `its vote in term ${after.term} goes from ${before.votedFor} to ${after.votedFor ?? 'none'}`;
}

function describeRegression(cursor: string, from: number, to: number): string | null {
  return to < from ? `${cursor} goes back from ${from} to ${to}` : null;
}
